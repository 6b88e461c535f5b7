//go:build linux

package realtalos

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	talosclient "github.com/siderolabs/talos/pkg/machinery/client"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/talos"
	"github.com/quorate/quorate/test/harness/realnode"
	"github.com/quorate/quorate/test/harness/s3"
	"github.com/quorate/quorate/test/harness/taloscontract"
)

// TestWithoutDiscovery has n1 as the cluster endpoint, and the manager on the worker. The steps share the
// cluster, which takes minutes to start.
func TestWithoutDiscovery(t *testing.T) {
	f := start(t, realnode.TalosOptions{Endpoint: realnode.TalosAddress(1)})
	f.install(t, "n4")
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"defragmentation", f.defragment},
		{"the endpoint is not removed", f.refuseToRemoveTheEndpoint},
		{"removal of a follower", func(t *testing.T) { f.remove(t, f.Nodes[2], f.Nodes[0], false) }},
		{"removal of the leader", func(t *testing.T) { f.remove(t, f.Nodes[1], f.Nodes[1], false) }},
		{"removal of a dead node", func(t *testing.T) { f.remove(t, f.Nodes[2], f.Nodes[0], true) }},
		{"live restore", f.restore},
		{"recovery of two lost disks", f.recoverTwoDisks},
		{"contract", f.contract},
		{"recovery of three dead members", f.recoverThreeDeadMembers},
	} {
		if !t.Run(step.name, step.run) {
			return
		}
	}
}

// TestWithDiscovery has Talos' defaults, and the manager on a control plane node, which the restore wipes last.
// That restore is to a time.
func TestWithDiscovery(t *testing.T) {
	f := start(t, realnode.TalosOptions{Endpoint: realnode.TalosHub, Discovery: true})
	f.install(t, "n2")
	if got, err := f.api(t, f.Nodes[0]).JoinsAt(t.Context()); err != nil || got != nil {
		t.Fatalf("discovery does not work: JoinsAt is %q, %v", got, err)
	}
	f.restoreToATime(t)
	t.Run("export", f.export)
}

func (f *factory) api(t *testing.T, n *realnode.TalosNode) *talos.Restorer {
	bundle, err := talos.LoadBundle(f.Bundle)
	must(t, err)
	api, err := talos.NewRestorer(bundle, talos.Options{Address: n.Address})
	must(t, err)
	t.Cleanup(func() { _ = api.Close() })
	return api
}

func (f *factory) contract(t *testing.T) {
	worker := f.Nodes[3]
	taloscontract.Run(t, taloscontract.Nodes{
		Bundle: f.Bundle, ControlPlanes: []string{f.Nodes[0].Address, f.Nodes[1].Address, f.Nodes[2].Address}, Worker: worker.Address,
		PowerOffWorker: worker.PowerOff, PowerOnWorker: worker.PowerOn,
		Admin: func(t *testing.T) *talosclient.Client {
			admin, err := f.Admin(t.Context(), worker.Address)
			must(t, err)
			t.Cleanup(func() { _ = admin.Close() })
			return admin
		},
	})
}

// underWriter runs do while a client writes to etcd, and checks that no acknowledged write is lost.
func (f *factory) underWriter(t *testing.T, do func()) {
	writer, err := f.etcd.Write(t.Context())
	must(t, err)
	began := time.Now()
	do()
	t.Logf("took %.0f s; %d writes paused for at most %.1f s", time.Since(began).Seconds(), writer.Acknowledged(), writer.LongestPause().Seconds())
	must(t, errors.Join(writer.Stop(), writer.Check(within(t))))
}

func (f *factory) defragment(t *testing.T) {
	f.underWriter(t, func() {
		f.kubectl(t, "", "-n factory annotate taloscluster factory "+v1alpha1.AnnotationDefragmentRequested+"=1")
		until(t, "the defragmentation", func(ctx context.Context) error {
			c := &v1alpha1.TalosCluster{}
			err := f.Client.Get(ctx, key(name), c)
			if d := c.Status.Defragmentation; err == nil && (d.EndedAt.IsZero() || d.Failure != "" || len(d.Members) != 3 || c.Status.Space.Size == nil) {
				err = fmt.Errorf("the status is %+v", c.Status)
			}
			return err
		})
	})
}

func (f *factory) refuseToRemoveTheEndpoint(t *testing.T) {
	if _, err := f.command(within(t), "", site.Kubectl, "-n factory delete talosmachine n1 --dry-run=server"); err == nil || !strings.Contains(err.Error(), "(machine-delete-is-endpoint)") {
		t.Errorf("got %v, want a refusal", err)
	}
}

func (f *factory) moveLeader(t *testing.T, to *realnode.TalosNode) {
	bundle, err := talos.LoadBundle(f.Bundle)
	must(t, err)
	heir := f.api(t, to)
	until(t, to.Name+" to lead", func(ctx context.Context) error {
		status, err := heir.EtcdStatus(ctx)
		if err != nil || status.Leader == status.MemberID {
			return err
		}
		members, err := heir.Members(ctx)
		leader := slices.IndexFunc(members, func(m talos.Member) bool { return m.ID == status.Leader })
		if leader < 0 {
			return errors.Join(err, errors.New("there is no leader"))
		}
		conn, err := etcd.New(ctx, etcd.Options{Endpoints: members[leader].ClientURLs, TLS: bundle.EtcdTLS()})
		if err != nil {
			return err
		}
		return errors.Join(conn.MoveLeader(ctx, status.MemberID), conn.Close())
	})
}

// remove deletes a node's TalosMachine, and then lets the node join again with an empty disk.
func (f *factory) remove(t *testing.T, n, leader *realnode.TalosNode, dead bool) {
	f.moveLeader(t, leader)
	f.declare(t, 1)
	f.kubectl(t, "", "-n factory annotate talosmachine "+n.Name+" "+v1alpha1.AnnotationAllowDelete+"=true")
	if dead {
		must(t, n.PowerOff())
	}
	survivor := f.api(t, f.Nodes[0])
	f.underWriter(t, func() {
		f.kubectl(t, "", "-n factory delete --wait=false talosmachine "+n.Name)
		// The test's own client could hang at the leaving node, so it asks n1.
		until(t, "the removal", func(ctx context.Context) error {
			out, err := f.command(ctx, "", site.Kubectl, "--server=https://"+f.Nodes[0].Address+":6443 -n factory get talosmachine --ignore-not-found "+n.Name)
			if err == nil && out.text.Len() > 0 {
				err = errors.New(out.text.String())
			}
			return err
		})
	})
	members, err := survivor.Members(within(t))
	if err != nil || len(members) != 2 || slices.ContainsFunc(members, func(m talos.Member) bool { return m.Hostname == n.Name }) {
		t.Fatalf("the members are %+v, %v", members, err)
	}
	must(t, errors.Join(n.PowerOff(), n.Wipe(), n.PowerOn()))
	f.kubectl(t, "", "uncordon "+n.Name)
	f.declare(t, 3)
	f.awaitReady(t)
}

func (f *factory) snapshots(t *testing.T) []v1alpha1.Snapshot {
	backup := &v1alpha1.TalosEtcdBackup{}
	until(t, "the backup", func(ctx context.Context) error { return f.Client.Get(ctx, key("daily"), backup) })
	return backup.Status.Snapshots
}

// aroundRestore takes a snapshot between two writes, and checks that only the first is left after restore has run.
func (f *factory) aroundRestore(t *testing.T, restore func(snapshot string)) {
	suffix := fmt.Sprint(time.Now().Unix())
	f.kubectl(t, "", "-n factory create configmap before-"+suffix)
	writer, err := f.etcd.Write(t.Context())
	must(t, err)
	f.quorate(t, "backup now daily -n factory")
	snapshot := f.snapshots(t)[0].Name
	f.kubectl(t, "", "-n factory create configmap after-"+suffix)
	restore(snapshot)
	f.awaitReady(t)
	t.Logf("writes paused for %.0f s", writer.LongestPause().Seconds())
	must(t, writer.Stop())
	must(t, f.Client.Get(t.Context(), key("before-"+suffix), &corev1.ConfigMap{}))
	if err := f.Client.Get(t.Context(), key("after-"+suffix), &corev1.ConfigMap{}); !apierrors.IsNotFound(err) {
		t.Errorf("the write after the snapshot: %v", err)
	}
	if alarms, err := f.api(t, f.Nodes[0]).Alarms(t.Context()); err != nil || len(alarms) > 0 {
		t.Errorf("the alarms are %v, %v", alarms, err)
	}
}

// wantWipes returns a check that every control plane node has rebooted since.
func (f *factory) wantWipes(t *testing.T) (check func()) {
	boots := func() (ids []string) {
		for _, n := range f.Nodes[:3] {
			id, err := f.api(t, n).BootID(t.Context())
			must(t, err)
			ids = append(ids, id)
		}
		return ids
	}
	before := boots()
	return func() {
		if after := boots(); slices.ContainsFunc(after, func(id string) bool { return slices.Contains(before, id) }) {
			t.Errorf("a node was not wiped: the boot IDs were %q, and are %q", before, after)
		}
	}
}

func (f *factory) restore(t *testing.T) {
	wiped := f.wantWipes(t)
	f.aroundRestore(t, func(string) {
		said := f.quorate(t, "restore talos -n factory --override --follow --yes --confirm factory")
		if !strings.Contains(said, "is saved in snapshot") || strings.Contains(said, "may lack the last writes") {
			t.Errorf("want a safety snapshot with all writes, got:\n%s", said)
		}
		if strings.Contains(said, "powered on") {
			t.Error("the command told the user to check a node that was only rebooting")
		}
	})
	wiped()
	until(t, "the backup to go on", func(ctx context.Context) error {
		backup := &v1alpha1.TalosEtcdBackup{}
		err := f.Client.Get(ctx, key("daily"), backup)
		if s := backup.Status; err == nil && (len(s.Snapshots) != 4 || s.Snapshots[1].InParts || s.ObservedBackupRequest == "") {
			err = fmt.Errorf("want the first and the requested snapshot, the merged safety snapshot and the one after it, got %+v", s)
		}
		return err
	})
}

func (f *factory) offline(snapshot string) string {
	args := fmt.Sprintf("restore talos-offline --bundle bundle.yaml --store s3://%s/factory --s3-endpoint http://%s --snapshot %s", s3.Bucket, storeHost, snapshot)
	for _, n := range f.Nodes[:3] {
		args += " --node-endpoint " + n.Address
	}
	return args
}

// restartAfter harms nodes while they are off, and waits until they respond again.
func (f *factory) restartAfter(t *testing.T, harm func(*realnode.TalosNode) error, nodes ...*realnode.TalosNode) {
	for _, n := range nodes {
		must(t, errors.Join(n.PowerOff(), harm(n)))
	}
	for _, n := range nodes {
		must(t, n.PowerOn())
	}
	for _, n := range nodes {
		api := f.api(t, n)
		until(t, n.Name+" to boot", func(ctx context.Context) error { _, err := api.EtcdService(ctx); return err })
	}
}

func (f *factory) recoverTwoDisks(t *testing.T) {
	f.aroundRestore(t, func(snapshot string) {
		f.restartAfter(t, (*realnode.TalosNode).Wipe, f.Nodes[1], f.Nodes[2])
		began := time.Now()
		if output := f.quorate(t, f.offline(snapshot)+" --yes --confirm factory"); !strings.Contains(output, "is in safety snapshot etcd-") {
			t.Error("the command names no safety snapshot of the survivor")
		}
		until(t, "the controller to complete the recovery", func(ctx context.Context) error {
			operations := &v1alpha1.TalosOperationList{}
			err := f.Client.List(ctx, operations)
			for _, o := range operations.Items {
				if o.Spec.EtcdRestore.Snapshot == snapshot {
					return isReady(o.Name, o.Status.Conditions)
				}
			}
			return errors.Join(err, errors.New("it has not created the operation"))
		})
		t.Logf("the controller completed the recovery %.0f s after the command started", time.Since(began).Seconds())
	})
}

func (f *factory) recoverThreeDeadMembers(t *testing.T) {
	snapshot := slices.DeleteFunc(f.snapshots(t), func(s v1alpha1.Snapshot) bool { return s.Additional })[0].Name
	f.restartAfter(t, (*realnode.TalosNode).DamageEtcd, f.Nodes[:3]...)
	command := f.offline(snapshot)
	if _, err := f.command(within(t), "", site.Quorate, command+" --plan"); err == nil ||
		!strings.Contains(err.Error(), "--without-disk n3.") {
		t.Errorf("got %v, want a refusal that names the damaged disks", err)
	}
	command += " --without-disk n1 --without-disk n2 --without-disk n3"
	if said := f.quorate(t, command+" --plan"); !strings.Contains(said, "Recover etcd on "+f.Nodes[0].Address) ||
		strings.Contains(said, "powered on") {
		t.Error("the plan does not recover etcd on n1, or takes a running node for one that is off")
	}
	f.quorate(t, command+" --yes --confirm factory")
}
