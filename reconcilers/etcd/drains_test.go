package etcd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/testing/edits"
)

// wantBudget compares the PDB's minAvailable, and the pods that it leaves out.
func (l *life) wantBudget(minAvailable int, exempt ...string) {
	l.t.Helper()
	spec := one[*policyv1.PodDisruptionBudget](l.apiStore, "main").Spec
	var got []string
	for _, requirement := range spec.Selector.MatchExpressions {
		got = append(got, requirement.Values...)
	}
	if spec.MinAvailable.IntValue() != minAvailable || !slices.Equal(got, exempt) {
		l.fatal(fmt.Sprintf("the PDB needs %s pods and leaves out %v, want %d and %v", spec.MinAvailable, got, minAvailable, exempt))
	}
}

func (l *life) wantNotTrue(kind string) {
	l.t.Helper()
	if meta.IsStatusConditionTrue(l.etcd().Status.Conditions, kind) {
		l.fatal("the condition " + kind + " is True")
	}
}

func TestBudgetAllowsNoEvictionDuringADispute(t *testing.T) {
	for _, paused := range []bool{false, true} {
		t.Run(fmt.Sprint("paused ", paused), func(t *testing.T) {
			l, _ := withWrongMajority(t)
			l.edit(func(s *v1alpha1.EtcdSpec) { s.Paused = paused })
			l.passFor(checkInterval)
			l.wantBudget(3)
			l.wantStatus("Node drains wait", "kubectl annotate -n plant pod/NAME quorate.dev/skip-protection=true")
			l.wantStatus("deleting the pod loses the quorum")

			for _, ordinal := range []int{1, 2} { // The quorum can spare only the first.
				metav1.SetMetaDataAnnotation(&l.pod(ordinal).ObjectMeta, v1alpha1.AnnotationSkipProtection, "true")
				l.passFor(time.Minute)
				l.wantBudget(2, "main-1")
			}

			l.edit(func(s *v1alpha1.EtcdSpec) { s.Paused = false })
			l.choose("main-1")
			l.passFor(2 * checkInterval)
			l.wantNoWrongData()
			l.wantBudget(2)
			l.wantNotTrue(v1alpha1.ConditionDrainsBlocked)
		})
	}
}

func TestDataIsChosenOnlyOnce(t *testing.T) {
	l, _ := withWrongMajority(t)
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Paused = true }) // The other members are not replaced yet.
	l.passFor(checkInterval)
	l.wantStatus("Choose the data to keep")
	l.choose("main-1")
	l.passFor(time.Minute)
	l.wantStatus("Node drains wait")
	blocked := meta.FindStatusCondition(l.etcd().Status.Conditions, v1alpha1.ConditionDrainsBlocked)
	if strings.Contains(blocked.Message, "Choose") {
		t.Errorf("the condition asks for a choice that was made: %s", blocked.Message)
	}
}

// Without a member list, the status has no ERR_DATA_MISMATCH to which a step could refer.
func TestBlockedDrainAsksForTheQuorumFirst(t *testing.T) {
	l, _ := withWrongMajority(t)
	l.passFor(checkInterval)
	l.stopNode(0)
	l.stopNode(1)
	l.passFor(time.Minute)
	blocked := meta.FindStatusCondition(l.etcd().Status.Conditions, v1alpha1.ConditionDrainsBlocked)
	if blocked == nil || !strings.Contains(blocked.Message, "(1) First fix the problem that keeps the manager from listing the members.") {
		t.Errorf("want the quorum as the first step of DrainsBlocked, got %v", blocked)
	}
	l.wantStatus("run this for pod NAME")
}

func TestDisputeWithoutABudgetWarnsOfDrains(t *testing.T) {
	l, _ := withWrongMajority(t)
	l.edit(func(s *v1alpha1.EtcdSpec) { s.PodDisruptionBudget = v1alpha1.BudgetDisabled })
	l.passFor(checkInterval)
	l.wantStatus("Do not drain the members' nodes")
	l.wantNotTrue(v1alpha1.ConditionDrainsBlocked)
}

// The pod of a corrupt member stays ready in a paused Etcd. The eviction of another one would leave one good copy.
func TestBudgetDoesNotRelyOnACorruptMember(t *testing.T) {
	l, _ := withWrongLeader(t)
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Paused = true })
	l.passFor(2 * checkInterval)
	l.wantStatus("The data of main-0 is wrong")
	l.wantBudget(3)
}

func TestOverwriteIsReportedUntilItIsAcknowledged(t *testing.T) {
	for name, before := range map[string]func(*life){
		"before a choice": func(*life) {},
		"after a choice": func(l *life) {
			l.edit(func(s *v1alpha1.EtcdSpec) { s.Paused = true }) // The other members are not replaced yet.
			l.choose("main-1")
		},
	} {
		t.Run(name, func(t *testing.T) {
			l, _ := withWrongMajority(t)
			l.passFor(checkInterval)
			before(l)
			l.diskOf(1).wrong = true
			l.passFor(2 * checkInterval)
			l.wantBudget(2)
			l.r.memories.Clear()
			l.edit(func(s *v1alpha1.EtcdSpec) { s.Paused = false })
			metav1.SetMetaDataAnnotation(&l.etcd().ObjectMeta, v1alpha1.AnnotationAcknowledgeOverwrite, "1700000000")
			l.passFor(time.Hour)
			l.wantStatus("ERR_DATA_OVERWRITTEN")
			l.wantNotTrue(v1alpha1.ConditionReady)

			checkProblems(t, l.etcd(), "kubectl annotate --overwrite", "may be the wrong one")
			l.annotateAsAdvised("acknowledge the loss")
			l.passFor(time.Minute)
			l.wantReady()
		})
	}
}

func TestCommandDoesNotFollowAMemberToOtherData(t *testing.T) {
	for name, c := range map[string]struct {
		hashes        map[string]uint32
		isVersionLost bool
	}{
		"another member has its version": {map[string]uint32{"main-1": 11, "main-2": 11, "main-3": 22}, false},
		"it had the only copy":           {map[string]uint32{"main-1": 11, "main-2": 22, "main-3": 33, "main-4": 33}, true},
	} {
		t.Run(name, func(t *testing.T) {
			l := settledLife(t, 5)
			d := l.withDatabase()
			maps.Copy(d.hashes, c.hashes)
			l.passFor(2 * checkInterval)
			l.choose("main-1")
			printedEarlier := l.etcd().Annotations
			l.etcd().Annotations = nil
			delete(d.hashes, "main-1") // It has received the data of main-0.
			l.passFor(2 * checkInterval)
			check := l.unchanged(0, 1, 2, 3, 4)
			l.etcd().Annotations = printedEarlier
			l.passFor(2 * checkInterval)
			check()
			if l.wantStatus("keep the data of main-0 and main-1"); l.etcd().Status.Repair.OverwrittenDispute.IsZero() == c.isVersionLost {
				l.fatal(fmt.Sprintf("want the loss of a version to be reported: %t", c.isVersionLost))
			}
		})
	}
}

func TestCommandIsVoidIfAMemberChangesSidesWhileItsPeerIsDown(t *testing.T) {
	l := settledLife(t, 5)
	d := l.withDatabase()
	maps.Copy(d.hashes, map[string]uint32{"main-1": 11, "main-2": 11})
	l.passFor(2 * checkInterval)
	printedFor := l.etcd().Status.Repair.DisputedSince
	l.diskOf(2).damaged = true
	l.passFor(2 * checkInterval)
	l.wantStatus("keep the data of main-1 and main-2")
	delete(d.hashes, "main-1") // It has received the data of main-0.
	l.passFor(2 * checkInterval)
	if now := l.etcd().Status.Repair; !now.DataDisputed || now.DisputedSince.Equal(&printedFor) {
		l.fatal("want a renewed dispute, because the command for main-1 would now choose the other data")
	}
}

func TestNoRestartIsAdvisedDuringADispute(t *testing.T) {
	l := healthyLifeWithTLS(t)
	l.etcd().Status.Repair.DataDisputed = true
	l.setUnready("main-1")
	l.reportFromAgents(map[string]any{"unready": "read through main: context deadline exceeded", "wrongVoters": true})
	l.reconcileOnly(25)
	if said := l.allMessages(); !strings.Contains(said, "Choose the data to keep first") || strings.Contains(said, "kubectl delete") {
		t.Errorf("want no advice to stop a member that may have the only good copy:\n%s", said)
	}
}

// Admission refuses the deletion of such a member's PVC.
func TestNoReplacementIsAdvisedDuringADispute(t *testing.T) {
	for name, harm := range map[string]func(*life){
		"it crashes": func(l *life) { l.diskOf(2).damaged = true },
		"it hangs":   func(l *life) { l.diskOf(2).frozenPod = l.pod(2).UID },
		"it finds no node": func(l *life) {
			l.claim(2).Spec.VolumeName = strandedVolume
			l.mustDelete(l.pod(2))
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := settledLife(t, 5)
			l.edit(func(s *v1alpha1.EtcdSpec) { s.AutoRepair = new(false) })
			maps.Copy(l.withDatabase().hashes, map[string]uint32{"main-1": 11, "main-2": 11})
			l.passFor(2 * checkInterval)
			harm(l)
			for range 20 {
				if l.passFor(time.Minute); strings.Contains(l.allMessages(), "pvc/") {
					t.Fatalf("the status advises deleting a PVC:\n%s", l.allMessages())
				}
			}
			l.wantStatus("Do not delete PVC data-main-2")
		})
	}
}

// budgetReads counts the cached reads of the PDB. Each attempt to apply it makes one, and the report of overrides makes another.
type budgetReads struct {
	client.Client
	count int
}

func (c *budgetReads) Get(ctx context.Context, key client.ObjectKey, into client.Object, options ...client.GetOption) error {
	if _, isBudget := into.(*policyv1.PodDisruptionBudget); isBudget {
		c.count++
	}
	return c.Client.Get(ctx, key, into, options...)
}

func TestUnchangedBudgetIsAppliedOnce(t *testing.T) {
	l := settledLife(t, 3)
	l.etcd().Status.Repair.LastMismatch = metav1.NewTime(l.clock.Now())
	reads := &budgetReads{Client: l.apiStore}
	l.r.Client = reads
	if l.reconcileOnly(1); reads.count != 2 {
		t.Errorf("the PDB was applied %d times", reads.count-1)
	}
}

func TestPausedBudgetIgnoresAWaitingScaleOut(t *testing.T) {
	l := settledLife(t, 3)
	l.etcd().Status.Repair.LastMismatch = metav1.NewTime(l.clock.Now())
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Paused, s.Replicas = true, new(int32(5)) })
	l.passFor(time.Minute)
	l.wantBudget(2)
}

// listedBackup adds an EtcdBackup to the lists of a reader.
type listedBackup struct {
	client.Reader
	backup *v1alpha1.EtcdBackup
}

func (r listedBackup) List(ctx context.Context, into client.ObjectList, options ...client.ListOption) error {
	if backups, ok := into.(*v1alpha1.EtcdBackupList); ok {
		backups.Items = append(backups.Items, *r.backup.DeepCopy())
	}
	return r.Reader.List(ctx, into, options...)
}

func TestStatusNamesTheSavedVersions(t *testing.T) {
	l, _ := withWrongMajority(t)
	l.r.Recovery = true
	backup := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: "hourly"}}
	backup.Spec.EtcdRef.Name = "main"
	backup.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionVersionsSaved, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonDataDisputed, Message: "Run the diff."}}
	l.r.Live = listedBackup{l.r.Live, backup}
	l.passFor(checkInterval)
	l.wantStatus("Run the diff.")
	l.choose("main-1")
	l.passFor(2 * checkInterval)
	l.wantNoWrongData()
	l.wantNotTrue(v1alpha1.ConditionVersionsSaved)
}

func TestMemberIsNotReplacedForAClassThatDoesNotExist(t *testing.T) {
	l := settledLife(t, 3)
	l.apiStore.noExpansion = true
	check := l.unchanged(0, 1, 2)
	l.edit(func(s *v1alpha1.EtcdSpec) {
		s.Storage.Class, s.Storage.Size, s.Storage.OnResize = new("standrad"), new(resource.MustParse("30Gi")), v1alpha1.ResizeReplace
	})
	l.passFor(20 * time.Minute)
	check()
	l.wantStatus("StorageClass standrad does not exist")
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Storage.Class = new(edits.OtherClass) })
	if l.reconcileOnly(3); len(l.etcd().Status.RemovedMembers) > 0 {
		l.fatal("a member is removed while the StatefulSet still has the mistyped class")
	}
	if l.passFor(10 * time.Minute); len(l.lacking()) > 0 {
		l.fatal(l.lacking()[0].what)
	}
}
