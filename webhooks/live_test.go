package webhooks

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/internal/kube"
)

var (
	cluster  = cel.LiveRead{Resource: "talosclusters", Name: "'c'"}
	machines = cel.LiveRead{Resource: "talosmachines"}
)

// What the rules want to know reaches them under its name.
func TestLiveReads(t *testing.T) {
	f := newFixture(t)
	one, list := map[string]any{"kind": "TalosCluster"}, []any{map[string]any{"kind": "TalosMachine"}}
	f.options.Judge = reading(t,
		"live.cluster.kind == 'TalosCluster' && live.machines == [{'kind': 'TalosMachine'}] && live.gone == null && 'gone' in live",
		map[string]cel.LiveRead{"cluster": cluster, "machines": machines, "gone": {Resource: "talosclusters", Name: "'gone'"}})
	f.world.get = func(_ context.Context, resource, namespace, name string) (map[string]any, bool, error) {
		return one, resource == "talosclusters" && namespace == "ns" && name == "c", nil
	}
	f.world.list = func(_ context.Context, resource, namespace string) ([]any, error) {
		if resource != "talosmachines" || namespace != "ns" {
			return nil, errors.New("asked for another list")
		}
		return list, nil
	}
	if response := f.ask(t, reviewOf(nil)); !response.Allowed {
		t.Fatalf("refused: %+v", plainOf(response.Result))
	}
}

// The reads run at the same time: each waits here until all have begun.
func TestLiveReadsAreConcurrent(t *testing.T) {
	f := newFixture(t)
	f.options.Judge = reading(t, "true", map[string]cel.LiveRead{"cluster": cluster, "machines": machines})
	var begun atomic.Int32
	all := make(chan struct{})
	meet := func(ctx context.Context) error {
		if begun.Add(1) == 2 {
			close(all)
		}
		select {
		case <-all:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	f.world.get = func(ctx context.Context, _, _, _ string) (map[string]any, bool, error) { return nil, false, meet(ctx) }
	f.world.list = func(ctx context.Context, _, _ string) ([]any, error) { return nil, meet(ctx) }
	if response := f.ask(t, reviewOf(nil)); !response.Allowed {
		t.Errorf("refused: %+v", plainOf(response.Result))
	}
}

// A world that was not seen is not judged.
func TestLiveReadsThatFail(t *testing.T) {
	waiting := func(ctx context.Context, _, _, _ string) (map[string]any, bool, error) {
		<-ctx.Done()
		return nil, false, ctx.Err()
	}
	for _, tt := range []struct {
		name  string
		reads map[string]cel.LiveRead
		world world
		want  plain
	}{
		{"an object", map[string]cel.LiveRead{"cluster": cluster},
			world{get: func(context.Context, string, string, string) (map[string]any, bool, error) {
				return nil, false, errors.New("connection refused")
			}},
			plain{503, "ServiceUnavailable", `could not read talosclusters "c" in namespace "ns": connection refused; nothing was changed, try again (live-read)`}},
		{"two", map[string]cel.LiveRead{"machines": machines, "cluster": cluster},
			world{get: func(context.Context, string, string, string) (map[string]any, bool, error) {
				return nil, false, errors.New("connection refused")
			}, list: func(context.Context, string, string) ([]any, error) { return nil, errors.New("forbidden") }},
			plain{503, "ServiceUnavailable", `could not read talosclusters "c" in namespace "ns": connection refused; could not read the talosmachines in namespace "ns": forbidden; nothing was changed, try again (live-read)`}},
		{"more than fit", map[string]cel.LiveRead{"operations": {Resource: "talosoperations"}},
			world{list: func(context.Context, string, string) ([]any, error) {
				return nil, fmt.Errorf("list: %w: more than 10000", kube.ErrTooMany)
			}},
			plain{503, "ServiceUnavailable", `could not read the talosoperations in namespace "ns": list: too many objects: more than 10000; nothing was changed, and retrying will not help until you delete talosoperations that are no longer needed, such as completed operations (live-read)`}},
		{"in time", map[string]cel.LiveRead{"cluster": cluster}, world{get: waiting},
			plain{503, "ServiceUnavailable", `could not read talosclusters "c" in namespace "ns": no response from the API server within 20ms; nothing was changed, try again (live-read)`}},
		{"by a crash", map[string]cel.LiveRead{"machines": machines},
			world{list: func(context.Context, string, string) ([]any, error) { panic("planted") }},
			plain{503, "ServiceUnavailable", `could not read the talosmachines in namespace "ns": the reader crashed: planted; nothing was changed, try again (live-read)`}},
		{"before they begin", map[string]cel.LiveRead{"cluster": {Resource: "talosclusters", Name: "self.nothing"}}, world{},
			plain{503, "ServiceUnavailable", `could not read the talosclusters in namespace "ns": ` +
				"rule reader: resolve live.cluster: no such key: nothing; nothing was changed, try again (live-read)"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newFixture(t)
			f.options.Judge, *f.world, f.options.Budget = reading(t, "true", tt.reads), tt.world, 20*time.Millisecond
			response := f.ask(t, reviewOf(nil))
			if got := plainOf(response.Result); response.Allowed || got != tt.want {
				t.Errorf("allowed=%t with\n%+v, want\n%+v", response.Allowed, got, tt.want)
			}
		})
	}
}

// An AdmissionRule would only delay the refusal.
func TestNoRuleRunsAfterAFailedRead(t *testing.T) {
	f := newFixture(t)
	rule := &v1alpha1.AdmissionRule{Spec: v1alpha1.AdmissionRuleSpec{Resource: "etcds", Expression: mayOverride, Message: "No."}}
	f.options.Judge = reading(t, "true", map[string]cel.LiveRead{"machines": machines}).WithUserRules(cel.CompileUserRule(rule))
	f.world.list = func(context.Context, string, string) ([]any, error) { return nil, errors.New("forbidden") }
	if response := f.ask(t, reviewOf(nil)); response.Allowed || len(f.reviewer.asked) > 0 {
		t.Errorf("got %+v after %d access reviews", response, len(f.reviewer.asked))
	}
}

// One request has one budget, however many questions it asks in turn, and it
// leaves room within the webhook's 5 seconds.
func TestBudgetIsShared(t *testing.T) {
	f := newFixture(t)
	f.options.Judge = reading(t, "true", map[string]cel.LiveRead{"cluster": cluster})
	var deadlines []time.Time
	f.world.get = func(ctx context.Context, _, _, _ string) (map[string]any, bool, error) {
		deadline, _ := ctx.Deadline()
		deadlines = append(deadlines, deadline)
		return object(3), true, nil
	}
	start := time.Now()
	f.ask(t, reviewOf(scaling(`{"replicas":5}`)))
	if len(deadlines) != 2 || !deadlines[0].Equal(deadlines[1]) {
		t.Errorf("deadlines %v, want one for both reads", deadlines)
	}
	if left := deadlines[0].Sub(start); left < 2*time.Second || left > 4*time.Second {
		t.Errorf("the reads had %s", left)
	}
}
