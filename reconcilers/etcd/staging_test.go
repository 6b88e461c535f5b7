package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/rejoin"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/member/staged"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// whileStaging returns an Etcd of three members whose staging pods are building.
func whileStaging(t *testing.T) (*life, *v1alpha1.EtcdOperation) {
	l := settledLife(t, 3)
	op := l.restore(l.withBackup().add(1, nil))
	l.stagers.areSlow = true
	l.pass()
	l.pass()
	l.wantPhase(op, v1alpha1.PhasePending, "0 of 3 volumes have it")
	return l, op
}

func (l *life) untilStep(step v1alpha1.RecoveryStep) {
	l.t.Helper()
	l.passUntil(string(step), func() bool { r := l.etcd().Status.Recovery; return r != nil && r.Step == step })
}

// wantRestored lets the operation complete with a cluster.
func (l *life) wantRestored(op *v1alpha1.EtcdOperation, cluster rejoin.ID, message string) {
	l.t.Helper()
	l.stagers.areSlow = false
	l.reconcileRestore(2 * restoreTakes)
	if l.wantPhase(op, v1alpha1.PhaseCompleted, message); l.cluster != cluster {
		l.fatal("the cluster is " + l.cluster.String())
	}
	l.wantReady()
	l.wantNoHelperPods()
}

// atRevision makes the members report a revision.
type atRevision struct {
	Cluster
	revision int64
}

func (c atRevision) View(ctx context.Context) (*etcdclient.View, error) {
	v, err := c.Cluster.View(ctx)
	if err == nil {
		v.Revision = c.revision
	}
	return v, err
}

func (l *life) setRevision(revision int64) {
	l.r.Dial = func(ctx context.Context, o etcdclient.Options) (Cluster, error) {
		conn, err := l.dial(ctx, o)
		return atRevision{conn, revision}, err
	}
}

func TestStagedRestoreStartsAllMembersTogether(t *testing.T) {
	l := settledLife(t, 3)
	op, check := l.restore(l.withBackup().add(1, nil)), l.unchanged(0, 1, 2)
	l.stagers.areSlow = true
	l.setRevision(777)
	l.passFor(30 * time.Minute) // The progress deadline does not apply.
	check()
	first := jobOf(t, l.stagingPod(0))
	for i := range 3 {
		pod := l.stagingPod(i)
		if job := jobOf(t, pod); pod.Spec.NodeName != l.pod(i).Spec.NodeName || pod.Spec.Volumes[0].PersistentVolumeClaim.ClaimName != l.claim(i).Name ||
			job.Name != l.pod(i).Name || len(job.Members) != 3 || job.Floor != 777 || job.Token != first.Token || job.Token == string(op.UID) || !job.Stage.Time.Equal(first.Stage.Time) {
			l.fatal(fmt.Sprintf("pod %s on %s has the job %+v", pod.Name, pod.Spec.NodeName, job))
		}
	}
	l.stagers.areSlow = false
	l.untilStep(v1alpha1.RecoveryRejoining)
	if l.pass(); len(l.seats) != 3 || slices.ContainsFunc(l.members(), func(m guard.Member) bool { return m.Learner || !m.Healthy }) {
		l.fatal(fmt.Sprintf("one reconcile after the commit, the members are %+v", l.members()))
	}
	l.wantRestored(op, stagedCluster, "started at revision 1000000777 and has 3 healthy voters")
}

// The plan and the staging pods must need the same room.
func TestStagingNeedsTheRoomThatThePlanSays(t *testing.T) {
	for spare, cluster := range map[int64]rejoin.ID{0: stagedCluster, -1: restoredCluster} {
		l := settledLife(t, 3)
		op := l.restore(l.withBackup().add(1, nil))
		l.diskOf(1).free = staged.Size(100<<20) + staged.Reserve(l.etcd().Status.Space.Quota.Value()) + spare
		l.wantRestored(op, cluster, "")
	}
}

func TestFreeSpaceIsReported(t *testing.T) {
	l := settledLife(t, 3)
	l.withBackup()
	for _, least := range []int64{3 << 30, 1 << 30} {
		l.diskOf(0).free, l.diskOf(2).free = 5<<30, least
		if l.passFor(6 * time.Minute); l.etcd().Status.Space.Free.Value() != least {
			l.fatal(fmt.Sprint("status.space.free is ", l.etcd().Status.Space.Free))
		}
	}
}

// refusingStagers refuses the staging pod of the last member.
type refusingStagers struct{ client.Client }

func (c refusingStagers) Create(ctx context.Context, o client.Object, options ...client.CreateOption) error {
	if o.GetName() == "main-2-stage" {
		return apierrors.NewForbidden(schema.GroupResource{Resource: "pods"}, o.GetName(), errors.New("exceeded quota: small"))
	}
	return c.Client.Create(ctx, o, options...)
}

type refusingSubPaths struct{ client.Client }

func (c refusingSubPaths) Create(ctx context.Context, o client.Object, options ...client.CreateOption) error {
	if pod, ok := o.(*corev1.Pod); ok && slices.ContainsFunc(pod.Spec.Containers[0].VolumeMounts, func(m corev1.VolumeMount) bool { return m.SubPath != "" }) {
		return apierrors.NewForbidden(schema.GroupResource{Resource: "pods"}, o.GetName(), errors.New("subPath is not allowed"))
	}
	return c.Client.Create(ctx, o, options...)
}

func TestStagingIsSkipped(t *testing.T) {
	for why, harm := range map[string]func(*life){
		"a member's volume has 300 MiB free":  func(l *life) { l.diskOf(2).free = 300 << 20 },
		"a member's PVC has the access mode":  func(l *life) { l.claim(1).Spec.AccessModes[0] = corev1.ReadWriteOncePod },
		"member main-1 is not a healthy":      func(l *life) { l.diskOf(1).frozenPod = l.pod(1).UID },
		"the agent of main-2 does not":        func(l *life) { l.diskOf(2).hasOldAgent = true },
		"a member's pod might not start":      func(l *life) { l.r.Client = refusingSubPaths{l.r.Client} },
		"the API server has refused":          func(l *life) { l.r.Client = refusingStagers{l.r.Client} },
		"pod main-0-stage does not start":     func(l *life) { l.stagers.cannotStart = true },
		"the manager cannot reach pod main-0": func(l *life) { l.stagers.change = func(*staged.Report) bool { return false } },
		"pod main-0-stage has failed: full":   func(l *life) { l.stagers.exit = &staged.Report{State: staged.NoRoom, Message: "full"} },
		"the staging pods have not built the same": func(l *life) {
			l.stagers.change = func(r *staged.Report) bool { r.Revision += int64(l.ordinal(r.Name)); return true }
		},
		"pod main-1-stage has not confirmed": func(l *life) {
			l.stagers.change = func(r *staged.Report) bool { return r.Name != "main-1" || len(l.memberPods()) > 0 }
		},
	} {
		t.Run(why, func(t *testing.T) {
			l := settledLife(t, 3)
			op := l.restore(l.withBackup().add(1, nil))
			harm(l)
			if l.wantRestored(op, restoredCluster, "The data was not staged, because "+why); l.events(v1alpha1.EventStagingSkipped) != 1 {
				l.fatal("want one event")
			}
		})
	}
}

func TestStagingPodHasTheSELinuxLevelOfItsMember(t *testing.T) {
	l := settledLife(t, 3)
	l.diskOf(1).seLinuxLevel, l.stagers.areSlow = "s0:c12,c34", true
	l.restore(l.withBackup().add(1, nil))
	l.passUntil("the staging pods", func() bool { return l.stagingPod(1) != nil })
	if got := l.stagingPod(1).Spec.SecurityContext.SELinuxOptions; got == nil || got.Level != "s0:c12,c34" {
		t.Errorf("the SELinux options are %v", got)
	}
	if got := l.stagingPod(0).Spec.SecurityContext.SELinuxOptions; got != nil {
		t.Errorf("the pod of a member without a level has %v", got)
	}
}

func TestChangesDuringTheStaging(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*life)
		skipped string
	}{
		"the manager restarts":     {change: (*life).restartManager},
		"a member restarts":        {change: func(l *life) { l.drop(l.pod(1)) }},
		"a staging pod is deleted": {change: func(l *life) { l.drop(l.stagingPod(1)) }},
		"a member moves": {change: func(l *life) {
			l.pod(1).Spec.NodeName = "node-7"
			if l.passFor(time.Minute); l.stagingPod(1).Spec.NodeName != "node-7" {
				l.fatal("the staging pod keeps the volume on the old node")
			}
		}},
		"the peer port changes": {change: func(l *life) {
			before := jobOf(l.t, l.stagingPod(0)).Token
			l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.PeerPort = 2390 })
			if l.reconcileOnly(1); l.stagingPod(0).DeletionTimestamp == nil {
				l.fatal("the pod goes on with the job " + before)
			}
			l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.PeerPort = 2380 })
		}},
		"a staging pod is evicted": {skipped: "pod main-1-stage has failed: The node was low on memory", change: func(l *life) {
			l.stagingPod(1).Status = corev1.PodStatus{Phase: corev1.PodFailed, Message: "The node was low on memory."}
		}},
		"the Etcd is scaled": {skipped: "the Etcd is being scaled", change: func(l *life) { l.edit(func(s *v1alpha1.EtcdSpec) { s.Replicas = new(int32(5)) }) }},
		"a PVC is deleted": {skipped: "the PVC of main-0 was deleted", change: func(l *life) {
			l.claim(0).DeletionTimestamp = new(metav1.NewTime(l.clock.Now()))
			l.reconcileOnly(1)
			l.claim(0).DeletionTimestamp = nil
		}},
		"the revision catches up": {skipped: "the running cluster's revision has come too close", change: func(l *life) {
			l.setRevision(snapshot.RevisionBump)
			l.untilStep(v1alpha1.RecoverySeeding)
			if floor := jobOf(l.t, one[*corev1.Pod](l.apiStore, "main-seed")).Floor; floor != snapshot.RevisionBump {
				l.fatal(fmt.Sprint("the seed's floor is ", floor))
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			l, op := whileStaging(t)
			if c.change(l); c.skipped == "" {
				l.wantRestored(op, stagedCluster, "")
			} else {
				l.wantRestored(op, restoredCluster, "because "+c.skipped)
			}
		})
	}
}

func TestEndedStagingLeavesTheClusterAlone(t *testing.T) {
	for name, end := range map[string]func(*life, *v1alpha1.EtcdOperation){
		"deleted": func(l *life, op *v1alpha1.EtcdOperation) { l.drop(op) },
		"paused":  func(l *life, _ *v1alpha1.EtcdOperation) { l.edit(func(s *v1alpha1.EtcdSpec) { s.Paused = true }) },
		"hibernated": func(l *life, _ *v1alpha1.EtcdOperation) {
			l.edit(func(s *v1alpha1.EtcdSpec) { s.Replicas = new(int32(0)) })
		},
		"bad data": func(l *life, op *v1alpha1.EtcdOperation) {
			l.stagers.exit = &staged.Report{State: staged.BadData, Message: "wrong checksum"}
			l.passFor(time.Minute)
			l.wantPhase(op, v1alpha1.PhasePaused, "the snapshot cannot be restored: pod main-0-stage has failed: wrong checksum")
		},
		"deleted while the members stop": func(l *life, op *v1alpha1.EtcdOperation) {
			l.stagers.areSlow = false
			l.untilStep(v1alpha1.RecoveryStopping)
			l.drop(op)
		},
	} {
		t.Run(name, func(t *testing.T) {
			l, op := whileStaging(t)
			old, check := l.cluster, l.unchanged(0, 1, 2)
			end(l, op)
			l.stagers.areSlow = false
			l.reconcileRestore(2 * time.Minute)
			if l.wantNoHelperPods(); l.cluster != old || l.etcd().Status.Recovery != nil {
				l.fatal("the restore went on")
			}
			if name != "hibernated" && name != "deleted while the members stop" {
				check()
			}
		})
	}
}

// awaitSuccessors has the whole progress deadline after a long staging.
func TestStagingDoesNotCountAgainstTheProgressDeadline(t *testing.T) {
	l, op := whileStaging(t)
	l.passFor(time.Hour)
	l.stagers.areSlow, l.apiStore.podErr = false, apierrors.NewForbidden(schema.GroupResource{}, "pod", errors.New("a policy"))
	l.passFor(5 * time.Minute)
	l.wantPhase(op, v1alpha1.PhasePending, "a policy")
	l.apiStore.podErr = nil
	l.wantRestored(op, stagedCluster, "")
}

// Release f10d3147 knew no staging, and stopped the writes before it requested the safety snapshot.
func TestRestoreOfAnEarlierReleaseIsFinished(t *testing.T) {
	for _, step := range []v1alpha1.RecoveryStep{"", v1alpha1.RecoveryStopping, v1alpha1.RecoverySeeding, v1alpha1.RecoveryRejoining} {
		t.Run("step "+string(step), func(t *testing.T) {
			l := settledLife(t, 3)
			d, op := l.withDatabase(), l.restore(l.withBackup().add(1, nil))
			status, now := &l.etcd().Status, metav1.NewTime(l.clock.Now())
			if step == "" {
				op.Spec.Restore.WithoutUndo, op.Status.Phase, d.frozen = false, v1alpha1.PhasePending, true
				status.SnapshotRequest = &v1alpha1.SnapshotRequest{Before: "restore " + string(op.UID) + " without writes", Since: now, UndoOf: op.Name}
				checked := &corev1.Pod{ObjectMeta: l.names.Meta(l.names.StoreCheckPod()), Status: corev1.PodStatus{Phase: corev1.PodSucceeded}}
				checked.Annotations, checked.Labels[render.LabelName] = map[string]string{"quorate.dev/seed": string(op.UID)}, "etcd-seed"
				checked.Spec.Containers = []corev1.Container{{Name: render.SeedContainer, Env: []corev1.EnvVar{{Value: "{}"}}}}
				checked.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: render.SeedContainer, State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{}}}}
				put(l.apiStore, checked) // That release checked the store before it stopped the writes.
				if l.passFor(time.Minute); !d.frozen || l.stagingPod(0) != nil {
					l.fatal("the writes were resumed for a staging")
				}
				one[*v1alpha1.EtcdBackup](l.apiStore, "hourly").Status.Snapshots = []v1alpha1.Snapshot{{Time: metav1.NewTime(l.clock.Now()), UndoOf: op.Name}}
				l.wantRestored(op, restoredCluster, "")
				return
			}
			op.Status.Phase, op.Status.Step = v1alpha1.PhaseRunning, step
			status.Recovery = &v1alpha1.Recovery{
				Operation: op.Name, Token: string(op.UID), Step: step, Since: now, Founder: v1alpha1.MemberDisk{Name: "main-0", State: v1alpha1.DiskLog},
			}
			if step != v1alpha1.RecoveryStopping {
				*one[*appsv1.StatefulSet](l.apiStore, "main").Spec.Replicas = 0
				l.kubernetes()
			}
			if step == v1alpha1.RecoveryRejoining {
				status.Lineage = &v1alpha1.Lineage{Replaced: []v1alpha1.HexID{status.ClusterID}, Revision: 5000}
				status.ClusterID, status.Members = v1alpha1.HexID(restoredCluster.String()), nil
				l.kubernetes()
			}
			if l.wantRestored(op, restoredCluster, ""); op.Status.Staging != nil {
				l.fatal("the restore was staged after its members had begun to stop")
			}
		})
	}
}
