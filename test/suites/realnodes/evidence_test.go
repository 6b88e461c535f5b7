//go:build linux

package realnodes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

const goodValue, wrongValue = "GOODGOODGOOD", "EVILGOODGOOD"

// A new member receives the leader's database. If that is wrong, the two must not outvote the only good copy.
func TestCopyOfWrongDataDoesNotOutvote(t *testing.T) {
	installed(t)
	e := realnode.Etcd{Cluster: shared, Namespace: "default", Name: "ledger"}
	t.Cleanup(func() {
		kubectlLater(t, "delete", "etcd/ledger")
		kubectlLater(t, "delete", "--ignore-not-found", "--wait=false", "pod/old-data", "pvc/old-data", "pvc/data-ledger-0", "pvc/data-ledger-1", "pvc/data-ledger-2")
	})
	kubectlInput(t, manifest(t, e.Name, 3, insecure), "apply", "-f", "-")
	must(t, e.WaitSettled(within(t, limit), 3))
	writeCanaryAndCutLog(t, e)

	got, err := e.Get(t.Context())
	must(t, err)
	leader := got.Status.Members[slices.IndexFunc(got.Status.Members, func(m v1alpha1.EtcdMember) bool { return m.Leader })]
	followers := slices.DeleteFunc(got.Status.Members, func(m v1alpha1.EtcdMember) bool { return m.Leader })
	good, replaced := followers[0], followers[1]
	wrongVolume, goodVolume := volumeOf(t, leader.Name), volumeOf(t, good.Name)
	kubectl(t, "patch", "pv", wrongVolume, "-p", `{"spec":{"persistentVolumeReclaimPolicy":"Delete"}}`)
	must(t, shared.OverwriteValue(wrongVolume, goodValue, wrongValue))
	// The pause keeps Quorate from replacing the leader until a copy of it votes.
	kubectl(t, "patch", "etcd", e.Name, "--type=merge", "-p", `{"spec":{"paused":true}}`)
	// etcd refuses a removal until the members have been connected for five seconds.
	must(t, cluster.Until(within(t, limit), "etcd to remove a member", func(ctx context.Context) error {
		err := shared.Run(ctx, "", "exec", good.Name, "-c", "etcd", "--", "etcdctl", "member", "remove", string(replaced.ID))
		if err != nil && strings.Contains(err.Error(), "member not found") { // An earlier attempt lost its response.
			return nil
		}
		return err
	}))
	kubectl(t, "delete", "pvc/data-"+replaced.Name, "pod/"+replaced.Name)
	must(t, cluster.Until(within(t, limit), "the new member to serve the leader's data", func(ctx context.Context) error {
		result, err := shared.Kubectl(ctx, "", "exec", replaced.Name, "-c", "etcd", "--", "etcdctl", "get", "canary")
		if err == nil && !strings.Contains(result.Stdout, wrongValue) {
			err = fmt.Errorf("%w: %s%s", errNotYet, result.Stdout, result.Stderr)
		}
		return err
	}))
	kubectl(t, "patch", "etcd", e.Name, "--type=merge", "-p", `{"spec":{"paused":false}}`)

	// The command for the good member comes alone, and that for the other two together.
	choice := regexp.MustCompile(`data of ` + good.Name + ` \(kubectl ([^)]+)\)`)
	var command []string
	must(t, cluster.Until(within(t, limit), "the status to ask which data to keep", func(ctx context.Context) error {
		got, err := e.Get(ctx)
		if err != nil {
			return err
		}
		text := realnode.Describe(got)
		if slices.Contains(got.Status.Repair.CorruptMembers, good.ID) {
			t.Fatalf("the only good member is called corrupt: %s", text)
		}
		if command = choice.FindStringSubmatch(text); command == nil || !strings.Contains(text, " and ledger-") {
			return fmt.Errorf("%w: %s", errNotYet, text)
		}
		return nil
	}))

	kubectl(t, strings.Fields(command[1])...)
	must(t, e.WaitSettled(within(t, 2*limit), 3))
	for _, pod := range members(t, e) {
		if value := kubectl(t, "exec", pod.Name, "-c", "etcd", "--", "etcdctl", "get", "canary"); !strings.Contains(value, goodValue) {
			t.Errorf("%s returns %q", pod.Name, value)
		}
	}
	if now := volumeOf(t, good.Name); now != goodVolume {
		t.Errorf("the good member has volume %s, and had %s", now, goodVolume)
	}
	kept := kubectl(t, "get", "etcd", e.Name, "-o", "jsonpath={.status.repair.keptVolumes[*].volume}")
	policy := kubectl(t, "get", "pv", wrongVolume, "-o", "jsonpath={.spec.persistentVolumeReclaimPolicy}")
	if !slices.Contains(strings.Fields(kept), wrongVolume) || policy != "Retain" {
		t.Fatalf("the status lists the volumes %q, and %s has the reclaim policy %s", kept, wrongVolume, policy)
	}
	if value := readKeptVolume(t, wrongVolume); !strings.Contains(value, wrongValue) {
		t.Errorf("the kept volume has %q", value)
	}
}

// writeCanaryAndCutLog writes so much after the canary that a new member gets a database instead of the Raft log.
func writeCanaryAndCutLog(t *testing.T, e realnode.Etcd) {
	t.Helper()
	writeRepeatedly(t, e, "canary", goodValue, 1)
	writeFiller(t, e, 16_000)
}

func writeFiller(t *testing.T, e realnode.Etcd, writes int) {
	t.Helper()
	writeRepeatedly(t, e, "filler", "", writes)
}

func writeRepeatedly(t *testing.T, e realnode.Etcd, key, value string, writes int) {
	t.Helper()
	ctx := within(t, limit)
	c, err := e.Connect(ctx)
	must(t, err)
	defer func() { must(t, c.Close()) }()
	errs := make([]error, min(writes, 100))
	var writers sync.WaitGroup
	for i := range errs {
		writers.Go(func() {
			for n := i; n < writes && errs[i] == nil; n += len(errs) {
				errs[i] = cluster.Until(ctx, "a write", func(ctx context.Context) error {
					_, err := c.Put(ctx, key, value)
					return err
				})
			}
		})
	}
	writers.Wait()
	must(t, errors.Join(errs...))
}

func volumeOf(t *testing.T, member string) string {
	t.Helper()
	return kubectl(t, "get", "pvc", "data-"+member, "-o", "jsonpath={.spec.volumeName}")
}

// readKeptVolume follows the manual, and returns the canary.
func readKeptVolume(t *testing.T, volume string) string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(shared.Root(), "docs", "etcd", "repair.md"))
	must(t, err)
	with, err := images()
	must(t, err)
	_, section, _ := strings.Cut(string(page), "## Read the data of a replaced member")
	_, objects, _ := strings.Cut(section, "```yaml\n")
	objects, _, _ = strings.Cut(objects, "```")
	objects = regexp.MustCompile(`etcd:v[0-9.]+`).ReplaceAllString(strings.ReplaceAll(objects, "pvc-4f1d", volume), "etcd:v"+with.etcd)
	kubectl(t, "patch", "pv", volume, "-p", `{"spec":{"claimRef":{"name":"old-data","uid":null,"resourceVersion":null}}}`)
	kubectlInput(t, objects, "apply", "-f", "-")
	kubectl(t, "wait", "--for=condition=Ready", "--timeout=3m", "pod/old-data")
	return kubectl(t, "exec", "old-data", "-c", "etcd", "--", "etcdctl", "get", "canary")
}
