// Package room accounts for the space on the members' volumes. It checks that a restore fits, reports
// low free space, and lists and expires the old data that restores and recoveries have set aside.
package room

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/parallel"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/internal/member/staged"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// ErrUnknown means that a healthy member's agent has not reported its free space. A later check may succeed.
var ErrUnknown = errors.New("cannot read the free space")

// Reports returns the agents' reports by ordinal. A report is zero if its pod is not ready, or does not answer.
func Reports(ctx context.Context, s *state.Observed, remote *remote.Client) []agent.DiskReport {
	return readReports(ctx, s, remote, conditions.IsPodReady)
}

func readReports(ctx context.Context, s *state.Observed, remote *remote.Client, isWanted func(*corev1.Pod) bool) []agent.DiskReport {
	reports := make([]agent.DiskReport, render.MaxOrdinals)
	parallel.For(len(reports), func(i int) {
		if pod := s.Pod(i); pod != nil && isWanted(pod) {
			reports[i], _ = remote.DiskReport(ctx, i)
		}
	})
	return reports
}

// LeastFree returns the free bytes of the fullest volume whose agent reports them, or 0.
func LeastFree(reports []agent.DiskReport) (least int64) {
	for _, report := range reports {
		if report.Free > 0 {
			least = min(cmp.Or(least, report.Free), report.Free)
		}
	}
	return least
}

// HasSinglePodPVC reports whether a PVC cannot be shared with a staging pod.
func HasSinglePodPVC(s *state.Observed) bool {
	return slices.ContainsFunc(s.PVCs, func(pvc corev1.PersistentVolumeClaim) bool {
		return slices.Contains(pvc.Spec.AccessModes, corev1.ReadWriteOncePod)
	})
}

// Check fails if the new data of a restore without staging does not fit beside the present and the old data.
// size is that of the snapshot's database in bytes, or 0 for a quorum recovery, which copies the founder's.
//
// While the cluster serves, every member that the plan keeps needs the room, and the error wraps ErrUnknown if a healthy
// member does not report it. Without a quorum, only a founder that is known to lack the room fails the check.
func Check(ctx context.Context, s *state.Observed, remote *remote.Client, plan guard.RecoveryPlan, size int64, isServing bool) error {
	members := membersToCheck(plan, isServing)
	reports := readReports(ctx, s, remote, func(pod *corev1.Pod) bool {
		return slices.ContainsFunc(members, func(m v1alpha1.MemberDisk) bool { return m.Name == pod.Name })
	})
	return checkReports(s, members, reports, size, isServing)
}

func membersToCheck(plan guard.RecoveryPlan, isServing bool) []v1alpha1.MemberDisk {
	if !isServing {
		return []v1alpha1.MemberDisk{plan.Founder}
	}
	return slices.DeleteFunc(slices.Clone(plan.Members), func(m v1alpha1.MemberDisk) bool { return slices.Contains(plan.Abandoned, m.Name) })
}

func checkReports(s *state.Observed, members []v1alpha1.MemberDisk, reports []agent.DiskReport, size int64, isServing bool) error {
	var worst demand
	var unknown string
	for _, member := range members {
		ordinal, _ := s.Names.Ordinal(member.Name)
		report := reports[ordinal]
		if report.Free == 0 {
			if isServing && isHealthy(s, ordinal) {
				unknown = cmp.Or(unknown, member.Name)
			}
			continue
		}
		d := demand{report: report, free: report.Free, needed: staged.Size(cmp.Or(size, report.Database))}
		if report.OldData != nil { // An older agent includes the old data, which stays.
			d.free += report.Reclaimable
		}
		if d.missing() > worst.missing() {
			worst = d
		}
	}
	switch {
	case worst.missing() > 0:
		work := "restore"
		if size == 0 {
			work = "recovery"
		}
		return fmt.Errorf("the volume of %s has %d MiB free, and the %s needs %d MiB; %s", worst.report.Name, worst.free>>20, work, worst.needed>>20, remedy(s, worst))
	case unknown != "":
		return fmt.Errorf("%w of %s; check that the manager can reach port %d of that pod, and that its agent runs and is up to date (%s)",
			ErrUnknown, unknown, render.AgentPort, shell.Command("kubectl", "describe", "-n", s.Etcd.Namespace, "pod/"+unknown))
	}
	return nil
}

func isHealthy(s *state.Observed, ordinal int) bool {
	if member, listed := s.Member(ordinal); listed {
		return member.Healthy
	}
	pod := s.Pod(ordinal)
	return pod != nil && conditions.IsPodReady(pod)
}

// demand is the space that one volume has and needs, in bytes.
type demand struct {
	report       agent.DiskReport
	free, needed int64
}

func (d demand) missing() int64 { return d.needed - d.free }

// remedy gives the commands that make the room. It offers to delete old data only if that is enough, and
// data without a safety snapshot only if the rest is not.
func remedy(s *state.Observed, d demand) string {
	var all, saved []string
	var allSize, savedSize int64
	for _, found := range reportedOldData(d.report) {
		all, allSize = append(all, found.Name), allSize+found.Size
		if listed := find(oldDataOf(&s.Etcd.Status), found.Name); listed != nil && listed.SafetySnapshot != nil {
			saved, savedSize = append(saved, found.Name), savedSize+found.Size
		}
	}
	expand := "increase spec.storage.size (" + expandCommand(s, d) + ")"
	switch {
	case savedSize >= d.missing():
		return fmt.Sprintf("%s, or delete %d MiB of old data that a safety snapshot also has (%s)", expand, savedSize>>20, deleteCommand(s.Etcd, saved...))
	case allSize >= d.missing():
		return fmt.Sprintf("%s, or delete %d MiB of old data, which may be the only copy (%s)", expand, allSize>>20, deleteCommand(s.Etcd, all...))
	case d.report.OldData == nil && d.report.Reclaimable >= d.missing(): // An older agent neither names nor deletes old data.
		cluster, _ := etcdclient.ParseID(s.Etcd.Status.ClusterID)
		return fmt.Sprintf("%s, or delete the old data, which may be the only copy (%s), and restart the pod to update its agent (%s)", expand,
			deleteCommand(s.Etcd, agent.OldDataName(0, rejoin.ID(cluster))), shell.Command("kubectl", "delete", "-n", s.Etcd.Namespace, "pod/"+d.report.Name))
	}
	return expand
}

// expandCommand adds twice what is missing, because the default quota and the file system's own share grow with the volume.
func expandCommand(s *state.Observed, d demand) string {
	const gibibyte = 1 << 30
	size := new(render.VolumeSize(s.Etcd)).Value()
	ordinal, _ := s.Names.Ordinal(d.report.Name)
	if _, capacity := s.BoundPVC(ordinal); capacity != nil {
		size = max(size, capacity.Value())
	}
	patch := fmt.Sprintf(`{"spec":{"storage":{"size":"%dGi"}}}`, (size+2*d.missing()+gibibyte-1)/gibibyte)
	return shell.Command("kubectl", "patch", "-n", s.Etcd.Namespace, "etcd/"+s.Etcd.Name, "--type=merge", "-p", patch)
}
