package snapshot

import (
	"errors"
	"fmt"
)

// Inspection is what is in a snapshot whose sum is right.
type Inspection struct {
	Revision int64 `json:"revision"` // the last one
	// Compacted is the revision up to which etcd was told to forget; 0 if never.
	Compacted int64 `json:"compacted,omitempty"`
	Keys      int64 `json:"keys"` // alive at the last revision
	// Digest covers the name, value, version, revisions and lease of each live key. It detects faults, not forgery.
	Digest string `json:"digest,omitempty"`
	// AuthRevision changes with the users and roles.
	AuthRevision uint64 `json:"authRevision,omitempty"`
	AuthEnabled  bool   `json:"authEnabled,omitempty"`
	// LongestLease is the longest lifetime of any lease, in seconds.
	LongestLease int64 `json:"longestLease,omitempty"`
	// UnknownLeases counts the leases for which Rebuild had no lifetime, and UnknownLeaseTTL is the one that
	// they got. UnknownLeaseIDs has the first maxUnknownLeases of them.
	UnknownLeases   int64   `json:"unknownLeases,omitempty"`
	UnknownLeaseTTL int64   `json:"unknownLeaseTTL,omitempty"`
	UnknownLeaseIDs []int64 `json:"-"`
	// LiveSize is what the records take without history, in bytes. Only Rebuild sets it.
	LiveSize int64 `json:"liveSize,omitempty"`
	// ClusterVersion is etcd's own, such as 3.6.0; empty if the database has none.
	ClusterVersion string `json:"clusterVersion,omitempty"`
	// Members are as etcd last listed them, by name.
	Members []Member `json:"members"`
	// CRDs are those of quorate.dev, by name.
	CRDs []CRD `json:"crds,omitempty"`
	// Backups are the TalosEtcdBackups, in the order of their keys. As an answer is bounded,
	// MoreBackups are left out.
	Backups     []Backup `json:"backups,omitempty"`
	MoreBackups int64    `json:"moreBackups,omitempty"`
	Size        int64    `json:"size"` // of the file, in bytes
	Sum         string   `json:"sum"`  // of the file, as "sha256:<hex>"
}

// DigestPrefix begins an Inspection's Digest, and names its format.
const DigestPrefix = "live1:"

// CRD is a CustomResourceDefinition in a snapshot.
type CRD struct {
	Name     string   `json:"name"`     // such as etcds.quorate.dev
	Versions []string `json:"versions"` // served ones, as they are written; none if it cannot be read, as where it is encrypted
}

// Backup is a TalosEtcdBackup in a snapshot. There is nothing secret in it.
type Backup struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	// Spec is nil if it cannot be read, as where it is encrypted.
	Spec *BackupSpec `json:"spec,omitempty"`
}

// BackupSpec is what leads to the objects of a backup, as it is written: a default that
// was left out is empty.
type BackupSpec struct {
	Cluster  string `json:"cluster"` // the TalosCluster's name
	Provider string `json:"provider,omitempty"`
	Endpoint string `json:"endpoint,omitempty"`
	Region   string `json:"region,omitempty"`
	Bucket   string `json:"bucket"`
	Prefix   string `json:"prefix,omitempty"`
	// Secret names that of the store's credentials; HasSecret tells whether the snapshot
	// has one of that name.
	Secret    string `json:"secret"`
	HasSecret bool   `json:"hasSecret"`
}

// Resealed is a snapshot that was made of another one.
type Resealed struct {
	Revision int64 `json:"revision"` // the last one, as the recovered etcd begins with it
	// Before is that of the snapshot that it was made of.
	Before int64  `json:"before"`
	Keys   int64  `json:"keys"` // alive, as many as before
	Size   int64  `json:"size"` // of the file, in bytes
	Sum    string `json:"sum"`  // of the file, as "sha256:<hex>"
}

// kinds are the errors that a child hands to its parent, by the name that they have on
// the way; the first one that fits is taken.
var kinds = []struct {
	name string
	err  error
}{
	{"revision", ErrRevision},
	{"diverged", ErrDiverged},
	{"truncated", ErrTruncated},
	{"checksum", ErrChecksum},
	{"damaged", ErrDamaged},
	{"worker", ErrWorker},
}

// FailureOf is an error on its way to the parent.
func FailureOf(err error) Failure {
	for _, k := range kinds {
		if errors.Is(err, k.err) {
			return Failure{Kind: k.name, Text: short(err.Error())}
		}
	}
	return Failure{Kind: "worker", Text: short(err.Error())}
}

// Err is the error again, of its kind and with its text.
func (f Failure) Err() error {
	for _, k := range kinds {
		if k.name == f.Kind {
			return &told{kind: k.err, text: short(f.Text)}
		}
	}
	return fmt.Errorf("%w: the worker process reported an unknown kind of failure", ErrWorker)
}

// told is an error of another process.
type told struct {
	kind error
	text string
}

func (t *told) Error() string { return t.text }
func (t *told) Unwrap() error { return t.kind }

// maxWords bounds what is repeated of a child, in bytes.
const maxWords = 500

func short(text string) string {
	if len(text) <= maxWords {
		return text
	}
	return text[:maxWords] + " …"
}
