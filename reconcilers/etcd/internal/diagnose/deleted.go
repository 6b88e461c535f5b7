package diagnose

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// DeletedVolumes names the deleted PVCs and PersistentVolumes of voters, and says what happens next. isHeld is set while an
// EtcdOperation holds the changes.
func DeletedVolumes(s *state.Observed, isHeld bool) v1alpha1.Problem {
	var pvcs, volumes, lost []string
	ordinals := s.VotersLosingVolumes()
	for _, i := range ordinals {
		if s.HasTerminatingPVC(i) {
			pvcs = append(pvcs, s.Names.PVC(i))
		}
		switch {
		case s.HasLostPVC(i):
			lost = append(lost, s.Names.PVC(i))
		case s.HasDeletedVolume(i):
			volumes = append(volumes, s.PVC(i).Spec.VolumeName+" ("+s.Names.Pod(i)+")")
		}
	}
	list := func(text string, names []string) string {
		if len(names) == 0 {
			return ""
		}
		return text + ": " + strings.Join(names, ", ")
	}
	p := v1alpha1.Problem{Cause: Sentences(
		list("These PVCs are Terminating, and are deleted when their pods stop", pvcs),
		list("These PersistentVolumes are Terminating, and may not be mounted again once their pods stop", volumes),
		list("These PVCs have lost their PersistentVolumes, so no new pod can mount them", lost),
	)}
	if slices.ContainsFunc(ordinals, func(i int) bool { return s.Pod(i) != nil }) {
		p.Steps = do("Do not delete those pods")
	}
	p.Steps = append(p.Steps, replacementStep(s, isHeld))
	// The message has room for one command. The next volume's follows once this one is back.
	if first := slices.IndexFunc(ordinals, s.HasDeletedVolume); first >= 0 {
		step := recreationStep(s, ordinals[first])
		if s.View != nil {
			step.Text = "This step is needed only if the member cannot be replaced. " + step.Text
		}
		p.Steps = append(p.Steps, step)
	}
	return p
}

// replacementStep says when Quorate replaces the members that are losing their volumes.
func replacementStep(s *state.Observed, isHeld bool) (step v1alpha1.ProblemStep) {
	switch {
	case s.Replicas() == 0 && s.SetReplicas() == 0:
		step.Text = "Quorate replaces these members once the Etcd has woken up, if it then has a quorum."
	case s.View == nil || s.IsReplacingCluster():
		step.Text = "Members cannot be replaced without a quorum. " +
			"Quorate retains the PersistentVolumes that hold data, so a recovery can use them."
	case s.Replicas() == 0:
		step.Text = fmt.Sprintf("To have these members replaced before the Etcd hibernates, set spec.replicas back to %d.", s.Recorded().Size())
	case s.IsMigrationSource():
		step.Text = sourceReplacesNoMember
	case s.Etcd.Status.Downgrade != "":
		step.Text = "No member can join during a downgrade. Cancel the downgrade by setting the newer version again, and Quorate replaces them."
	case s.IsPaused():
		step.Text = "Quorate replaces no member of a paused Etcd. Set spec.paused to false."
	case isHeld:
		step.Text = "Quorate replaces these members once the EtcdOperation has ended. " +
			"If that operation waits for these volumes, delete it, and start it again after the replacement."
	case s.AwaitsDataChoice():
		step.Text = "Quorate replaces no member while the members have different data. Choose the data to keep first."
	case guard.CountOf(s.View.Members).Voters == 1 && !s.IsScalingOut():
		step.Text = "The only member cannot be replaced. Add members, and Quorate replaces it"
		step.Command = shell.Command("kubectl", "scale", "-n", s.Etcd.Namespace, "etcd/"+s.Etcd.Name, "--replicas=3")
	default:
		step.Text = "Quorate replaces these members one at a time, whenever all other members are healthy and no scale-out is in progress."
	}
	return step
}

// recreationStep brings a deleted PersistentVolume back. Removing the object leaves the storage alone, because Kubernetes reclaims only
// a released volume. A Lost PVC is bound again to a volume of the same name whose claimRef has the PVC's UID.
func recreationStep(s *state.Observed, ordinal int) v1alpha1.ProblemStep {
	pvc := s.PVC(ordinal)
	name := pvc.Spec.VolumeName
	if s.HasLostPVC(ordinal) {
		return v1alpha1.ProblemStep{Text: fmt.Sprintf("If the storage of %s still exists, create PersistentVolume %s for it again, with "+
			"spec.claimRef {namespace: %s, name: %s, uid: %s}", s.Names.Pod(ordinal), name, pvc.Namespace, pvc.Name, pvc.UID)}
	}
	volume, file := "pv/"+name, name+".yaml"
	return v1alpha1.ProblemStep{
		Text: "Recreate PersistentVolume " + name + ", which keeps its data and lets pods mount it again",
		Command: strings.Join([]string{
			shell.Command("kubectl", "get", volume, "-o", "yaml") + " > " + shell.Command(file),
			shell.Command("kubectl", "annotate", "--overwrite", volume, v1alpha1.AnnotationSkipProtection+"=true"),
			shell.Command("kubectl", "patch", volume, "--type=merge", "-p", `{"metadata":{"finalizers":null}}`),
			shell.Command("kubectl", "create", "-f", file),
		}, " && "),
	}
}

// GoneVolume is for a retained volume that has disappeared with its PVC, while the cluster may need its data.
func GoneVolume(s *state.Observed, ordinal int, volume string) v1alpha1.Problem {
	return v1alpha1.Problem{
		Cause: fmt.Sprintf("PersistentVolume %s is gone, and the data of %s on its storage may still be needed.", volume, s.Names.Pod(ordinal)),
		Steps: do(fmt.Sprintf("If the storage still exists, create PersistentVolume %s for it again, "+
			"with spec.claimRef {namespace: %s, name: %s}. Quorate then gives it back to the member",
			volume, s.Etcd.Namespace, s.Names.PVC(ordinal))),
	}
}

// deletedVolumeProblem is for a pod that cannot start, because its PersistentVolume was deleted. A member of a cluster needs
// no steps, because Quorate replaces it, or DeletedVolumes says why not.
func deletedVolumeProblem(s *state.Observed, pod *corev1.Pod) (f Finding) {
	ordinal, own := s.Names.Ordinal(pod.Name)
	switch {
	case !own || s.PVC(ordinal) == nil || !s.HasDeletedVolume(ordinal):
		return f
	case s.HasLostPVC(ordinal) && (Unschedulable(pod) != nil || AwaitsContainers(pod)):
		f.Text = "its PersistentVolume " + s.PVC(ordinal).Spec.VolumeName + " is gone"
	case AwaitsContainers(pod) && s.PodEvents[pod.Name].Obstacle.Reason == state.ReasonFailedAttach:
		f.Text = "its PersistentVolume " + s.PVC(ordinal).Spec.VolumeName + " is Terminating, and cannot be attached"
	default:
		return f
	}
	if !s.HasFormed() {
		f.Steps = steps{{Text: "Give " + pod.Name + " a new volume", Command: ReplaceCommand(s.Names, ordinal)}}
	}
	return f
}
