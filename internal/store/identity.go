package store

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/aws-sdk-go-v2/credentials/processcreds"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/quorate/quorate/internal/base/dial"
)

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
			if errors.Is(err, errExpired) {
				return found, noIdentity{"the cloud identity cannot be used", err}
			}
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
	return unexpired(provider.(aws.CredentialsProvider).Retrieve(ctx))
}

var errExpired = errors.New("the temporary credentials have expired, and could not be renewed")

// unexpired refuses expired credentials, which the SDK goes on returning while their issuer is down. It keeps those
// of an instance role, because the SDK reports at most an hour for them, whatever their true end is.
func unexpired(found aws.Credentials, err error) (aws.Credentials, error) {
	switch {
	case err != nil || !found.Expired():
	case found.Source == processcreds.ProviderName: // The SDK has just fetched these, and reports their end too early by the margin.
	case found.Source == ec2rolecreds.ProviderName:
		found.CanExpire = false
	default:
		return aws.Credentials{}, errExpired
	}
	return found, err
}

// newProvider returns a provider with an empty cache. It renews credentials when only the margin is left.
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
