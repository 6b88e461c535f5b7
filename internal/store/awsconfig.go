package store

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/smithy-go/logging"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

var errNotLoopback = errors.New("a test may request credentials only from a loopback address")

// loadAWSConfig is the only way into the SDK's chain of credentials, which ends at the instance metadata. A test binary
// therefore cannot ask for the role of the machine that it runs on, whatever its environment is.
func loadAWSConfig(ctx context.Context, defaultRegion string, margin time.Duration, options ...func(*config.LoadOptions) error,
) (aws.Config, error) {
	options = append(options, config.WithDefaultRegion(defaultRegion), config.WithLogger(logging.Nop{}),
		config.WithCredentialsCacheOptions(func(o *aws.CredentialsCacheOptions) { o.ExpiryWindow = margin }))
	if testing.Testing() {
		options = append(options, config.WithAPIOptions([]func(*middleware.Stack) error{func(stack *middleware.Stack) error {
			return stack.Finalize.Add(middleware.FinalizeMiddlewareFunc("RequireLoopback", requireLoopback), middleware.After)
		}}))
	}
	return config.LoadDefaultConfig(ctx, options...)
}

func requireLoopback(ctx context.Context, in middleware.FinalizeInput, next middleware.FinalizeHandler,
) (middleware.FinalizeOutput, middleware.Metadata, error) {
	if request, is := in.Request.(*smithyhttp.Request); !is || !net.ParseIP(request.URL.Hostname()).IsLoopback() {
		return middleware.FinalizeOutput{}, middleware.Metadata{}, errNotLoopback
	}
	return next.HandleFinalize(ctx, in)
}
