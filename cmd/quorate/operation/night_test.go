package operation

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/url"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/restore"
)

func TestFollowSeesTheAPIReturnAtOnce(t *testing.T) {
	const back = 90 * time.Second
	p := play(t, func(p *played, elapsed time.Duration) {
		if elapsed >= back {
			p.stages[2].set(shows(operationAt(v1alpha1.PhaseCompleted, "", "")))
		}
	})
	for _, s := range p.stages {
		s.set(away)
	}
	if _, err := p.follow(t.Context()); err != nil || p.clock.Sub(p.began) > back+operate.PollInterval {
		t.Errorf("it ended after %s: %v", p.clock.Sub(p.began), err)
	}
}

// While no API answers, the screen shows what the marker says, or nothing of the restore at all.
func TestFollowShowsNothingOld(t *testing.T) {
	var m *restore.Marker
	var screens []string
	p := play(t, func(p *played, elapsed time.Duration) {
		all := strings.Split(p.out.String(), "\x1b[J")
		screens = append(screens, all[len(all)-1])
		p.stages[0].set(away)
		switch elapsed {
		case 2 * operate.PollInterval:
			m = &restore.Marker{Operation: restore.Operation{Name: "rewind"}, LastNote: "recovering etcd on cp-a"}
			m.Step = v1alpha1.StepRecovering
		case 3 * operate.PollInterval:
			m.Failure = "cp-a cannot recover etcd."
		}
	})
	p.progress.redraw, p.Marker = true, func(context.Context) (*restore.Marker, error) { return m, nil }
	p.stages[0].set(shows(at(v1alpha1.PhaseRunning, "", "Nothing is changed yet.")))
	p.stages[2].set(away)
	op, err := p.follow(t.Context())
	if err != nil || !errors.Is(Ending(op), errPaused) || len(screens) != 3 {
		t.Fatalf("%v, %v, after the screens %q", err, Ending(op), screens)
	}
	if s := screens[1]; strings.Contains(s, "Nothing is changed") || !strings.Contains(s, "The Kubernetes API is down") {
		t.Errorf("without a marker:\n%s", s)
	}
	if s := screens[2]; !strings.Contains(s, "▸ Recovering") || !strings.Contains(s, "recovering etcd on cp-a.") || !strings.Contains(s, "(2s so far)") {
		t.Errorf("with a marker:\n%s", s)
	}
}

func TestStepIsNamedOnce(t *testing.T) {
	var out bytes.Buffer
	NewProgress(&out, time.Now).Show(at(v1alpha1.PhaseRunning, v1alpha1.StepRejoining, "Rejoining: cp-2 joins."), "")
	if !strings.HasSuffix(out.String(), " Running Rejoining: cp-2 joins.\n") {
		t.Errorf("got %q", &out)
	}
}

// Somebody who is woken in the middle of a restore finds no API, or no operation.
func TestComingInTheMiddleOfARestore(t *testing.T) {
	refused := &url.Error{Op: "Get", Err: &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}}
	if err := operate.WithOutageAdvice(refused); !strings.Contains(err.Error(), "quorate restore talos-offline") {
		t.Errorf("no remedy: %v", err)
	}
	for _, first := range []error{errMissing, refused} {
		synctest.Test(t, func(t *testing.T) {
			b := &v1alpha1.TalosEtcdBackup{ObjectMeta: objectMeta("nightly", time.Hour)}
			b.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReconciling, Reason: v1alpha1.ReasonRestoreInProgress}}
			w := newOperationWorld(t, b)
			if _, _, errs := w.run(newListCommand); !strings.Contains(errs, "is in progress") || strings.Contains(errs, "No operations") {
				t.Errorf("the list says %q", errs)
			}
			w.looks(first, at(v1alpha1.PhaseCompleted, v1alpha1.StepReconciling, "Done."))
			if code, _, errs := w.run(newWatchCommand, "rewind"); code != cli.ExitOK {
				t.Errorf("exit code %d: %s", code, errs)
			}
		})
	}
}
