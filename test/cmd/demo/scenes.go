package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/world"
)

const manifest = `apiVersion: quorate.dev/v1alpha1
kind: Etcd
metadata: {name: main, namespace: plant}
spec:
  replicas: 3
  storage: {size: 1Gi}
  etcd: {version: 3.7.3}
`

// scenes are the act: from nothing to three, whose pods are deleted at once, to five, back to three, and to
// one by way of a removal that would have cost the quorum.
func (m *members) scenes() []scene {
	return []scene{
		{"Create a cluster with three members.", "kubectl apply -f etcd.yaml", "three healthy voters", func(ctx context.Context) error {
			return errors.Join(m.kubectl(ctx, manifest, "apply", "-f", "-"), m.settled(ctx, 3))
		}},
		{"A client writes to the cluster.", "", "1,000 keys are acknowledged", func(ctx context.Context) error { return m.keys.write(ctx, 1000) }},
		{
			"A client deletes all three pods at the same moment, as a dashboard or Argo CD does. The quorum can spare only one.",
			"", "one deletion is admitted, two are refused by member-needed, and the deleted pod comes back", m.deleteTogether,
		},
		{
			"A forced apply has a smaller volume, which is refused. kubectl answers that by deleting the Etcd, to create it again.",
			"kubectl apply --force -f smaller.yaml", "refused by deletion-protection, and the three voters keep running", m.forceApply,
		},
		{
			"An administrator deletes the namespace, which has the volumes: kubectl delete namespace " + plantNamespace,
			"", "refused by deletion-protection, and the three voters keep running", m.deleteNamespace,
		},
		{"Scale out to five members.", "kubectl scale etcd main --replicas=5", "five healthy voters", func(ctx context.Context) error {
			return errors.Join(m.scale(ctx, 5), m.settled(ctx, 5))
		}},
		{"Scale in to three members. No etcdctl commands are needed.", "kubectl scale etcd main --replicas=3", "three healthy voters, and the PVCs of main-3 and main-4 are deleted", func(ctx context.Context) error {
			return errors.Join(m.scale(ctx, 3), m.settled(ctx, 3), m.volumes(ctx, 3))
		}},
		{"Scale in to one member while main-0 is down. Removing a member now would break quorum.", "kubectl scale etcd main --replicas=1", "the removal is blocked, and the status explains why", func(ctx context.Context) error {
			return errors.Join(m.down(ctx, "main-0"), m.scale(ctx, 1), m.withheld(ctx))
		}},
		{"Scaling back to three is refused during the scale-in, because a member may be partly removed.", "kubectl scale etcd main --replicas=3", "refused by scale-out-blocked", m.refused},
		{"main-0 recovers, and the scale-in continues automatically.", "", "one healthy voter", func(ctx context.Context) error {
			m.world.Nodes.HoldPod(nil)
			return m.settled(ctx, 1)
		}},
		{"Check that no data was lost.", "", "every acknowledged key is still there", m.keys.check},
		{"Show the final status.", "kubectl get etcd main", "the cluster has quorum, and no change is in progress", m.look},
	}
}

func (m *members) kubectl(ctx context.Context, stdin string, args ...string) error {
	result, err := m.world.Kubectl(ctx, world.Alice, stdin, append([]string{"-n", plantNamespace}, args...)...)
	if err == nil && result.Code != 0 {
		err = fmt.Errorf("%w: %s", cluster.ErrRefused, strings.TrimSpace(result.Stderr))
	}
	if err == nil {
		m.say(strings.TrimRight(result.Stdout, "\n"))
	}
	return err
}

func (m *members) scale(ctx context.Context, replicas int) error {
	return m.kubectl(ctx, "", "scale", "etcd", plantName, fmt.Sprintf("--replicas=%d", replicas))
}

// field is one of the Etcd's, by a JSONPath.
func (m *members) field(ctx context.Context, path string) (string, error) {
	result, err := m.world.Kubectl(ctx, world.Admin, "", "-n", plantNamespace, "get", "etcd", plantName, "-o", "jsonpath="+path)
	if err == nil && result.Code != 0 {
		err = fmt.Errorf("%w: %s", cluster.ErrRefused, strings.TrimSpace(result.Stderr))
	}
	return result.Stdout, err
}

const stateOf = `{.status.observedGeneration}={.metadata.generation} {.status.conditions[?(@.type=="Ready")].status} {.status.conditions[?(@.type=="ScaleOperationInProgress")].reason} ` +
	`{.status.replicas} {range .status.members[*]}{.role},{.healthy};{end}`

var errNotYet = errors.New("not yet")

// settled waits until so many members are healthy voters and nothing is on its way.
func (m *members) settled(ctx context.Context, replicas int) error {
	want := fmt.Sprintf("True NoScaleOperation %d %s", replicas, strings.Repeat("voter,true;", replicas))
	return cluster.UntilStable(ctx, fmt.Sprintf("%d healthy voters", replicas), func(ctx context.Context) error {
		got, err := m.field(ctx, stateOf)
		if err != nil {
			return err
		}
		generations, state, _ := strings.Cut(got, " ")
		if seen, asked, _ := strings.Cut(generations, "="); seen != asked || state != want {
			return fmt.Errorf("%w: %s", errNotYet, got)
		}
		return nil
	})
}

func (m *members) volumes(ctx context.Context, want int) error {
	claims, err := m.client.CoreV1().PersistentVolumeClaims(plantNamespace).List(ctx, metav1.ListOptions{})
	if err == nil && len(claims.Items) != want {
		err = fmt.Errorf("%d PVCs, want %d: %w", len(claims.Items), want, errNotYet)
	}
	return err
}

// down ends a member's pod and keeps it from starting.
func (m *members) down(ctx context.Context, pod string) error {
	m.world.Nodes.HoldPod(func(p *corev1.Pod) bool { return p.Namespace == plantNamespace && p.Name == pod })
	if err := m.client.CoreV1().Pods(plantNamespace).Delete(ctx, pod, metav1.DeleteOptions{}); err != nil {
		return err
	}
	return cluster.Until(ctx, pod+" to be down", func(context.Context) error {
		if m.world.Nodes.Running(plantNamespace, pod) {
			return errNotYet
		}
		return nil
	})
}

func (m *members) withheld(ctx context.Context) error {
	const code = "ERR_QUORUM_UNSAFE_MEMBER_REMOVAL"
	return cluster.Until(ctx, code, func(ctx context.Context) error {
		got, err := m.field(ctx, `{range .status.lastErrors[*]}{.code}: {.description}{"\n"}{end}`)
		if err == nil && !strings.Contains(got, code) {
			err = errNotYet
		}
		if err == nil {
			m.say(strings.TrimRight(got, "\n"))
		}
		return err
	})
}

func (m *members) refused(ctx context.Context) error {
	err := m.scale(ctx, 3)
	if err == nil || !strings.Contains(err.Error(), "(scale-out-blocked)") {
		return fmt.Errorf("expected a refusal by scale-out-blocked: %w", err)
	}
	m.say(err.Error())
	return nil
}

func (m *members) forceApply(ctx context.Context) error {
	return m.protected(ctx, world.Alice, strings.Replace(manifest, "1Gi", "512Mi", 1), "apply", "--force", "-f", "-")
}

func (m *members) deleteNamespace(ctx context.Context) error {
	// After an installation, the API server needs up to 30 seconds to find the kind that the policy reads.
	err := cluster.UntilStable(ctx, "the namespace's protection", func(ctx context.Context) error {
		if m.client.CoreV1().Namespaces().Delete(ctx, plantNamespace, metav1.DeleteOptions{DryRun: []string{metav1.DryRunAll}}) == nil {
			return errNotYet
		}
		return nil
	})
	if err != nil {
		return err
	}
	return m.protected(ctx, world.Admin, "", "delete", "namespace", plantNamespace)
}

// protected runs a command that deletion-protection must refuse.
func (m *members) protected(ctx context.Context, actor, stdin string, args ...string) error {
	result, err := m.world.Kubectl(ctx, actor, stdin, args...)
	if err != nil {
		return err
	}
	refusal, _, isRefused := strings.Cut(result.Stderr, "(deletion-protection)")
	if !isRefused {
		return fmt.Errorf("expected a refusal by deletion-protection: %s%s", result.Stdout, result.Stderr)
	}
	// kubectl prints the whole patch before the error of an apply.
	m.say(refusal[strings.LastIndex(refusal, "\n")+1:] + "(deletion-protection)")
	return m.settled(ctx, 3)
}

func (m *members) look(ctx context.Context) error {
	if err := m.kubectl(ctx, "", "get", "etcd", plantName); err != nil {
		return err
	}
	return m.settled(ctx, 1)
}
