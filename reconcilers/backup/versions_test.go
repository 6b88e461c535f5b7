package backup

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
)

// disputeWorld notes which members were offered for each snapshot.
type disputeWorld struct {
	*safetyWorld
	offered []string
}

func (w *disputeWorld) Members(ctx context.Context, e *v1alpha1.Etcd) ([]stored.Source, error) {
	var names []string
	for _, m := range e.Status.Members {
		names = append(names, m.Name)
	}
	w.offered = append(w.offered, strings.Join(names, "+"))
	return w.safetyWorld.Members(ctx, e)
}

// duringDispute runs a test once cp-1 and cp-2 were found to have different data.
func duringDispute(t *testing.T, test func(*disputeWorld)) {
	beforeRestore(t, nil, func(inner *safetyWorld) {
		w := &disputeWorld{safetyWorld: inner}
		w.etcd.Status.Members = []v1alpha1.EtcdMember{{Name: "cp-1", ID: "a1", Healthy: true}, {Name: "cp-2", ID: "a2", Healthy: true}}
		w.beginDispute()
		test(w)
	})
}

func (w *disputeWorld) beginDispute() {
	w.etcd.Status.Repair = v1alpha1.RepairStatus{
		DataDisputed: true, DisputedSince: metav1.Now().Rfc3339Copy(), DataGroups: []v1alpha1.DataGroup{{Members: []v1alpha1.HexID{"a1"}}, {Members: []v1alpha1.HexID{"a2"}}},
	}
	w.etcd.Status.Repair.DisputeStart = w.etcd.Status.Repair.DisputedSince
}

// renewDispute is what follows when a member changes sides.
func (w *disputeWorld) renewDispute() {
	w.etcd.Status.Repair.DisputedSince = metav1.Now().Rfc3339Copy()
}

// wantSnapshotsOf stores the Etcd, reconciles several times with new managers, and compares the sources of all snapshots so far.
func (w *disputeWorld) wantSnapshotsOf(members ...string) {
	w.t.Helper()
	must(w.t, w.api.Update(w.t.Context(), w.etcd))
	for range 4 {
		w.newManager()
		w.r.Etcds = w
		w.run()
		w.write(2 * time.Second)
	}
	if !slices.Equal(w.offered, members) {
		w.t.Fatalf("the snapshots are of %q, want %q", w.offered, members)
	}
}

// savedProblem returns the parts of the condition VersionsSaved.
func (w *disputeWorld) savedProblem() v1alpha1.Problem {
	status := w.get().Status
	if saved := meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionVersionsSaved); saved != nil {
		return conditions.ProblemOf(status.Problems, *saved)
	}
	return v1alpha1.Problem{}
}

func (w *disputeWorld) versionsSaved() string { return w.savedProblem().Message }

// asEarlier returns how the parts of the current dispute must read once that dispute has ended.
func (w *disputeWorld) asEarlier() (detail string, step v1alpha1.ProblemStep) {
	p, since := w.savedProblem(), conditions.Time(w.etcd.Status.Repair.DisputedSince.Time)
	p.Steps[0].Text += ", for the disagreement at " + since
	return "These snapshots are from the disagreement at " + since + ", and their members may have other data now: " + p.Detail, p.Steps[0]
}

func TestEachVersionIsSavedOncePerDispute(t *testing.T) {
	duringDispute(t, func(w *disputeWorld) {
		w.wantSnapshotsOf("cp-1", "cp-2")
		listed := w.get().Status.Snapshots
		want := fmt.Sprintf("The members' versions of the data are saved in snapshots. "+
			"Snapshot %[1]s of EtcdBackup nightly has the data of cp-1. Snapshot %[2]s of EtcdBackup nightly has the data of cp-2. "+
			"List the keys that differ: quorate backup diff nightly --snapshot %[1]s --to-snapshot %[2]s "+
			"-n default --revision 101 --to-revision 101", listed[1].Name, listed[0].Name)
		if got := w.versionsSaved(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		w.beginDispute()
		w.wantSnapshotsOf("cp-1", "cp-2", "cp-1", "cp-2")
	})
}

func TestVersionOfAnUnhealthyMemberIsSavedLater(t *testing.T) {
	duringDispute(t, func(w *disputeWorld) {
		w.etcd.Status.Members[0].Healthy = false
		w.wantSnapshotsOf("cp-2")
		w.etcd.Status.Members[0].Healthy = true
		w.wantSnapshotsOf("cp-2", "cp-1")
	})
}

func TestNoVersionIsSavedAfterTheChoice(t *testing.T) {
	duringDispute(t, func(w *disputeWorld) {
		w.etcd.Annotations = map[string]string{v1alpha1.AnnotationTrustMember: fmt.Sprint("a1@", w.etcd.Status.Repair.DisputedSince.Unix())}
		w.wantSnapshotsOf()
	})
}

func TestNewestSnapshotFollowsTheDispute(t *testing.T) {
	duringDispute(t, func(w *disputeWorld) {
		w.wantSnapshotsOf("cp-1", "cp-2")
		w.etcd.Status.Repair = v1alpha1.RepairStatus{}
		w.wantSnapshotsOf("cp-1", "cp-2", "cp-1+cp-2")
	})
}

func TestVersionsOutlastAnOverwrite(t *testing.T) {
	duringDispute(t, func(w *disputeWorld) {
		w.wantSnapshotsOf("cp-1", "cp-2")
		during, diff := w.asEarlier()
		w.etcd.Status.Repair = v1alpha1.RepairStatus{OverwrittenDispute: w.etcd.Status.Repair.DisputedSince}
		w.wantSnapshotsOf("cp-1", "cp-2") // The data that is left must not become the default snapshot at once.
		w.write(24 * time.Hour)
		w.wantSnapshotsOf("cp-1", "cp-2", "cp-1+cp-2")
		if got := w.savedProblem(); got.Detail != during || got.Steps[0] != diff || len(w.get().Status.Snapshots) != 4 {
			t.Errorf("the condition says %+v, and the snapshots are %+v", got, w.get().Status.Snapshots)
		}
		w.etcd.Status.Repair = v1alpha1.RepairStatus{}
		w.wantSnapshotsOf("cp-1", "cp-2", "cp-1+cp-2")
		if got := w.versionsSaved(); got != "" || len(w.get().Status.Snapshots) != 1 {
			t.Errorf("after the acknowledgement, the condition says %q, and the snapshots are %+v", got, w.get().Status.Snapshots)
		}
	})
}

func TestRenewedDisputeNamesTheLostVersion(t *testing.T) {
	duringDispute(t, func(w *disputeWorld) {
		w.wantSnapshotsOf("cp-1", "cp-2")
		earlier, since := w.savedProblem().Detail, w.etcd.Status.Repair.DisputedSince
		w.beginDispute()
		w.etcd.Status.Repair.OverwrittenDispute = since
		w.wantSnapshotsOf("cp-1", "cp-2", "cp-1", "cp-2")
		if got := w.versionsSaved(); !strings.Contains(got, earlier) || !strings.Contains(got, w.get().Status.Snapshots[0].Name) {
			t.Errorf("got %q, want the newest snapshot and %q", got, earlier)
		}
	})
}

// The members of a version are overwritten one after the other. The first renews the dispute, and the second has the leader's
// data before its next snapshot, so only the first snapshots still differ.
func TestGradualOverwriteNamesTheFirstSnapshots(t *testing.T) {
	duringDispute(t, func(w *disputeWorld) {
		w.wantSnapshotsOf("cp-1", "cp-2")
		first, diff := w.asEarlier()
		w.renewDispute()
		w.wantSnapshotsOf("cp-1", "cp-2", "cp-1", "cp-2")
		if got := w.savedProblem(); !strings.HasPrefix(got.Detail, "Snapshot ") || !strings.HasSuffix(got.Detail, first) || got.Steps[1] != diff {
			t.Errorf("got %+v in the renewed dispute, want the current versions and then %+v", got, first)
		}
		w.etcd.Status.Repair = v1alpha1.RepairStatus{OverwrittenDispute: w.etcd.Status.Repair.DisputedSince}
		w.write(24 * time.Hour)
		w.wantSnapshotsOf("cp-1", "cp-2", "cp-1", "cp-2", "cp-1+cp-2")
		if got := w.savedProblem(); !strings.HasPrefix(got.Detail, first) || got.Steps[0] != diff {
			t.Errorf("got %+v after the overwrite, want it to begin with %+v", got, first)
		}
		w.beginDispute()
		w.wantSnapshotsOf("cp-1", "cp-2", "cp-1", "cp-2", "cp-1+cp-2", "cp-1", "cp-2")
		if got := w.versionsSaved(); strings.Count(got, "quorate backup diff") != 1 || strings.Contains(got, first) {
			t.Errorf("got %q in an unrelated dispute, want only its own snapshots", got)
		}
	})
}

func TestSecondOverwriteNamesTheSnapshotsOfTheFirst(t *testing.T) {
	for name, hasStart := range map[string]bool{"current CRD": true, "earlier CRD or manager": false} {
		t.Run(name, func(t *testing.T) {
			duringDispute(t, func(w *disputeWorld) {
				w.wantSnapshotsOf("cp-1", "cp-2")
				first, diff := w.asEarlier()
				start := w.etcd.Status.Repair.DisputeStart
				w.etcd.Status.Repair = v1alpha1.RepairStatus{OverwrittenDispute: start}
				w.write(24 * time.Hour)
				w.wantSnapshotsOf("cp-1", "cp-2", "cp-1+cp-2")
				w.beginDispute()
				w.etcd.Status.Repair.OverwrittenDispute = start
				w.wantSnapshotsOf("cp-1", "cp-2", "cp-1+cp-2", "cp-1", "cp-2")
				w.etcd.Status.Repair = v1alpha1.RepairStatus{OverwrittenDispute: w.etcd.Status.Repair.DisputedSince}
				if hasStart {
					w.etcd.Status.Repair.FirstOverwrittenDispute = start
				}
				w.wantSnapshotsOf("cp-1", "cp-2", "cp-1+cp-2", "cp-1", "cp-2")
				if got := w.savedProblem(); !strings.HasPrefix(got.Detail, first) || len(got.Steps) != 2 || got.Steps[0] != diff {
					t.Errorf("got %+v, want %+v and then the second dispute", got, first)
				}
			})
		})
	}
}

func TestSettledDisputeIsNotListedWithTheNext(t *testing.T) {
	duringDispute(t, func(w *disputeWorld) {
		w.wantSnapshotsOf("cp-1", "cp-2")
		w.beginDispute()
		w.wantSnapshotsOf("cp-1", "cp-2", "cp-1", "cp-2")
		if got := w.versionsSaved(); strings.Count(got, "quorate backup diff") != 1 {
			t.Errorf("got %q, want only the snapshots of the second dispute", got)
		}
	})
}

func TestOnlySavedVersionIsComparedWithTheNewestSnapshot(t *testing.T) {
	duringDispute(t, func(w *disputeWorld) {
		w.etcd.Status.Members[0].Healthy = false
		w.wantSnapshotsOf("cp-2")
		version := w.get().Status.Snapshots[0].Name
		w.etcd.Status.Repair = v1alpha1.RepairStatus{OverwrittenDispute: w.etcd.Status.Repair.DisputedSince}
		w.write(24 * time.Hour)
		w.wantSnapshotsOf("cp-2", "cp-1+cp-2")
		want := fmt.Sprintf("quorate backup diff nightly --snapshot %s --to-snapshot %s ", version, w.get().Status.Snapshots[0].Name)
		if got := w.versionsSaved(); !strings.Contains(got, want) {
			t.Errorf("got %q, want it to contain %q", got, want)
		}
	})
}

func TestDiffWithoutACommonRevision(t *testing.T) {
	b := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "hourly"}}
	got := diffStep(b, snapshot.Meta{Name: "a", OldestRevision: 1, Revision: 10}, snapshot.Meta{Name: "b", OldestRevision: 11, Revision: 20})
	want := v1alpha1.ProblemStep{
		Text:    "List the keys that differ or were written between the snapshots",
		Command: "quorate backup diff hourly --snapshot a --to-snapshot b -n shop",
	}
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
