package engine

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/setting"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

// Retrying ends the text of a problem that may pass. A problem that can end a single run uses Names.Retrying instead.
const Retrying = setting.Retrying

// MaxLogged bounds an error in the log, in bytes. The store chooses part of its text.
const MaxLogged = 2 << 10

// storeFailures say how each kind of object store error is reported.
var storeFailures = []struct {
	kind           error
	reason, action string
	stalls         bool
}{
	{store.ErrSettings, v1alpha1.ReasonStoreUnusable, "use", true},
	{store.ErrDenied, v1alpha1.ReasonStoreUnusable, "use", true},
	{store.ErrRefused, v1alpha1.ReasonStoreUnusable, "use", true},
	{store.ErrFull, v1alpha1.ReasonStoreUnusable, "write to", true},
	{store.ErrUnreachable, v1alpha1.ReasonStoreUnreachable, "reach", false},
}

// storeRemedy says what to do about an error of the object store, or is empty.
func storeRemedy(err error, names backup.Names) string {
	switch {
	case errors.Is(err, store.ErrDenied):
		return "Check " + names.Permissions
	case errors.Is(err, store.ErrRefused):
		return "Check " + names.Store + " and the bucket's settings"
	case errors.Is(err, store.ErrFull):
		return "Free up disk space, " + names.ShortenRetention
	}
	return ""
}

// IsStoreFailure reports whether the object store has caused an error.
func IsStoreFailure(err error) bool {
	for _, f := range storeFailures {
		if errors.Is(err, f.kind) {
			return true
		}
	}
	return false
}

// diagnoseStore explains an error of the object store for the status, and logs the error itself.
// It returns false for any other error. action completes "Cannot ... bucket", and may be empty.
func (o *Outcome) diagnoseStore(action string, err error) (Problem, bool) {
	for _, f := range storeFailures {
		if !errors.Is(err, f.kind) {
			continue
		}
		o.env.Log.Info("cannot use the object store", "store", o.store, "error", conditions.Cut(dial.Detail(err), MaxLogged))
		cause := fmt.Sprintf("Cannot %s %s", cmp.Or(action, f.action), o.store)
		return Problem{Reason: f.reason, Stalls: f.stalls}.Because(cause, plain(err), storeRemedy(f.kind, o.names), o.names.Retrying), true
	}
	return Problem{}, false
}

// CauseOf returns a sentence about an error of the store, without the transport's details.
func CauseOf(err error) string { return conditions.Sentence(plain(err)) }

func plain(err error) error {
	if text := store.Cause(err); text != "" {
		return errors.New(text)
	}
	return err
}

// diagnose explains an error for the status. It returns false for an error of the host.
func (o *Outcome) diagnose(err error) (Problem, bool) {
	if p, ok := errors.AsType[Problem](err); ok {
		return p, true
	}
	if problem, ok := o.diagnoseStore("", err); ok {
		return problem, true
	}
	for _, known := range snapshotFailures {
		if errors.Is(err, known.is) {
			return Problem{Reason: known.reason, Stalls: known.stalls}.Because(known.cause, err, known.remedy), true
		}
	}
	return Problem{}, false
}

var snapshotFailures = []struct {
	is            error
	reason        string
	cause, remedy string
	stalls        bool
}{
	{snapshot.ErrIdentity, v1alpha1.ReasonIdentityUnusable, "Cannot encrypt snapshots", "", true},
	{snapshot.ErrDamaged, v1alpha1.ReasonSnapshotDamaged, "A snapshot failed verification and is not listed",
		"Quorate will take another snapshot.", false},
	{ErrNoControlPlane, v1alpha1.ReasonSnapshotFailed, "Failed to take a snapshot", "", true},
}

// ErrNoControlPlane means that a Talos cluster has no member to take a snapshot of.
var ErrNoControlPlane = errors.New(
	"every control plane TalosMachine is missing, unapproved or being deleted; set spec.approved on at least one")
