package changes

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/timeline"
)

const (
	noteKind = "access"
	// noteFields are the source's two hashes, the time, the revision, the access and MayBeEarlier. A name has dashes for the spaces.
	noteFields = "%s %s %d %d %d %t %t"
	// maxExpiredNotes bounds the deletions of one call.
	maxExpiredNotes = 1000
	// notesTimeout bounds a listing of the notes.
	notesTimeout = 2 * time.Minute
)

// AccessNote says that a cluster got an access at some moment after a time and a revision. It tells a restore
// that its base is outdated, even if the next snapshot is never taken. The object's signed name holds all of it.
type AccessNote struct {
	Access   snapshot.Access
	After    time.Time
	Revision int64
	// MayBeEarlier is set in the first note of a recorder, which has not seen the access before it.
	MayBeEarlier bool
}

func (o Owner) notePrefix() string { return noteKind + "-" + o.id() + "-" }

// NoteAccess stores a note. It can be repeated after a failure.
func (a Archive) NoteAccess(ctx context.Context, source Source, n AccessNote) error {
	id := source.id()
	fields := fmt.Sprintf(noteFields, id.UID, id.Cluster, n.After.UnixNano(), n.Revision, n.Access.Revision, n.Access.Enabled, n.MayBeEarlier)
	body := a.Owner.notePrefix() + strings.ReplaceAll(fields, " ", "-")
	return a.putSignedName(ctx, noteKind, body, ".")
}

// putSignedName stores an object whose name is all that it says.
func (a Archive) putSignedName(ctx context.Context, kind, body, separator string) error {
	_, err := a.Store.Put(ctx, body+separator+snapshot.NameEncoding.EncodeToString(a.Key.Tag(kind, body)), strings.NewReader("\n"))
	return err
}

func (a Archive) parseSignedName(kind, name, separator string) (body string, isValid bool) {
	body, signature, _ := strings.Cut(name, separator)
	tag, err := snapshot.NameEncoding.DecodeString(signature)
	return body, err == nil && a.Key.HasTag(tag, kind, body)
}

// eachNote lists the owner's notes that have a valid signature.
func (a Archive) eachNote(ctx context.Context, use func(name string, source timeline.Source, n AccessNote)) error {
	ctx, cancel := context.WithTimeout(ctx, notesTimeout)
	defer cancel()
	prefix := a.Owner.notePrefix()
	for object, err := range a.Store.List(ctx, prefix) {
		if err != nil {
			return err
		}
		body, isValid := a.parseSignedName(noteKind, object.Name, ".")
		if !isValid {
			continue
		}
		var n AccessNote
		var source timeline.Source
		var after int64
		fields := strings.ReplaceAll(strings.TrimPrefix(body, prefix), "-", " ")
		if _, err := fmt.Sscanf(fields, noteFields, &source.UID, &source.Cluster, &after, &n.Revision, &n.Access.Revision, &n.Access.Enabled, &n.MayBeEarlier); err == nil {
			n.After = time.Unix(0, after).UTC()
			use(object.Name, source, n)
		}
	}
	return nil
}

// outdates reports whether a note is about a change after a snapshot of its source.
func (n AccessNote) outdates(m *snapshot.Meta) bool {
	return m.Access().Before(n.Access) && !snapshot.IsAcrossRestore(m.Revision, n.Revision)
}

// ExpireAccessNotes deletes the notes that outdate none of these snapshots, which must be all of the owner's.
// No snapshot may be in progress.
func (a Archive) ExpireAccessNotes(ctx context.Context, snapshots []snapshot.Meta) error {
	bySource := map[timeline.Source][]*snapshot.Meta{}
	for i := range snapshots {
		m := &snapshots[i]
		bySource[timeline.SourceOf(m)] = append(bySource[timeline.SourceOf(m)], m)
	}
	var expired []string
	err := a.eachNote(ctx, func(name string, source timeline.Source, n AccessNote) {
		if len(expired) < maxExpiredNotes && !slices.ContainsFunc(bySource[source], n.outdates) {
			expired = append(expired, name)
		}
	})
	if err != nil {
		return err
	}
	for _, name := range expired {
		if err := a.Store.Delete(ctx, name); err != nil {
			return err
		}
	}
	return nil
}
