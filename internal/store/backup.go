package store

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"unicode"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
)

// Keys of the Secret that spec.objectStore.credentialsRef names.
const (
	KeyAccessKeyID     = "accessKeyID"
	KeySecretAccessKey = "secretAccessKey"
	// KeySessionToken is optional: that of temporary credentials.
	KeySessionToken = "sessionToken"
	// KeyAccountName and KeyAccountKey take the place of the keys above for Azure.
	KeyAccountName = "accountName"
	KeyAccountKey  = "accountKey"
	// KeyCA is optional: certificates in PEM, in place of the system's.
	KeyCA = "ca.crt"
)

// FromBackup is the store of a backup, with the credentials of its Secret. It
// fails with ErrSettings if Secret or keys are missing or cannot be used; an error of the
// API server is none of those. The store is asked nothing yet.
func (lends Lender) FromBackup(ctx context.Context, reader client.Reader, b v1alpha1.Backup) (Store, error) {
	o, err := lends.BackupOptions(ctx, reader, b)
	if err != nil {
		return nil, err
	}
	s, err := New(o)
	if err != nil {
		return nil, fmt.Errorf("backup %s: %w", client.ObjectKeyFromObject(b), err)
	}
	return s, nil
}

// AzureScheme begins the location of a container, as "s3://" does that of a bucket.
const AzureScheme = "azure://"

// Location returns the bucket or container and the prefix, as the --store flag takes them.
func Location(at v1alpha1.ObjectStore) string {
	scheme := "s3://"
	if at.Provider == v1alpha1.ProviderAzure {
		scheme = AzureScheme
	}
	return strings.TrimSuffix(scheme+at.Bucket+"/"+at.Prefix, "/")
}

// Describe names a bucket or a container, and where it is, for a message.
func Describe(at v1alpha1.ObjectStore) string {
	switch {
	case at.Provider == v1alpha1.ProviderAzure:
		return fmt.Sprintf("container %s at %s", at.Bucket, at.Endpoint)
	case at.Endpoint == "":
		return fmt.Sprintf("bucket %s in AWS region %s", at.Bucket, cmp.Or(at.Region, v1alpha1.DefaultRegion))
	}
	return fmt.Sprintf("bucket %s at %s", at.Bucket, at.Endpoint)
}

// Stores returns FromBackup for one reader.
func (lends Lender) Stores(reader client.Reader) func(context.Context, *v1alpha1.TalosEtcdBackup) (Store, error) {
	return func(ctx context.Context, b *v1alpha1.TalosEtcdBackup) (Store, error) {
		return lends.FromBackup(ctx, reader, b)
	}
}

// BackupOptions are what FromBackup makes the store with, for one that must do without
// the API server later.
func (lends Lender) BackupOptions(ctx context.Context, reader client.Reader, b v1alpha1.Backup) (Options, error) {
	at := b.BackupSpec().ObjectStore
	o := Options{
		Provider: at.Provider, Endpoint: at.Endpoint, HostStyle: at.HostStyle, Region: at.Region, Bucket: at.Bucket, Prefix: at.Prefix,
		ServerSideEncryption: at.ServerSideEncryption, KMSKeyID: at.KMSKeyID,
	}
	if at.CredentialsRef.Name == "" {
		if lends == nil {
			lends = notLent
		}
		if err := lends(b); err != nil {
			return Options{}, fmt.Errorf("%w: %w", ErrSettings, err)
		}
		o.CloudIdentity = true
		return o, nil
	}
	type field struct {
		key  string
		into *string
	}
	fields := []field{{KeyAccessKeyID, &o.AccessKeyID}, {KeySecretAccessKey, &o.SecretAccessKey}, {KeySessionToken, &o.SessionToken}}
	if at.Provider == v1alpha1.ProviderAzure {
		fields = []field{{KeyAccountName, &o.AccountName}, {KeyAccountKey, &o.AccountKey}}
	}
	name := types.NamespacedName{Namespace: b.GetNamespace(), Name: at.CredentialsRef.Name}
	secret := &corev1.Secret{}
	err := reader.Get(ctx, name, secret)
	switch {
	case apierrors.IsNotFound(err):
		return Options{}, fmt.Errorf("%w: Secret %s not found; create it with the keys %s and %s", ErrSettings, name, fields[0].key, fields[1].key)
	case err != nil:
		return Options{}, fmt.Errorf("get Secret %s: %w", name, err)
	}
	for _, field := range fields {
		// echo ends a value with a line break, and some editors begin it with a byte order mark.
		*field.into = strings.TrimSpace(strings.TrimPrefix(string(secret.Data[field.key]), "\ufeff"))
		switch {
		case *field.into == "" && field.key == KeyAccessKeyID && len(secret.Data[KeyAccountKey]) > 0:
			return Options{}, fmt.Errorf("%w: Secret %s has credentials for Azure; set spec.objectStore.provider to Azure, and upgrade the CRDs if the field is dropped", ErrSettings, name)
		case *field.into == "" && field.key != KeySessionToken:
			return Options{}, fmt.Errorf("%w: Secret %s has no key %s; add the store's credentials to the Secret", ErrSettings, name, field.key)
		case strings.ContainsFunc(*field.into, unicode.IsControl):
			return Options{}, fmt.Errorf("%w: the key %s of Secret %s has multiple lines or is UTF-16; store only the value, in UTF-8", ErrSettings, field.key, name)
		}
	}
	o.CA = secret.Data[KeyCA]
	return o, nil
}
