package store

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/ratelimit"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/logging"
	"github.com/aws/smithy-go/middleware"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup/setting"
	"github.com/quorate/quorate/internal/base/dial"
)

// Options say where a bucket is, and how patient its client is. A restore's folder keeps them as JSON.
type Options struct {
	// Provider is S3 if it is empty. For Azure, Endpoint is the storage account's URL and Bucket the container.
	Provider v1alpha1.StoreProvider `json:",omitempty"`
	// Endpoint is the URL; empty for AWS's own of the region. A bucket of another
	// endpoint is named in the path, as not all have a DNS name for each.
	Endpoint string
	// HostStyle names it in the host all the same.
	HostStyle bool
	// Region is us-east-1 if it is empty.
	Region string
	Bucket string
	// Prefix is the folder within the bucket, without a slash at either end.
	Prefix                       string
	AccessKeyID, SecretAccessKey string
	// SessionToken is that of credentials for a time; empty for lasting ones.
	SessionToken string
	// AccountName and AccountKey are the credentials for Azure.
	AccountName, AccountKey string `json:",omitempty"`
	// CloudIdentity takes the credentials of the process in place of these.
	CloudIdentity bool
	// Credentials are those of a Profile, and take the place of all others for S3.
	Credentials aws.CredentialsProvider `json:"-"`
	// CA are the certificates in PEM that the store's is signed by; empty for those of
	// the system.
	CA []byte
	// ServerSideEncryption and KMSKeyID are requested for every new object. A key implies aws:kms.
	ServerSideEncryption v1alpha1.ServerSideEncryption `json:",omitempty"`
	KMSKeyID             string                        `json:",omitempty"`
	// Timeout is how long the store may take to answer, and to send the next bytes; 0 is
	// 30 s. What is sent may take a second more for each 64 KiB.
	Timeout time.Duration
	// Attempts is how often a call is tried in all; 0 is 4.
	Attempts int
	// Backoff is the longest pause between two attempts; 0 is 5 s.
	Backoff time.Duration
	// Names are those that errors use for the settings. The default is setting.Spec.
	Names *setting.Names `json:"-"`
}

const (
	defaultTimeout  = 30 * time.Second
	defaultAttempts = 4
	defaultBackoff  = 5 * time.Second
	dialTimeout     = 10 * time.Second
	// idleTimeout is short, as a store is made anew for each round of work.
	idleTimeout = 20 * time.Second
)

// bucket is a Store in a bucket that speaks S3. Checksums other than MD5 are sent only
// where the protocol demands them: not all that speak it know the newer kinds.
type bucket struct {
	api *s3.Client
	// objects has a call take an answer of any length.
	objects func(*s3.Options)
	bucket  string
	prefix  string // ends in a slash unless it is empty
	options Options
	// isUnconditional is set if the last probe failed with ErrUnconditional.
	isUnconditional atomic.Bool
}

// New makes a store of a bucket or a container, and asks it nothing yet. It fails with ErrSettings.
func New(o Options) (Store, error) {
	switch o.Provider {
	case "", v1alpha1.ProviderS3:
		return newS3(o.withDefaults())
	case v1alpha1.ProviderAzure:
		return newAzure(o.withDefaults())
	}
	return nil, fmt.Errorf("%w: provider %s is not supported by this version of Quorate", ErrSettings, o.Provider)
}

func newS3(o Options) (Store, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	client, err := o.client()
	if err != nil {
		return nil, err
	}
	api := s3.New(s3.Options{
		Region: o.Region, HTTPClient: client, Retryer: o.retryer(), Logger: logging.Nop{},
		Credentials:                o.credentials(),
		APIOptions:                 []func(*middleware.Stack) error{withoutAcceptEncoding, expectContinueOnRetry},
		RequestChecksumCalculation: aws.RequestChecksumCalculationWhenRequired,
		ResponseChecksumValidation: aws.ResponseChecksumValidationWhenRequired,
	}, func(s *s3.Options) {
		if o.Endpoint != "" {
			s.BaseEndpoint, s.UsePathStyle = aws.String(o.Endpoint), !o.HostStyle
		} else if strings.EqualFold(os.Getenv("AWS_USE_DUALSTACK_ENDPOINT"), "true") { // The default endpoint has no IPv6 address.
			s.EndpointOptions.UseDualStackEndpoint = aws.DualStackEndpointStateEnabled
		}
	})
	objects := *client
	objects.objects = true
	return &bucket{api: api, objects: func(s *s3.Options) { s.HTTPClient = &objects }, bucket: o.Bucket, prefix: o.folder(), options: o}, nil
}

// withoutAcceptEncoding keeps that header out of the request, and so out of its signature:
// Google's store changes it before it checks the signature. The transport asks for no
// compression either way.
func withoutAcceptEncoding(stack *middleware.Stack) error {
	_, _ = stack.Finalize.Remove("DisableAcceptEncodingGzip") // it fails where the call sets none
	return nil
}

func (o Options) withDefaults() Options {
	if o.Region == "" {
		o.Region = v1alpha1.DefaultRegion
	}
	if o.ServerSideEncryption == "" && o.KMSKeyID != "" {
		o.ServerSideEncryption = v1alpha1.EncryptionKMS
	}
	if o.Timeout == 0 {
		o.Timeout = defaultTimeout
	}
	if o.Attempts == 0 {
		o.Attempts = defaultAttempts
	}
	if o.Backoff == 0 {
		o.Backoff = defaultBackoff
	}
	return o
}

// folder is the prefix with a slash at its end, unless it is empty.
func (o Options) folder() string {
	if o.Prefix == "" {
		return ""
	}
	return o.Prefix + "/"
}

func (o Options) check() error {
	switch {
	case o.Bucket == "":
		return fmt.Errorf("%w: no bucket is set", ErrSettings)
	case !o.CloudIdentity && o.Credentials == nil && (o.AccessKeyID == "" || o.SecretAccessKey == ""):
		return fmt.Errorf("%w: access key ID or secret access key is empty", ErrSettings)
	case o.ServerSideEncryption != "" && o.ServerSideEncryption != v1alpha1.EncryptionAES256 && o.ServerSideEncryption != v1alpha1.EncryptionKMS:
		return fmt.Errorf("%w: serverSideEncryption must be AES256 or aws:kms, not %q", ErrSettings, o.ServerSideEncryption)
	case o.ServerSideEncryption == v1alpha1.EncryptionAES256 && o.KMSKeyID != "":
		return fmt.Errorf("%w: kmsKeyID cannot be used with AES256; remove kmsKeyID, or set serverSideEncryption to aws:kms", ErrSettings)
	case o.Endpoint == "":
		return nil
	}
	u, err := url.Parse(o.Endpoint)
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" {
		return fmt.Errorf("%w: endpoint %s is not a URL that begins with http:// or https://", ErrSettings, o.Endpoint)
	}
	return nil
}

func (o Options) client() (*patient, error) { return o.clientThrough(environmentRoute()) }

func (o Options) clientThrough(through route) (*patient, error) {
	var roots *x509.CertPool // nil are the system's
	if len(o.CA) > 0 {
		roots = x509.NewCertPool()
		if !roots.AppendCertsFromPEM(o.CA) {
			return nil, fmt.Errorf("%w: the CA is not a PEM certificate", ErrSettings)
		}
	}
	proxy := func(r *http.Request) (*url.URL, error) {
		if err := dial.CheckHost(r.URL.Hostname()); err != nil { // A proxy would connect to any address.
			return nil, err
		}
		return through(r.URL)
	}
	return &patient{route: through, timeout: o.Timeout, client: dial.NewHTTPClient(dial.HTTPOptions{
		TLS: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}, Proxy: proxy, ConnectTimeout: min(dialTimeout, o.Timeout), IdleTimeout: idleTimeout,
	})}, nil
}

// retryer tries again what may pass by itself. Its bound is the number of attempts
// alone: a budget that all calls share would let one that is away fail the others.
func (o Options) retryer() aws.Retryer {
	standard := retry.NewStandard(func(s *retry.StandardOptions) {
		s.MaxAttempts, s.MaxBackoff, s.RateLimiter = o.Attempts, o.Backoff, ratelimit.None
		// With the SDK's default of 50 ms, all attempts would fall into the same short outage.
		s.BaseDelay = time.Second
	})
	return retry.AddWithErrorCodes(standard, codeConflict)
}

func (b *bucket) key(name string) *string { return aws.String(b.prefix + name) }

func (b *bucket) Place() string { return "s3://" + b.bucket + "/" + b.prefix }

// metaPut names the metadata by which a writer knows its own object again, after an
// answer was lost.
const metaPut = "quorate-put"

func (b *bucket) Delete(ctx context.Context, name string) error {
	return markUndeletable(ctx, b, name, b.delete(ctx, name, nil))
}

func (b *bucket) delete(ctx context.Context, name string, match *string) error {
	if err := checkName(name); err != nil {
		return err
	}
	_, err := b.api.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &b.bucket, Key: b.key(name), IfMatch: match})
	if err = b.classify(err); errors.Is(err, ErrNotFound) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("delete object %s: %w", name, err)
	}
	return nil
}

func trimPrefix(key *string, prefix string) string {
	return strings.TrimPrefix(aws.ToString(key), prefix)
}
