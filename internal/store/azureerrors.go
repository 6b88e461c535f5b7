package store

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/bloberror"
)

// notAzure returns the error for a successful response that lacks what Azure always sends.
func (a *azure) notAzure() error {
	return explain(ErrSettings, "the response is not from Azure Blob Storage; check %s", a.options.names().AzureAddress)
}

var azureCode = regexp.MustCompile(`^\w{1,64}$`)

// classify says what an error is to a caller. Of a refusal it keeps only the status and the code,
// because Azure's message can repeat the request's signature.
func (a *azure) classify(err error) error {
	if err == nil {
		return nil
	}
	if known, ok := errors.AsType[explained](err); ok {
		return known
	}
	response, ok := errors.AsType[*azcore.ResponseError](err)
	if !ok {
		return unanswered(err, a.options.names())
	}
	status, code := response.StatusCode, bloberror.Code(azureCode.FindString(response.ErrorCode))
	text := strings.TrimSpace(fmt.Sprintf("HTTP %d %s", status, code))
	denied := status == http.StatusUnauthorized || status == http.StatusForbidden
	switch {
	case code == bloberror.ContainerNotFound, code == bloberror.ContainerBeingDeleted:
		return explain(ErrSettings, "container %s does not exist; create it or correct %s", a.options.Bucket, a.options.names().Bucket)
	case code == bloberror.BlobNotFound:
		return fmt.Errorf("%w (%s)", ErrNotFound, code)
	case code == bloberror.BlobAlreadyExists, code == bloberror.ConditionNotMet:
		return fmt.Errorf("%w (%s)", errCondition, code)
	case code == bloberror.BlobImmutableDueToPolicy, code == "BlobImmutableDueToLegalHold":
		return immutable{explain(ErrRefused, "the store responded with %s; an immutability policy or a legal hold protects the blob", text)}
	case code == bloberror.InvalidBlockList:
		return fmt.Errorf("%w: another writer replaced the object (%s)", ErrChanged, code)
	case code == bloberror.InvalidResourceName, code == bloberror.OutOfRangeInput:
		return explain(ErrSettings, "the store responded with %s; a container's name has 3 to 63 lowercase letters, digits and dashes", text)
	case code == bloberror.InvalidURI:
		return explain(ErrSettings, "the store responded with %s; %s must be the URL of the storage account, without the container",
			text, a.options.names().Endpoint)
	case code == "KeyBasedAuthenticationNotPermitted":
		return explain(ErrDenied, "%s: the storage account does not allow access with a key", text)
	case denied && a.key == nil:
		return explain(ErrDenied,
			"%s: check that the workload identity has the roles Storage Blob Data Contributor and Storage Blob Delegator, "+
				"and the storage account's firewall", text)
	case denied:
		return explain(ErrDenied, "%s: check the account's name and key, the storage account's firewall, and this machine's clock", text)
	case status >= http.StatusInternalServerError || status == http.StatusTooManyRequests || status == http.StatusRequestTimeout:
		return explain(ErrUnreachable, "the store responded with %s", text)
	case status == http.StatusNotFound || status < http.StatusBadRequest:
		return explain(ErrSettings, "the store responded with %s; check %s", text, a.options.names().AzureAddress)
	}
	return explain(ErrRefused, "the store responded with %s", text)
}
