package recorder

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/etcd/login"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
)

// initialAccess is that of a cluster that has never had a user or a role.
var initialAccess = snapshot.Access{Revision: 1}

// note is a change of access that is not uploaded yet.
type note struct {
	source changes.Source
	changes.AccessNote
}

// checkAccess reads the state of the users, the roles and the authentication, whose changes no watch shows.
// It follows the read of a revision at a time, before an idle period is listed up to that time.
func (s *session) checkAccess(ctx context.Context, revision int64, asked time.Time) error {
	enabled, authRevision, err := s.member.AuthStatus(ctx)
	if err != nil {
		return err
	}
	access := snapshot.Access{Revision: authRevision, Enabled: enabled}
	return s.while(ctx, func() error {
		since := s.accessChecked
		isFirstCheck := since.Revision == 0
		if isFirstCheck {
			since = s.end
		}
		if access != s.state.Access && initialAccess.Before(access) {
			s.queueNote(note{s.source, changes.AccessNote{Access: access, After: since.Time, Revision: since.Revision, MayBeEarlier: isFirstCheck}})
		}
		s.state.Access, s.accessChecked = access, changes.Position{Revision: revision, Time: asked}
		return nil
	})
}

// noteDenial concludes that authentication was enabled if an open cluster has rejected the recorder. No snapshot
// can be taken then, so nothing else tells a restore. The lock must be held.
func (r *Recorder) noteDenial(err error) {
	since := r.accessChecked
	if since.Revision == 0 || r.state.Access.Enabled || !login.IsDenied(err) {
		return
	}
	r.state.Access.Enabled = true
	r.queueNote(note{r.source, changes.AccessNote{Access: r.state.Access, After: since.Time, Revision: since.Revision}})
}

// queueNote joins the last notes during a long outage of the store. The lock must be held.
func (r *Recorder) queueNote(n note) {
	if last := len(r.notes) - 1; last >= maxQueue && r.notes[last].source == n.source {
		r.notes[last].Access = n.Access
	} else {
		r.notes = append(r.notes, n)
	}
	r.upload.send()
}

func (r *Recorder) uploadNotes(ctx context.Context) error {
	for {
		var next *note
		r.locked(func() {
			if len(r.notes) > 0 {
				next = new(r.notes[0])
			}
		})
		if next == nil {
			return nil
		}
		if err := r.uploadNote(ctx, *next); err != nil {
			return err
		}
		r.locked(func() { r.notes = r.notes[1:] })
	}
}

func (r *Recorder) uploadNote(ctx context.Context, n note) error {
	ctx, cancel := context.WithTimeout(ctx, uploadTimeout)
	defer cancel()
	a := r.archive()
	if r.config.MayWrite != nil {
		if err := r.config.MayWrite(ctx, a.Store); err != nil {
			return err
		}
	}
	return a.NoteAccess(ctx, n.source, n.AccessNote)
}
