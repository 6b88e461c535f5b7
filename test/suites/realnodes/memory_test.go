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

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

// Large values fill the Raft log, which etcd keeps in memory, until the kernel kills the members. In the end,
// the log no longer fits when they start.
func TestMembersRunOutOfMemory(t *testing.T) {
	installed(t)
	e := realnode.Etcd{Cluster: shared, Namespace: "default", Name: "hungry"}
	spec := manifest(t, e.Name, 3, "  pod: {resources: {limits: {memory: 512Mi}}}")
	kubectlInput(t, strings.Replace(spec, "size: 1Gi", "size: 8Gi", 1), "apply", "-f", "-")
	t.Cleanup(func() { kubectlLater(t, "delete", "etcd", e.Name) })
	must(t, e.WaitSettled(within(t, limit), 3))
	c, err := e.Connect(t.Context())
	must(t, err)
	defer func() { _ = c.Close() }()
	_, err = c.Put(within(t, time.Minute), "before", "kept")
	must(t, err)

	value := strings.Repeat("x", 1<<20)
	status := func(ctx context.Context) string {
		got, err := e.Get(ctx)
		must(t, err)
		text := realnode.Describe(got)
		if got.Status.RecoveryCommand != "" || regexp.MustCompile(`recover|restore|"level"|damaged`).MatchString(text) {
			t.Fatalf("no data is lost and etcd has logged no error, but the status is: %s", text)
		}
		return text
	}
	must(t, cluster.Until(within(t, limit), "a majority of the members to be killed in a loop", func(ctx context.Context) error {
		for range 20 {
			ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
			_, err := c.Put(ctx, "large", value)
			if cancel(); err != nil {
				break
			}
		}
		status(t.Context())
		if killed := slices.DeleteFunc(members(t, e), func(p corev1.Pod) bool { return !keepsRunningOutOfMemory(p) }); len(killed) < 2 {
			return fmt.Errorf("%w: %d members are in a loop", errNotYet, len(killed))
		}
		return nil
	}))

	killedAt := time.Now()
	diagnosis := regexp.MustCompile(`Ready=False [^=]*OOMKilled[^=]*spec\.pod\.resources\.limits\.memory, which is 512Mi \(kubectl ([^()]+)\)`)
	var found []string
	must(t, cluster.Until(within(t, time.Minute), "the status to name the cause", func(context.Context) error {
		text := status(t.Context())
		if found = diagnosis.FindStringSubmatch(text); found == nil {
			return fmt.Errorf("%w: %s", errNotYet, text)
		}
		t.Logf("after %.0f s: %s", time.Since(killedAt).Seconds(), text)
		return nil
	}))
	must(t, cluster.Until(within(t, time.Minute), "an event", func(context.Context) error {
		if events := kubectl(t, "events", "--for=etcd/"+e.Name); !strings.Contains(events, "MemberDisrupted") {
			return fmt.Errorf("%w: %s", errNotYet, events)
		}
		return nil
	}))

	raisedAt := time.Now()
	kubectl(t, strings.Fields(strings.ReplaceAll(found[1], "'", ""))...)
	must(t, e.WaitSettled(within(t, limit), 3))
	t.Logf("Ready %.0f s after kubectl %s", time.Since(raisedAt).Seconds(), found[1])
	got, err := c.Get(within(t, time.Minute), "before")
	must(t, err)
	if len(got.Kvs) != 1 {
		t.Error("the key from before the kills is lost")
	}
}

func keepsRunningOutOfMemory(pod corev1.Pod) bool {
	return !conditions.IsPodReady(&pod) && slices.ContainsFunc(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool {
		return c.RestartCount >= 2 && slices.ContainsFunc([]*corev1.ContainerStateTerminated{c.State.Terminated, c.LastTerminationState.Terminated}, func(exit *corev1.ContainerStateTerminated) bool {
			return exit != nil && exit.Reason == "OOMKilled"
		})
	})
}
