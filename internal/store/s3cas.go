package store

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// metaUnconditional marks an object that was created although the probe had failed with ErrUnconditional. Only such
// an object is written without its condition if the store rejects the condition. The mark is on the object, because
// the process that resumes a restore does not probe.
const metaUnconditional = "quorate-unconditional"

// errMisjudged is for a store that reports a failed condition, although the object shows that the condition holds.
var errMisjudged = explain(ErrRefused, "the store reported a failed precondition for an unchanged object")

func (b *bucket) Probe(ctx context.Context) error {
	err := probe(ctx, &unaided{bucket: b})
	b.isUnconditional.Store(errors.Is(err, ErrUnconditional))
	return err
}

func (b *bucket) Create(ctx context.Context, name string, data []byte) (Version, error) {
	w := smallWrite{bucket: b, name: name, data: data, mayDropCondition: b.isUnconditional.Load()}
	v, err := w.create(ctx)
	if err != nil {
		return "", fmt.Errorf("create object %s: %w", name, err)
	}
	return v, nil
}

// Replace checks the object first, because MinIO accepts If-Match for an object that does not exist.
func (b *bucket) Replace(ctx context.Context, name string, data []byte, v Version) (Version, error) {
	metadata, err := b.checkVersion(ctx, name, v)
	if err == nil {
		w := smallWrite{bucket: b, name: name, data: data, mayDropCondition: metadata[metaUnconditional] != ""}
		v, err = w.replace(ctx, v, Version(v.unquoted())) // Ceph 16 matches an ETag only without its quotes.
	}
	if err != nil {
		return "", fmt.Errorf("replace object %s: %w", name, err)
	}
	return v, nil
}

// Remove checks the object first, because many stores with conditional writes ignore or reject the condition of a deletion.
func (b *bucket) Remove(ctx context.Context, name string, v Version) error {
	_, err := b.checkVersion(ctx, name, v)
	for _, match := range []*string{aws.String(string(v)), aws.String(v.unquoted()), nil} {
		if err != nil {
			break
		}
		err = b.delete(ctx, name, match)
		if match == nil || !mayBeRejectedCondition(err) {
			return markUndeletable(ctx, b, name, changed(err, ErrChanged))
		}
		_, err = b.checkVersion(ctx, name, v)
	}
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	return fmt.Errorf("remove object %s: %w", name, err)
}

// checkVersion returns the metadata of an object that has this version. It fails with ErrChanged or ErrNotFound.
func (b *bucket) checkVersion(ctx context.Context, name string, v Version) (map[string]string, error) {
	info, metadata, err := b.stat(ctx, name)
	if err == nil && info.Version.unquoted() != v.unquoted() {
		err = ErrChanged
	}
	return metadata, err
}

func (v Version) unquoted() string { return strings.Trim(string(v), `"`) }

// mayBeRejectedCondition excludes a denial, and a conflict with another request, which shows that the store has conditions.
func mayBeRejectedCondition(err error) bool {
	return isRefusal(err) && !errors.Is(err, ErrDenied) || errors.Is(err, errCondition) && !errors.Is(err, errConflict)
}

// changed says what it means that a condition did not hold.
func changed(err, meaning error) error {
	if errors.Is(err, errCondition) {
		return fmt.Errorf("%w (%w)", meaning, err)
	}
	return err
}

// smallWrite is one call of Create or Replace.
type smallWrite struct {
	bucket           *bucket
	name             string
	data             []byte
	mayDropCondition bool
}

func (w smallWrite) create(ctx context.Context) (Version, error) {
	if w.mayDropCondition { // The store may ignore the condition.
		if _, _, err := w.bucket.stat(ctx, w.name); err == nil {
			return "", ErrExists
		} else if !errors.Is(err, ErrNotFound) {
			return "", err
		}
	}
	v, err := w.send(ctx, func(current *Info) bool { return current == nil }, s3.PutObjectInput{IfNoneMatch: aws.String("*")})
	if errors.Is(err, errMisjudged) { // The other object may have just been deleted.
		err = errCondition
	}
	return v, changed(err, ErrExists)
}

// replace takes the spellings of one ETag.
func (w smallWrite) replace(ctx context.Context, tags ...Version) (Version, error) {
	var forms []s3.PutObjectInput
	for _, tag := range tags {
		forms = append(forms, s3.PutObjectInput{IfMatch: aws.String(string(tag))})
	}
	holds := func(current *Info) bool { return current != nil && current.Version.unquoted() == tags[0].unquoted() }
	after, err := w.send(ctx, holds, forms...)
	return after, changed(err, ErrChanged)
}

// send tries each form of a condition for as long as the object, which is nil if absent, shows that the condition holds.
// A write also fails when its response was lost and the request repeated, so the metadata decides who wrote the object.
func (w smallWrite) send(ctx context.Context, holds func(current *Info) bool, forms ...s3.PutObjectInput) (v Version, err error) {
	if err := errors.Join(checkName(w.name), checkSmall(w.name, w.data)); err != nil {
		return "", err
	}
	own := map[string]string{metaPut: nonce()}
	if w.mayDropCondition {
		own[metaUnconditional] = "true"
		forms = append(forms, s3.PutObjectInput{})
	}
	for _, in := range forms {
		in.Metadata = own
		v, err = w.bucket.putObject(ctx, w.name, w.data, in)
		isRejected := w.mayDropCondition && isRefusal(err)
		if !isRejected && !errors.Is(err, errCondition) {
			return v, err
		}
		info, metadata, statErr := w.bucket.stat(ctx, w.name)
		current := &info
		switch {
		case errors.Is(statErr, ErrNotFound):
			current = nil
		case statErr != nil:
			return "", statErr // The write may have succeeded.
		case metadata[metaPut] == own[metaPut]:
			return info.Version, nil
		}
		switch {
		case isRejected && !holds(current):
			return "", errCondition
		case !holds(current), errors.Is(err, errConflict):
			return "", err
		case !isRejected:
			err = errMisjudged
		}
	}
	return "", err
}

// unaided leaves every decision to the store, so that the probe does not take this client's own checks for the store's.
type unaided struct {
	*bucket
	needsUnquoted bool
}

func (u *unaided) Create(ctx context.Context, name string, data []byte) (Version, error) {
	return smallWrite{bucket: u.bucket, name: name, data: data}.create(ctx)
}

// Replace keeps to the form of the ETag that has worked. A store that rejects every quoted ETag may ignore an unquoted one.
func (u *unaided) Replace(ctx context.Context, name string, data []byte, v Version) (Version, error) {
	w := smallWrite{bucket: u.bucket, name: name, data: data}
	if !u.needsUnquoted {
		after, err := w.replace(ctx, v)
		if u.needsUnquoted = errors.Is(err, errMisjudged); !u.needsUnquoted {
			return after, err
		}
	}
	return w.replace(ctx, Version(v.unquoted()))
}
