package console

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/operate/report"
	"github.com/quorate/quorate/internal/restore/listed"
	"github.com/quorate/quorate/internal/restore/plan"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
)

// snapshotList is the first step of the restore dialog, in which the user chooses a snapshot.
type snapshotList struct {
	Cluster   link
	Namespace string
	Snapshots []operate.Snapshot
	Suggested operate.Snapshot
	Backups   []string
	// Older is the number of snapshots that are not listed.
	Older   int
	Unknown []string
}

const maxSnapshots = 8

func newestFirst(backups []v1alpha1.TalosEtcdBackup) []operate.Snapshot {
	all := operate.Snapshots(operate.Backups(backups)...)
	slices.SortStableFunc(all, func(a, b operate.Snapshot) int { return b.Time.Compare(a.Time.Time) })
	return all
}

// suggested returns the newest of the backups' default snapshots, or zero.
func suggested(backups []v1alpha1.TalosEtcdBackup) (newest operate.Snapshot) {
	for _, b := range backups {
		if s, ok := stored.DefaultSnapshot(b.Status.Snapshots); ok && (newest.Name == "" || s.Time.After(newest.Time.Time)) {
			newest = operate.Snapshot{Namespace: b.Namespace, Backup: b.Name, Cluster: b.Spec.ClusterRef.Name, Snapshot: s}
		}
	}
	return newest
}

// preselected is zero if the suggested snapshot is of a cluster that was bootstrapped again without its data, or if
// changes were recorded after it.
func preselected(backups []v1alpha1.TalosEtcdBackup) operate.Snapshot {
	s := suggested(backups)
	for _, b := range backups {
		if b.Name == s.Backup && listed.Of(&b).CheckSuccessor(s.Snapshot, s.Revision) != nil || plan.UnnamedStateBlocker(&b, s.Snapshot) != "" {
			return operate.Snapshot{}
		}
	}
	return s
}

func dialogPage(name string, cluster link, body, data any) *page {
	return &page{Template: name, Body: body, Title: "Restore " + cluster.Text, Breadcrumbs: []link{cluster, {Text: "Restore"}}, data: data}
}

func (s *server) chooseSnapshot(r *http.Request) (*page, error) {
	f, unknown, err := s.readTalosObjects(r.Context(), keyOf(r))
	if err != nil {
		return nil, err
	}
	all := newestFirst(f.Backups)
	shown := snapshotList{
		Cluster: pageOf(f.Cluster), Namespace: f.Cluster.Namespace, Snapshots: all, Suggested: preselected(f.Backups), Unknown: unknown,
	}
	for _, b := range f.Backups {
		shown.Backups = append(shown.Backups, b.Name)
	}
	if len(all) > maxSnapshots && !r.URL.Query().Has("all") {
		shown.Snapshots, shown.Older = all[:maxSnapshots], len(all)-maxSnapshots
	}
	return dialogPage("snapshots", shown.Cluster, shown, all), nil
}

// planJob computes and keeps one restore plan. It reads the whole snapshot, which may take minutes, so it runs
// independently of any request.
type planJob struct {
	Path    string
	Cluster link
	Request plan.Request
	Began   time.Time
	cancel  context.CancelFunc

	// These are set once done is closed.
	done  chan struct{}
	plan  *plan.Plan
	err   error
	ended time.Time

	mu        sync.Mutex
	requested *v1alpha1.TalosOperation
}

const (
	maxPlans = 8
	// planLifetime is how long a plan can be submitted. The older a plan is, the more it understates the loss.
	planLifetime = 15 * time.Minute
)

func (s *server) beginPlan(r *http.Request) (*page, error) {
	key := keyOf(r)
	backup, snapshot, _ := strings.Cut(r.PostFormValue("snapshot"), "/")
	target, err := targetOf(r)
	if r.PathValue("backup") != "" && target == nil {
		return targetPage[v1alpha1.TalosEtcdBackup](s, cmp.Or(err, error(errNoTarget)))(r)
	}
	if err != nil {
		return nil, err
	}
	backup = cmp.Or(r.PathValue("backup"), backup)
	ctx, cancel := context.WithCancel(s.ctx)
	p := &planJob{
		Path: "/plans/" + strings.ToLower(rand.Text()[:8]), Cluster: clusterLink(key.Namespace, key.Name), Began: now(), cancel: cancel, done: make(chan struct{}),
		Request: plan.Request{
			Namespace: key.Namespace, Cluster: key.Name, Backup: backup, Snapshot: snapshot, Target: target, Installation: s.Installation, Quorate: s.Version,
			WithoutUndo: r.PostFormValue("without-undo") == "true", AllowUnconditionalStore: r.PostFormValue("allow-unconditional-store") == "true",
			AllowApplicationDataLoss: r.PostFormValue("allow-application-data-loss") == "true",
		},
	}
	s.mu.Lock()
	if s.plans = append(s.plans, p); len(s.plans) > maxPlans {
		s.plans[0].cancel()
		s.plans = s.plans[1:]
	}
	s.mu.Unlock()
	s.work.Go(func() {
		defer close(p.done)
		p.plan, p.err = plan.Make(ctx, s.kube, plan.Reacher(s.kube), p.Request, p.Began)
		if errors.Is(p.err, plan.ErrChoice) {
			p.err = requestError{http.StatusBadRequest, p.err.Error()}
		}
		p.err, p.ended = cmp.Or(ctx.Err(), p.err), now()
	})
	if !p.ready(r) {
		return &page{next: p.Path}, nil
	}
	return &page{next: p.Path, data: operate.RestoreOutput{Plan: p.plan}, status: http.StatusCreated}, p.err
}

// ready reports whether the plan is complete. It waits for a JSON client, but only briefly for a browser, which
// is shown the progress instead.
func (p *planJob) ready(r *http.Request) bool {
	var timeout <-chan time.Time
	if !wantsData(r) {
		timeout = time.After(heartbeat / 4)
	}
	select {
	case <-p.done:
		return true
	case <-timeout:
	case <-r.Context().Done():
	}
	return false
}

// review is the second and third step of the restore dialog. Plan is nil until the plan is complete.
type review struct {
	*planJob
	Plan *plan.Plan
	// Blockers are those of the plan, an expired plan, and missing permissions.
	Blockers []statusItem
	// Errors explain why the operation was not created.
	Errors []string
}

// tally counts the objects on which a restore has the same effect.
type tally struct {
	plan.Tally
	Outcome, Because string
}

func (v review) Tallies() []tally {
	d := v.Plan.Objects
	if d == nil {
		return nil
	}
	return []tally{{d.Vanish.Cut(), "will be deleted", "created"}, {d.Changed.Cut(), "will be reverted", "modified"}, {d.Return.Cut(), "will be recreated", "deleted"}}
}

// Changes returns the number of writes that will be lost, or 0 if that is unknown.
func (v review) Changes() int64 {
	if n := v.Plan.Lost.Revisions; n < snapshot.RevisionBump {
		return n
	}
	return 0
}

// Destination completes "Restore the cluster to".
func (v review) Destination() string {
	switch {
	case v.Request.Target != nil:
		return v.Request.Target.String()
	case v.Plan.Lost.Since.IsZero(): // A derived snapshot's time is not that of its data.
		return fmt.Sprint("revision ", v.Plan.SnapshotRevision)
	}
	return formatTime(v.Plan.SnapshotTime)
}

func (v review) Harmless() []string { return v.Plan.Steps[:plan.HarmlessSteps] }
func (v review) Harmful() []string  { return v.Plan.Steps[plan.HarmlessSteps:] }

func (s *server) planOf(r *http.Request) (*planJob, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.plans {
		if p.Path == "/plans/"+r.PathValue("id") {
			return p, nil
		}
	}
	return nil, requestError{http.StatusNotFound, "This plan has expired. Open the cluster and choose the snapshot again."}
}

// review checks whether anything blocks a plan at this moment.
func (s *server) review(r *http.Request, p *planJob) (review, error) {
	v := review{planJob: p}
	if !p.ready(r) {
		return v, nil
	}
	if p.err != nil {
		return v, p.err
	}
	v.Plan = p.plan
	block := func(what, why string) {
		v.Blockers = append(v.Blockers, statusItem{State: report.Bad.State(what), Text: why})
	}
	for _, b := range p.plan.Blocked {
		block(report.ReasonToWords(string(b.Reason)), b.Message)
	}
	if now().Sub(p.ended) > planLifetime {
		block("This plan is out of date", "More changes would now be lost than the plan shows. Go back and create a new plan.")
	}
	if err := operate.CheckOverride(r.Context(), s.kube, p.plan.Namespace, p.plan.Cluster); operate.IsUnavailable(err) {
		return v, err
	} else if err != nil {
		block("You are not allowed to restore this cluster", err.Error()+".")
	}
	return v, nil
}

// page returns the given step of the dialog, or the step "plan" while the plan is incomplete or blocked.
func (v review) page(step string) *page {
	if v.Plan == nil || len(v.Blockers) > 0 {
		step = "plan"
	}
	p := dialogPage(step, v.Cluster, v, operate.RestoreOutput{Plan: v.Plan})
	p.Live, p.InProgress = v.Plan == nil, v.Plan == nil
	return p
}

func (s *server) showPlan(step string) view {
	return func(r *http.Request) (*page, error) {
		p, err := s.planOf(r)
		if err != nil {
			return nil, err
		}
		v, err := s.review(r, p)
		return v.page(step), err
	}
}

// submitRestore creates the operation of a plan. It creates only one, however often the form is sent.
func (s *server) submitRestore(r *http.Request) (*page, error) {
	p, err := s.planOf(r)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.requested == nil {
		v, err := s.review(r, p)
		if err != nil || v.Plan == nil {
			return v.page("plan"), err
		}
		for _, o := range v.Blockers {
			v.Errors = append(v.Errors, o.Text)
		}
		if len(v.Errors) == 0 {
			if err := s.create(p, typedName(r)); err != nil {
				v.Errors = operate.Reasons(err)
			}
		}
		if len(v.Errors) > 0 {
			refused := v.page("order")
			refused.data, refused.status = failure{v.Errors}, http.StatusUnprocessableEntity
			return refused, nil
		}
	}
	return &page{next: pathOf(p.requested), data: operate.RestoreOutput{Plan: p.plan, Operation: p.requested}, status: http.StatusCreated}, nil
}

// create uses the server's context, because a second click on the button cancels the first request.
func (s *server) create(p *planJob, name string) error {
	if err := operate.Confirm("cluster", p.plan.ConfirmName, name); err != nil {
		return err
	}
	op := operate.NewRestore(p.Request, p.plan, now())
	sources, err := operate.FindSources(s.ctx, s.Config, s.kube, op)
	if err != nil {
		return err
	}
	if err := operate.CreateOperation(s.ctx, s.kube, op); operate.IsUnavailable(err) {
		return fmt.Errorf("%w. The operation may still have been created: check the cluster's page", err)
	} else if err != nil {
		return err
	}
	p.requested = op
	s.watch(op, &sources)
	return nil
}
