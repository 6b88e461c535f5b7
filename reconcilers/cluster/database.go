package cluster

import (
	"context"
	"slices"

	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/etcd"
)

// recordDatabase records etcd's alarms and the size of its largest database. They stay while etcd does not respond.
func (c *clusterCycle) recordDatabase(context.Context) error {
	if c.view == nil {
		return nil
	}
	status := &c.cluster.Status
	status.Alarms = nil
	for _, alarm := range []etcdserverpb.AlarmType{etcdserverpb.AlarmType_CORRUPT, etcdserverpb.AlarmType_NOSPACE} {
		if len(alarmed(c.view, alarm)) > 0 || alarm == etcdserverpb.AlarmType_CORRUPT && c.view.Frozen {
			status.Alarms = append(status.Alarms, alarm.String())
		}
	}
	if m := guard.Largest(c.view.Members); m.DatabaseSize > 0 {
		status.Space.Size, status.Space.InUse = etcd.RoundSize(m.DatabaseSize, status.Space.Size), etcd.RoundSize(m.DatabaseInUse, status.Space.InUse)
	}
	return nil
}

// alarmed returns the IDs of the members that have raised an alarm. They may have been removed since.
func alarmed(view *etcd.View, alarm etcdserverpb.AlarmType) (ids []uint64) {
	for id, names := range view.Alarms {
		if slices.Contains(names, alarm.String()) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// alarms says what each alarm means, and what to do about it.
func alarms(f facts) (out []trouble) {
	alarm := func(subcommand string) string { // Any member answers, but talosctl needs a node.
		args := []string{"talosctl", "etcd", "alarm", subcommand}
		if i := max(0, slices.IndexFunc(f.members, func(m guard.Member) bool { return m.Healthy })); i < len(f.members) {
			args = append(args, "-n", peerHost(f.members[i]))
		}
		return shell.Command(args...)
	}
	if f.onlyFrozen {
		out = append(out, trouble{v1alpha1.ReasonAlarmRaised, v1alpha1.Problem{
			Cause: "etcd rejects writes, because a restore has raised the alarm CORRUPT for its safety snapshot. The data is not damaged.",
			Steps: []v1alpha1.ProblemStep{
				{Text: "List the restores", Command: shell.Command("quorate", "operation", "list", "-n", f.namespace)},
				{Text: "If none is unfinished, run", Command: alarm("disarm")},
			},
		}})
	} else if slices.Contains(f.alarms, etcdserverpb.AlarmType_CORRUPT.String()) {
		out = append(out, trouble{v1alpha1.ReasonAlarmRaised, v1alpha1.Problem{
			Cause: "etcd has raised the alarm CORRUPT and rejects writes.",
			Steps: []v1alpha1.ProblemStep{
				{Text: "Find the member that has the alarm", Command: alarm("list")},
				{Text: "Remove that member, reset its node, and then run", Command: alarm("disarm")},
			},
		}})
	}
	if slices.Contains(f.alarms, etcdserverpb.AlarmType_NOSPACE.String()) {
		out = append(out, troubleOf(v1alpha1.ReasonAlarmRaised,
			"etcd has raised the alarm NOSPACE and rejects writes, because its database is full.",
			"If most of the database is in use, raise quota-backend-bytes in cluster.etcd.extraArgs",
			"Set the annotation "+v1alpha1.AnnotationDefragmentRequested+" to a new value to free unused space"))
	}
	return out
}
