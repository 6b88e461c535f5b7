package running

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/talos"
)

var (
	// errRebooted means that the node is not in the boot any more that was decided about.
	errRebooted = errors.New("the node has rebooted since it was last checked")
	// errSkipped means that nothing was asked.
	errSkipped = errors.New("skipped")
)

// carryOut runs the acts of a decision in parallel, and reverts the state of those it skipped.
func (r *run) carryOut(ctx context.Context, before restoring.State, d restoring.Decision) error {
	r.pause = r.pollInterval()
	if d.State.Step != before.Step {
		r.pause = 0 // nothing is waited for
	}
	if len(d.Acts) == 0 {
		return nil
	}
	results := make([]error, len(d.Acts))
	for i, a := range d.Acts {
		if a.Kind.Destroys() {
			results[i] = r.check(ctx)
		}
		if a.Kind == restoring.ActLeave && results[i] == nil {
			results[i] = r.extend(ctx, talos.LeaveNeeds+leaveSlack)
		}
	}
	if r.isWriteStopOverdue() { // The store may have used up the time since the decision.
		for i := range results {
			results[i] = cmp.Or(results[i], errWriteStopOverdue)
		}
	}
	parallel.For(len(d.Acts), func(i int) {
		if results[i] != nil {
			results[i] = fmt.Errorf("%w: %w", errSkipped, results[i])
			return
		}
		results[i] = r.act(ctx, d.Acts[i], *r.marker.Node(d.Acts[i].Node))
	})
	var trouble []string
	for i, a := range d.Acts {
		if text := r.recordAnswer(before, a, results[i]); text != "" {
			trouble = append(trouble, text)
		}
	}
	if slices.ContainsFunc(results, needsBackoff) {
		r.backOff()
	}
	if len(trouble) > 0 {
		r.reportNote(strings.Join(append([]string{d.Note}, trouble...), "; "))
	}
	if err := errors.Join(results...); errors.Is(err, errLost) {
		return err
	}
	return r.save(ctx, r.marker.Failure != "" || !r.held() || r.Clock.Now().Before(r.yielded))
}

// needsBackoff reports whether a failed act has to wait before its next try. A node that is not
// ready yet will be within seconds, and every second is one without an API.
func needsBackoff(err error) bool { return err != nil && !errors.Is(err, talos.ErrNotReady) }

// act asks one node for one thing, with a line in the journal before and after.
func (r *run) act(ctx context.Context, a restoring.Act, n restore.Node) error {
	client, err := r.Nodes.Node(n.Address)
	if err != nil {
		return fmt.Errorf("%w: %w", errSkipped, err)
	}
	boot, err := r.sameBoot(ctx, client, n, a)
	if err != nil {
		return fmt.Errorf("%w: %w", errSkipped, err)
	}
	r.journal(a, restore.Asking, nil)
	if a.Kind != restoring.ActUpload {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, r.marker.Owner.Expires)
		defer cancel()
	}
	if err = r.call(ctx, client, a, n); err != nil {
		r.journal(a, restore.Refused, err)
		return err
	}
	r.journal(a, restore.Answered, nil)
	if a.Kind == restoring.ActUpload {
		r.marker.UploadBoot = boot
	}
	return nil
}

// sameBoot reads the boot ID once more, right before the act.
func (r *run) sameBoot(ctx context.Context, client restore.NodeClient, n restore.Node, a restoring.Act) (string, error) {
	if !a.Kind.Destroys() || a.Kind == restoring.ActRemove { // it is etcd's, whatever boot that is in
		return "", nil
	}
	is, err := client.BootID(ctx)
	switch {
	case err != nil:
		return "", err
	case a.Kind == restoring.ActUpload:
	case a.Kind == restoring.ActBootstrap && is != r.marker.BootstrapBoot, a.Kind != restoring.ActBootstrap && is != n.BootID:
		return "", errRebooted
	}
	return is, nil
}

func (r *run) call(ctx context.Context, client restore.NodeClient, a restoring.Act, n restore.Node) error {
	switch a.Kind {
	case restoring.ActLeave:
		// It fails where the member is the only one, or does not lead and nobody does; what
		// counts is that it leaves.
		if err := client.ForfeitLeadership(ctx); err != nil {
			r.Log.Info("failed to transfer etcd leadership away from the controller's node", "why", err.Error())
		}
		earlier := r.leaving
		r.leaving = r.Clock.Now().Add(talos.LeaveNeeds)
		err := client.Leave(ctx)
		if ctx.Err() == nil && !errors.Is(err, talos.ErrUnreachable) {
			r.leaving = earlier
		}
		return err
	case restoring.ActReset:
		return client.Reset(ctx, n.Volumes)
	case restoring.ActUpload:
		return r.upload(ctx, client)
	case restoring.ActBootstrap:
		return client.Bootstrap(ctx)
	case restoring.ActKubelet:
		return client.RestartKubelet(ctx)
	case restoring.ActRemove:
		if err := r.Etcd.RemoveUnstarted(ctx, n.Address, a.Member); err != nil {
			return fmt.Errorf("%w; to remove it manually, run %s", err, restoring.RemoveCommand(n.Host(), a.Member))
		}
		return nil
	}
	return r.alarms(ctx, client)
}

// upload brings the verified snapshot to the target. It is checked once more on its
// way: if it changed, the stream is broken off, and the node keeps nothing.
func (r *run) upload(ctx context.Context, client restore.NodeClient) error {
	ctx = progress.WithReports(ctx, progress.Interval, func(p progress.Report) { r.reportNote(p.String()) })
	err := r.read(ctx, r.source, func(from io.Reader) error {
		return client.Recover(ctx, &holding{ctx: ctx, run: r, r: progress.Reader(ctx, "uploading the snapshot to the node", r.marker.Pinned.PlainSize, from)})
	})
	if err != nil {
		r.source = nowhere // The next try verifies again, and takes the other copy if this one is bad.
	}
	return err
}

// alarms are a note for people: nothing of the restore depends on them.
func (r *run) alarms(ctx context.Context, client restore.NodeClient) error {
	alarms, err := client.Alarms(ctx)
	now := r.Clock.Now()
	r.marker.AlarmsAt = &now
	slices.Sort(alarms)
	switch alarms = slices.Compact(alarms); {
	case err != nil:
		r.marker.Alarms = "The etcd alarms could not be read after the recovery: " + err.Error()
	case len(alarms) > 0:
		r.marker.Alarms = "The snapshot contained etcd alarms, which are active again: " + strings.Join(alarms, ", ") + ". Fix their cause, then disarm them."
	}
	return nil
}

func (r *run) journal(a restoring.Act, state string, err error) {
	e := restore.Entry{At: r.Clock.Now(), Act: string(a.Kind), Node: a.Node, Why: a.Why, State: state, Error: errText(err)}
	if err := r.Desk.Write(e); err != nil {
		r.Log.Info("failed to write an entry to the restore journal", "act", a.Kind, "node", a.Node, "why", err.Error())
	}
}

// recordAnswer writes the result of an act into the marker, and returns a text if it failed.
func (r *run) recordAnswer(before restoring.State, a restoring.Act, err error) string {
	n, now := r.marker.Node(a.Node), r.Clock.Now()
	if a.Kind == restoring.ActReset && errors.Is(err, errSkipped) {
		r.revertWipe(before, a)
	}
	switch {
	case a.Kind == restoring.ActReset:
		n.Answered = err == nil
		if !errors.Is(err, errSkipped) {
			r.stop = nil // Even a request that has failed may wipe the node.
		}
		if err == nil && a.Node == r.marker.Own && a.Node == r.Here {
			r.yield()
		}
	case a.Kind == restoring.ActUpload && err == nil:
		r.pause = 0 // nothing is waited for
	case a.Kind == restoring.ActBootstrap:
		r.bootstrapped(err)
	case a.Kind == restoring.ActKubelet && err == nil:
		n.AgentAt = &now
	}
	if (a.Kind == restoring.ActUpload || a.Kind == restoring.ActBootstrap) && r.isFinal(a.Kind, err) {
		r.marker.Failure = r.failure(fmt.Sprintf("%s cannot recover etcd (%s): %s.", a.Node, a.Kind, err))
	}
	if err == nil {
		return ""
	}
	return fmt.Sprintf("%s on %s failed: %s", a.Kind, a.Node, err)
}

func (r *run) bootstrapped(err error) {
	switch {
	case err == nil, errors.Is(err, talos.ErrHasData):
		r.marker.BootstrapOK = true // whether it is recovered, etcd will tell
	case errors.Is(err, talos.ErrNotReady), errors.Is(err, errSkipped):
		r.marker.BootstrapAt = nil
	}
}

// revertWipe restores the state from before a wipe was decided.
func (r *run) revertWipe(before restoring.State, a restoring.Act) {
	i := slices.IndexFunc(before.Nodes, func(n restore.Node) bool { return n.Machine == a.Node })
	*r.marker.Node(a.Node) = before.Nodes[i]
	if a.Node == r.marker.Own {
		r.marker.OwnWipeAt = before.OwnWipeAt
	}
	if a.Extra {
		r.marker.ExtraWipes--
	}
}

// finalErrors are the answers to an upload or a bootstrap that another try does not change. Every
// other error is retried within the limits.
var finalErrors = []error{
	talos.ErrDenied, talos.ErrWrongCA, talos.ErrWrongCertificate, talos.ErrExpired, talos.ErrNotControlPlane, talos.ErrNotFound,
	talos.ErrOtherCluster, talos.ErrBundle, talos.ErrClosedDoor,
}

// maxRefusals is how many errors without a code of Talos in a row end the restore. A single one
// may come from a node that reboots.
const maxRefusals = 3

// isFinal reports whether the answer to an upload or a bootstrap ends the restore. It counts
// those without a code for each kind of act; any other answer to it begins anew.
func (r *run) isFinal(kind restoring.Kind, err error) bool {
	if errors.Is(err, errSkipped) {
		return false // it was not asked, so this is no answer
	}
	if !errors.Is(err, talos.ErrFailed) {
		r.refusals[kind] = 0
		return slices.ContainsFunc(finalErrors, func(f error) bool { return errors.Is(err, f) })
	}
	r.refusals[kind]++
	return r.refusals[kind] >= maxRefusals
}
