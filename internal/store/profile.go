package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/aws-sdk-go-v2/credentials/endpointcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/processcreds"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/plaintext"
)

// Profile has the settings for S3 of the person who runs a command. The manager never uses one.
type Profile struct {
	Endpoint, Region, CAFile string
	Credentials              aws.CredentialsProvider
}

// LoadProfile fills the empty fields from the variables and files of the AWS CLI, unless the environment has keys.
// It makes no request: the credentials are fetched when they are first needed, and again before they expire.
func LoadProfile(p Profile) (Profile, error) {
	id, secret := os.Getenv("AWS_ACCESS_KEY_ID"), os.Getenv("AWS_SECRET_ACCESS_KEY")
	if (id == "") != (secret == "") { // The SDK would go on to another identity.
		return p, errors.New("set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or neither")
	}
	if id != "" { // An unrelated profile could break the command, or send it to another store.
		p.Region = cmp.Or(p.Region, v1alpha1.DefaultRegion)
		p.Credentials = credentials.NewStaticCredentialsProvider(id, secret, os.Getenv("AWS_SESSION_TOKEN"))
		return p, nil
	}
	keysFile := cmp.Or(os.Getenv("AWS_SHARED_CREDENTIALS_FILE"), config.DefaultSharedCredentialsFilename())
	configFile := cmp.Or(os.Getenv("AWS_CONFIG_FILE"), config.DefaultSharedConfigFilename())
	if err := cmp.Or(checkEncoding(keysFile), checkEncoding(configFile)); err != nil {
		return p, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), defaultTimeout)
	defer cancel()
	// The SDK's cache ignores its caller's deadline, so one unanswered request would block every later one.
	client := awshttp.NewBuildableClient().WithTimeout(defaultTimeout)
	loaded, err := loadAWSConfig(ctx, v1alpha1.DefaultRegion, renewBefore, config.WithRegion(p.Region), config.WithHTTPClient(client),
		config.WithEndpointCredentialOptions(func(o *endpointcreds.Options) { o.HTTPClient = client }),
		config.WithDefaultsMode(aws.DefaultsModeLegacy)) // The mode auto would ask the instance metadata.
	if err != nil {
		return p, fmt.Errorf("load the AWS profile from %s and %s: %w", keysFile, configFile, err)
	}
	var shared config.SharedConfig
	for _, source := range loaded.ConfigSources {
		if found, is := source.(config.SharedConfig); is {
			shared = found
		}
	}
	p.Region, p.Endpoint = loaded.Region, cmp.Or(p.Endpoint, aws.ToString(s3.NewFromConfig(loaded).Options().BaseEndpoint))
	p.CAFile = cmp.Or(p.CAFile, os.Getenv("AWS_CA_BUNDLE"), shared.CustomCABundle)

	failure := "cannot get the AWS credentials"
	if aws.IsCredentialsProvider(loaded.Credentials, (*ec2rolecreds.Provider)(nil)) { // It is the SDK's last resort.
		failure = fmt.Sprintf("no credentials were found; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, "+
			"or aws_access_key_id and aws_secret_access_key under [%s] in %s", cmp.Or(shared.Profile, config.DefaultSharedConfigProfile), keysFile)
		// No other store accepts an instance role, so none is sent its token.
		if !isAWS(p.Endpoint) && cmp.Or(os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"), shared.EC2IMDSEndpoint) == "" {
			return p, errors.New(failure)
		}
		failure += "; the instance has no role either"
	}
	p.Credentials = personalCredentials{loaded.Credentials, failure}
	return p, nil
}

// checkEncoding refuses a file whose profiles the SDK would skip in silence, and so use another identity or store.
func checkEncoding(path string) error {
	var text []byte
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() { // A pipe can be read only once.
		text, _ = os.ReadFile(path) // The AWS CLI also ignores a file that it cannot read.
	}
	if !plaintext.IsPlain(string(text)) {
		return fmt.Errorf("%s is UTF-16 or begins with a byte order mark; save it as plain UTF-8", path)
	}
	return nil
}

var awsDomains = []string{".amazonaws.com", ".amazonaws.com.cn", ".amazonaws.eu", ".api.aws"}

func isAWS(endpoint string) bool {
	u, err := url.Parse(endpoint)
	isInDomain := func(domain string) bool { return strings.HasSuffix(u.Hostname(), domain) }
	return endpoint == "" || err == nil && slices.ContainsFunc(awsDomains, isInDomain)
}

// personalCredentials limits the time that a provider takes, and begins its errors with failure.
type personalCredentials struct {
	provider aws.CredentialsProvider
	failure  string
}

// Retrieve implements aws.CredentialsProvider.
func (c personalCredentials) Retrieve(ctx context.Context) (aws.Credentials, error) {
	bounded, cancel := context.WithTimeout(ctx, processcreds.DefaultTimeout)
	defer cancel()
	found, err := unexpired(c.provider.Retrieve(bounded))
	if err == nil || ctx.Err() != nil {
		return found, ctx.Err()
	}
	// The SDK quotes the output that it cannot parse, which has the secret key.
	if failed, is := errors.AsType[*processcreds.ProviderError](err); is && strings.Contains(failed.Error(), "parse") {
		err = errors.New("the output of credential_process is not the expected JSON")
	}
	return found, noIdentity{c.failure, err}
}
