package backup

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

const retrying = "Quorate retries automatically."

// maxLogged bounds an error in the log, in bytes. The store chooses part of its text.
const maxLogged = 2 << 10

// storeFailures say how each kind of object store error is reported.
var storeFailures = []struct {
	kind                   error
	reason, action, remedy string
	stalls                 bool
}{
	{store.ErrSettings, v1alpha1.ReasonStoreUnusable, "use", "", true},
	{store.ErrDenied, v1alpha1.ReasonStoreUnusable, "use", "Check the credentials (spec.objectStore.credentialsRef) and their permissions; ", true},
	{store.ErrRefused, v1alpha1.ReasonStoreUnusable, "use", "Check spec.objectStore and the bucket's settings; ", true},
	{store.ErrUnreachable, v1alpha1.ReasonStoreUnreachable, "reach", "", false},
}

func isStoreFailure(err error) bool {
	for _, f := range storeFailures {
		if errors.Is(err, f.kind) {
			return true
		}
	}
	return false
}

// diagnoseStore explains an error of the object store for the status, and logs the error itself.
// It returns false for any other error. action completes "Cannot ... bucket", and may be empty.
func (c *backupCycle) diagnoseStore(action string, err error) (trouble, bool) {
	for _, f := range storeFailures {
		if !errors.Is(err, f.kind) {
			continue
		}
		where := store.Describe(c.backup.BackupSpec().ObjectStore)
		c.log.Info("cannot use the object store", "store", where, "error", conditions.Cut(dial.Detail(err), maxLogged))
		return trouble{f.reason, fmt.Sprintf("Cannot %s %s: %s %s%s", cmp.Or(action, f.action), where, causeOf(err), f.remedy, retrying), f.stalls}, true
	}
	return trouble{}, false
}

// causeOf returns a sentence about an error of the store, without the transport's details.
func causeOf(err error) string {
	if text := store.Cause(err); text != "" {
		err = errors.New(text)
	}
	return conditions.Sentence(err)
}

// judge is what an error means to whoever reads the status; false for one of the API
// server.
func (c *backupCycle) judge(err error) (trouble, bool) {
	if t, ok := c.diagnoseStore("", err); ok {
		return t, true
	}
	for _, known := range judgements {
		if errors.Is(err, known.is) {
			return trouble{known.reason, known.begins + conditions.Sentence(err) + known.way, known.stalls}, true
		}
	}
	return trouble{}, false
}

var judgements = []struct {
	is          error
	reason      string
	begins, way string
	stalls      bool
}{
	{errBundle, v1alpha1.ReasonBundleUnusable, "Cannot encrypt snapshots: ", "", true},
	{snapshot.ErrIdentity, v1alpha1.ReasonIdentityUnusable, "Cannot encrypt snapshots: ", "", true},
	{snapshot.ErrDamaged, v1alpha1.ReasonSnapshotDamaged, "A snapshot failed verification and is not listed: ", " Quorate will take another snapshot.", false},
	{errNobody, v1alpha1.ReasonSnapshotFailed, "Failed to take a snapshot: ", "", true},
}
