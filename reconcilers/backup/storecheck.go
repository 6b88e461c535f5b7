package backup

import (
	"context"
	"encoding/hex"
	"errors"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup/engine"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

const (
	storeCheckTimeout = 30 * time.Second
	// linkCheckEvery finds a change of the bucket's policy.
	linkCheckEvery = time.Hour
	// maxProbes bounds the probes in a row without a result. Each may leave an object.
	maxProbes = 10
)

// storeCheck is the last result of checking what a restore needs from the store.
type storeCheck struct {
	// fingerprint identifies the store and the credentials.
	fingerprint string
	result      checkResult
	at          time.Time
	// failures counts the checks that have not passed.
	failures engine.Backoff
}

// checkResult is the condition RestoreReady.
type checkResult struct {
	Status metav1.ConditionStatus
	Reason string
	v1alpha1.Problem
}

// repeatAt returns when the check is due again, or zero. A check that writes is not repeated once it has
// a result, because a versioned or immutable bucket keeps what it writes.
func (s storeCheck) repeatAt(writes bool) time.Time {
	switch {
	case writes && (s.result.Status != metav1.ConditionUnknown || s.failures.Failures >= maxProbes):
		return time.Time{}
	case s.result.Status == metav1.ConditionTrue:
		return s.at.Add(linkCheckEvery)
	}
	return s.failures.Until()
}

// storeChecker is the part of a reconcile that sets the condition RestoreReady.
type storeChecker struct {
	frame
	backup v1alpha1.Backup
	out    *engine.Outcome
	clock  clock.PassiveClock
	store  store.Store
	key    *snapshot.Key
	last   *storeCheck
}

func (c *storeChecker) check(ctx context.Context) error {
	if c.out.Catalog == nil {
		c.withdrawResult()
		return nil
	}
	if c.store.Fingerprint() == "" || !c.mayCheck() || kindOf(c.backup) == externalKind { // The command save only reads.
		return nil
	}
	// The key keeps a reader of the status from testing guesses at the credentials.
	fingerprint := hex.EncodeToString(c.key.Tag("store check", c.store.Fingerprint()))
	last, writes := c.lastCheck(fingerprint), kindOf(c.backup) == talosKind

	repeatAt := last.repeatAt(writes)
	isDue := last.fingerprint == "" || !repeatAt.IsZero() && !c.clock.Now().Before(repeatAt)
	isRequested := c.out.IsRequested && last.result.Status != metav1.ConditionTrue
	if isDue || c.out.Taken != "" && (!writes || isRequested) {
		result := c.run(ctx, writes)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if result.Status == metav1.ConditionFalse && result.Reason != last.result.Reason {
			c.Warn(result.Reason, conditions.Describe(result.Problem))
		}
		now := c.clock.Now()
		last = storeCheck{fingerprint, result, now, last.failures.After(now, result.Status == metav1.ConditionTrue)}
		*c.last = last
	}
	if at := last.repeatAt(writes); !at.IsZero() {
		c.out.Poll(at.Sub(c.clock.Now()))
	}
	if writes {
		c.backup.BackupStatus().ProbedStore = fingerprint
	}
	c.Report(v1alpha1.ConditionRestoreReady, last.result.Status, last.result.Reason, last.result.Problem)
	return nil
}

// withdrawResult is for a store that could not be read. Only an outage of the checked store leaves the result as it is.
func (c *storeChecker) withdrawResult() {
	result, problem := c.Condition(v1alpha1.ConditionRestoreReady), c.out.Problem
	if result == nil || problem == nil {
		return
	}
	if problem.Reason != v1alpha1.ReasonStoreUnreachable || result.ObservedGeneration != c.backup.GetGeneration() {
		p := problem.Described()
		p.Cause = "Cannot check what a restore needs. " + p.Cause
		c.Report(result.Type, metav1.ConditionUnknown, problem.Reason, conditions.WithMessage(p))
	}
}

// mayCheck is false while the store fails anyway, and during a restore.
func (c *storeChecker) mayCheck() bool {
	return c.out.Problem == nil ||
		!slices.Contains([]string{v1alpha1.ReasonRestoreInProgress, v1alpha1.ReasonStoreUnreachable, v1alpha1.ReasonStoreUnusable},
			c.out.Problem.Reason)
}

// lastCheck returns the zero value unless this store was checked. The status outlasts a restart of the manager.
func (c *storeChecker) lastCheck(fingerprint string) storeCheck {
	if last := *c.last; last.fingerprint == fingerprint {
		return last
	}
	result := c.Condition(v1alpha1.ConditionRestoreReady)
	if result != nil && result.Status != metav1.ConditionUnknown && c.backup.BackupStatus().ProbedStore == fingerprint {
		p := conditions.ProblemOf(c.backup.BackupStatus().Problems, *result)
		return storeCheck{fingerprint: fingerprint, result: checkResult{result.Status, result.Reason, p}}
	}
	return storeCheck{}
}

func (c *storeChecker) run(ctx context.Context, writes bool) checkResult {
	ctx, cancel := context.WithTimeout(ctx, storeCheckTimeout)
	defer cancel()
	var result checkResult
	if writes {
		result = judgeProbe(c.store.Probe(ctx))
	} else {
		// Before the first snapshot, the response for a missing object shows whether the signature is accepted.
		name := snapshot.SnapshotName(c.clock.Now())
		if newest := c.out.Catalog.Newest(c.clock.Now()); newest != nil {
			name = newest.Name
		}
		result = judgeLink(c.store.CheckLink(ctx, snapshot.MetaName(name)))
	}
	if result.Status != metav1.ConditionTrue {
		result.Steps = append(result.Steps, conditions.Run("To check again, run", commandFor(c.backup, "now"))...)
	}
	return result
}

func judgeProbe(err error) checkResult {
	switch {
	case err == nil:
		return passed("The store supports the conditional writes that a restore needs.")
	case errors.Is(err, store.ErrImmutable):
		return checkResult{metav1.ConditionFalse, v1alpha1.ReasonStoreImmutable, v1alpha1.Problem{
			Cause: "A restore cannot start from this store, because its marker could not be overwritten or deleted.",
			Steps: conditions.Do("Allow both for the objects etcd-restore* and quorate-probe-*, or restore from a copy in another bucket"),
		}}
	case errors.Is(err, store.ErrUnconditional):
		return checkResult{metav1.ConditionFalse, v1alpha1.ReasonNoConditionalWrites, v1alpha1.Problem{
			Cause: "The store has no conditional writes, so it cannot exclude a second restore.",
			Steps: conditions.Do("Use another store, or pass --allow-unconditional-store to a live restore and make sure that no other one runs"),
		}}
	}
	return unchecked("conditional writes", err)
}

func judgeLink(err error) checkResult {
	switch {
	case err == nil:
		return passed("The store accepts the signed links that a restore needs.")
	case errors.Is(err, store.ErrRouteUnknown):
		return checkResult{metav1.ConditionUnknown, v1alpha1.ReasonRestoreRouteUnknown, v1alpha1.Problem{
			Cause: "Signed links work through the manager's proxy, but the pods of a restore may have no route to the store.",
			Steps: conditions.Do("Give those pods a proxy with the chart value restorePods (--restore-https-proxy, --restore-http-proxy), " +
				"or pass --restore-no-proxy= to the manager if they already reach the store"),
		}}
	case engine.IsStoreFailure(err) && !errors.Is(err, store.ErrUnreachable):
		return checkResult{metav1.ConditionFalse, v1alpha1.ReasonSignedLinkRefused, v1alpha1.Problem{
			Cause: "A restore would fail, because its pods download the snapshot with a signed link", Detail: engine.CauseOf(err),
		}}
	}
	return unchecked("signed links", err)
}

func passed(message string) checkResult {
	return checkResult{metav1.ConditionTrue, v1alpha1.ReasonStoreChecked, v1alpha1.Problem{Cause: message}}
}

func unchecked(what string, err error) checkResult {
	reason := v1alpha1.ReasonStoreUnusable
	if errors.Is(err, store.ErrUnreachable) {
		reason = v1alpha1.ReasonStoreUnreachable
	}
	return checkResult{metav1.ConditionUnknown, reason, v1alpha1.Problem{
		Cause: "Cannot check the " + what + " that a restore needs", Detail: engine.CauseOf(err),
	}}
}
