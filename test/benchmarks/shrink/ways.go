package main

import (
	"cmp"
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/etcdcluster"
)

// gone waits until the pods and PVCs of the removed members are deleted, which ends both sides. It does not poll
// with kubectl, which would take a core from the side that works in the background.
func (s *subject) gone(ctx context.Context) error {
	api := s.Client().CoreV1().RESTClient()
	return cluster.Until(ctx, "the surplus to be gone", func(ctx context.Context) error {
		for _, object := range []string{"pods/main-3", "pods/main-4", "persistentvolumeclaims/data-main-3", "persistentvolumeclaims/data-main-4"} {
			if err := api.Get().AbsPath("/api/v1/namespaces/plant", object).Do(ctx).Error(); !apierrors.IsNotFound(err) {
				return cmp.Or(err, fmt.Errorf("%w: %s exists", errNotYet, object))
			}
		}
		return nil
	})
}

func (s *subject) byProduct(ctx context.Context) error {
	if _, err := s.kubectl(ctx, "scale", "etcd", "main", "--replicas=3"); err != nil {
		return err
	}
	return s.gone(ctx)
}

// byScript does the steps while the controllers are away, and tells them afterwards. Admission
// lets only the control plane scale the StatefulSet.
func (s *subject) byScript(ctx context.Context) (err error) {
	for _, member := range []string{"main-4", "main-3"} {
		if err := remove(ctx, member); err != nil {
			return err
		}
		if _, err := s.kubectl(ctx, "delete", "pvc", "data-"+member, "--wait=false"); err != nil {
			return err
		}
	}
	if _, err := s.kubectl(ctx, "scale", "--as=system:kube-controller-manager", "--as-group=system:masters", "statefulset", "main", "--replicas=3"); err != nil {
		return err
	}
	return s.gone(ctx)
}

// remove is `etcdctl member list` and `etcdctl member remove`, repeated until etcd says
// that the member is gone: a member that is asked to remove itself may end without an
// answer.
func remove(ctx context.Context, name string) error {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{"http://main.plant.svc:2379"}, Logger: zap.NewNop()})
	if err != nil {
		return fmt.Errorf("connect to etcd: %w", err)
	}
	defer func() { _ = client.Close() }() // nothing is written by closing
	list, err := client.MemberList(ctx)
	if err != nil {
		return fmt.Errorf("list the members: %w", err)
	}
	for _, m := range list.Members {
		if m.Name != name {
			continue
		}
		return cluster.Until(ctx, name+" to be removed", func(ctx context.Context) error {
			return etcdcluster.RemoveMember(ctx, client, m.ID)
		})
	}
	return fmt.Errorf("%s is no member: %w", name, errNotYet)
}
