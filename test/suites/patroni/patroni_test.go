//go:build linux

package patroni

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/version"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/realnode"
)

// cyclesBeyondTTL take longer than Patroni's lock lasts without a renewal.
const cyclesBeyondTTL = 4

func TestPatroniKeepsItsPrimary(t *testing.T) {
	f := start(t)
	first := f.awaitPrimary(t.Context())
	session := f.startWriter(first.pod)
	f.wantKept(session, first, 1)

	f.announce("losing etcd's leader and its volume")
	f.loseLeader(session, func() { f.wantKept(session, first, cyclesBeyondTTL) })
	f.wantKept(session, first, 1)

	f.announce("scaling out")
	f.scale(session, 5)
	f.wantKept(session, first, 1)

	// The update makes Patroni reconnect, so that it may use a member that the scale-in removes.
	f.announce("rolling out an update")
	f.rollOut(session)
	f.wantKept(session, first, 1)

	f.announce("scaling in")
	f.scale(session, 3)
	f.wantKept(session, first, 2)

	release := strings.TrimPrefix(f.kubectl("exec", first.pod, "--", "patroni", "--version"), "patroni ")
	f.announce("adding an unrelated user beside Patroni " + release)
	f.addUser()
	if version.MustParseGeneric(release).LessThan(version.MajorMinor(3, 2)) {
		f.wantDemotion(session, first.pod)
	} else {
		f.wantKept(session, first, cyclesBeyondTTL)
	}

	f.announce("restarting Patroni, as the warning says")
	f.kubectl("delete", "pods", "-l", "app=patroni")
	second := f.awaitPrimary(t.Context())
	f.announce("PostgreSQL has a primary again")
	f.wantKept(f.startWriter(second.pod), second, 2)
}

// loseLeader cuts the power of etcd's leader, which renews all leases. Its node returns with an empty volume.
func (f *fixture) loseLeader(ctx context.Context, duringOutage func()) {
	leader := f.awaitMember(ctx, "a leader", func(m v1alpha1.EtcdMember) bool { return m.Leader })
	f.must(f.etcd.HarmVolumes(f.bound(ctx), func(dataDir string) error {
		duringOutage()
		return os.RemoveAll(dataDir)
	}, leader.Name))
	f.awaitMember(ctx, "a new "+leader.Name, func(m v1alpha1.EtcdMember) bool {
		return m.Name == leader.Name && m.ID != leader.ID && m.Healthy
	})
	f.must(f.etcd.WaitSettled(f.bound(ctx), 3))
}

func (f *fixture) awaitMember(ctx context.Context, what string, matches func(v1alpha1.EtcdMember) bool) (member v1alpha1.EtcdMember) {
	f.await(ctx, what, func(ctx context.Context) error {
		etcd, err := f.etcd.Get(ctx)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(etcd.Status.Members, matches)
		if i < 0 {
			return errors.New(realnode.Describe(etcd))
		}
		member = etcd.Status.Members[i]
		return nil
	})
	return member
}

func (f *fixture) scale(ctx context.Context, replicas int) {
	f.kubectl("scale", "etcd", "orders", "--replicas", strconv.Itoa(replicas))
	f.must(f.etcd.WaitSettled(f.bound(ctx), replicas))
}

func (f *fixture) rollOut(ctx context.Context) {
	before, err := f.etcd.ServingPods(f.bound(ctx))
	f.must(err)
	f.kubectl("patch", "etcd", "orders", "--type=merge", "--patch", `spec: {pod: {annotations: {example.com/revision: "2"}}}`)
	for name, old := range before {
		f.await(ctx, "a new pod "+name, func(ctx context.Context) error {
			now, err := f.etcd.ServingPods(ctx)
			if err == nil && (now[name] == "" || now[name] == old) {
				return fmt.Errorf("these pods serve: %v", now)
			}
			return err
		})
	}
	f.must(f.etcd.WaitSettled(f.bound(ctx), len(before)))
}

// addUser expects a warning that names the user with a password, and not those with certificates.
func (f *fixture) addUser() {
	manifest := f.etcdOfManual("users:\n", "users:\n      - {name: reports, keys: [{prefix: /reports/, access: Read}]}\n")
	ctx := f.bound(f.t.Context())
	result, err := f.Kubectl(ctx, manifest, "apply", "-f", "-")
	f.must(err)
	const warning = "This change makes the tokens of these users stale: patroni. Restart the clients"
	if result.Code != 0 || !strings.Contains(result.Stderr, warning) {
		f.t.Fatalf("kubectl apply returned %+v, want success and the warning %q", result, warning)
	}
	f.must(f.etcd.WaitSettled(ctx, 3))
}

// wantDemotion checks what the manual says of an old Patroni with a stale token: it demotes the primary, and lets the lock expire.
func (f *fixture) wantDemotion(session context.Context, pod string) {
	<-f.bound(session).Done()
	if !errors.Is(context.Cause(session), errSessionEnded) {
		f.t.Fatalf("Patroni has kept its primary, although %s says otherwise", authPage)
	}
	f.announce(context.Cause(session).Error())
	f.await(f.t.Context(), "the lock to expire", func(ctx context.Context) error {
		if _, err := f.readKey(ctx, "leader"); !errors.Is(err, errNoKey) {
			return errors.Join(errors.New("the lock may still exist"), err)
		}
		return nil
	})
	if log := f.kubectl("logs", pod); !strings.Contains(log, "revision of auth store is old") {
		f.t.Error("Patroni's log does not name the stale token")
	}
	for name := range replicaOf {
		f.await(f.t.Context(), name+" to be a read-only replica", func(ctx context.Context) error { // A demotion restarts PostgreSQL.
			got, err := f.runSQL(ctx, name, "SELECT pg_is_in_recovery()")
			if err == nil && got != "t" {
				return fmt.Errorf("pg_is_in_recovery() returns %q", got)
			}
			return err
		})
	}
}
