//go:build linux

package main

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
	"github.com/quorate/quorate/test/harness/world/script"
)

// folder is what a person applies, seen from the repository.
const folder = "manifests/default"

// stage is a cluster of nodes as a script sees it.
type stage struct {
	script.Stage // no step here switches a layer or ends a manager

	cluster *realnode.Cluster
	etcd    realnode.Etcd
	writer  *realnode.Writer
	node    string // the one without power
}

// Kubectl finds the folder wherever the demonstration was started.
func (s *stage) Kubectl(ctx context.Context, _, stdin string, args ...string) (cluster.Result, error) {
	if args[0] == "quorate" { // as kubectl starts a plugin
		return s.cluster.Command(ctx, stdin, filepath.Join(s.cluster.Root(), "bin", "world", "quorate"), args[1:]...)
	}
	for i, arg := range args {
		if arg == folder {
			args[i] = filepath.Join(s.cluster.Root(), folder)
		}
	}
	return s.cluster.Kubectl(ctx, stdin, args...)
}

// happening is what the world does between two commands.
type happening struct {
	what string
	do   func(context.Context) error
}

// happeningTimeout bounds each.
const happeningTimeout = 3 * time.Minute

// Do waits until it has happened.
func (h happening) Do(ctx context.Context, _ script.Stage) error {
	ctx, cancel := context.WithTimeout(ctx, happeningTimeout)
	defer cancel()
	return h.do(ctx)
}

// String tells it.
func (h happening) String() string { return h.what }

func (s *stage) healthy(replicas int) script.Action {
	return happening{fmt.Sprintf("wait until %d members are healthy voters", replicas), func(ctx context.Context) error {
		return s.etcd.WaitSettled(ctx, replicas)
	}}
}

func (s *stage) writes() script.Action {
	return happening{"an application starts writing, and continues until the end of the demo", func(ctx context.Context) (err error) {
		s.writer, err = s.etcd.Write(context.WithoutCancel(ctx))
		return err
	}}
}

// changing waits until the controller has recorded what it is about to do: from then on the gate knows.
func (s *stage) changing() script.Action {
	return happening{"the controller starts the membership change", func(ctx context.Context) error {
		return s.until(ctx, "the change to be recorded", func(e *v1alpha1.Etcd) bool {
			return meta.IsStatusConditionTrue(e.Status.Conditions, v1alpha1.ConditionScaleOperationInProgress)
		})
	}}
}

func (s *stage) until(ctx context.Context, what string, check func(*v1alpha1.Etcd) bool) error {
	return cluster.Until(ctx, what, func(ctx context.Context) error {
		e, err := s.etcd.Get(ctx)
		if err == nil && !check(e) {
			err = fmt.Errorf("%w: %v", errWrong, e.Status.Conditions)
		}
		return err
	})
}

func (s *stage) powerFails() script.Action {
	return happening{"the node of orders-0 loses power", func(ctx context.Context) error {
		pod := &corev1.Pod{}
		if err := s.cluster.Client.Get(ctx, client.ObjectKey{Namespace: s.etcd.Namespace, Name: "orders-0"}, pod); err != nil {
			return err
		}
		s.node = pod.Spec.NodeName
		if err := s.cluster.Kill(ctx, s.node); err != nil {
			return err
		}
		return s.until(ctx, "the status to report the failure", func(e *v1alpha1.Etcd) bool {
			return meta.IsStatusConditionFalse(e.Status.Conditions, v1alpha1.ConditionReady)
		})
	}}
}

func (s *stage) powerReturns() script.Action {
	return happening{"the node is powered on again", func(context.Context) error { return s.cluster.PowerOn(s.node) }}
}

// complete ends the writing and wants every acknowledged key.
func (s *stage) complete() script.Action {
	return happening{"check that every acknowledged key is still there", func(ctx context.Context) error {
		if err := s.writer.Stop(); err != nil {
			return err
		}
		return s.writer.Check(ctx)
	}}
}

func manifest(version string, replicas int) string {
	return strings.TrimLeft(fmt.Sprintf(`
apiVersion: quorate.dev/v1alpha1
kind: Etcd
metadata:
  name: orders
spec:
  replicas: %d
  storage: {size: 1Gi}
  etcd: {version: %s}
`, replicas, version), "\n")
}
