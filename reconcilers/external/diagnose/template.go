package diagnose

import (
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/guard/startup"
)

// fieldManager marks the fields of a StatefulSet that the steps of a repair have changed. That tells a paused rolling update from a chart
// that wants OnDelete.
const fieldManager = "quorate-repair"

const asRepair = "--field-manager=" + fieldManager

const aboutConflicts = "Whenever an upgrade with Helm 4 reports a conflict with " + fieldManager + ", repeat it with --force-conflicts"

// setting is a value for one of etcd's flags.
type setting struct{ flag, value string }

func (o *Observed) template() startup.Start {
	return startup.OfTemplate(o.Set, o.Set.Name+"-0")
}

func (o *Observed) isOnDelete() bool {
	return o.Set.Spec.UpdateStrategy.Type == appsv1.OnDeleteStatefulSetStrategyType
}

// hasRepaired reports whether a step of a repair has set a field of the StatefulSet, which nothing else has changed since.
func (o *Observed) hasRepaired(field string) bool {
	return slices.ContainsFunc(o.Set.ManagedFields, func(entry metav1.ManagedFieldsEntry) bool {
		return entry.Manager == fieldManager && entry.FieldsV1 != nil && strings.Contains(toJSON(entry.FieldsV1), `"f:`+field+`"`)
	})
}

func (o *Observed) isPaused() bool { return o.isOnDelete() && o.hasRepaired("updateStrategy") }

// pause precedes every change of the pod template. A rolling update would restart a healthy pod while a member is missing, which two
// voters do not survive. And it may recreate a deleted pod from the old template, which OnDelete never does.
func (o *Observed) pause() steps {
	if o.isOnDelete() {
		return nil
	}
	text := "Pause rolling updates, so that the healthy pods keep running"
	if update := o.Set.Spec.UpdateStrategy.RollingUpdate; update != nil && update.Partition != nil && *update.Partition > 0 {
		text += fmt.Sprintf(". This drops the partition %d. To keep holding pods back, use it in the step that resumes them", *update.Partition)
	}
	return run(text, o.patchStrategy(object{"type": "OnDelete", "rollingUpdate": nil}))
}

// resume sets the partition, because Kubernetes otherwise recreates a deleted pod from the old template during a rolling update.
func (o *Observed) resume(text string) steps {
	return run(text, o.patchStrategy(object{"type": "RollingUpdate", "rollingUpdate": object{"partition": 0}}))
}

func (o *Observed) patchStrategy(strategy object) string {
	return o.kubectl("patch", o.setRef(), asRepair, "-p", toJSON(object{"spec": object{"updateStrategy": strategy}}))
}

func (o *Observed) setVariables(variables ...string) string {
	return o.kubectl("set env", slices.Concat([]string{o.setRef(), asRepair, "-c", o.template().Container.Name}, variables)...)
}

func (o *Observed) patchCommand(command []string) string {
	containers := []object{{"name": o.template().Container.Name, "command": command}}
	return o.kubectl("patch", o.setRef(), asRepair, "-p", toJSON(object{"spec": object{"template": object{"spec": object{
		"containers": containers,
	}}}}))
}

// configure returns the steps that change settings in the pod template, each where it is now, because etcd exits if a flag has a variable
// too. A script is never printed, because it may contain a password.
func (o *Observed) configure(purpose string, settings ...setting) (all steps) {
	start := o.template()
	var patch []object
	var variables, inScript []string
	for _, s := range settings {
		switch now := start.Settings[s.flag]; now.Source {
		case startup.InScript:
			inScript = append(inScript, "--"+s.flag+"="+s.value)
		case startup.InCommand, startup.InArgs:
			words, word := start.Container.Args, "--"+s.flag+"="+s.value
			if now.Source == startup.InCommand {
				words = start.Container.Command
			}
			if now.IsSeparate {
				word = s.value
			}
			path := fmt.Sprintf("/spec/template/spec/containers/%d/%s/%d", start.Index, now.Source, now.Index)
			patch = append(patch, object{"op": "test", "path": path, "value": words[now.Index]},
				object{"op": "replace", "path": path, "value": word})
		default:
			variables = append(variables, startup.VariableOf(s.flag)+"="+s.value)
		}
	}
	if len(patch) > 0 {
		all = run(purpose, o.kubectl("patch", o.setRef(), asRepair, "--type=json", "-p", toJSON(patch)))
	}
	if len(variables) > 0 {
		all = append(all, run(purpose, o.setVariables(variables...))...)
	}
	if len(inScript) > 0 {
		text := purpose + ". In the container's script, set " + strings.Join(inScript, " and ")
		all = append(all, run(text, o.kubectl("edit", o.setRef(), asRepair))...)
	}
	return all
}

// isScriptBypassed reports whether a repair has made Bitnami's image run etcd without its script.
func (o *Observed) isScriptBypassed() bool {
	start := o.template()
	return start.Variables["ETCD_ON_K8S"] != "" && slices.Equal(start.Container.Command, []string{"etcd"}) && o.hasRepaired("command")
}

// finish returns the steps that end a repair once every pod has a healthy member.
func (o *Observed) finish(isScriptBypassed, isPaused bool) (all steps) {
	if isScriptBypassed {
		all = slices.Concat(run("Let the image's script start etcd again", o.patchCommand(nil)),
			run("Let the script decide how a member starts", o.setVariables("ETCD_INITIAL_CLUSTER_STATE-")))
	}
	if isPaused {
		all = append(all, o.resume("Resume rolling updates, which restarts the pods one at a time")...)
	}
	values := "If the chart has a value initialClusterState, set it to existing, so that the next upgrade keeps this repair. "
	return append(all, do(values+aboutConflicts)...)
}
