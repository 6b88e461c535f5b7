//go:build linux

package realnodes

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

func TestMemberIsNotRemovedForAVolumeThatCannotExist(t *testing.T) {
	e := ownEtcd(t, "mistyped")
	before, err := e.Get(t.Context())
	must(t, err)
	hasSameID := func(a, b v1alpha1.EtcdMember) bool { return a.ID == b.ID }
	wantWaiting := func(obstacle string) {
		t.Helper()
		must(t, cluster.Until(within(t, 2*time.Minute), "a status with "+obstacle, func(ctx context.Context) error {
			got, err := e.Get(ctx)
			if err != nil {
				return err
			}
			if len(got.Status.RemovedMembers) > 0 || !slices.EqualFunc(got.Status.Members, before.Status.Members, hasSameID) {
				t.Fatalf("a healthy member was removed: %s", realnode.Describe(got))
			}
			if !strings.Contains(realnode.Describe(got), obstacle) {
				return fmt.Errorf("%w: %s", errNotYet, realnode.Describe(got))
			}
			return nil
		}))
	}

	result := try(t, e, `patch etcd/main --type=merge -p {"spec":{"storage":{"class":"standrad","size":"30Gi","onResize":"Replace"}}}`)
	if result.Code != 0 || !strings.Contains(result.Stderr, "StorageClass standrad does not exist") {
		t.Errorf("want the change admitted with a warning: %s%s", result.Stdout, result.Stderr)
	}
	wantWaiting("StorageClass standrad does not exist")

	// The volumes of the default class have 20Gi.
	if result := try(t, e, `patch etcd/main --type=merge -p {"spec":{"storage":{"class":"standard"}}}`); result.Code != 0 || result.Stderr != "" {
		t.Errorf("want the change admitted without a warning: %s%s", result.Stdout, result.Stderr)
	}
	wantWaiting("StorageClass standard has no provisioner")

	classOf(t, "roomy", false, "30Gi")
	admitted(t, e, `patch etcd/main --type=merge -p {"spec":{"storage":{"class":"roomy"}}}`)
	must(t, cluster.UntilStable(within(t, limit), "three new volumes", func(ctx context.Context) error {
		got, err := e.Get(ctx)
		if err == nil && got.Status.Space.Volume.String() != "30Gi" {
			return fmt.Errorf("%w: %s", errNotYet, realnode.Describe(got))
		}
		return err
	}))
	must(t, awaitCalm(within(t, limit), e))
}

// classOf makes a class with three volumes of each size.
func classOf(t *testing.T, name string, grows bool, sizes ...string) {
	all := fmt.Sprintf("apiVersion: storage.k8s.io/v1\nkind: StorageClass\nmetadata: {name: %s}\nprovisioner: kubernetes.io/no-provisioner\nallowVolumeExpansion: %t\n", name, grows)
	for i, size := range slices.Repeat(sizes, 3) {
		dir := filepath.Join(shared.Dir(), "volumes", fmt.Sprint(name, i))
		must(t, os.Mkdir(dir, 0o755))
		all += fmt.Sprintf(`---
apiVersion: v1
kind: PersistentVolume
metadata: {name: %s%d}
spec: {storageClassName: %[1]s, capacity: {storage: %[3]s}, accessModes: [ReadWriteOnce], local: {path: %s},
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]}}}
`, name, i, size, dir)
	}
	kubectlInput(t, all, "apply", "-f", "-")
}
