package standalone

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/engine"
	"github.com/quorate/quorate/internal/backup/external"
	"github.com/quorate/quorate/internal/backup/health"
	"github.com/quorate/quorate/internal/backup/setting"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/snapshot"
)

const (
	// replacedFor is how long a replaced cluster is reported.
	replacedFor = 24 * time.Hour
	listCommand = "quorate backup list with the same --store and --identity"
)

// Open implements engine.Host.
func (r *runner) Open(ctx context.Context) error {
	tracker := r.tracker.Load()
	if tracker == nil {
		catalog, err := r.input.Cache.List(ctx, r.input.Settings.ID, r.Repository())
		if err != nil {
			return err
		}
		tracker = external.NewTracker(external.KnownToWriter(catalog, r.config.Writer), external.ReadProgress, r.input.Clock)
	}
	r.Source = tracker.Survey(ctx, r.config.Endpoints, r.config.Credentials)
	r.tracker.Store(tracker) // Refresh needs the survey's endpoints.
	return nil
}

// Repository implements engine.Host.
func (r *runner) Repository() backup.Repository {
	return backup.Open(r.config.Store, r.config.Key, OwnerOf(r.config.Name))
}

// SaveStatus implements engine.Host.
func (r *runner) SaveStatus(context.Context) error {
	r.saveStatus()
	return nil
}

func (r *runner) saveStatus() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reporter(r.input.Status).DescribeRecording()
	r.input.Status.DeepCopyInto(r.input.Saved)
}

// Announce implements engine.Host.
func (r *runner) Announce(_ context.Context, progress string) error {
	if progress == "" {
		progress = "taking a snapshot"
	}
	r.log.Info(progress)
	return nil
}

// Report implements engine.Host.
func (r *runner) Report(ctx context.Context, out *engine.Outcome) error {
	if err := ctx.Err(); err != nil { // A snapshot that SIGTERM has interrupted is no failure.
		return err
	}
	r.report(out)
	return nil
}

func (r *runner) report(out *engine.Outcome) {
	if out.Problem != nil && *out.Problem == engine.AccessDenied {
		out.Problem = new(r.config.Credentials.AccessDenied())
	}
	if out.Catalog != nil && out.DeletionFailure.Text == "" && out.Catalog.HasTooManyPutBack(r.config.Policy, time.Now()) {
		out.DeletionFailure = engine.Problem{
			Reason: v1alpha1.ReasonChangedInStore,
			Text: "More snapshots count as put back than the retention keeps. Each stays for a week, with all later changes. " +
				"Stop any job that rewrites the store's files, or runs chmod, chown or ln on them.",
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	status := r.input.Status
	r.reporter(status).ReportCycle(out, r.reportSource)
	r.config.Metrics.CountVanished(len(out.Vanished))
	status.DeepCopyInto(r.input.Saved)
	r.outcome = *out
	r.logStatus(status)
}

func (r *runner) reportSource(catalog *backup.Catalog) {
	r.logOtherCommands(catalog)
	var replaced v1alpha1.Problem
	if len(catalog.EarlierUIDs()) > 0 && time.Since(r.Since()) < replacedFor {
		replaced.Cause = fmt.Sprintf("At %s, Quorate found that the cluster was restored, emptied or replaced, or that another writer uses "+
			"this --name and --store. It backs up the new data, and keeps all earlier snapshots. To list them, run %s.",
			conditions.Time(r.Since()), listCommand)
	}
	set := func(kind string, p v1alpha1.Problem) { health.SetWarning(conditionsOf{r.input.Status}, kind, kind, p) }
	set(v1alpha1.ConditionCertificateExpiring, r.config.Credentials.ExpiryProblem("", time.Now()))
	set(v1alpha1.ConditionEndpointsOutdated, r.OutdatedProblem())
	set(v1alpha1.ConditionMemberUnreachable, r.UnreachableProblem())
	set(v1alpha1.ConditionClusterReplaced, replaced)
}

func (r *runner) reporter(status *engine.Status) health.Reporter {
	return health.Reporter{
		Conditions: conditionsOf{status}, Status: status, Engine: &r.engine, Metrics: r.config.Metrics, Clock: r.input.Clock,
		Kind: health.ExternalKind, Names: setting.Flags, Policy: r.config.Policy,
		Created: r.input.Settings.Created, Scratch: r.config.Scratch,
	}
}

// CountAttempt implements engine.Host.
func (r *runner) CountAttempt(took time.Duration, err error) {
	r.config.Metrics.CountAttempt(took, err)
}

// WatchForWork implements engine.Host.
func (r *runner) WatchForWork() func(context.Context) bool {
	return func(context.Context) bool { return r.isRequested.Load() }
}

// RequestCycle implements engine.Listener.
func (r *runner) RequestCycle(within time.Duration) { r.cycles.AddAfter(struct{}{}, within) }

// RecordingChanged implements engine.Listener. It works on a copy, because a cycle may be changing the status.
func (r *runner) RecordingChanged(context.Context) {
	r.mu.Lock()
	defer r.mu.Unlock()
	status := r.input.Saved.DeepCopy()
	r.reporter(status).DescribeRecording()
	r.logRecording(status)
}

// ReportGaps implements engine.Listener.
func (r *runner) ReportGaps(reason, _ string, gaps int, text string) {
	r.config.Metrics.CountGaps(gaps)
	r.log.Warn(text, "reason", reason)
}

// SecondPartIsReady implements engine.Listener. No restore asks this backup for a safety snapshot.
func (*runner) SecondPartIsReady() {}

// CurrentKey implements engine.Listener. The command reads its key only once.
func (r *runner) CurrentKey(context.Context) (*snapshot.Key, error) { return r.config.Key, nil }
