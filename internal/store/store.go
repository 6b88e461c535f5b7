package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"
	"time"
)

var (
	// ErrNotFound says that there is no object of that name. A bucket or a folder that is
	// missing is none: ErrSettings, so that nobody takes it for an empty one.
	ErrNotFound = errors.New("not found")
	// ErrExists says that an object of that name exists already.
	ErrExists = errors.New("already exists")
	// ErrChanged says that the object is not as it was when its version was read.
	ErrChanged = errors.New("changed since it was read")
	// ErrDenied says that the store refuses these credentials.
	ErrDenied = errors.New("access denied")
	// ErrRefused says that the store refuses a request for a reason that is none of the others.
	ErrRefused = errors.New("request rejected")
	// ErrUnreachable says that the store did not answer, or not in time. What was asked
	// for may have been done all the same.
	ErrUnreachable = errors.New("unreachable")
	// ErrImmutable says that the store refuses to overwrite or delete an object. Such an error also
	// matches ErrRefused or ErrDenied.
	ErrImmutable = errors.New("the store refuses to overwrite or delete objects")
	// ErrUnconditional says that the store ignores, rejects or misjudges the condition of a write.
	ErrUnconditional = errors.New("the store does not support conditional writes")
	// ErrRouteUnknown says that a signed link works through this process's proxy, which a restore's pods may lack.
	ErrRouteUnknown = errors.New("the route of a restore's pods to the store is unknown")
	// ErrSettings says that the settings of a store cannot be used as they are.
	ErrSettings = errors.New("invalid object store settings")
	// ErrName says that a name cannot be an object's.
	ErrName = errors.New("invalid object name")
)

// Version stands for an object's content as it was read; opaque. Equal content may have
// an equal version: who compares and swaps makes each content differ.
type Version string

// Info describes an object.
type Info struct {
	// Name is without the store's prefix.
	Name string
	// Size is in bytes.
	Size int64
	// Modified is by the store's clock; zero where Put has no way to know.
	Modified time.Time
	Version  Version
}

// Store is an object store. All methods can be called at the same time. Each call ends:
// at its context's end, or when the bounds of the store's options are used up.
type Store interface {
	// Put stores what the reader gives, however long, in bounded memory, and replaces
	// what was there. Nothing is visible before it is whole; if the reader or the store
	// fails, nothing is left of it. Of two calls that overlap for one name, one may fail
	// with ErrChanged. If the store refuses to overwrite, Put succeeds for equal content, and
	// otherwise fails with ErrImmutable.
	Put(ctx context.Context, name string, r io.Reader) (Info, error)
	// PutIfAbsent is Put with the condition that the name is free, as far as the server supports conditions. Callers use PutNew.
	PutIfAbsent(ctx context.Context, name string, r io.Reader) (Info, error)
	// Create stores a small object of a name that is free; else ErrExists. After
	// ErrUnreachable it may exist.
	Create(ctx context.Context, name string, data []byte) (Version, error)
	// Replace replaces a small object that is as it was at that version; else ErrChanged
	// or ErrNotFound.
	Replace(ctx context.Context, name string, data []byte, v Version) (Version, error)
	// Remove deletes an object that is as it was at that version; else ErrChanged. One
	// that is absent is a success.
	Remove(ctx context.Context, name string, v Version) error
	// Get reads an object; ErrNotFound if there is none. An error while reading may be
	// any of this package's. The caller closes.
	Get(ctx context.Context, name string) (io.ReadCloser, Info, error)
	// Stat describes an object; ErrNotFound if there is none.
	Stat(ctx context.Context, name string) (Info, error)
	// List yields the objects whose names begin with a prefix, in the order of their
	// names. It ends with the first error.
	List(ctx context.Context, prefix string) iter.Seq2[Info, error]
	// Delete deletes an object; one that is absent is a success.
	Delete(ctx context.Context, name string) error
	// Probe asks whether the store holds to the conditions of writes: ErrUnconditional
	// if not. It writes an object of its own and removes it. If that object cannot be overwritten
	// or deleted, the error is ErrImmutable instead, and the object may stay.
	//
	// A caller that goes on after ErrUnconditional accepts that conditions are not atomic for the objects
	// that it then creates through this value, whoever replaces them. No other write drops its condition.
	Probe(ctx context.Context) error
	// Place names where the objects are, in the same way for all who reach them: without
	// the endpoint or the path, which differ with where somebody stands.
	Place() string
	// Sweep removes the incomplete uploads that were begun before a time. No listing shows them.
	Sweep(ctx context.Context, before time.Time) error
	// SignLink lets a process without credentials read an object. Callers use LinkTo. In a folder, it fails with ErrSettings.
	SignLink(ctx context.Context, name string, valid time.Duration) (Link, error)
	// CheckLink signs a link as a restore does, and opens it. It writes nothing, and passes if the store
	// responds that the object does not exist. A transient failure is ErrUnreachable. A failed connection is ErrRefused
	// if RouteLinks gives the link a route of its own. Cause returns the remedy. No error contains the link.
	// Without such a route or ConfirmLinkRoute, a link that was opened through a proxy gives ErrRouteUnknown.
	CheckLink(ctx context.Context, name string) error
	// Fingerprint is a hash of the location, the encryption settings and the Secret's credentials, with
	// 32 characters. It stays the same when temporary credentials are renewed. It is empty for a folder.
	Fingerprint() string
}

// MaxSmall is how long an object may be that is written on condition, in bytes.
const MaxSmall = 1 << 20

// ReadSmall reads a small object whole.
func ReadSmall(ctx context.Context, s Store, name string) ([]byte, Version, error) {
	r, info, err := s.Get(ctx, name)
	if err != nil {
		return nil, "", err
	}
	defer r.Close()
	data, err := io.ReadAll(io.LimitReader(r, MaxSmall+1))
	if err == nil && len(data) > MaxSmall {
		err = fmt.Errorf("the object exceeds the limit of %d bytes", MaxSmall)
	}
	if err != nil {
		return nil, "", fmt.Errorf("read object %s: %w", name, err)
	}
	return data, info.Version, nil
}

// checkName lets names pass that are one in every store: neither folders nor hidden.
func checkName(name string) error {
	if name == "" || len(name) > 200 || strings.HasPrefix(name, ".") || strings.ContainsAny(name, "/\\\x00") {
		return fmt.Errorf("%w: %q (must have 1 to 200 characters, contain no slash and not begin with a dot)", ErrName, name)
	}
	return nil
}

func checkSmall(name string, data []byte) error {
	if len(data) > MaxSmall {
		return fmt.Errorf("conditionally write object %s: %d bytes exceed the limit of %d", name, len(data), MaxSmall)
	}
	return nil
}
