package etcd

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
)

type refusedDeletions struct{ client.Client }

func (refusedDeletions) Delete(context.Context, client.Object, ...client.DeleteOption) error {
	return errors.New("a webhook is down")
}

// unreadableSet ends every reconcile before it reads the members.
type unreadableSet struct{ client.Reader }

func (r unreadableSet) Get(ctx context.Context, key client.ObjectKey, into client.Object, opts ...client.GetOption) error {
	if _, isSet := into.(*appsv1.StatefulSet); isSet {
		return errors.New("a role lacks a verb")
	}
	return r.Reader.Get(ctx, key, into, opts...)
}

func TestWritesResumeIfTheRestoreDoesNotHappen(t *testing.T) {
	for name, end := range map[string]func(*life, *v1alpha1.EtcdOperation, *v1alpha1.EtcdBackup){
		"deleted": func(l *life, op *v1alpha1.EtcdOperation, _ *v1alpha1.EtcdBackup) { l.drop(op) },
		"paused": func(l *life, _ *v1alpha1.EtcdOperation, _ *v1alpha1.EtcdBackup) {
			l.edit(func(s *v1alpha1.EtcdSpec) { s.Paused = true })
		},
		"deleted while pod deletions are refused": func(l *life, op *v1alpha1.EtcdOperation, _ *v1alpha1.EtcdBackup) {
			l.r.Client = refusedDeletions{l.r.Client}
			l.drop(op)
		},
		"deleted beside a foreign Secret": func(l *life, op *v1alpha1.EtcdOperation, _ *v1alpha1.EtcdBackup) {
			l.addForeignTokenKey()
			l.drop(op)
		},
		"a foreign Secret": func(l *life, _ *v1alpha1.EtcdOperation, _ *v1alpha1.EtcdBackup) { l.addForeignTokenKey() },
		"a foreign Secret just before the members stop": func(l *life, op *v1alpha1.EtcdOperation, _ *v1alpha1.EtcdBackup) {
			l.etcd().Status.Recovery = &v1alpha1.Recovery{Operation: op.Name, Token: string(op.UID), Step: v1alpha1.RecoveryStopping}
			l.addForeignTokenKey()
		},
		"failed": func(_ *life, _ *v1alpha1.EtcdOperation, b *v1alpha1.EtcdBackup) {
			b.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			l, d, op, backup := awaitingSafetySnapshot(t)
			end(l, op, backup)
			if l.pass(); d.frozen {
				l.fatal("etcd still rejects writes")
			}
		})
	}
}

func TestFailingReconcilesEndTheWriteStopAndThenTheOperation(t *testing.T) {
	c := awaitingBase(t)
	c.report("", "Users have changed.")
	c.r.Live = unreadableSet{c.r.Live}
	c.passFor(time.Minute)
	c.want(true, v1alpha1.PhasePending, "")
	c.passFor(time.Minute)
	if c.want(false, v1alpha1.PhasePending, ""); c.etcd().Status.SnapshotRequest != nil {
		c.fatal("the safety snapshot still counts, although writes have resumed")
	}
	c.passFor(10 * time.Minute)
	c.want(false, v1alpha1.PhasePaused, "a role lacks a verb")
}

func TestWriteStopWarnsOfUncheckedPermissions(t *testing.T) {
	for name, row := range map[string]struct {
		version string
		hasAuth bool
		events  int
	}{
		"3.5 with authentication":    {"3.5.35", true, 1},
		"3.5 without authentication": {"3.5.35", false, 0},
		"3.6 with authentication":    {"3.6.0", true, 0},
	} {
		t.Run(name, func(t *testing.T) {
			c := awaitingBase(t)
			c.op.Spec.Restore.AllowDisablingAuthentication = true // Otherwise, the data is staged again to check its authentication.
			c.d.viewVersion, c.d.hasAuth = row.version, row.hasAuth
			c.report("base", "")
			if c.want(true, v1alpha1.PhasePending, "Saving the last changes"); c.events(v1alpha1.EventPermissionsUnchecked) != row.events {
				c.fatal(fmt.Sprintf("want %d warnings", row.events))
			}
		})
	}
}

func TestRestoreRetriesToStopTheWrites(t *testing.T) {
	c := awaitingBase(t)
	l, op := c.life, c.op
	l.passFor(20 * time.Minute) // The first part takes longer than the progress deadline.
	c.d.freezeErr = errors.New("leader changed")
	c.report("base", "")
	l.passFor(time.Minute)
	l.wantPhase(op, v1alpha1.PhasePending, "Waiting for etcd to stop its writes")
	l.passFor(10 * time.Minute)
	l.wantPhase(op, v1alpha1.PhasePaused, "etcd did not stop its writes")
}

// A write of status.recovery that has timed out can be stored after the writes have resumed.
func TestMembersDoNotStopAfterWritesHaveResumed(t *testing.T) {
	l, d, op, _ := awaitingSafetySnapshot(t)
	check := l.unchanged(0, 1, 2)
	l.etcd().Status.Recovery = &v1alpha1.Recovery{Operation: op.Name, Token: string(op.UID), Step: v1alpha1.RecoveryStopping, Founder: v1alpha1.MemberDisk{Name: l.names.Pod(0)}}
	d.frozen = false
	l.pass()
	l.wantPhase(op, v1alpha1.PhasePaused, "etcd accepts writes that the safety snapshot lacks")
	check()
}
