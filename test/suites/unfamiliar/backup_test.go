//go:build linux

package unfamiliar

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"filippo.io/age"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/s3"
)

// lateKey is written after the snapshot.
const lateKey = "/shop/late"

func (s *scenario) storeFields() string {
	return fmt.Sprintf("identityRef: {name: vault}, objectStore: {endpoint: %q, bucket: %s, prefix: orders, credentialsRef: {name: vault}}",
		s.store.Endpoint, s3.Bucket)
}

func (s *scenario) failToBackUp(t *testing.T) {
	identity, err := age.GenerateX25519Identity()
	must(t, err)
	s.apply(t, `
apiVersion: v1
kind: Secret
metadata: {name: vault}
stringData: {accessKeyID: %q, secretAccessKey: %q, identity: %q, ca.crt: %q}
---
apiVersion: quorate.dev/v1alpha1
kind: EtcdBackup
metadata: {name: yearly, annotations: {quorate.dev/backup-requested: first}}
spec: {etcdRef: {name: orders}, schedule: "0 0 1 1 *", %s}
`, s3.AccessKeyID, s3.SecretAccessKey, identity, s.store.CA, s.storeFields())
	s.awaitBackupCondition(t, v1alpha1.ConditionReady, metav1.ConditionFalse, v1alpha1.ReasonStoreUnreachable)
}

func (s *scenario) backUp(t *testing.T) {
	members := s.servingPods(t)
	s.setManagerProxy(t)
	s.kubectl(t, "wait", "--for=condition=Ready", "--timeout="+limit.String(), "etcdbackup/yearly")
	s.checkMembersKept(t, members)
	s.snapshot = s.kubectl(t, "get", "etcdbackup/yearly", "-o", "jsonpath={.status.snapshots[0].name}")
	_, err := s.connectShop(t).Put(within(t, limit), lateKey, "")
	must(t, err)
}

func (s *scenario) failToRestore(t *testing.T) {
	warning := s.awaitBackupCondition(t, v1alpha1.ConditionRestoreReady, metav1.ConditionFalse, v1alpha1.ReasonSignedLinkRefused)
	members := s.servingPods(t)
	s.kubectl(t, "patch", "etcd/orders", "--type=merge", "-p", `{"spec": {"progressDeadlineSeconds": 45}}`)
	status := s.runRestore(t, "without-proxy")
	s.kubectl(t, "patch", "etcd/orders", "--type=merge", "-p", `{"spec": {"progressDeadlineSeconds": null}}`)
	if status.Phase != v1alpha1.PhasePaused || status.Step != "" || status.WriteStop != nil {
		t.Fatalf("got %+v, want an operation that is paused before it stops anything", status)
	}
	for _, message := range []string{warning, status.Message} {
		if !strings.Contains(message, "restorePods") {
			t.Errorf("the message does not name the missing value: %s", message)
		}
	}
	s.checkMembersKept(t, members)
	s.checkKeys(t, 1)
}

func (s *scenario) restore(t *testing.T) {
	status := s.runRestore(t, "with-proxy")
	// A restore also completes if the staging pods cannot reach the store.
	if status.Phase != v1alpha1.PhaseCompleted || status.Staging == nil || status.Staging.Skipped != "" {
		t.Fatalf("the operation is %s with the staging %+v, want it completed from staged data", status.Phase, status.Staging)
	}
	must(t, s.etcd("orders").WaitSettled(within(t, limit), 3))
	s.checkKeys(t, 0)
	s.checkPermissions(t)
}

// restoreCopy covers the seed pod, which downloads nothing in a staged restore.
func (s *scenario) restoreCopy(t *testing.T) {
	s.apply(t, etcdManifest, "copy", 1, s.etcdVersion, fmt.Sprintf("restoreFrom: {snapshot: %s, %s}", s.snapshot, s.storeFields()))
	must(t, s.etcd("copy").WaitSettled(within(t, limit), 1))
	s.writer.Etcd = s.asUser(t, "copy", "writer")
	must(t, s.writer.Check(within(t, limit)))
}

// checkKeys looks for the snapshot's keys in orders, and counts the later ones.
func (s *scenario) checkKeys(t *testing.T, wantLate int64) {
	t.Helper()
	late, err := s.connectShop(t).Get(within(t, limit), lateKey)
	must(t, err)
	if late.Count != wantLate {
		t.Errorf("got %d keys from after the snapshot, want %d", late.Count, wantLate)
	}
	must(t, s.writer.Check(within(t, limit)))
}

// runRestore returns once the operation is completed or paused.
func (s *scenario) runRestore(t *testing.T, name string) v1alpha1.EtcdOperationStatus {
	t.Helper()
	orders, err := s.etcd("orders").Get(t.Context())
	must(t, err)
	s.apply(t, `
apiVersion: quorate.dev/v1alpha1
kind: EtcdOperation
metadata: {name: %s}
spec: {etcdRef: {name: orders}, confirm: orders, clusterID: %q, kind: restore, restore: {backupRef: {name: yearly}, snapshot: %s}}
`, name, orders.Status.ClusterID, s.snapshot)
	var operation v1alpha1.EtcdOperation
	eventually(t, "the end of the restore", func(ctx context.Context) error {
		if err := s.Client.Get(ctx, client.ObjectKey{Namespace: tenant, Name: name}, &operation); err != nil || operation.Ended() {
			return err
		}
		return fmt.Errorf("%s: %s", operation.Status.Phase, operation.Status.Message)
	})
	t.Log(operation.Status.Message)
	return operation.Status
}

// awaitBackupCondition returns the condition's message.
func (s *scenario) awaitBackupCondition(t *testing.T, kind string, status metav1.ConditionStatus, reason string) string {
	t.Helper()
	var found *metav1.Condition
	eventually(t, fmt.Sprintf("%s=%s with the reason %s", kind, status, reason), func(ctx context.Context) error {
		var backup v1alpha1.EtcdBackup
		if err := s.Client.Get(ctx, client.ObjectKey{Namespace: tenant, Name: "yearly"}, &backup); err != nil {
			return err
		}
		if found = meta.FindStatusCondition(backup.Status.Conditions, kind); found == nil || found.Status != status || found.Reason != reason {
			return fmt.Errorf("the conditions are %v", backup.Status.Conditions)
		}
		return nil
	})
	t.Log(found.Message)
	return found.Message
}
