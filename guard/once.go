package guard

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"

	"github.com/quorate/quorate/api/v1alpha1"
)

// maxCompleted is how many fingerprints a status holds.
const maxCompleted = 32

// AlreadyCompleted says why an operation with a known fingerprint does not run.
const AlreadyCompleted = "An operation with this name has already completed, and running it again would discard the writes since then. " +
	"If a GitOps or backup tool recreated it, remove it there. To repeat it on purpose, give it another name."

// Fingerprint identifies an operation by its name. Unlike the UID, it stays the same when a tool creates the
// operation again. It leaves out the spec, because a forced apply does that for any edit of the manifest.
func Fingerprint(name string) string { return hashOf(name) }

// Fingerprints adds the fingerprint of releases up to 0.7, which a restore of Talos can bring back. It includes the
// spec, so a new field of a spec must be omitted from JSON while it is not set.
func Fingerprints[Spec v1alpha1.EtcdOperationSpec | v1alpha1.TalosOperationSpec](name string, spec Spec) []string {
	return []string{hashOf(name, spec), Fingerprint(name)}
}

// HasCompleted reports whether the stored fingerprints have an operation.
func HasCompleted[Spec v1alpha1.EtcdOperationSpec | v1alpha1.TalosOperationSpec](completed []string, name string, spec Spec) bool {
	return slices.ContainsFunc(Fingerprints(name, spec), func(fingerprint string) bool { return slices.Contains(completed, fingerprint) })
}

func hashOf(values ...any) string {
	sum := sha256.New()
	_ = json.NewEncoder(sum).Encode(values) // these types always encode
	return hex.EncodeToString(sum.Sum(nil)[:8])
}

// WithCompleted returns the fingerprints of completed operations with more added, oldest first.
func WithCompleted(completed []string, more ...string) []string {
	all := slices.Clone(completed)
	for _, fingerprint := range more {
		if !slices.Contains(all, fingerprint) {
			all = append(all, fingerprint)
		}
	}
	return all[max(0, len(all)-maxCompleted):]
}

// WithCompletedEarlier adds the fingerprint of an operation that an earlier release has not recorded, if there is room. It
// displaces none, because that one would be added again next.
func WithCompletedEarlier(completed []string, fingerprint string) []string {
	if len(completed) >= maxCompleted {
		return completed
	}
	return WithCompleted(completed, fingerprint)
}

// Why an EtcdOperation that was not created for the present situation does not run.
const (
	OfEarlierEtcd   = "The operation was created for an earlier Etcd with the same name."
	CopiedOperation = "The operation is a copy of an earlier one: it has that one's annotation " + v1alpha1.AnnotationObservedUID + ", or Velero has restored it."
)

// IsCopy reports whether an operation that the controller has marked was recreated from one that existed
// before. Velero's label covers the operations that an older manager has not marked.
func IsCopy(op *v1alpha1.EtcdOperation) bool {
	return op.Annotations[v1alpha1.AnnotationObservedUID] != string(op.UID) || op.Labels["velero.io/restore-name"] != ""
}
