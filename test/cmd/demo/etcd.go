package main

import (
	"context"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/test/harness/cluster"
)

const (
	manifest = `apiVersion: quorate.dev/v1alpha1
kind: Etcd
metadata: {name: main}
spec: {replicas: 3}
`
	smallerManifest = `apiVersion: quorate.dev/v1alpha1
kind: Etcd
metadata: {name: main}
spec: {replicas: 3, storage: {size: 1Gi}}
`
)

func (s *story) creation() chapter {
	return chapter{"The shortest manifest", "The API server, Quorate and etcd are real. The nodes are simulated, and run pods as local processes.", []scene{
		{"alice creates an etcd cluster. By default, it has TLS and is protected from deletion.", "three healthy voters", func(ctx context.Context) error {
			if err := s.succeed(ctx, "apply -f -", manifest); err != nil {
				return err
			}
			if err := s.awaitVoters(ctx, 3); err != nil {
				return err
			}
			return s.awaitRefusal(ctx, "delete namespace "+plantNamespace)
		}},
		{"A client writes to the cluster, with the certificate from the Secret main-client-tls.", "1,000 keys are acknowledged", func(ctx context.Context) error {
			return s.keys.write(ctx, 1000)
		}},
	}}
}

func (s *story) refusals() chapter {
	return chapter{"Refusals", "RBAC allows alice everything in her namespace. The gate refuses what would lose the quorum or the data.", []scene{
		s.refusal("She scales the StatefulSet, which would stop two members that etcd counts as voters.",
			"statefulset-scale", "scale statefulset main --replicas=1", ""),
		s.refusal("She forces a change that is refused. kubectl answers that by deleting the Etcd, to create it again.",
			"deletion-protection", "apply --force -f -", smallerManifest),
		s.refusal("She deletes the namespace, which has the volumes.", "deletion-protection", "delete namespace "+plantNamespace, ""),
		{
			"Her dashboard deletes all three pods at the same moment. The quorum can spare only one.",
			"one deletion is admitted, two are refused by member-needed, and the deleted pod comes back", s.deleteTogether,
		},
	}}
}

func (s *story) scaleIn() chapter {
	return chapter{"A scale-in", "Admission cannot know what happens next, so the controller checks the live cluster before each removal.", []scene{
		{
			"main-0 has failed, and alice scales in to one member. Removing another member now would lose the quorum.",
			"the removal is blocked, and the status explains why", s.scaleInWithoutFirstMember,
		},
		s.refusal("She changes her mind, but a member may be partly removed already.", "scale-out-blocked", "scale etcd main --replicas=3", ""),
		{"main-0 recovers, and the scale-in continues by itself.", "one healthy voter, and one PVC", func(ctx context.Context) error {
			s.world.Nodes.HoldPod(nil)
			if err := s.awaitVoters(ctx, 1); err != nil {
				return err
			}
			return s.awaitPVCs(ctx, 1)
		}},
		{"She checks the cluster, and the client reads its keys.", "all 1,000 keys are still there", func(ctx context.Context) error {
			if err := s.succeed(ctx, "get etcd main", ""); err != nil {
				return err
			}
			return s.keys.check(ctx)
		}},
	}}
}

func (s *story) readEtcd(ctx context.Context, jsonPath string) (string, error) {
	return s.kubectlAsAdmin(ctx, "", "get", "etcd", plantName, "-o", "jsonpath="+jsonPath)
}

// awaitVoters waits until the Etcd has this many members, all are healthy voters, and no change is in progress.
func (s *story) awaitVoters(ctx context.Context, replicas int) error {
	const fields = `{.status.observedGeneration}={.metadata.generation} {.status.conditions[?(@.type=="Ready")].status} ` +
		`{.status.conditions[?(@.type=="ScaleOperationInProgress")].reason} {.status.replicas} {range .status.members[*]}{.role},{.healthy};{end}`
	want := fmt.Sprintf("True NoScaleOperation %d %s", replicas, strings.Repeat("voter,true;", replicas))
	return cluster.UntilStable(ctx, fmt.Sprintf("%d healthy voters", replicas), func(ctx context.Context) error {
		got, err := s.readEtcd(ctx, fields)
		if err != nil {
			return err
		}
		generations, state, _ := strings.Cut(got, " ")
		if observed, current, _ := strings.Cut(generations, "="); observed != current || state != want {
			return fmt.Errorf("%w: %s", errNotYet, got)
		}
		return nil
	})
}

func (s *story) awaitPVCs(ctx context.Context, want int) error {
	return cluster.UntilStable(ctx, fmt.Sprintf("%d PVCs", want), func(ctx context.Context) error {
		claims, err := s.client.CoreV1().PersistentVolumeClaims(plantNamespace).List(ctx, metav1.ListOptions{})
		if err == nil && len(claims.Items) != want {
			err = fmt.Errorf("%w: %d PVCs", errNotYet, len(claims.Items))
		}
		return err
	})
}

func (s *story) scaleInWithoutFirstMember(ctx context.Context) error {
	if err := s.stopPod(ctx, "main-0"); err != nil {
		return err
	}
	if err := s.succeed(ctx, "scale etcd main --replicas=1", ""); err != nil {
		return err
	}
	const code = "ERR_QUORUM_UNSAFE_MEMBER_REMOVAL"
	return cluster.Until(ctx, code, func(ctx context.Context) error {
		codes, err := s.readEtcd(ctx, "{.status.lastErrors[*].code}")
		if err == nil && !strings.Contains(codes, code) {
			err = errNotYet
		}
		return err
	})
}

// stopPod deletes a member's pod and keeps it from starting again.
func (s *story) stopPod(ctx context.Context, pod string) error {
	s.world.Nodes.HoldPod(func(p *corev1.Pod) bool { return p.Namespace == plantNamespace && p.Name == pod })
	if err := s.client.CoreV1().Pods(plantNamespace).Delete(ctx, pod, metav1.DeleteOptions{}); err != nil {
		return err
	}
	return cluster.Until(ctx, pod+" to be down", func(context.Context) error {
		if s.world.Nodes.Running(plantNamespace, pod) {
			return errNotYet
		}
		return nil
	})
}
