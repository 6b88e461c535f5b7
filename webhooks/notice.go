package webhooks

import (
	"context"
	"crypto/rand"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/guard/members"
	"github.com/quorate/quorate/internal/admission/external"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/kube"
)

// Helm sends its requests within milliseconds, and the manager checks an ExternalEtcd every ten seconds. The webhook therefore tells the
// manager about a request for the StatefulSet, and holds that request until the status has caught up.
const (
	// maxHold leaves the verdict a part of the budget. It outlasts a check that waits for a silent pod.
	maxHold   = 2 * time.Second
	holdCheck = 25 * time.Millisecond
	// policyLag lets the API servers' caches get the status. The policies read it from there.
	policyLag = 200 * time.Millisecond
)

// judgeWithNotices judges a request for an ExternalEtcd's StatefulSet. Without a manager, the last status decides.
func (d disruptionReview) judgeWithNotices(ctx context.Context) (cel.Verdict, error) {
	r := d.request
	if !d.mayWrite || r.DryRun {
		return d.judgeAndReserve(ctx)
	}
	old, changed := statefulSetIn(r.OldObject), statefulSetIn(r.Object)
	if r.Operation == cel.Update && len(without(members.PodNames(old), members.PodNames(changed))) > 0 {
		// A chart's hook may have removed the members a moment ago.
		d.hold(ctx, v1alpha1.ExternalEtcdNotice{}, true)
		d.budget.until = d.budget.until.Add(time.Second) // The API server waits for five seconds.
	}
	verdict, err := d.judgeAndReserve(ctx)
	var notice v1alpha1.ExternalEtcdNotice
	isNews := false
	switch {
	case err != nil:
	case r.Operation == cel.Delete:
		isNews, notice.DeletionRefused = verdict.Outcome != cel.Allow, true
	case verdict.Outcome == cel.Allow:
		// A rollback needs again what an upgrade has dropped, so it has to replace that notice.
		before, after := external.Dependencies(old), external.Dependencies(changed)
		isNews = !slices.Equal(before, after)
		notice.Dropped = without(before, after)
	}
	if isNews && d.hold(ctx, notice, false) {
		_ = pause.For(ctx, policyLag) // The verdict stands.
	}
	return verdict, err
}

func without(all, others []string) []string {
	return slices.DeleteFunc(all, func(name string) bool { return slices.Contains(others, name) })
}

// hold posts a notice, and reports whether it has reached the status in time.
func (d disruptionReview) hold(ctx context.Context, notice v1alpha1.ExternalEtcdNotice, needsCheck bool) bool {
	ctx, cancel := d.budget.bound(ctx)
	defer cancel()
	ctx, stop := context.WithTimeout(ctx, maxHold)
	defer stop()
	r := d.request
	// A forged review must not lift the protection of a dependency.
	set, _, err := d.live.Get(ctx, statefulSetResource, r.Namespace, r.Name)
	if err != nil || set == nil || metadataString(set, "uid") != metadataString(r.OldObject, "uid") {
		return false
	}
	etcds, err := d.externalEtcdsOf(ctx, r.Resource, r.Namespace, r.Name)
	if err != nil || len(etcds) == 0 || etcds[0].isOnlyWarned() {
		return false
	}
	notice.ID, notice.At = rand.Text(), metav1.NewTime(d.now())
	if err = d.reservations.PostNotice(ctx, etcds[0].external, notice); err == nil {
		err = wait.PollUntilContextCancel(ctx, holdCheck, true, func(ctx context.Context) (bool, error) {
			kube.DropReads(ctx)
			e, _, err := d.live.Get(ctx, v1alpha1.ResourceExternalEtcds, r.Namespace, etcds[0].Name)
			status, _ := e["status"].(map[string]any)
			shown, _ := status["notice"].(map[string]any)
			return shown["id"] == notice.ID && (!needsCheck || shown["checked"] == true), err
		})
	}
	if err != nil {
		d.log.Info("the status does not have the notice of a request", "externaletcd", etcds[0].String(), "why", err.Error())
	}
	return err == nil
}
