package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/quorate/quorate/internal/base/dial"
)

// Link lets a process without credentials read one object for a while.
type Link struct {
	URL string `json:"url"`
	// CA is that of Options.
	CA []byte `json:"ca,omitempty"`
}

// LinkTo signs a link to an object of a store that New made.
func LinkTo(ctx context.Context, s Store, name string, valid time.Duration) (Link, error) {
	switch s := s.(type) {
	case *bucket:
		return s.link(ctx, name, valid)
	case *azure:
		return s.link(ctx, name, valid)
	}
	return Link{}, fmt.Errorf("%w: %s does not support presigned URLs", ErrSettings, s.Place())
}

func (b *bucket) link(ctx context.Context, name string, valid time.Duration) (Link, error) {
	signed, err := s3.NewPresignClient(b.api).PresignGetObject(ctx, &s3.GetObjectInput{Bucket: &b.bucket, Key: b.key(name)}, s3.WithPresignExpires(valid))
	if err != nil {
		return Link{}, fmt.Errorf("presign a URL for %s: %w", name, b.classify(err))
	}
	return Link{signed.URL, b.options.CA}, nil
}

// Open reads the object once, with the deadlines of a store. No error has the link in it.
func (l Link) Open(ctx context.Context) (io.ReadCloser, error) {
	client, err := Options{CA: l.CA}.withDefaults().client()
	if err != nil {
		return nil, err
	}
	client.objects = true
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, l.URL, nil)
	if err != nil {
		return nil, fmt.Errorf("%w: the presigned URL is invalid", ErrSettings)
	}
	answer, err := client.Do(request)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		err = dial.Fault(failed.Err)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	if answer.StatusCode != http.StatusOK {
		_ = answer.Body.Close() // nothing of it is needed
		kind := ErrRefused
		if answer.StatusCode >= http.StatusInternalServerError || answer.StatusCode == http.StatusTooManyRequests {
			kind = ErrUnreachable
		}
		return nil, fmt.Errorf("%w: HTTP status %d", kind, answer.StatusCode)
	}
	return answer.Body, nil
}
