package etcd

import (
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
)

func TestNoMaintenanceDuringASafetySnapshot(t *testing.T) {
	l, d, op, _ := awaitingSafetySnapshot(t)
	d.alarms[l.seat(0).ID] = etcdserverpb.AlarmType_NOSPACE
	if l.passFor(time.Minute); len(d.alarms) == 0 || !d.frozen {
		l.fatal("an alarm was disarmed, which lets writes through on etcd 3.5")
	}
	l.drop(op)
	if l.passFor(time.Minute); len(d.alarms) > 0 {
		l.fatal("NOSPACE was not disarmed after the restore was canceled")
	}
}
