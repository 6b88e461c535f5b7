package snapshot

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

const (
	// MetaSchema is the schema of the metadata of a snapshot that is not derived.
	MetaSchema = 1
	// derivedSchema is the newest one. Older versions ignore it, and so never take a derived snapshot for a recent one.
	derivedSchema = 2
)

// maxMeta bounds what is read of one, in bytes.
const maxMeta = 1 << 20

// Meta is the object beside a snapshot. It is written last: a snapshot without it is not
// whole. It holds no secret.
type Meta struct {
	Schema int    `json:"schema"`
	Name   string `json:"name"` // of the snapshot's object, without the prefix of the store
	// Cluster and Namespace are those of the TalosCluster or the Etcd.
	Cluster        string       `json:"cluster"`
	Namespace      string       `json:"namespace"`
	TalosClusterID string       `json:"talosClusterID"`
	EtcdClusterID  string       `json:"etcdClusterID,omitempty"` // in hex
	Time           time.Time    `json:"time"`
	Revision       int64        `json:"revision,omitempty"` // as it was taken; 0 while unknown
	Keys           int64        `json:"keys,omitempty"`
	Members        []Member     `json:"members,omitempty"`
	Size           int64        `json:"size"`      // of the object, in bytes
	PlainSize      int64        `json:"plainSize"` // of the snapshot
	Sum            string       `json:"sum"`
	PlainSum       string       `json:"plainSum"`
	Authorities    Fingerprints `json:"authorities"`
	KeyFingerprint string       `json:"keyFingerprint"`
	Quorate        string       `json:"quorate"` // the version that wrote it
	// EtcdUID is the UID of the Etcd, or the ID of an external cluster's history; empty for a TalosCluster.
	EtcdUID string `json:"etcdUID,omitempty"`
	// External is set if an ExternalEtcdBackup took the snapshot.
	External *External `json:"external,omitempty"`
	// Writer is set if quorate backup run took the snapshot, or one of several resources in one place. Older versions ignore it.
	Writer *Writer `json:"writer,omitempty"`
	// ClusterVersion is etcd's own. No older minor starts on the snapshot.
	ClusterVersion string `json:"clusterVersion,omitempty"`
	// Verified says when a restore of it was tried and what was in it; nil if never.
	Verified *Verified `json:"verified,omitempty"`
	// UndoOf is the restore that this one leads back from.
	UndoOf string `json:"undoOf,omitempty"`
	// Request is the value of the backup-requested annotation that the snapshot answers, if any.
	Request string `json:"request,omitempty"`
	// ForRecording is set if only a continuous backup needed the snapshot. It does not count towards the retention.
	ForRecording bool `json:"forRecording,omitempty"`
	// WhileContinuous is set in a first part if its backup was continuous, so that the segments around it are not only its own.
	WhileContinuous bool `json:"whileContinuous,omitempty"`
	// Quorum is what etcd said before the snapshot was taken; nil in what older versions
	// wrote, which did not ask.
	Quorum *Quorum `json:"quorum,omitempty"`
	// DataDisputed is set if the Etcd's members had different data, so that the snapshot's may be wrong.
	DataDisputed bool `json:"dataDisputed,omitempty"`
	// OldestRevision is the first revision of its history. Digest and AuthRevision are as in Inspection.
	// Older versions wrote none of them.
	OldestRevision int64  `json:"oldestRevision,omitempty"`
	Digest         string `json:"digest,omitempty"`
	AuthRevision   uint64 `json:"authRevision,omitempty"`
	// AuthEnabled is set if etcd required authentication. Older versions did not write it.
	AuthEnabled bool `json:"authEnabled,omitempty"`
	// LongestLease is the longest granted lifetime among its leases, in seconds. Older versions did not write it.
	LongestLease int64 `json:"longestLease,omitempty"`
	// Derived is set if the snapshot was built from another one. Time is then when it was built.
	Derived *Derived `json:"derived,omitempty"`
	// Origin is set if the Etcd may lack data of its predecessors, although its revision shows a restore. Older versions ignore it.
	Origin *Origin `json:"origin,omitempty"`
	// Protocols is set for an Etcd. A new Etcd whose spec names no TLS takes them over. Older versions did not write it.
	Protocols *Protocols `json:"protocols,omitempty"`
	// Compressed is set if the snapshot was compressed with zstd before its encryption. The schema stays the same on purpose: older
	// versions then count and keep the snapshot, and fail when they read it. With a newer schema, they would choose older data.
	Compressed bool `json:"compressed,omitempty"`
	// Lineage is nil in an imported or derived snapshot, and in what older versions wrote.
	Lineage *Lineage `json:"lineage,omitempty"`
	// InParts is set for a safety snapshot that has no object yet. changes.Archive can open it. It is never stored.
	InParts bool `json:"-"`
	// Signature is that of Sign; empty in what older versions wrote, which did not sign.
	Signature string `json:"signature,omitempty"`
}

// External describes the history of a cluster that Quorate does not run. A history ends when
// the cluster is restored, emptied or replaced.
type External struct {
	// Since is when Quorate first saw the history.
	Since time.Time `json:"since"`
	// RaftTerm and RaftOffset were read before the snapshot. The offset is the Raft index minus the revision.
	RaftTerm   uint64 `json:"raftTerm"`
	RaftOffset int64  `json:"raftOffset"`
}

// Writer tells the backups apart that use one name in one store.
type Writer struct {
	// ID is a resource's name, or stands for a command's machine and endpoints. All snapshots of a command's history have the same one.
	ID string `json:"id"`
	// Policy has the flags of the schedule and the retention. It is compared as text, so its format must not change.
	Policy string `json:"policy"`
	// WindowSeconds is 0 if the command records no changes.
	WindowSeconds int64 `json:"windowSeconds,omitempty"`
}

// Protocols says which of an Etcd's ports used TLS.
type Protocols struct {
	PeerTLS   bool `json:"peerTLS"`
	ClientTLS bool `json:"clientTLS"`
}

// Origin is the stored form of an Etcd's status.origin.
type Origin struct {
	Empty    bool      `json:"empty,omitempty"`
	Rebuilds []Rebuild `json:"rebuilds,omitempty"`
}

// Rebuild is the stored form of an entry of status.origin.rebuilds.
type Rebuild struct {
	Time     time.Time `json:"time"`
	DataTime time.Time `json:"dataTime,omitzero"`
	Revision int64     `json:"revision"`
}

// Derived describes a snapshot that was built for a restore's target.
type Derived struct {
	// From is the snapshot that it was built from, and whose users and roles it has.
	From string `json:"from"`
	// Token identifies the operation that built it.
	Token string `json:"token,omitempty"`
	// Time is when the cluster had this state, if that is known.
	Time time.Time `json:"time,omitzero"`
	// UnknownLeases counts the leases whose lifetime the store lacked. They got UnknownLeaseTTL seconds.
	UnknownLeases   int64 `json:"unknownLeases,omitempty"`
	UnknownLeaseTTL int64 `json:"unknownLeaseTTL,omitempty"`
}

// Quorum tells whether a snapshot had all that etcd had acknowledged.
type Quorum struct {
	// Answered is false where etcd had no quorum: the snapshot is then what one member had.
	Answered bool `json:"answered"`
	// Revision is etcd's own, before the snapshot was taken, which has at least that; 0 where
	// it could not be asked.
	Revision int64 `json:"revision,omitempty"`
}

// Fresh tells whether it was shown that the snapshot was of now when it was taken.
func (m Meta) Fresh() bool { return m.Quorum != nil && m.Quorum.Answered }

// WithoutQuorum tells whether etcd had none when the snapshot was taken.
func (m Meta) WithoutQuorum() bool { return m.Quorum != nil && !m.Quorum.Answered }

// Plans, commands and conditions use these warnings for a snapshot that can be restored, but may not have the expected data.
const (
	// NoQuorumWarning is for Meta.WithoutQuorum.
	NoQuorumWarning = "The snapshot was taken without quorum, so it may lack the latest writes from before that time."
	// DisputedWarning is for Meta.DataDisputed.
	DisputedWarning = "The members had different data when the snapshot was taken, so its data may be wrong."
	// UnsignedWarning is for a snapshot that is trusted without a signature.
	UnsignedWarning = "The snapshot's metadata is not signed because an older version of Quorate wrote it. " +
		"Anyone with write access to the object store could have changed it."
)

// IsImported reports whether the snapshot came from a user's file. An import names no Etcd and no Talos
// cluster as its source, which also makes older versions leave it alone.
func (m Meta) IsImported() bool {
	return m.EtcdUID == "" && m.TalosClusterID == "" && m.Authorities == Fingerprints{}
}

// Member is a member of etcd as a snapshot lists it.
type Member struct {
	ID       string   `json:"id"` // in hex
	Name     string   `json:"name"`
	PeerURLs []string `json:"peerURLs"`
	Learner  bool     `json:"learner,omitempty"`
}

// Verified is the proof that a snapshot can be restored.
type Verified struct {
	Revision int64     `json:"revision"`
	Keys     int64     `json:"keys"` // alive at that revision
	Members  int       `json:"members"`
	At       time.Time `json:"at"`
}

// Encode writes it, with the oldest schema that describes it.
func (m Meta) Encode() ([]byte, error) {
	if m.Schema = MetaSchema; m.Derived != nil {
		m.Schema = derivedSchema
	}
	data, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("encode the metadata of snapshot %s: %w", m.Name, err)
	}
	return append(data, '\n'), nil
}

// metaKind keeps a signature of metadata from being taken for one of something else.
const metaKind = "snapshot"

// Sign writes it with a signature that holds for this snapshot of this cluster alone, in
// whatever bucket it lies: the key is the cluster's, and the name, which has the time to the
// second, is one snapshot's.
func (m Meta) Sign(k *Key) ([]byte, error) {
	m.Signature = ""
	data, err := m.Encode()
	if err != nil {
		return nil, err
	}
	if m.Signature, err = k.Signature(data, metaKind, m.Name); err != nil {
		return nil, fmt.Errorf("sign the metadata of snapshot %s: %w", m.Name, err)
	}
	return m.Encode()
}

// CheckMeta fails with ErrUnsigned or ErrSignature unless Sign wrote what lies beside the
// snapshot of a name.
func (k *Key) CheckMeta(data []byte, name string) error {
	return k.CheckSignature(data, metaKind, name)
}

// PartsKind is to the record of a snapshot in parts what metaKind is to metadata.
const PartsKind = "parts"

// CheckParts is CheckMeta for the record of a snapshot in parts.
func (k *Key) CheckParts(data []byte, name string) error {
	return k.CheckSignature(data, PartsKind, name)
}

// DecodeMeta reads one, whoever wrote it. It fails with ErrNewerMeta, and with ErrMeta. Fields that it does
// not know are ignored.
func DecodeMeta(data []byte) (Meta, error) {
	if len(data) > maxMeta {
		return Meta{}, fmt.Errorf("%w: %d bytes exceed the limit of %d", ErrMeta, len(data), maxMeta)
	}
	var version struct {
		Schema int `json:"schema"`
	}
	if err := json.Unmarshal(data, &version); err != nil {
		return Meta{}, fmt.Errorf("%w: invalid JSON: %w", ErrMeta, err)
	}
	if version.Schema > derivedSchema {
		return Meta{}, fmt.Errorf("%w: schema %d, but this version supports up to %d; upgrade Quorate", ErrNewerMeta, version.Schema, derivedSchema)
	}
	var m Meta
	if err := json.Unmarshal(data, &m); err != nil {
		return Meta{}, fmt.Errorf("%w: %w", ErrMeta, err)
	}
	return m, m.check()
}

func (m Meta) check() error {
	_, named := ParseName(m.Name)
	switch {
	case m.Schema < 1:
		return fmt.Errorf("%w: the schema field is missing", ErrMeta)
	case m.Schema == derivedSchema && m.Derived == nil:
		return fmt.Errorf("%w: the derived field is missing", ErrMeta)
	case !named:
		return fmt.Errorf("%w: %.100q is not a valid snapshot name", ErrMeta, m.Name)
	case m.Sum == "" || m.PlainSum == "" || m.Size <= 0 || m.PlainSize <= 0:
		return fmt.Errorf("%w: the checksums or sizes of %s are missing", ErrMeta, m.Name)
	}
	return nil
}

const (
	namePrefix  = "etcd-"
	nameTime    = "20060102T150405Z"
	nameSuffix  = ".snapshot.age"
	metaSuffix  = ".snapshot.json"
	partsSuffix = ".parts.json"
)

// SnapshotName is the object's name of a snapshot that was taken at a time, in UTC and
// to the second: etcd-20300102T150405Z.snapshot.age. Names sort by time.
func SnapshotName(t time.Time) string {
	return namePrefix + t.UTC().Format(nameTime) + nameSuffix
}

// MetaName is the name of the object beside a snapshot: etcd-20300102T150405Z.snapshot.json.
func MetaName(snapshot string) string {
	return strings.TrimSuffix(snapshot, nameSuffix) + metaSuffix
}

// OfMeta is the name of the snapshot that an object lies beside; false if it lies beside none.
func OfMeta(name string) (string, bool) { return snapshotOf(name, metaSuffix) }

// PartsName is the name of the record of a snapshot that is stored in parts: etcd-20300102T150405Z.parts.json.
func PartsName(snapshot string) string {
	return strings.TrimSuffix(snapshot, nameSuffix) + partsSuffix
}

// OfParts is the name of the snapshot that an object is the record of; false if it is no record.
func OfParts(name string) (string, bool) { return snapshotOf(name, partsSuffix) }

// OfDescription is the name of the snapshot that an object is the metadata or the record of.
func OfDescription(name string) (string, bool) {
	if snapshot, ok := OfParts(name); ok {
		return snapshot, true
	}
	return OfMeta(name)
}

func snapshotOf(name, suffix string) (string, bool) {
	text, ok := strings.CutSuffix(name, suffix)
	_, named := ParseName(text + nameSuffix)
	return text + nameSuffix, ok && named
}

// ParseName is the time in a snapshot's name; false for the name of anything else.
func ParseName(name string) (time.Time, bool) {
	text, prefixed := strings.CutPrefix(name, namePrefix)
	text, suffixed := strings.CutSuffix(text, nameSuffix)
	if !prefixed || !suffixed || len(text) != len(nameTime) {
		return time.Time{}, false
	}
	t, err := time.Parse(nameTime, text)
	return t, err == nil
}
