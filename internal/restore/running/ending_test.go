package running

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/utils/clock"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/talos"
)

// A process that is told to end, as by the kubelet of a node whose pod a rewound API does not
// know, gives up its hold: another one with an empty folder goes on at once, whatever the
// restore was at.
func TestProcessThatIsToldToEnd(t *testing.T) {
	for at := range 10 {
		t.Run(fmt.Sprint(at), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPlay()
				p.begin()
				ctx, end := context.WithCancelCause(t.Context())
				job := p.second(p.desk.id, false)
				told := 0
				job.Report = func(Progress) {
					if told++; told == at+1 {
						end(ErrEnding)
					}
				}
				if _, err := job.Run(ctx); err == nil {
					t.Fatalf("the job was over after %d words, before it was told to end", told)
				}
				p.lose()
				if !p.process() {
					t.Fatalf("the next process does not go on at once: %s (%s)", p.result.Outcome, p.result.Why)
				}
				p.check(t)
			})
		})
	}
}

// holdDuringLeave returns the hold of a restore whose request to leave etcd is unanswered.
func holdDuringLeave(t *testing.T) *hold {
	t.Helper()
	p := newPlay()
	p.begin()
	m, version, err := p.second("x", false).markers().Load(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	job := p.second(m.Owner.Identity, false)
	job.Clock, job.Log = clock.RealClock{}, logr.Discard()
	return &hold{job: job, marker: m, version: version, leaving: time.Now().Add(talos.LeaveNeeds)}
}

// While a node may be leaving etcd yet, as the process asked it to, nobody else is to act: the
// hold stays.
func TestHoldOutlastsALeave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := holdDuringLeave(t)
		until := h.marker.Owner.Expires
		h.release(t.Context())
		if is, _, err := h.job.markers().Load(t.Context()); err != nil || !is.Owner.Expires.Equal(until) {
			t.Errorf("the hold ends at %v, %v; want %v", is.Owner.Expires, err, until)
		}
		<-time.After(talos.LeaveNeeds)
		h.release(t.Context())
		if is, _, err := h.job.markers().Load(t.Context()); err != nil || is.Owner.Expires.After(time.Now()) {
			t.Errorf("the hold ends at %v, %v; want it to be over", is.Owner.Expires, err)
		}
	})
}

// leaver is a node whose request to leave etcd ends with err.
type leaver struct {
	restore.NodeClient
	err error
}

func (leaver) ForfeitLeadership(context.Context) error { return nil }
func (l leaver) Leave(context.Context) error           { return l.err }

// A node goes on leaving when the connection to it breaks.
func TestUnansweredLeaveStaysOpen(t *testing.T) {
	for err, want := range map[error]bool{nil: false, errors.New("refused"): false, fmt.Errorf("leave: %w", talos.ErrUnreachable): true} {
		r := &run{Job: &Job{Clock: clock.RealClock{}}}
		_ = r.call(t.Context(), leaver{err: err}, restoring.Act{Kind: restoring.ActLeave}, restore.Node{})
		if open := !r.leaving.IsZero(); open != want {
			t.Errorf("after %v, the node may still be leaving: %t, want %t", err, open, want)
		}
	}
}

// The answer to a second request says nothing about the first.
func TestRefusedLeaveKeepsAnEarlierOneOpen(t *testing.T) {
	r := &run{Job: &Job{Clock: clock.RealClock{}}}
	for _, err := range []error{talos.ErrUnreachable, errors.New("refused")} {
		_ = r.call(t.Context(), leaver{err: err}, restoring.Act{Kind: restoring.ActLeave}, restore.Node{})
	}
	if r.leaving.IsZero() {
		t.Error("the unanswered request is forgotten")
	}
}

// Once etcd is recovered, the old cluster is gone, and an unanswered Leave must not delay the next process.
func TestHoldIsReleasedOnceEtcdIsRecovered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := holdDuringLeave(t)
		h.marker.Step = v1alpha1.StepRejoining
		h.release(t.Context())
		if is, _, err := h.job.markers().Load(t.Context()); err != nil || is.Owner.Expires.After(time.Now()) {
			t.Errorf("the hold ends at %v, %v; want it to be over", is.Owner.Expires, err)
		}
	})
}
