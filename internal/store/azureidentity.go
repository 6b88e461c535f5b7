package store

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/runtime"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/sas"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/service"

	"github.com/quorate/quorate/internal/base/dial"
)

// storageScope is the same for all storage accounts, in all of Azure's clouds.
const storageScope = "https://storage.azure.com/.default"

// bearerPolicy authenticates requests with the workload identity. It replaces the SDK's policy
// for blobs, which lets the server ask for a token of any scope.
func (o Options) bearerPolicy(client *patient) policy.Policy {
	return runtime.NewBearerTokenPolicy(workloadIdentity{o.azureOptions(client), o.Timeout}, []string{storageScope}, nil)
}

// workloadIdentity exchanges the pod's service account token for one of Azure. It never falls back to
// the SDK's default chain, which asks the instance metadata.
type workloadIdentity struct {
	options policy.ClientOptions
	timeout time.Duration
}

// identitySettings are what Azure's admission webhook puts into the pod's environment.
type identitySettings struct{ authority, tenant, client, tokenFile string }

// workloadCredentials has one credential for each identitySettings, so that the credential's cached
// token outlasts a store, which is created for each reconcile.
var workloadCredentials sync.Map

func (w workloadIdentity) credential() (azcore.TokenCredential, error) {
	s := identitySettings{os.Getenv("AZURE_AUTHORITY_HOST"), os.Getenv("AZURE_TENANT_ID"), os.Getenv("AZURE_CLIENT_ID"), os.Getenv("AZURE_FEDERATED_TOKEN_FILE")}
	if s.tenant == "" || s.client == "" || s.tokenFile == "" {
		return nil, errors.New("the manager has no Azure workload identity; " +
			"give its pod the label azure.workload.identity/use and its ServiceAccount the annotation azure.workload.identity/client-id")
	}
	// The SDK would ask the instance metadata for the region, with a client of its own.
	for _, name := range []string{"AZURE_REGIONAL_AUTHORITY_NAME", "MSAL_FORCE_REGION"} {
		if strings.EqualFold(os.Getenv(name), "TryAutoDetect") {
			return nil, fmt.Errorf("%s requires the instance metadata, which the manager does not use; unset it", name)
		}
	}
	credential, ok := workloadCredentials.Load(s)
	if !ok {
		// Instance discovery would ask Azure's public cloud about the authority, which the administrator has chosen.
		made, err := azidentity.NewWorkloadIdentityCredential(&azidentity.WorkloadIdentityCredentialOptions{ClientOptions: w.options, DisableInstanceDiscovery: true})
		if err != nil {
			return nil, fmt.Errorf("the manager's Azure workload identity is invalid: %w", err)
		}
		credential, _ = workloadCredentials.LoadOrStore(s, made)
	}
	return credential.(azcore.TokenCredential), nil
}

var entraCode = regexp.MustCompile(`AADSTS\d{1,10}`)

// GetToken implements azcore.TokenCredential.
func (w workloadIdentity) GetToken(ctx context.Context, o policy.TokenRequestOptions) (azcore.AccessToken, error) {
	credential, err := w.credential()
	if err != nil {
		return azcore.AccessToken{}, explain(ErrDenied, "no credentials Secret is set, and %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, w.timeout)
	defer cancel()
	token, err := credential.GetToken(ctx, o)
	if err == nil {
		return token, nil
	}
	if failed, ok := errors.AsType[*azidentity.AuthenticationFailedError](err); ok && failed.RawResponse != nil {
		if status := failed.RawResponse.StatusCode; status >= http.StatusBadRequest && status < http.StatusRequestTimeout {
			text := strings.TrimSpace(fmt.Sprintf("HTTP %d %s", status, entraCode.FindString(err.Error())))
			return token, explain(ErrDenied, "Microsoft Entra ID refused the manager's workload identity (%s); check its client ID and federated credential", text)
		}
	}
	return token, explain(ErrUnreachable, "cannot get a token for the manager's workload identity: %w", dial.Fault(err))
}

// clockSkew is by how much Azure allows a client's clock to differ from its own.
const clockSkew = 15 * time.Minute

// SignLink signs a SAS that can read one blob. Its start and its end allow for clockSkew. An account that enforces
// a SAS expiration policy denies a SAS without a start time.
func (a *azure) SignLink(ctx context.Context, name string, valid time.Duration) (Link, error) {
	if err := checkName(name); err != nil {
		return Link{}, err
	}
	now := time.Now().UTC()
	values := sas.BlobSignatureValues{
		ContainerName: a.options.Bucket, BlobName: a.prefix + name,
		Permissions: (&sas.BlobPermissions{Read: true}).String(), StartTime: now.Add(-clockSkew), ExpiryTime: now.Add(valid + clockSkew),
	}
	if strings.HasPrefix(a.options.Endpoint, "https:") {
		values.Protocol = sas.ProtocolHTTPS
	}
	query, err := a.sign(ctx, values)
	if err != nil {
		return Link{}, fmt.Errorf("sign a URL for %s: %w", name, err)
	}
	return Link{URL: a.blob(name).URL() + "?" + query.Encode(), CA: a.options.CA, Expires: values.ExpiryTime.Truncate(time.Second)}, nil
}

// sign gets a new delegation key for each SAS. That key lasts as long as the SAS, whenever the identity's token ends.
func (a *azure) sign(ctx context.Context, values sas.BlobSignatureValues) (sas.QueryParameters, error) {
	if a.key != nil {
		return values.SignWithSharedKey(a.key)
	}
	key, err := a.account.GetUserDelegationCredential(ctx, service.KeyInfo{
		Start: new(values.StartTime.Format(sas.TimeFormat)), Expiry: new(values.ExpiryTime.Format(sas.TimeFormat)),
	}, nil)
	if err != nil {
		return sas.QueryParameters{}, fmt.Errorf("get a user delegation key: %w", a.classify(err))
	}
	return values.SignWithUserDelegation(key)
}
