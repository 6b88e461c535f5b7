// Package storecheck finds out whether a restore's seed pod will be able to read the snapshot, before any
// member stops. The manager may reach a store that the Etcd's namespace cannot.
//
// The best evidence is that of a small pod with the seed pod's labels. If that pod cannot run beside the
// members, the founder's agent opens the snapshot instead.
package storecheck

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
	"github.com/quorate/quorate/reconcilers/etcd/internal/apply"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
	"github.com/quorate/quorate/reconcilers/etcd/internal/successor"
)

// Verdict says whether the members may be stopped.
type Verdict int

const (
	// Waiting means that Check has to be called again.
	Waiting Verdict = iota
	// Passed means that the snapshot was opened from the Etcd's namespace, or that a person has waived the check.
	Passed
	// Failed means that the time is up.
	Failed
)

// Result is the state of a check. Text is whole sentences.
type Result struct {
	Verdict Verdict
	Text    string
}

// Request describes a restore.
type Request struct {
	Operation types.UID
	// Founder is the member on whose volume the seed pod will run.
	Founder string
	// Identity names the Secret that decrypts the snapshot.
	Identity string
	// Link signs a link to the snapshot.
	Link func(context.Context) (store.Link, error)
}

// Memory is kept from one reconcile to the next. A restarted manager reads the pod or asks the agent again.
type Memory struct {
	operation types.UID
	result    Result
	// link is kept, because another one would have to reach the agent again.
	link      store.Link
	checkedAt time.Time
	waited    time.Duration
	// podFailure outlasts the pod, so that its eviction does not let the agent overrule it.
	podFailure string
}

// Checker makes the check in one reconcile.
type Checker struct {
	State  *state.Observed
	Out    *state.Outcome
	Live   client.Reader
	Apply  *apply.Applier
	Act    *act.Actor
	Remote *remote.Client
	Memory *Memory
}

// Check advances the check. After a pass, it makes no calls until that is outdated. The caller deletes the
// check pod, which an injected sidecar may keep running, before the seed pod needs its quota.
func (c *Checker) Check(ctx context.Context, request Request) (Result, error) {
	s, m := c.State, c.Memory
	if m.operation != request.Operation || m.result.Verdict == Passed && isOutdated(s, m.checkedAt) {
		*m = Memory{operation: request.Operation, checkedAt: s.Clock.Now()}
	}
	if m.result.Verdict == Passed {
		return m.result, nil
	}
	// In a longer gap the restore has waited for something else, and the agent did not have the link.
	m.waited += min(s.Clock.Since(m.checkedAt), state.ResyncPeriod)
	m.checkedAt = s.Clock.Now()

	if err := c.prepareLink(ctx, request); err != nil {
		return Result{}, err
	}
	pod, err := c.runPod(ctx, request)
	if err != nil {
		return Result{}, err
	}
	if pod.state == unreadable {
		m.podFailure = pod.cause
	} else if pod.state != opened && m.podFailure != "" {
		pod = finding{unreadable, m.podFailure}
	}
	found := evidence{pod: pod, founder: request.Founder, waited: m.waited}
	if needsAgent(s, found) {
		found.agent = c.askAgent(ctx, request.Founder)
	}
	m.result = decide(s, found)
	if m.result.Verdict == Waiting {
		c.Out.AgainWithin(state.RequeueWaiting)
	}
	return m.result, nil
}

// prepareLink adds the link to the agents' ConfigMap before an agent is needed, because the kubelet may be slow to deliver it.
func (c *Checker) prepareLink(ctx context.Context, request Request) error {
	m := c.Memory
	if m.link.URL == "" || m.link.HasExpired() {
		link, err := request.Link(ctx)
		if err != nil {
			return err
		}
		m.link = link
	}
	content, err := json.Marshal(agent.StoreLink{URL: m.link.URL, CA: m.link.CA, Proxy: m.link.Proxy})
	c.Apply.StoreLink = string(content)
	return err
}

// runPod creates or replaces the check pod if necessary, and returns what the pod has found.
func (c *Checker) runPod(ctx context.Context, request Request) (finding, error) {
	s := c.State
	pod, err := cycle.Get[corev1.Pod](ctx, c.Live, s.Names.Key(s.Names.StoreCheckPod()))
	if err != nil {
		return finding{}, err
	}
	if pod == nil {
		return c.createPod(ctx, request), nil
	}
	found := judgePod(s, pod, request.Operation, render.LinkOf(pod).HasExpired())
	if found.state == outdated && pod.DeletionTimestamp == nil {
		err = c.Act.DeleteHelperPod(ctx, pod)
	}
	return found, err
}

func (c *Checker) createPod(ctx context.Context, request Request) finding {
	s := c.State
	for i := range s.SetReplicas() {
		if s.Pod(i) == nil {
			return finding{starting, "it could take the quota that the missing pod " + s.Names.Pod(i) + " needs"}
		}
	}
	pod := render.StoreCheckPod(desired.Params(s, c.Out), c.Memory.link, request.Identity)
	pod.Annotations[render.JobAnnotation] = string(request.Operation)
	err := c.Apply.Client.Create(ctx, pod)
	if err == nil {
		return finding{starting, notStarted}
	}
	willHaveRoom := successor.IsOverQuota(err) && c.hasStagingPod(ctx)
	if state.IsRefusal(err) && !willHaveRoom {
		return finding{unavailable, conditions.OneLine(err)}
	}
	return finding{starting, conditions.OneLine(err)}
}

// hasStagingPod reports whether a staging that was given up may still take quota. Its pods may have failed to
// reach a store that the agent reaches, so the check pod is worth waiting for.
func (c *Checker) hasStagingPod(ctx context.Context) bool {
	s := c.State
	for i := range s.SetReplicas() {
		if pod, err := cycle.Get[corev1.Pod](ctx, c.Apply.Client, s.Names.Key(s.Names.StagingPod(i))); pod != nil || err != nil {
			return true
		}
	}
	return false
}

func (c *Checker) askAgent(ctx context.Context, founder string) finding {
	ordinal, own := c.State.Names.Ordinal(founder)
	if !own || c.State.Pod(ordinal) == nil {
		return finding{unavailable, "the member has no pod"}
	}
	if _, err := c.Apply.ApplyConfigMap(ctx); err != nil {
		c.Apply.StoreLink = "" // A policy that refuses the link must not keep the configuration from the agents.
		return finding{unavailable, conditions.OneLine(err)}
	}
	report, err := c.Remote.StoreReport(ctx, ordinal)
	switch {
	case err != nil:
		c.Out.Log.Info("an agent cannot check the object store", "member", founder, "why", err.Error())
		return finding{unavailable, fmt.Sprintf("it does not respond at port %d, or is too old", render.AgentPort)}
	case report.Link != agent.LinkDigest(c.Apply.StoreLink):
		return finding{starting, "the kubelet has not updated its ConfigMap volume"}
	case report.Opened:
		return finding{state: opened}
	}
	return finding{unreadable, report.Why}
}
