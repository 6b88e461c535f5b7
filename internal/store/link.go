package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/quorate/quorate/internal/backup/setting"
	"github.com/quorate/quorate/internal/base/dial"
)

// Link lets a process without credentials read one object for a while.
type Link struct {
	URL string `json:"url"`
	// CA is that of Options.
	CA []byte `json:"ca,omitempty"`
	// Proxy is the URL of the proxy that RouteLinks has chosen, if any.
	Proxy string `json:"proxy,omitempty"`
	// Expires is when the store stops accepting the link. A download that has begun by then goes on. A session
	// token from a Secret does not reveal its end, and may end the link earlier. So may the old credentials of an
	// instance role whose issuer is down. Earlier releases left it zero.
	Expires time.Time `json:"expires,omitzero"`
}

// HasExpired goes by the system's clock, as the signature does.
func (l Link) HasExpired() bool { return !l.Expires.IsZero() && !time.Now().Before(l.Expires) }

// LinkTo signs a link to an object. Temporary credentials may make it valid
// for less time than was asked for.
func LinkTo(ctx context.Context, s Store, name string, valid time.Duration) (Link, error) {
	link, err := s.SignLink(ctx, name, valid)
	if through := linkRoute.Load(); through != nil && err == nil {
		link.Proxy = through.proxyFor(link.URL)
	}
	return link, err
}

func (f *folder) SignLink(context.Context, string, time.Duration) (Link, error) {
	return Link{}, fmt.Errorf("%w: %s does not support presigned URLs", ErrSettings, f.Place())
}

func (b *bucket) SignLink(ctx context.Context, name string, valid time.Duration) (Link, error) {
	expires := time.Now().Add(valid)
	found, err := b.options.credentialsUntil(ctx, expires)
	if err != nil {
		return Link{}, fmt.Errorf("presign a URL for %s: %w", name, b.classify(err))
	}
	if endsBefore(found, expires) {
		expires = found.Expires
	}
	signer := credentials.StaticCredentialsProvider{Value: found}
	presigner := s3.NewPresignClient(b.api, s3.WithPresignExpires(valid), s3.WithPresignClientFromClientOptions(func(o *s3.Options) { o.Credentials = signer }))
	signed, err := presigner.PresignGetObject(ctx, &s3.GetObjectInput{Bucket: &b.bucket, Key: b.key(name)})
	if err != nil {
		return Link{}, fmt.Errorf("presign a URL for %s: %w", name, b.classify(err))
	}
	return Link{URL: signed.URL, CA: b.options.CA, Expires: expires.UTC().Truncate(time.Second)}, nil
}

// Open reads the object once, with the deadlines of a store. No error has the link in it.
func (l Link) Open(ctx context.Context) (io.ReadCloser, error) {
	if l.Proxy == "" { // Some platforms add a proxy to the environment of every pod.
		return l.open(ctx, environmentRoute())
	}
	return l.open(ctx, l.ownRoute)
}

func (l Link) open(ctx context.Context, through route) (io.ReadCloser, error) {
	client, err := Options{CA: l.CA}.withDefaults().clientThrough(through)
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
		return nil, explained{fmt.Errorf("%w: %w", ErrUnreachable, dial.Fault(failed.Err)), Cause(unanswered(failed.Err, &setting.Spec))}
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	if answer.StatusCode != http.StatusOK {
		_ = answer.Body.Close() // nothing of it is needed
		kind := ErrRefused
		if answer.StatusCode >= http.StatusInternalServerError || answer.StatusCode == http.StatusTooManyRequests || answer.StatusCode == http.StatusRequestTimeout {
			kind = ErrUnreachable
		}
		return nil, fmt.Errorf("%w: %w", kind, linkStatus(answer.StatusCode))
	}
	return answer.Body, nil
}

// linkStatus is the HTTP status with which a store refused a link. The body is dropped, because it can repeat the signature.
type linkStatus int

func (s linkStatus) Error() string { return fmt.Sprintf("HTTP status %d", int(s)) }
