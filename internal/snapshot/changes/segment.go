// Package changes is the data side of continuous backup. A [Writer] turns the events of a watch into
// segments. An [Index] decides from their names what can be restored and what may be deleted. An
// [Archive] resolves a target to a [Point], and builds that into an ordinary snapshot.
//
// docs/development/segments.md describes the format.
package changes

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/timeline"
	"github.com/quorate/quorate/internal/store"
)

// What a caller branches on.
var (
	// ErrTarget means that the store cannot give the state of a target. The message names what it can give.
	ErrTarget = errors.New("the target cannot be restored")
	// ErrBroken means that recorded changes are missing, altered or contradictory.
	ErrBroken = errors.New("the recorded changes are broken")
)

// TargetError is ErrTarget with its cause.
type TargetError struct{ Cause error }

func (e TargetError) Error() string { return ErrTarget.Error() + ": " + e.Cause.Error() }

func (e TargetError) Unwrap() []error { return []error{ErrTarget, e.Cause} }

// Owner is the cluster that a backup belongs to.
type Owner struct {
	// Namespace and Cluster name the Etcd or the TalosCluster. They may be empty for a TalosCluster.
	Namespace, Cluster string
	// TalosClusterID is that of the secrets bundle. It is required for a TalosCluster, and empty for an Etcd.
	TalosClusterID string
	// EtcdUID, if it is set, leaves out what belongs to other Etcds of the same name, unless a target names it.
	EtcdUID string
}

// id begins the names of the owner's segments. An offline restore knows no more of a TalosCluster than its bundle.
func (o Owner) id() string {
	if o.TalosClusterID != "" {
		return snapshot.ShortHash(10, "talos", o.TalosClusterID)
	}
	return snapshot.ShortHash(10, "etcd", o.Namespace, o.Cluster)
}

// Prefix begins the names of the owner's segments.
func (o Owner) Prefix() string { return "changes-" + o.id() + "-" }

// Source is one life of an etcd cluster. Revisions of different sources have nothing to do with each other.
type Source struct {
	// EtcdUID and EtcdClusterID are spelled as in snapshot.Meta.
	EtcdUID       string `json:"etcdUID,omitempty"`
	EtcdClusterID string `json:"etcdClusterID"`
}

func (s Source) id() timeline.Source { return timeline.SourceFor(s.EtcdUID, s.EtcdClusterID) }

// Segment is an object with the changes of one period. Its name holds all of these fields, and is signed.
type Segment struct {
	Name string
	// Size is that of the object, in bytes.
	Size int64
	// uncompressed is the size of a compressed segment's entries, and 0 for any other segment.
	uncompressed int64
	// The segment has the revisions after After, up to Last. They are equal in an empty segment.
	After, Last int64
	// The segment has what arrived after From, up to Until. Nothing changed between its predecessor's Until and From.
	From, Until time.Time
	// Exact is the end of the last catch-up, or From if there was none. Times between the two cannot be
	// restored. It is after Until if the catch-up went on, and by the size of the step if the clock was set back.
	Exact time.Time

	source timeline.Source
	// sum is the object's checksum, and previous the beginning of its predecessor's.
	sum, previous string
}

// IsOf reports whether the segment was recorded from a source.
func (s Segment) IsOf(source Source) bool { return s.source == source.id() }

// Timeline returns the ID of the timeline that the segment was recorded from.
func (s Segment) Timeline() timeline.ID { return timeline.IDAt(s.source, s.Last) }

// PlainSize returns how many bytes the segment's entries take at most.
func (s Segment) PlainSize() int64 { return cmp.Or(s.uncompressed, s.Size) }

func (s Segment) isBehind() bool { return s.Exact.After(s.Until) }

const (
	formatVersion = "1"
	nameSuffix    = ".age"
	// tagKind keeps the signature of a name from being taken for one of something else.
	tagKind = "segment"
	// sumLength characters hold 130 bits.
	sumLength  = 26
	linkLength = 12
	// noPrevious is in the name of the first segment of a chain.
	noPrevious = "0"
	// compressedMark begins the field that only a compressed segment's name has. Older versions take that name for an
	// unknown format. Another formatVersion would do so too, but the names would no longer sort by time.
	compressedMark = "z"
)

// sign sets the name.
func (s *Segment) sign(o Owner, key *snapshot.Key) {
	stamp := func(t time.Time) string { return fmt.Sprintf("%012s", strconv.FormatInt(t.UnixNano(), 36)) }
	body := o.Prefix() + strings.Join([]string{
		formatVersion, stamp(s.Until), s.source.UID, s.source.Cluster, strconv.FormatInt(s.After, 10), strconv.FormatInt(s.Last, 10),
		stamp(s.From), stamp(s.Exact), s.previous, s.sum,
	}, "-")
	if s.uncompressed > 0 {
		body += "-" + compressedMark + strconv.FormatInt(s.uncompressed, 36)
	}
	s.Name = body + "-" + snapshot.NameEncoding.EncodeToString(key.Tag(tagKind, body, strconv.FormatInt(s.Size, 10))) + nameSuffix
}

var errFormat = errors.New("its name has an unknown format, which a newer version of Quorate may have written")

// parseSegment reads an object's name. If only the signature is wrong, it also returns what the name claims.
func parseSegment(object store.Info, prefix string, key *snapshot.Key) (Segment, error) {
	rest, prefixed := strings.CutPrefix(object.Name, prefix)
	rest, suffixed := strings.CutSuffix(rest, nameSuffix)
	f := strings.Split(rest, "-")
	uncompressed := "0"
	if len(f) == 12 && strings.HasPrefix(f[10], compressedMark) {
		uncompressed = strings.TrimPrefix(f[10], compressedMark)
		f = slices.Delete(f, 10, 11)
	}
	if !prefixed || !suffixed || len(f) != 11 || f[0] != formatVersion || len(f[9]) != sumLength {
		return Segment{}, errFormat
	}
	var invalid error
	number := func(text string, base int) int64 {
		n, err := strconv.ParseInt(text, base, 64)
		invalid = cmp.Or(invalid, err)
		return n
	}
	stamp := func(text string) time.Time { return time.Unix(0, number(text, 36)).UTC() }
	s := Segment{
		Name: object.Name, Size: object.Size, Until: stamp(f[1]), source: timeline.Source{UID: f[2], Cluster: f[3]}, After: number(f[4], 10), Last: number(f[5], 10),
		From: stamp(f[6]), Exact: stamp(f[7]), previous: f[8], sum: f[9], uncompressed: number(uncompressed, 36),
	}
	tag, err := snapshot.NameEncoding.DecodeString(f[10])
	if invalid != nil || err != nil || snapshot.NameEncoding.EncodeToString(tag) != f[10] {
		return Segment{}, errFormat
	}
	if !key.HasTag(tag, tagKind, strings.TrimSuffix(object.Name, "-"+f[10]+nameSuffix), strconv.FormatInt(s.Size, 10)) {
		return s, snapshot.ErrSignature
	}
	return s, nil
}
