package store

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup/setting"
	"github.com/quorate/quorate/internal/base/dial"
)

// Codes of the protocol on which something depends.
const (
	codeConflict       = "ConditionalRequestConflict" // another conditional write is under way
	codeDenied         = "AccessDenied"
	codeNoBucket       = "NoSuchBucket"
	codeNotImplemented = "NotImplemented"
)

// absent are the codes of an object that is not there. Any other 404 is of something
// else, such as a user: taken for an absence it would hide a marker.
var absent = []string{"NoSuchKey", "NotFound", "NoSuchUpload", "NoSuchVersion"}

// misplaced are the codes of a bucket that is elsewhere.
var misplaced = []string{"PermanentRedirect", "AuthorizationHeaderMalformed", "IllegalLocationConstraintException", "InvalidBucketName"}

// hostStyleAlone are the codes of stores that take no bucket in the path.
var hostStyleAlone = []string{"SecondLevelDomainForbidden", "PathStyleDomainForbidden", "VirtualHostDomainRequired", "InvalidPathAccess"}

// outOfDate are the codes of temporary credentials that count no more. They come with 400.
var outOfDate = []string{"ExpiredToken", "InvalidToken", "TokenRefreshRequired"}

// errCondition says that a write was refused on its condition; what it means depends on
// the condition.
var errCondition = errors.New("precondition failed")

// errConflict is errCondition while another conditional write is in progress.
var errConflict = fmt.Errorf("%w", errCondition)

// classifyWrite is classify for a request that creates an object. A denial by a policy does not say what the policy requires.
func (b *bucket) classifyWrite(err error) error {
	said, ok := errors.AsType[smithy.APIError](err)
	err = b.classify(err)
	if !ok || said.ErrorCode() != codeDenied || !errors.Is(err, ErrDenied) {
		return err
	}
	hint := "if the bucket requires server-side encryption, set " + b.options.names().Encryption
	switch b.options.ServerSideEncryption {
	case v1alpha1.EncryptionAES256:
		hint = "if the bucket requires a KMS key, set " + b.options.names().Encryption + " to aws:kms"
	case v1alpha1.EncryptionKMS:
		hint = "check that the bucket allows the KMS key, and that the credentials have kms:GenerateDataKey and kms:Decrypt"
	}
	err = fmt.Errorf("%w; %s", err, hint)
	return explained{err, err.Error()}
}

// classify says what an error is to a caller, and keeps it.
func (b *bucket) classify(err error) error {
	if err == nil {
		return nil
	}
	if none, ok := errors.AsType[noIdentity](err); ok {
		return explain(ErrDenied, "%w", none)
	}
	var said smithy.APIError
	if errors.As(err, &said) {
		if region := regionOf(err, said); region != "" && region != b.options.Region {
			return explain(ErrSettings, "bucket %s is in region %s, not in %s; set %s to %[2]s",
				b.bucket, region, b.options.Region, b.options.names().Region)
		}
		return b.answered(said, statusOf(err))
	}
	return unanswered(err, b.options.names())
}

var (
	regionName = regexp.MustCompile(`^[\w-]{1,63}$`)
	expecting  = regexp.MustCompile(`expecting ['"]([\w-]{1,63})['"]`)
)

// regionOf returns the region that a store names when it refuses a request for another one.
func regionOf(err error, said smithy.APIError) string {
	answer, ok := errors.AsType[*smithyhttp.ResponseError](err)
	if !ok || !isMisplaced(said, answer.HTTPStatusCode()) {
		return ""
	}
	if match := expecting.FindStringSubmatch(said.ErrorMessage()); match != nil {
		return match[1]
	}
	return regionName.FindString(answer.Response.Header.Get("X-Amz-Bucket-Region"))
}

func isMisplaced(said smithy.APIError, status int) bool {
	return slices.Contains(misplaced, said.ErrorCode()) || status == http.StatusMovedPermanently || status == http.StatusTemporaryRedirect
}

func statusOf(err error) int {
	var answer *smithyhttp.ResponseError
	if errors.As(err, &answer) {
		return answer.HTTPStatusCode()
	}
	return 0
}

// answered judges what the store said. Its own words are kept short: the client's error
// has request IDs around them.
func (b *bucket) answered(said smithy.APIError, status int) error {
	text := said.ErrorCode()
	if m := dial.Said(said.ErrorMessage()); m != "" && m != text {
		text += ": " + m
	}
	switch code := said.ErrorCode(); {
	case code == codeNoBucket:
		return explain(ErrSettings, "bucket %s does not exist; create it or correct the bucket name", b.bucket)
	case slices.Contains(hostStyleAlone, code):
		return explain(ErrSettings, "the store requires virtual-hosted-style URLs (%s); set %s", code, b.options.names().HostStyle)
	case slices.Contains(outOfDate, code):
		return explain(ErrDenied, "the session token has expired or does not belong to the access key (%s); renew both", code)
	case isMisplaced(said, status):
		return explain(ErrSettings, "bucket %s is not served by this endpoint (%s); check %s", b.bucket, text, b.options.names().S3Address)
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return explain(ErrDenied, "%s", text)
	case slices.Contains(absent, code):
		return fmt.Errorf("%w (%s)", ErrNotFound, text)
	case status == http.StatusNotFound:
		return explain(ErrSettings, "the store responded with HTTP %d %s", status, text)
	case code == codeConflict:
		return fmt.Errorf("%w (%s)", errConflict, text)
	case status == http.StatusPreconditionFailed:
		return fmt.Errorf("%w (%s)", errCondition, text)
	case code == codeNotImplemented || status == http.StatusNotImplemented:
		return explain(ErrRefused, "the store does not implement this request: %w", dial.Fault(said))
	case status >= 500 || status == http.StatusTooManyRequests || status == http.StatusRequestTimeout:
		return explain(ErrUnreachable, "the store responded with HTTP %d %s", status, text)
	}
	// Fault either leaves the store's words to the log, or has them with their code.
	detail := dial.Fault(said)
	if !strings.Contains(detail.Error(), said.ErrorCode()) {
		detail = fmt.Errorf("%s: %w", said.ErrorCode(), detail)
	}
	return explain(ErrRefused, "the store responded with HTTP %d, %w", status, detail)
}

// unanswered judges what kept the store from answering.
func unanswered(err error, names *setting.Names) error {
	switch {
	case errors.Is(err, context.Canceled):
		return err
	case dial.CauseOf(err).IsTLS():
		const untrusted = "the store's certificate is not trusted (provide the CA that signed it)"
		return explained{fmt.Errorf("%w: %s: %w", ErrUnreachable, untrusted, dial.Fault(innermost(err))), networkCause(err, names)}
	}
	return explained{fmt.Errorf("%w: %w", ErrUnreachable, dial.Fault(innermost(err))), networkCause(err, names)}
}

// innermost drops what the client puts around an error of the network: numbers of
// attempts and empty request IDs.
func innermost(err error) error {
	var send *smithyhttp.RequestSendError
	if errors.As(err, &send) {
		return send.Err
	}
	return err
}
