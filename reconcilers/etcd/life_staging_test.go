package etcd

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/member/seed"
	"github.com/quorate/quorate/internal/member/staged"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// stagedCluster is the ID of the cluster that staging pods build.
const stagedCluster rejoin.ID = 0x57a6ed00000000aa

// stagers says how the staging pods behave. With the zero value, they have their data as soon as they run.
type stagers struct {
	// areSlow keeps them building, and cannotStart keeps them Pending.
	areSlow, cannotStart bool
	// exit is the last report of the pod of ordinal 0, if it is to fail.
	exit *staged.Report
	// change edits an answer, and returns false if there is none.
	change func(*staged.Report) bool
}

func jobOf(t *testing.T, pod *corev1.Pod) (job seed.Job) {
	noError(t, json.Unmarshal([]byte(pod.Spec.Containers[0].Env[0].Value), &job))
	return job
}

func (l *life) stagingPod(ordinal int) *corev1.Pod {
	return one[*corev1.Pod](l.apiStore, l.names.StagingPod(ordinal))
}

func (l *life) runStagingPod(pod *corev1.Pod) {
	ordinal, exit := l.ordinal(jobOf(l.t, pod).Name), l.stagers.exit
	if l.helperFailure != "" {
		exit = &staged.Report{State: staged.Failed, Message: l.helperFailure}
	}
	switch {
	case l.stagers.cannotStart:
		pod.Status.Phase = corev1.PodPending
	case exit != nil && ordinal == 0:
		message, err := json.Marshal(exit)
		noError(l.t, err)
		pod.Status = corev1.PodStatus{Phase: corev1.PodFailed, ContainerStatuses: []corev1.ContainerStatus{{
			Name: render.SeedContainer, State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 1, Message: string(message)}},
		}}}
	case pod.Status.Phase != corev1.PodFailed:
		pod.Status = corev1.PodStatus{Phase: corev1.PodRunning, PodIP: fmt.Sprint("127.0.1.", ordinal)}
	}
}

func (l *life) answerStaging(request *http.Request) (*http.Response, error) {
	job := jobOf(l.t, l.stagingPod(l.ordinal(request.URL.Hostname())))
	report := staged.Report{Name: job.Name, Token: job.Token, State: staged.Building}
	if !l.stagers.areSlow {
		report.State, report.ClusterID, report.Revision = staged.Complete, uint64(stagedCluster), job.Floor+snapshot.RevisionBump
	}
	if l.stagers.change != nil && !l.stagers.change(&report) {
		return nil, errNoAgent
	}
	recorder := httptest.NewRecorder()
	err := json.NewEncoder(recorder).Encode(report)
	return recorder.Result(), err
}

// startStagedCluster gives each member its staged data once the status has recorded that cluster.
func (l *life) startStagedCluster() {
	e := l.etcd()
	if e == nil || e.Status.ClusterID != v1alpha1.HexID(stagedCluster.String()) || l.cluster == stagedCluster {
		return
	}
	if len(l.memberPods()) > 0 {
		l.fatal("the staged cluster was committed while a member had a pod")
	}
	l.cluster, l.version, l.seats = stagedCluster, guard.Release{}, nil
	for _, name := range e.Status.Recovery.Staged.Members {
		l.joined++
		*l.diskOf(l.ordinal(name)) = played{member: rejoin.ID(l.joined), cluster: stagedCluster}
		l.seats = append(l.seats, guard.Member{ID: l.joined, Name: name, PeerURLs: []string{l.names.PeerURL(name)}})
	}
}

func (l *life) wantNoHelperPods() {
	l.t.Helper()
	if i := slices.IndexFunc(all[*corev1.Pod](l.apiStore), func(p *corev1.Pod) bool { return strings.HasSuffix(p.Labels[render.LabelName], "-seed") }); i >= 0 {
		l.fatal("a pod is left over: " + all[*corev1.Pod](l.apiStore)[i].Name)
	}
}
