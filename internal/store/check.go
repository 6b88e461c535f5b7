package store

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"time"
)

// LinkValidity is how long a restore's link is valid. The check uses it too, because a store may limit it.
const LinkValidity = 2 * time.Hour

func (b *bucket) CheckLink(ctx context.Context, name string) error {
	return checkLink(ctx, b, name, "check that the bucket's policy and any proxy allow presigned URLs, "+
		"and that the credentials have s3:GetObject, s3:ListBucket and, with a KMS key, kms:Decrypt")
}

func (a *azure) CheckLink(ctx context.Context, name string) error {
	return checkLink(ctx, a, name, "check that the storage account and any proxy allow shared access signatures, and the limit of the account's SAS expiration policy")
}

func (f *folder) CheckLink(ctx context.Context, name string) error {
	return checkLink(ctx, f, name, "")
}

func checkLink(ctx context.Context, s Store, name, remedy string) error {
	if err := checkName(name); err != nil {
		return err
	}
	link, err := LinkTo(ctx, s, name, LinkValidity)
	if err != nil {
		return err
	}
	through, routeRemedy := environmentRoute(), ""
	if linkRoute.Load() != nil {
		through, routeRemedy = link.ownRoute, link.routeRemedy()
	}
	body, err := link.open(ctx, through)
	status, responded := errors.AsType[linkStatus](err)
	switch {
	case err == nil:
		return cmp.Or(body.Close(), link.routeDoubt())
	case status == http.StatusNotFound:
		return link.routeDoubt()
	case routeRemedy != "" && responded && errors.Is(err, ErrUnreachable): // The store or the proxy may have sent the status.
		return explain(ErrUnreachable, "the response was %w; %s", status, routeRemedy)
	case routeRemedy != "" && responded:
		return explain(ErrRefused, "the response was %w; %s; also %s", status, routeRemedy, remedy)
	case routeRemedy != "":
		kind := ErrRefused
		if link.Proxy != "" && isTimeout(err) { // Without a proxy, a timeout is what a firewall looks like.
			kind = ErrUnreachable
		}
		return explained{fmt.Errorf("%w: %s", kind, err.Error()), cmp.Or(Cause(err), "the store cannot be reached") + "; " + routeRemedy}
	case !responded:
		return fmt.Errorf("open a signed link: %w", err)
	case errors.Is(err, ErrUnreachable):
		return explain(ErrUnreachable, "the store responded to a signed link with %w", status)
	}
	return explain(ErrRefused, "the store refused a signed link with %w; %s", status, remedy)
}

func (b *bucket) Fingerprint() string { return b.options.fingerprint(b.Place()) }

func (a *azure) Fingerprint() string { return a.options.fingerprint(a.Place()) }

func (*folder) Fingerprint() string { return "" }

func (o Options) fingerprint(place string) string {
	if o.SessionToken != "" { // Each renewal changes the keys too, but not their permissions.
		o.AccessKeyID, o.SecretAccessKey = "temporary", ""
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%t %q", o.HostStyle, []string{
		place, o.Endpoint, o.Region, string(o.ServerSideEncryption), o.KMSKeyID, o.AccessKeyID, o.SecretAccessKey, o.AccountKey,
	}))
	return hex.EncodeToString(sum[:16])
}
