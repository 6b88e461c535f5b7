package store

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/dial"
)

// Lender fails unless a backup that names no Secret may be reached with the cloud identity of
// this process. A nil one lends it to none.
type Lender func(v1alpha1.Backup) error

// Personal is the Lender of a command that a person runs. Others choose the endpoint, so the
// person's credentials go to AWS alone.
var Personal Lender = func(b v1alpha1.Backup) error {
	if at := b.BackupSpec().ObjectStore; at.Endpoint != "" || at.Provider == v1alpha1.ProviderAzure {
		return fmt.Errorf("backup %s has no credentials Secret, and your own credentials are only sent to AWS endpoints", b.GetName())
	}
	return nil
}

// loan is a folder of a bucket that the backups of one namespace may use.
type loan struct {
	provider                            v1alpha1.StoreProvider
	namespace, endpoint, bucket, prefix string
}

// Lends returns the Lender for a list of NAMESPACE=s3://BUCKET/PREFIX, or with
// https://HOST/BUCKET/PREFIX for another store than AWS's, or
// azure+https://HOST/CONTAINER/PREFIX for Azure. The prefix may be left out.
func Lends(list []string) (Lender, error) {
	var loans []loan
	for _, entry := range list {
		l, ok := parseLoan(entry)
		if !ok {
			return nil, fmt.Errorf("%q is not NAMESPACE=s3://BUCKET/PREFIX, NAMESPACE=https://HOST/BUCKET/PREFIX or NAMESPACE=azure+https://HOST/CONTAINER/PREFIX", entry)
		}
		loans = append(loans, l)
	}
	return func(b v1alpha1.Backup) error {
		if slices.ContainsFunc(loans, func(l loan) bool { return l.covers(b) }) {
			return nil
		}
		return notLent(b)
	}, nil
}

func notLent(b v1alpha1.Backup) error {
	return fmt.Errorf("spec.objectStore.credentialsRef is not set, "+
		"and the manager's --cloud-identity flag does not list this bucket and prefix for namespace %s; "+
		"reference a Secret, or ask the administrator to extend the flag", b.GetNamespace())
}

func parseLoan(entry string) (l loan, ok bool) {
	namespace, place, _ := strings.Cut(entry, "=")
	u, err := url.Parse(place)
	if err != nil || namespace == "" || u.Host == "" {
		return l, false
	}
	l = loan{provider: v1alpha1.ProviderS3, namespace: namespace, bucket: u.Host, prefix: strings.Trim(u.Path, "/")}
	if u.Scheme == "azure+https" {
		l.provider, u.Scheme = v1alpha1.ProviderAzure, "https"
	}
	if u.Scheme != "s3" {
		l.endpoint = u.Scheme + "://" + u.Host
		l.bucket, l.prefix, _ = strings.Cut(l.prefix, "/")
	}
	return l, l.bucket != "" && slices.Contains([]string{"s3", "http", "https"}, u.Scheme)
}

func (l loan) covers(b v1alpha1.Backup) bool {
	at := b.BackupSpec().ObjectStore
	// Some stores take ".." for the folder above. With hostStyle, one that knows no buckets in
	// hosts takes the prefix for the bucket. An Azure token is valid for every storage account, so
	// only the endpoint keeps it from other accounts and from a tenant's own server.
	return b.GetNamespace() == l.namespace && cmp.Or(at.Provider, v1alpha1.ProviderS3) == l.provider &&
		strings.TrimSuffix(at.Endpoint, "/") == l.endpoint && at.Bucket == l.bucket &&
		(l.prefix == "" || strings.HasPrefix(at.Prefix+"/", l.prefix+"/")) && !strings.Contains(at.Prefix, "..") && (l.endpoint == "" || !at.HostStyle)
}

// identities keeps the providers of this process's credentials by region, so that each is asked
// again only when its credentials run out.
var identities sync.Map

// noIdentity says that the cloud gives this process no credentials.
type noIdentity struct {
	what string
	why  error
}

func (e noIdentity) Error() string { return fmt.Sprintf("%s: %v", e.what, e.why) }

const noCloudIdentity = "no credentials Secret is set, and no credentials were found in the environment, " +
	"a web identity or the instance metadata"

func (o Options) credentials() aws.CredentialsProvider {
	if o.Credentials != nil {
		return o.Credentials
	}
	if !o.CloudIdentity {
		return credentials.NewStaticCredentialsProvider(o.AccessKeyID, o.SecretAccessKey, o.SessionToken)
	}
	return aws.CredentialsProviderFunc(func(ctx context.Context) (aws.Credentials, error) {
		ctx, cancel := context.WithTimeout(ctx, o.Timeout)
		defer cancel()
		region := identityRegion(o.Region)
		found, err := cloudIdentity(ctx, region)
		if err != nil {
			identities.Delete(region) // the provider may be waiting for an answer that never comes
			return found, noIdentity{noCloudIdentity, dial.Fault(err)}
		}
		return found, nil
	})
}

// identityRegion returns a backup's region if it is a single DNS label. The region becomes part of the
// host that receives this process's web identity token.
func identityRegion(region string) string {
	if len(validation.IsDNS1123Label(region)) > 0 {
		return "us-east-1"
	}
	return region
}

// cloudIdentity uses the region only if the process has none of its own.
func cloudIdentity(ctx context.Context, region string) (aws.Credentials, error) {
	provider, ok := identities.Load(region)
	if !ok {
		made, err := newProvider(ctx, region, renewBefore)
		if err != nil {
			return aws.Credentials{}, err
		}
		provider, _ = identities.LoadOrStore(region, made)
	}
	return provider.(aws.CredentialsProvider).Retrieve(ctx)
}

// newProvider returns a provider with an empty cache. It reports the end of credentials too early by the margin.
func newProvider(ctx context.Context, region string, margin time.Duration) (aws.CredentialsProvider, error) {
	c, err := loadAWSConfig(ctx, region, margin)
	return c.Credentials, err
}

// credentialsUntil returns credentials that last until the given time, or else as long as possible. It does not
// invalidate the cached ones, because they keep backups and restores working while the issuer is down.
func (o Options) credentialsUntil(ctx context.Context, end time.Time) (aws.Credentials, error) {
	longest, err := o.credentials().Retrieve(ctx)
	if err != nil || !endsBefore(longest, end) {
		return longest, err
	}
	ctx, cancel := context.WithTimeout(ctx, min(o.Timeout, refreshTimeout))
	defer cancel()
	if provider, err := newProvider(ctx, identityRegion(o.Region), 0); err == nil {
		if fresh, err := provider.Retrieve(ctx); err == nil && !endsBefore(fresh, longest.Expires) {
			longest = fresh
		}
	}
	return longest, nil
}

func endsBefore(c aws.Credentials, end time.Time) bool { return c.CanExpire && c.Expires.Before(end) }

// refreshTimeout is short, because the members of an Etcd may be stopped while a link is signed.
const refreshTimeout = 5 * time.Second

// renewBefore keeps credentials from running out between signing a request and its arrival.
const renewBefore = 2 * time.Minute
