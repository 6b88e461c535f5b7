package operation

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/operate"
)

// looks answers the n-th look with the n-th of these; the last one stays.
func (w *operationWorld) looks(answers ...any) {
	w.through = interceptor.NewClient(w.api, interceptor.Funcs{
		Get: func(ctx context.Context, api client.WithWatch, key client.ObjectKey, o client.Object, _ ...client.GetOption) error {
			if _, other := o.(*v1alpha1.EtcdOperation); other {
				return api.Get(ctx, key, o)
			}
			next := answers[0]
			if len(answers) > 1 {
				answers = answers[1:]
			}
			if err, bad := next.(error); bad {
				return err
			}
			next.(*v1alpha1.TalosOperation).DeepCopyInto(o.(*v1alpha1.TalosOperation))
			return nil
		},
	})
}

func at(phase v1alpha1.OperationPhase, step v1alpha1.RestoreStep, message string) *v1alpha1.TalosOperation {
	op := rewind()
	op.Status.Phase, op.Status.EtcdRestore.Step, op.Status.EtcdRestore.Message = phase, step, message
	return op
}

var errMissing = apierrors.NewNotFound(schema.GroupResource{Group: "quorate.dev", Resource: "talosoperations"}, "rewind")

// Each change is a line, the API's absence and the operation's own are waited for, and
// the end is told.
func TestOperationWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newOperationWorld(t)
		began := time.Now()
		w.now = func() time.Time { return operationNow.Add(time.Since(began)) }
		w.looks(at("", "", ""), at("", "", ""), at(v1alpha1.PhaseRunning, v1alpha1.StepWiping, "cp-2 reboots."), at(v1alpha1.PhaseRunning, v1alpha1.StepWiping, "cp-2 reboots."),
			errBroken, errBroken, errMissing, at(v1alpha1.PhaseRunning, v1alpha1.StepReconciling, "cp-1 is waited for."), at(v1alpha1.PhaseCompleted, v1alpha1.StepReconciling, "Done."))
		code, out, errs := w.run(newWatchCommand, "rewind", "-o", "json")
		want := `15:30:00 Pending: waiting for the controller
15:30:02 Running Wiping: cp-2 reboots.
API server https://api.example.com is unavailable: connection refused
15:30:06 The Kubernetes API is down, as expected while etcd is restored. No action is needed.
API server https://api.example.com responded
15:30:10 The Kubernetes API is back. Waiting for the controller to recreate this operation, which is not in the restored snapshot. No action is needed.
15:30:12 Running Reconciling: cp-1 is waited for.
15:30:14 Completed Reconciling: Done.
`
		if code != cli.ExitOK || errs != want || !strings.Contains(out, `"phase": "Completed"`) {
			t.Errorf("exit %d\n%s\n%s\nwant\n%s", code, errs, out, want)
		}
	})
}

func TestOperationWatchEnds(t *testing.T) {
	paused := at(v1alpha1.PhasePaused, "", "")
	paused.Status.FailureReason = "cp-2 is silent; nothing was changed."
	for name, c := range map[string]struct {
		answers []any
		after   time.Duration
		want    string
	}{
		"paused":  {[]any{paused}, 0, "the operation is paused: cp-2 is silent; nothing was changed."},
		"held":    {[]any{heldOperation()}, 0, "the operation is held after a restore: review what it would do, then release it with quorate operation release older -n factory"},
		"missing": {[]any{errMissing}, 0, `get talosoperation/rewind in factory: talosoperations.quorate.dev "rewind" not found`},
		"gone":    {[]any{rewind(), errMissing}, operate.MissingLimit, "the controller has not resumed the restore: the Kubernetes API is available, but operation rewind has been missing for 15m0s. Check the manager's logs (kubectl -n quorate-system logs deploy/quorate-manager). If the manager cannot finish the restore, run: quorate restore talos-offline"},
		"away":    {[]any{rewind(), errBroken}, watchAway, "no API server has responded since 2000-01-01T00:00:00Z (connection refused). To continue without the Kubernetes API, run: quorate restore talos-offline"},
		"denied": {[]any{rewind(), apierrors.NewForbidden(schema.GroupResource{}, "rewind", errBroken)}, operate.RefusedLimit,
			`API server https://api.example.com has refused requests for 5m0s: it does not allow you to read the operation (403). Roles granted after the snapshot no longer exist. Ask an administrator to grant yours again, then run: quorate operation watch rewind (forbidden: connection refused)`},
		"not known": {[]any{rewind(), apierrors.NewUnauthorized("Unauthorized")}, operate.RefusedLimit,
			`API server https://api.example.com has refused requests for 5m0s: it rejects your credentials (401). Tokens created after the snapshot are no longer valid. Log in again or use a client certificate, then run: quorate operation watch rewind (Unauthorized)`},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newOperationWorld(t)
				w.now = time.Now
				w.looks(c.answers...)
				began := time.Now()
				code, _, errs := w.run(newWatchCommand, "rewind")
				lines := strings.Split(strings.TrimSpace(errs), "\n")
				if code != cli.ExitFailed || lines[len(lines)-1] != c.want {
					t.Errorf("exit %d, %s\nwant %s", code, errs, c.want)
				}
				if took := time.Since(began); took < c.after || took > c.after+operate.PollInterval {
					t.Errorf("it took %s, want %s", took, c.after)
				}
			})
		})
	}
}

// On a terminal the picture is drawn in place, no line longer than a row of it.
func TestProgressIsRedrawn(t *testing.T) {
	var b bytes.Buffer
	p := NewProgress(&b, func() time.Time { return operationNow })
	p.redraw, p.width = true, 40
	p.Show(at(v1alpha1.PhaseRunning, v1alpha1.StepWiping, "cp-2 reboots, and everybody waits for it."), "")
	first := "talosoperation/rewind  Running  5m\n  ▸ Wiping       since 15:30:00\n    Recovering\n    Rejoining\n    Reconciling\n  cp-2 reboots, and everybody waits for\n  it.\n"
	if got := b.String(); got != first {
		t.Errorf("got\n%s\nwant\n%s", got, first)
	}
	b.Reset()
	p.Show(at(v1alpha1.PhaseCompleted, v1alpha1.StepReconciling, ""), "")
	second := fmt.Sprintf("\x1b[%dA\x1b[J", 7) + "talosoperation/rewind  Completed  5m\n  ✓ Wiping       since 15:30:00\n  ✓ Recovering\n  ✓ Rejoining\n  ✓ Reconciling  since 15:30:00\n"
	if got := b.String(); got != second {
		t.Errorf("got\n%q\nwant\n%q", got, second)
	}
}
