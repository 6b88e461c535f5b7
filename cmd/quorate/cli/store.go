package cli

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/pflag"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/backup/setting"
	"github.com/quorate/quorate/internal/store"
)

// CredentialSourcesHelp says where StoreFlags.Open finds the credentials.
const CredentialSourcesHelp = `The credentials of an S3 store are found as the AWS CLI finds them: in AWS_ACCESS_KEY_ID
and AWS_SECRET_ACCESS_KEY, in the profile that AWS_PROFILE selects in ~/.aws, or from a web
identity, a container role or an instance role. Those of an Azure store are read from
AZURE_STORAGE_ACCOUNT and AZURE_STORAGE_KEY.`

const s3Scheme = "s3://"

// StoreFlags select an object store for a command that works without Kubernetes.
type StoreFlags struct {
	Location               string
	Endpoint, Region, CA   string
	HostStyle              bool
	AzureEndpoint, AzureCA string
	// Encryption and KMSKeyID apply to new objects. A command that writes defines their flags itself.
	Encryption v1alpha1.ServerSideEncryption
	KMSKeyID   string
}

// AddFlags defines the flags. note ends the description of --store.
func (f *StoreFlags) AddFlags(flags *pflag.FlagSet, note string) {
	const orConfigured = ", or without AWS_ACCESS_KEY_ID to that of the AWS configuration."
	flags.StringVar(&f.Location, "store", "", "Location of the backups: s3://bucket/prefix, azure://container/prefix or a local directory. "+note)
	flags.StringVar(&f.Endpoint, "s3-endpoint", "", "URL of the object store. Defaults to AWS S3"+orConfigured)
	flags.BoolVar(&f.HostStyle, "s3-host-style", false, "Use virtual-hosted-style URLs with --s3-endpoint instead of path-style URLs.")
	flags.StringVar(&f.Region, "s3-region", "", "Region of the object store. Defaults to us-east-1"+orConfigured)
	flags.StringVar(&f.CA, "s3-ca", "", "Path to the CA bundle of the object store. Defaults to the system's trusted CAs.")
	flags.StringVar(&f.AzureEndpoint, "azure-endpoint", "", "URL of the Azure storage account, such as https://ACCOUNT.blob.core.windows.net. Required for an Azure store.")
	flags.StringVar(&f.AzureCA, "azure-ca", "", "Path to the CA bundle of --azure-endpoint. Defaults to the system's trusted CAs.")
}

// Check returns an error if the flags are incomplete. It replaces a file URL with its path.
func (f *StoreFlags) Check() error {
	if strings.HasPrefix(f.Location, "file://") {
		u, err := url.Parse(f.Location)
		if err != nil || u.Host != "" && u.Host != "localhost" || u.Path == "" || strings.ContainsAny(f.Location, "?#") {
			return errors.New("--store is not a URL of the form file:///PATH; pass the directory's path instead")
		}
		f.Location = u.Path
		if filepath.VolumeName(u.Path[1:]) != "" { // file:///C:/backups
			f.Location = u.Path[1:]
		}
	}
	switch {
	case f.Location == "" || f.Location == s3Scheme || f.Location == store.AzureScheme:
		return errors.New("--store is required: pass the location of the backups, as s3://bucket/prefix, azure://container/prefix or a directory")
	case strings.HasPrefix(f.Location, store.AzureScheme) != (f.AzureEndpoint != ""):
		return errors.New("--store azure://container/prefix and --azure-endpoint must be used together")
	}
	return nil
}

// Settings returns where the objects are, or nil if they are in a directory.
func (f *StoreFlags) Settings() *restoring.StoreSettings {
	var at restoring.StoreSettings
	scheme, path, _ := strings.Cut(f.Location, "://")
	switch scheme + "://" {
	case s3Scheme:
		at.Endpoint, at.Region = f.Endpoint, cmp.Or(f.Region, v1alpha1.DefaultRegion)
	case store.AzureScheme:
		at.Provider, at.Endpoint = v1alpha1.ProviderAzure, f.AzureEndpoint
	default:
		return nil
	}
	if path == "" {
		return nil // a folder named s3 or azure
	}
	bucket, prefix, _ := strings.Cut(path, "/")
	at.Bucket, at.Prefix = bucket, strings.Trim(prefix, "/")
	return &at
}

// Open returns the store that the flags and the environment name. For S3, it sets the endpoint, the region and the CA
// that it has found, so that Settings and suggested commands name the same store.
func (f *StoreFlags) Open() (store.Store, error) {
	at := f.Settings()
	if at == nil {
		return folderAt(f.Location)
	}
	options := store.Options{Provider: at.Provider, Endpoint: at.Endpoint, HostStyle: f.HostStyle, Region: at.Region, Bucket: at.Bucket, Prefix: at.Prefix,
		ServerSideEncryption: f.Encryption, KMSKeyID: f.KMSKeyID, Names: &setting.Flags}
	var caFile string
	if at.Provider == v1alpha1.ProviderAzure {
		options.AccountName, options.AccountKey, caFile = os.Getenv("AZURE_STORAGE_ACCOUNT"), os.Getenv("AZURE_STORAGE_KEY"), f.AzureCA
		if options.AccountName == "" || options.AccountKey == "" {
			return nil, UsageError(errors.New("set AZURE_STORAGE_ACCOUNT and AZURE_STORAGE_KEY to the name and an access key of the storage account"))
		}
	} else {
		profile, err := store.LoadProfile(store.Profile{Endpoint: f.Endpoint, Region: f.Region, CAFile: f.CA})
		if err != nil {
			return nil, fmt.Errorf("%w: %w", store.ErrSettings, err)
		}
		f.Endpoint, f.Region, f.CA = profile.Endpoint, profile.Region, profile.CAFile
		options.Endpoint, options.Region, options.Credentials, caFile = f.Endpoint, f.Region, profile.Credentials, f.CA
	}
	if caFile != "" {
		ca, err := os.ReadFile(caFile)
		if err != nil {
			return nil, fmt.Errorf("read the object store's CA bundle: %w", err)
		}
		options.CA = ca
	}
	return store.New(options)
}

// folderAt is a folder that is there: one that was mistyped would be made, and be empty.
func folderAt(dir string) (store.Store, error) {
	if is, err := os.Stat(dir); err != nil || !is.IsDir() {
		return nil, UsageError(fmt.Errorf("%s is not a directory. Set --store to the directory that contains the backups, to %sbucket/prefix or to %scontainer/prefix", dir, s3Scheme, store.AzureScheme))
	}
	return store.NewFolder(dir)
}
