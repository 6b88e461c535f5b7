//go:build linux

package realnodes

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

// etcd sends a snapshot without a timeout, so a dead connection keeps a learner waiting for about 15 minutes.
func TestLearnerJoinsAfterItsSnapshotHangs(t *testing.T) {
	installed(t)

	t.Run("the leadership moves", func(t *testing.T) {
		h := hangLearner(t, "tickets")
		volume := volumeOf(t, h.learner)
		h.awaitRepair(t)
		if volumeOf(t, h.learner) != volume {
			t.Error("the learner was replaced without need")
		}
		h.wantEvent(t, "Leadership moved from "+h.leader+" to "+h.follower)
	})

	t.Run("only the leader has the chosen data", func(t *testing.T) {
		h := hangLearner(t, "receipts")
		goodVolume, wrongVolume := volumeOf(t, h.leader), volumeOf(t, h.follower)
		must(t, shared.OverwriteValue(wrongVolume, goodValue, wrongValue))
		// Any edit of the spec starts a comparison. If that fails, the next one comes after five minutes.
		h.setDeadline(t, 900)
		awaitStatus(t, h.Etcd, 6*time.Minute, string(v1alpha1.ErrDataMismatch))
		typeLine(t, printedCommand(t, h.Etcd, "keep the data of "+h.leader+"$"))
		h.awaitRepair(t)
		if volumeOf(t, h.leader) != goodVolume {
			t.Error("the member with the chosen data was replaced")
		}
		if kept := kubectl(t, "get", "etcd", h.Name, "-o", "jsonpath={.status.repair.keptVolumes[*].volume}"); kept != wrongVolume {
			t.Errorf("the kept volumes are %q, want only %s", kept, wrongVolume)
		}
		h.wantEvent(t, "only the leader can send it the chosen data")
	})
}

// hungEtcd has two voters, and a learner that waits for the leader's snapshot.
type hungEtcd struct {
	realnode.Etcd
	leader, follower, learner string
}

func hangLearner(t *testing.T, name string) hungEtcd {
	t.Helper()
	e := realnode.Etcd{Cluster: shared, Namespace: "default", Name: name}
	t.Cleanup(func() {
		kubectlLater(t, "delete", "etcd/"+name)
		kubectlLater(t, "delete", "--wait=false", "pvc", "--selector=app.kubernetes.io/instance="+name)
	})
	kubectlInput(t, manifest(t, name, 3, insecure), "apply", "-f", "-")
	must(t, e.WaitSettled(within(t, limit), 3))
	writeCanaryAndCutLog(t, e)
	got, err := e.Get(t.Context())
	must(t, err)
	all := got.Status.Members
	i := slices.IndexFunc(all, func(m v1alpha1.EtcdMember) bool { return m.Leader })
	h := hungEtcd{Etcd: e, leader: all[i].Name, follower: all[(i+1)%3].Name, learner: all[(i+2)%3].Name}

	hasDropped := dropNextSnapshot(t, h.leader)
	kubectl(t, "delete", "pvc/data-"+h.learner, "pod/"+h.learner)
	must(t, cluster.Until(within(t, limit), "the leader to send a snapshot", hasDropped))
	return h
}

func (h hungEtcd) setDeadline(t *testing.T, seconds int) {
	t.Helper()
	kubectl(t, "patch", "etcd", h.Name, "--type=merge", "-p", fmt.Sprintf(`{"spec":{"progressDeadlineSeconds":%d}}`, seconds))
}

// awaitRepair shortens the progress deadline, whose default has kept the repair from starting.
func (h hungEtcd) awaitRepair(t *testing.T) {
	t.Helper()
	h.setDeadline(t, 30)
	must(t, h.WaitSettled(within(t, limit), 3))
	for _, pod := range members(t, h.Etcd) {
		if value := kubectl(t, "exec", pod.Name, "-c", "etcd", "--", "etcdctl", "get", "canary"); !strings.Contains(value, goodValue) {
			t.Errorf("%s returns %q", pod.Name, value)
		}
	}
}

func (h hungEtcd) wantEvent(t *testing.T, text string) {
	t.Helper()
	if events := kubectl(t, "events", "--for=etcd/"+h.Name); !strings.Contains(events, text) {
		t.Errorf("no event says %q:\n%s", text, events)
	}
}

// dropNextSnapshot drops all packets of the next connection over which a pod sends a snapshot, as if its
// recipient had vanished. The result returns nil once that has happened.
func dropNextSnapshot(t *testing.T, pod string) func(context.Context) error {
	t.Helper()
	const mark = "0x100/0x100"
	node, address, _ := strings.Cut(kubectl(t, "get", "pod", pod, "-o", "jsonpath={.spec.nodeName} {.status.podIP}"), " ")
	iptables := func(ctx context.Context, verb string, args ...string) (string, error) {
		return shared.Exec(ctx, node, slices.Concat([]string{"iptables", "-t", "mangle", verb, "PREROUTING"}, args)...)
	}
	for _, rule := range [][]string{
		{
			"-s", address, "-m", "string", "--algo", "kmp", "--string", "POST /raft/snapshot",
			"-m", "limit", "--limit", "1/hour", "--limit-burst", "1", "-j", "CONNMARK", "--set-xmark", mark,
		},
		{"-m", "connmark", "--mark", mark, "-j", "DROP"},
	} {
		_, err := iptables(t.Context(), "-A", rule...)
		must(t, err)
		t.Cleanup(func() {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), limit)
			defer cancel()
			_, err := iptables(ctx, "-D", rule...)
			must(t, err)
		})
	}
	hasMarked := regexp.MustCompile(`-c [1-9]\d* \d+ -j CONNMARK`)
	return func(ctx context.Context) error {
		counters, err := iptables(ctx, "-S", "-v")
		if err == nil && !hasMarked.MatchString(counters) {
			err = fmt.Errorf("%w: %s", errNotYet, counters)
		}
		return err
	}
}
