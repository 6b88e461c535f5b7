package cluster

import (
	"context"
	"fmt"
	"slices"

	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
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
	if f.onlyFrozen {
		out = append(out, trouble{v1alpha1.ReasonAlarmRaised, "etcd rejects writes, because a restore has raised the alarm CORRUPT for its safety snapshot. The data is not damaged. " +
			"If quorate operation list shows no unfinished restore, run talosctl etcd alarm disarm."})
	} else if slices.Contains(f.alarms, etcdserverpb.AlarmType_CORRUPT.String()) {
		out = append(out, trouble{v1alpha1.ReasonAlarmRaised, "etcd has raised the alarm CORRUPT and rejects writes. " +
			"Remove the member that talosctl etcd alarm list names, reset its node, and run talosctl etcd alarm disarm."})
	}
	if slices.Contains(f.alarms, etcdserverpb.AlarmType_NOSPACE.String()) {
		out = append(out, trouble{v1alpha1.ReasonAlarmRaised, fmt.Sprintf("etcd has raised the alarm NOSPACE and rejects writes, because its database is full. "+
			"Set the annotation %s to a new value to free unused space. If most of the database is in use, raise quota-backend-bytes in cluster.etcd.extraArgs first.", v1alpha1.AnnotationDefragmentRequested)})
	}
	return out
}
