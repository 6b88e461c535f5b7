//go:build linux && upgrade

package realnodes

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

// another makes an Etcd of three members for one test. Its writer makes ten writes a second.
func another(t *testing.T, name, spec string) realnode.Etcd {
	t.Helper()
	installed(t)
	kubectlInput(t, "apiVersion: quorate.dev/v1alpha1\nkind: Etcd\nmetadata: {name: "+name+"}\nspec: {replicas: 3, "+spec+"}", "apply", "-f", "-")
	t.Cleanup(func() { kubectlLater(t, "delete", "etcd", name) })
	e := realnode.Etcd{Cluster: shared, Namespace: "default", Name: name, WritesEvery: 100 * time.Millisecond}
	must(t, e.WaitSettled(within(t, limit), 3))
	return e
}

// reaches waits until the Etcd is settled, and fields of its status are so.
func reaches(t *testing.T, e realnode.Etcd, fields ...string) {
	t.Helper()
	for _, field := range fields {
		path, value, _ := strings.Cut(field, "=")
		kubectl(t, "wait", "--timeout=5m", "--for=jsonpath={.status."+path+"}="+value, "etcd/"+e.Name)
	}
	must(t, e.WaitSettled(within(t, limit), 3))
}

func memberIDs(t *testing.T, e realnode.Etcd) string {
	return kubectl(t, "get", "etcd", e.Name, "-o", "jsonpath={.status.members[*].id}")
}

func TestUpkeepOfVersions(t *testing.T) {
	var releases []string
	for _, minor := range []string{"3.5", "3.6", "3.7"} {
		release, err := shared.LoadEtcd(within(t, limit), minor)
		must(t, err)
		releases = append(releases, release)
	}
	busy := another(t, "busy", "etcd: {version: "+releases[0]+"}")
	quiet := another(t, "quiet", "etcd: {insecure: true, version: "+releases[0]+"}") // The test runs etcdctl in its pods.
	once, err := quiet.Write(t.Context())
	must(t, err)
	goesOn(t, once, 10)
	must(t, once.Stop())
	w, ids := written(t, busy), memberIDs(t, busy)+memberIDs(t, quiet)
	for _, release := range []string{releases[1], releases[2], releases[1]} {
		began := time.Now()
		w.LongestPause()
		for _, e := range []realnode.Etcd{busy, quiet} {
			kubectl(t, "patch", "etcd", e.Name, "--type=merge", "-p", `{"spec":{"etcd":{"version":"`+release+`"}}}`)
		}
		for _, e := range []realnode.Etcd{busy, quiet} {
			reaches(t, e, "version="+release, "clusterVersion="+release[:4]+"0")
		}
		goesOn(t, w, 10)
		t.Logf("to %s in %s: the longest pause was %s (%s)", release, time.Since(began).Round(time.Second), w.LongestPause().Round(time.Millisecond), w.LastFailure())
	}
	must(t, once.Check(t.Context()))
	// A raft index above 10,000 shows that its log was padded.
	t.Log(kubectl(t, "exec", "quiet-0", "-c", "etcd", "--", "etcdctl", "endpoint", "status", "-w", "json"))
	if now := memberIDs(t, busy) + memberIDs(t, quiet); now != ids {
		t.Errorf("the members were %s and are %s", ids, now)
	}
}

func TestUpkeepOfSpace(t *testing.T) {
	e := another(t, "sparse", "etcd: {version: 3.7.3, autoCompaction: {mode: Periodic, retention: 2m}}") // Space must stay free for that long.
	c, err := e.Connect(t.Context())
	must(t, err)
	defer func() { _ = c.Close() }() // nothing is written by closing it
	var last *clientv3.PutResponse
	for i := range 400 { // 200 MiB, a quarter of which stays
		last, err = c.Put(t.Context(), fmt.Sprint("/large/", i%100), strings.Repeat("x", 512<<10))
		must(t, err)
	}
	e.WritesEvery = 0
	w := written(t, e)
	w.LongestPause()
	goesOn(t, w, 2000)
	without := w.LongestPause()
	_, err = c.Compact(t.Context(), last.Header.Revision)
	must(t, err)
	must(t, cluster.Until(within(t, limit), "three smaller files", func(ctx context.Context) error {
		got, err := e.Get(ctx)
		if err == nil && slices.ContainsFunc(got.Status.Members, func(m v1alpha1.EtcdMember) bool { return m.DatabaseSize > 60<<20 || m.DatabaseSize < 50<<20 }) {
			return fmt.Errorf("%+v", got.Status.Members)
		}
		return err
	}))
	goesOn(t, w, 10)
	t.Logf("the longest pause was %s while defragmenting, and %s without\n%s", w.LongestPause().Round(time.Millisecond), without.Round(time.Millisecond), kubectl(t, "events", "--for=etcd/sparse"))
}

func TestUpkeepOfVolumes(t *testing.T) {
	classOf(t, "elastic", true, "8Gi")
	classOf(t, "rigid", false, "8Gi", "16Gi")
	const settings = "etcd: {insecure: true, version: 3.7.3}, " // The test runs etcdctl in the pods.
	elastic, rigid := another(t, "elastic", settings+"storage: {class: elastic}"), another(t, "rigid", settings+"storage: {class: rigid}")
	ids := memberIDs(t, elastic)
	for e, why := range map[realnode.Etcd]string{elastic: "Expansion is in progress", rigid: "Their StorageClass does not support expansion"} {
		written(t, e)
		kubectl(t, "patch", "etcd", e.Name, "--type=merge", "-p", `{"spec":{"storage":{"size":"16Gi"}}}`)
		reaches(t, e, "observedGeneration=2", "space.quota=2Gi")
		// The status first waits for the StatefulSet controller.
		must(t, cluster.Until(within(t, limit), "the status to say "+why, func(ctx context.Context) error {
			got, err := e.Get(ctx)
			if err == nil && !strings.Contains(realnode.Describe(got), "data-"+e.Name+"-2 (8Gi). "+why) {
				err = fmt.Errorf("the status is %s", realnode.Describe(got))
			}
			return err
		}))
	}
	kubectl(t, "patch", "etcd", "rigid", "--type=merge", "-p", `{"spec":{"storage":{"onResize":"Replace"}}}`)
	// These nodes have no storage driver, so the test does its part.
	for i := range 3 {
		claim := &corev1.PersistentVolumeClaim{}
		must(t, shared.Client.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: fmt.Sprint("data-elastic-", i)}, claim))
		asked := fmt.Sprintf(`{"capacity":{"storage":%q}}`, claim.Spec.Resources.Requests.Storage())
		kubectl(t, "patch", "pv", claim.Spec.VolumeName, "-p", `{"spec":`+asked+`}`)
		kubectl(t, "patch", "pvc", claim.Name, "--subresource=status", "-p", `{"status":`+asked+`}`)
	}
	for _, e := range []realnode.Etcd{elastic, rigid} {
		reaches(t, e, "space.volume=16Gi", "space.quota=4Gi")
		for _, pod := range members(t, e) {
			if status := kubectl(t, "exec", pod.Name, "-c", "etcd", "--", "etcdctl", "endpoint", "status", "-w", "json"); !strings.Contains(status, `"dbSizeQuota":4294967296`) {
				t.Errorf("%s has another quota: %s", pod.Name, status)
			}
		}
	}
	if now := memberIDs(t, elastic); now != ids {
		t.Errorf("the members were %s and are %s", ids, now)
	}
}
