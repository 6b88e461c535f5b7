package store

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
)

// isRefusal reports whether the store has received a request and will not carry it out.
func isRefusal(err error) bool { return errors.Is(err, ErrRefused) || errors.Is(err, ErrDenied) }

// immutable is a refusal that also matches ErrImmutable.
type immutable struct{ error }

func (e immutable) Unwrap() []error { return []error{e.error, ErrImmutable} }

// markUndeletable adds ErrImmutable to a refused deletion if the credentials can read. Stores have no common error code for that.
func markUndeletable(ctx context.Context, s Store, name string, err error) error {
	if !isRefusal(err) || errors.Is(err, ErrImmutable) {
		return err
	}
	switch _, statErr := s.Stat(ctx, name); {
	case statErr == nil, errors.Is(statErr, ErrNotFound):
		return immutable{err}
	default:
		return err
	}
}

// putRepeatably implements Put with a store's upload. A condition, or a store that overwrites nothing, also refuses to repeat an upload
// whose response was lost, so a refusal is a success if the object has this content. The object is downloaded to find
// that out, because an ETag is no checksum on Azure or with a KMS key.
func putRepeatably(ctx context.Context, s Store, name string, r io.Reader, upload func(io.Reader) (Info, error)) (Info, error) {
	if err := checkName(name); err != nil {
		return Info{}, err
	}
	content := &hashed{source: r}
	info, err := upload(content)
	if (isRefusal(err) || errors.Is(err, errCondition)) && (content.err == nil || errors.Is(content.err, io.EOF)) {
		info, err = findEqual(ctx, s, name, content, err)
	}
	if err != nil {
		return Info{}, fmt.Errorf("put object %s: %w", name, err)
	}
	return info, nil
}

// findEqual returns the object if it has the content of a refused upload, and otherwise the refusal.
func findEqual(ctx context.Context, s Store, name string, content *hashed, refusal error) (Info, error) {
	object, info, err := s.Get(ctx, name)
	if errors.Is(err, ErrUnreachable) {
		return Info{}, err
	} else if err != nil {
		return Info{}, refusal
	}
	defer object.Close()
	if _, err := io.Copy(io.Discard, io.LimitReader(content, info.Size-content.size+1)); err != nil {
		return Info{}, err
	}
	if content.size != info.Size {
		return Info{}, immutable{refusal}
	}
	var stored maphash.Hash
	stored.SetSeed(content.hash.Seed())
	if _, err := io.Copy(&stored, object); err != nil {
		return Info{}, err
	}
	if stored.Sum64() != content.hash.Sum64() {
		return Info{}, immutable{refusal}
	}
	return info, nil
}

// hashed hashes what is read. Every upload pays for that, so the hash is a fast one with a random seed.
// Readers authenticate the content with its signed checksum.
type hashed struct {
	source io.Reader
	hash   maphash.Hash
	size   int64
	err    error
}

func (h *hashed) Read(p []byte) (n int, _ error) {
	if h.err == nil {
		n, h.err = h.source.Read(p)
		_, _ = h.hash.Write(p[:n]) // never fails
		h.size += int64(n)
	}
	return n, h.err
}
