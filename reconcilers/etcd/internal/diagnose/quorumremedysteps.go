package diagnose

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// CreateFromBackup ends the advice after a total loss. It names the target, because a snapshot alone lacks the recorded changes.
const CreateFromBackup = "create a new Etcd from a backup, with target: {latest: true} in spec.etcd.restoreFrom."

// AddTo adds the risk and the steps of the remedy to a problem.
func (r QuorumRemedy) AddTo(p v1alpha1.Problem) v1alpha1.Problem {
	if r.resort == notNeeded {
		return p
	}
	p.Risk = "All writes fail, and a recovery may lose the latest ones."
	if r.isRestore() {
		p.Risk = "All writes fail, and a restore loses those that no backup has."
	}
	// The operation must come after all of its precautions, even if the problem has it already.
	others := slices.DeleteFunc(slices.Clone(p.Steps), func(s v1alpha1.ProblemStep) bool { return s.Command == r.operation.Run() })
	p.Steps = appendNew(others, append(r.firstSteps(), r.lastSteps()...))
	return p
}

// firstSteps returns what may bring the members back, and what must be certain before they are given up.
func (r QuorumRemedy) firstSteps() (out steps) {
	add := func(members []string, format string, args ...any) {
		if len(members) > 0 {
			out = append(out, do(fmt.Sprintf(format, append([]any{strings.Join(members, ", ")}, args...)...))...)
		}
	}
	add(r.unverified, "The agents of %s report %s. Follow their messages first, because that can bring these members back with their data",
		agent.CauseCheckFailed)
	if r.isRestore() {
		add(r.damaged, "Only the log of %s is known to be damaged, and the database there may be newer than any backup. "+
			"Save it first: with etcdctl snapshot save if etcd still runs, or else by copying the file data/member/snap/db from the volume")
	}
	add(r.silent, "A recovery needs the pods of %s to run, and their agents to be reachable on port %d", render.AgentPort)
	if r.excludesCrashing {
		add(r.crashing, "Continue only if the logs show that the data of %s is damaged")
	}
	add(r.unscheduled, "Nothing is lost if the pods of %s can be scheduled, for example by uncordoning or adding nodes")
	add(r.withoutVolume, "Nothing is lost if the storage of %s still exists, and you create their PersistentVolumes again as %s describes",
		v1alpha1.ErrVolumeTerminating)
	if foreign := r.operation.Spec.WithoutForeign; len(foreign) > 0 {
		out = append(out, do("Nothing is lost if the other side's members return: "+guard.DescribeForeign(r.etcd, foreign),
			"If they will not return, make sure that they are powered off, because Quorate cannot tell a lost side from a broken link")...)
	}
	if r.goneMayBeNewest {
		add(r.gone, "Bring the nodes of %s back if you can, because their volumes may have the newest data")
	}
	add(r.gone, "If the nodes of %s will not return, make sure that they are powered off")
	if len(r.nodes) > 0 {
		const outOfService = "node.kubernetes.io/out-of-service=nodeshutdown:NoExecute"
		taint := slices.Concat([]string{"kubectl", "taint", "node"}, r.nodes, []string{outOfService})
		out = append(out, v1alpha1.ProblemStep{
			Text: "If other nodes can attach the volumes, move the pods, which loses nothing", Command: shell.Command(taint...),
		})
	}
	return out
}

func (r QuorumRemedy) lastSteps() steps {
	switch r.resort {
	case createEtcd:
		return do("As a last resort, " + CreateFromBackup)
	case refused:
		return do("A recovery or a restore is blocked. " + r.refusal)
	case chooseData:
		return append(do(r.refusal, "To restore from a backup, choose the data first. "+r.dataObstacle),
			v1alpha1.ProblemStep{Text: "Add your choice to this command", Command: r.operation.Plan()})
	}
	way, run := "recover from the surviving members", "Run"
	if r.isRestore() {
		way = "restore from a backup"
	}
	if r.etcd.Spec.Paused {
		run = "Unset spec.paused and run"
	}
	return append(do(r.refusal), v1alpha1.ProblemStep{
		Text: "As a last resort, " + way + ". " + run + " this command, which shows its plan first", Command: r.operation.Run(),
	})
}
