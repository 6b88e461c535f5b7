package etcd

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/internal/testing/edits"
)

var errNoAgent = errors.New("no agent answers")

type silentAgents struct{}

func (silentAgents) RoundTrip(*http.Request) (*http.Response, error) { return nil, errNoAgent }

// RoundTrip answers for the agents.
func (l *life) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.URL.Path == "/staging" {
		return l.answerStaging(request)
	}
	name, _, _ := strings.Cut(request.URL.Host, ".")
	disk := l.diskOf(l.ordinal(name))
	var answer map[string]any
	switch request.URL.Path {
	case "/old-entries":
		w, err := l.oldEntries(request.Context(), request.URL.Host)
		if err != nil {
			return nil, err
		}
		answer = map[string]any{"answer": w.Answer, "why": w.Why}
	case "/store":
		if disk.hasOldAgent {
			return &http.Response{StatusCode: http.StatusNotFound, Body: http.NoBody}, nil
		}
		link := one[*corev1.ConfigMap](l.apiStore, l.names.ConfigMap()).Data[agent.StoreLinkFile]
		answer = map[string]any{"name": name, "link": agent.LinkDigest(link), "opened": l.helperFailure == "", "why": l.helperFailure}
	case "/voters":
		var voters []uint64
		for _, m := range slices.Concat(l.seats, l.strangers) {
			if !m.Learner {
				voters = append(voters, m.ID)
			}
		}
		answer = map[string]any{"name": name, "voters": voters, "foreign": l.foreignInLog(disk)}
	case "/removed":
		answer = map[string]any{"answer": rejoin.No}
		if l.seat(l.ordinal(name)) == nil {
			answer["answer"] = rejoin.Yes
		}
	case "/damage":
		answer = map[string]any{"answer": rejoin.No}
		if disk.damaged {
			answer = map[string]any{"answer": rejoin.Yes, "why": "invalid database"}
		}
	default:
		l.answering.Lock()
		defer l.answering.Unlock()
		answer = map[string]any{"name": name, "token": l.config().Cluster.Token, "state": rejoin.NoWAL, "busy": disk.busy, "free": cmp.Or(disk.free, 1<<40)}
		if !disk.hasOldAgent {
			answer["seLinuxLevel"] = disk.seLinuxLevel
			answer["oldData"] = append([]agent.OldData{}, disk.oldData...) // Only an older agent has no list.
		}
		if disk.member != 0 {
			answer["state"], answer["clusterID"] = rejoin.HasWAL, disk.cluster
			answer["term"], answer["index"] = disk.term, disk.index
		}
	}
	recorder := httptest.NewRecorder()
	err := json.NewEncoder(recorder).Encode(answer)
	return recorder.Result(), err
}

// passFor lets at least this much time pass.
func (l *life) passFor(d time.Duration) {
	l.t.Helper()
	l.passWithFault(d, func() {})
}

// passWithFault is passFor with a fault that is renewed before each reconcile.
func (l *life) passWithFault(d time.Duration, renew func()) {
	l.t.Helper()
	for end := l.clock.Now().Add(d); l.clock.Now().Before(end); {
		renew()
		if l.pass(); l.broken != "" {
			l.fatal(l.broken)
		}
	}
}

// edit changes the spec without admission.
func (l *life) edit(change func(*v1alpha1.EtcdSpec)) {
	e := l.etcd().DeepCopy()
	if e.Spec.Etcd == nil {
		e.Spec.Etcd = &v1alpha1.EtcdConfig{ClientPort: 2379, PeerPort: 2380}
	}
	change(&e.Spec)
	e.Generation++
	put(l.apiStore, e)
}

func (l *life) isReady() bool {
	return meta.IsStatusConditionTrue(l.etcd().Status.Conditions, v1alpha1.ConditionReady)
}

func (l *life) wantReady() {
	l.t.Helper()
	if !l.isReady() {
		l.fatal("the Etcd is not Ready")
	}
}

func (l *life) wantStatus(parts ...string) {
	l.t.Helper()
	for _, part := range parts {
		if !strings.Contains(edits.Says(l.etcd().Status), part) {
			l.fatal(fmt.Sprintf("the status lacks %q", part))
		}
	}
}

// events counts the events that contain a text.
func (l *life) events(text string) int { return strings.Count(strings.Join(l.story, "\n"), text) }

func (l *life) pod(ordinal int) *corev1.Pod {
	return one[*corev1.Pod](l.apiStore, l.names.Pod(ordinal))
}

// unchanged returns a check that these members still have the pods and the PVCs that they have now.
func (l *life) unchanged(ordinals ...int) (check func()) {
	uids := func() (out []types.UID) {
		for _, i := range ordinals {
			if l.pod(i) != nil && l.claim(i) != nil {
				out = append(out, l.pod(i).UID, l.claim(i).UID)
			}
		}
		return out
	}
	before := uids()
	return func() {
		l.t.Helper()
		if !slices.Equal(uids(), before) {
			l.fatal(fmt.Sprintf("a pod or a PVC of the members %v was deleted", ordinals))
		}
	}
}
