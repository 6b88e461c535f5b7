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
	"github.com/quorate/quorate/internal/restore/plan"
	"github.com/quorate/quorate/internal/snapshot"
)

// shelf is the first step of the restore dialog: the snapshots to choose from.
type shelf struct {
	Cluster   link
	Namespace string
	Snapshots []operate.Snapshot
	Suggested operate.Snapshot
	// Older is how many more there are.
	Older   int
	Unknown []string
}

const maxShelf = 8

func newestFirst(backups []v1alpha1.TalosEtcdBackup) []operate.Snapshot {
	all := operate.Snapshots(operate.Backups(backups)...)
	slices.SortStableFunc(all, func(a, b operate.Snapshot) int { return b.Time.Compare(a.Time.Time) })
	return all
}

// suggested is the first snapshot that does not have what a restore threw away; zero if all do.
func suggested(all []operate.Snapshot) operate.Snapshot {
	for _, s := range all {
		if s.UndoOf == "" {
			return s
		}
	}
	return operate.Snapshot{}
}

func dialogPage(name string, cluster link, body, data any) *page {
	return &page{Template: name, Body: body, Title: "Restore " + cluster.Text, Trail: []link{cluster, {Text: "Restore"}}, data: data}
}

func (s *server) chooseSnapshot(r *http.Request) (*page, error) {
	f, unknown, err := s.family(r.Context(), keyOf(r))
	if err != nil {
		return nil, err
	}
	all := newestFirst(f.backups)
	shown := shelf{Cluster: pageOf(f.cluster), Namespace: f.cluster.Namespace, Snapshots: all, Suggested: suggested(all), Unknown: unknown}
	if len(all) > maxShelf && !r.URL.Query().Has("all") {
		shown.Snapshots, shown.Older = all[:maxShelf], len(all)-maxShelf
	}
	return dialogPage("snapshots", shown.Cluster, shown, all), nil
}

// planning is one plan, from when it is asked for until it is ordered. It reads the whole
// snapshot, which may take minutes, so it does not hang on a request.
type planning struct {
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

	mu      sync.Mutex
	ordered *v1alpha1.TalosOperation
}

const (
	maxPlans = 8
	// planLasts is how long a plan may be ordered: more is lost with each minute than it says.
	planLasts = 15 * time.Minute
)

func (s *server) beginPlan(r *http.Request) (*page, error) {
	key := keyOf(r)
	backup, snapshot, _ := strings.Cut(r.PostFormValue("snapshot"), "/")
	ctx, cancel := context.WithCancel(s.ctx)
	p := &planning{
		Path: "/plans/" + strings.ToLower(rand.Text()[:8]), Cluster: clusterLink(key.Namespace, key.Name), Began: now(), cancel: cancel, done: make(chan struct{}),
		Request: plan.Request{
			Namespace: key.Namespace, Cluster: key.Name, Backup: backup, Snapshot: snapshot, Installation: s.Installation, Quorate: s.Version,
			WithoutUndo: r.PostFormValue("without-undo") == "true", AllowUnconditionalStore: r.PostFormValue("allow-unconditional-store") == "true",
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
	return &page{next: p.Path, data: operate.Restored{Plan: p.plan}, status: http.StatusCreated}, p.err
}

// ready reports whether the plan is made. A program waits for it; a browser is shown progress.
func (p *planning) ready(r *http.Request) bool {
	var impatient <-chan time.Time
	if !wantsData(r) {
		impatient = time.After(beat / 4)
	}
	select {
	case <-p.done:
		return true
	case <-impatient:
	case <-r.Context().Done():
	}
	return false
}

// review is the second and third step of the dialog. Plan is nil while it is made.
type review struct {
	*planning
	Plan *plan.Plan
	// Obstacles are the plan's, and a lack of rights.
	Obstacles []need
	// Errors say why an order was not taken.
	Errors []string
}

// tally is objects to which a restore does the same.
type tally struct {
	plan.Tally
	Fate, Because string
}

func (v review) Tallies() []tally {
	d := v.Plan.Objects
	if d == nil {
		return nil
	}
	return []tally{{d.Vanish.Cut(), "will be deleted", "created"}, {d.Changed.Cut(), "will be reverted", "modified"}, {d.Return.Cut(), "will be recreated", "deleted"}}
}

// Changes is how many writes are lost; 0 if that cannot be said.
func (v review) Changes() int64 {
	if n := v.Plan.Lost.Revisions; n < snapshot.RevisionBump {
		return n
	}
	return 0
}

func (v review) Harmless() []string { return v.Plan.Steps[:plan.HarmlessSteps] }
func (v review) Harmful() []string  { return v.Plan.Steps[plan.HarmlessSteps:] }

// planOf finds the plan that a request names.
func (s *server) planOf(r *http.Request) (*planning, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.plans {
		if p.Path == "/plans/"+r.PathValue("id") {
			return p, nil
		}
	}
	return nil, requestError{http.StatusNotFound, "This plan has expired. Open the cluster and choose the snapshot again."}
}

// review finds what stands in the way of a plan now.
func (s *server) review(r *http.Request, p *planning) (review, error) {
	v := review{planning: p}
	if !p.ready(r) {
		return v, nil
	}
	if p.err != nil {
		return v, p.err
	}
	v.Plan = p.plan
	stands := func(what, why string) { v.Obstacles = append(v.Obstacles, need{state: state{bad, what}, Text: why}) }
	for _, b := range p.plan.Blocked {
		stands(spaced(string(b.Reason)), b.Message)
	}
	if now().Sub(p.ended) > planLasts {
		stands("This plan is out of date", "More changes would now be lost than the plan shows. Go back and create a new plan.")
	}
	if err := operate.MayOverride(r.Context(), s.kube, p.plan.Namespace, p.plan.Cluster); operate.Unanswered(err) {
		return v, err
	} else if err != nil {
		stands("You are not allowed to restore this cluster", err.Error()+".")
	}
	return v, nil
}

// page shows a step of the dialog, or the plan where that cannot be gone past.
func (v review) page(step string) *page {
	if v.Plan == nil || len(v.Obstacles) > 0 {
		step = "plan"
	}
	p := dialogPage(step, v.Cluster, v, operate.Restored{Plan: v.Plan})
	p.Live, p.Moving = v.Plan == nil, v.Plan == nil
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

// order creates the operation of a plan, once however often the form is sent.
func (s *server) order(r *http.Request) (*page, error) {
	p, err := s.planOf(r)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ordered == nil {
		v, err := s.review(r, p)
		if err != nil || v.Plan == nil {
			return v.page("plan"), err
		}
		for _, o := range v.Obstacles {
			v.Errors = append(v.Errors, o.Text)
		}
		if len(v.Errors) == 0 {
			if err := s.create(p, typed(r)); err != nil {
				v.Errors = operate.Reasons(err)
			}
		}
		if len(v.Errors) > 0 {
			refused := v.page("order")
			refused.data, refused.status = failure{v.Errors}, http.StatusUnprocessableEntity
			return refused, nil
		}
	}
	return &page{next: pathOf(p.ordered), data: operate.Restored{Plan: p.plan, Operation: p.ordered}, status: http.StatusCreated}, nil
}

// create does not end with its request, which a second click on the button breaks off.
func (s *server) create(p *planning, name string) error {
	if err := operate.Confirm("cluster", p.plan.ConfirmName, name); err != nil {
		return err
	}
	op := operate.RestoreOf(p.Request, p.plan, now())
	sources, err := operate.Gather(s.ctx, s.Config, s.kube, op)
	if err != nil {
		return err
	}
	if err := operate.Order(s.ctx, s.kube, op); operate.Unanswered(err) {
		return fmt.Errorf("%w. The operation may still have been created: check the cluster's page", err)
	} else if err != nil {
		return err
	}
	p.ordered = op
	s.watch(op, &sources)
	return nil
}
