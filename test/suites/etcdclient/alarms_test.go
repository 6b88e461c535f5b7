package etcdclient

import (
	"errors"
	"fmt"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/login"
)

// A member that restarts enforces every listed alarm. If the others do not, they apply writes that it rejects.
func TestDisarmingOneAlarmKeepsTheOtherEnforced(t *testing.T) {
	for _, minor := range []string{"3.5", "3.6", "3.7"} {
		t.Run(minor, func(t *testing.T) {
			c, members := formed(t, minor)
			e := client(t, etcd.Options{}, members...)
			kv, err := c.Client(t.Context())
			must(t, err)
			t.Cleanup(func() { _ = kv.Close() })
			full := seen(t, e, "healthy members", func(v *etcd.View) bool { return count(v, healthy) == 3 }).Members[:2]
			fillAndFreeze := func() {
				for _, m := range full {
					request := &etcdserverpb.AlarmRequest{Action: etcdserverpb.AlarmRequest_ACTIVATE, MemberID: m.ID, Alarm: etcdserverpb.AlarmType_NOSPACE}
					_, err := etcdserverpb.NewMaintenanceClient(kv.ActiveConnection()).Alarm(t.Context(), request)
					must(t, err)
				}
				must(t, e.Freeze(t.Context()))
			}

			fillAndFreeze()
			must(t, e.Thaw(t.Context()))
			if _, err := kv.Put(t.Context(), "key", "value"); !errors.Is(err, rpctypes.ErrNoSpace) {
				t.Errorf("after the thaw of a full cluster, a write got %v", err)
			}
			if v, err := e.View(t.Context()); err != nil || v.Frozen || fmt.Sprint(v.Alarms[full[0].ID], v.Alarms[full[1].ID]) != "[NOSPACE] [NOSPACE]" {
				t.Errorf("after the thaw of a full cluster, the view is %+v, %v", v, err)
			}

			fillAndFreeze()
			for _, m := range full {
				if err := e.Disarm(t.Context(), m.ID, etcdserverpb.AlarmType_NOSPACE); err == nil {
					t.Error("NOSPACE was disarmed in a frozen cluster")
				}
			}
			if _, err := kv.Put(t.Context(), "key", "value"); !errors.Is(err, rpctypes.ErrCorrupt) {
				t.Errorf("in a frozen cluster, a write got %v", err)
			}
		})
	}
}

// A restore repeats its safety snapshot because of what etcd 3.5 does here.
func TestNoSpaceDuringAFreeze(t *testing.T) {
	for minor, want := range map[string]error{"3.5": nil, "3.6": rpctypes.ErrCorrupt, "3.7": rpctypes.ErrCorrupt} {
		t.Run(minor, func(t *testing.T) {
			c, members := formed(t, minor)
			e := client(t, etcd.Options{}, members...)
			kv, err := c.Client(t.Context())
			must(t, err)
			t.Cleanup(func() { _ = kv.Close() })
			full := seen(t, e, "healthy members", func(v *etcd.View) bool { return count(v, healthy) == 3 }).Members[0]

			must(t, e.Freeze(t.Context()))
			request := &etcdserverpb.AlarmRequest{Action: etcdserverpb.AlarmRequest_ACTIVATE, MemberID: full.ID, Alarm: etcdserverpb.AlarmType_NOSPACE}
			_, err = etcdserverpb.NewMaintenanceClient(kv.ActiveConnection()).Alarm(t.Context(), request)
			must(t, err)
			if _, err := kv.Delete(t.Context(), "key"); !errors.Is(err, want) {
				t.Errorf("after NOSPACE, a deletion got %v, want %v", err, want)
			}

			must(t, e.Thaw(t.Context()))
			must(t, e.Freeze(t.Context()))
			if _, err := kv.Delete(t.Context(), "key"); !errors.Is(err, rpctypes.ErrCorrupt) {
				t.Errorf("after another freeze, a deletion got %v", err)
			}
		})
	}
}

// The event PermissionsUnchecked and the manual describe what etcd 3.5 does here.
func TestPermissionsDuringAFreeze(t *testing.T) {
	for minor, want := range map[string]error{"3.5": nil, "3.6": rpctypes.ErrPermissionDenied, "3.7": rpctypes.ErrPermissionDenied} {
		t.Run(minor, func(t *testing.T) {
			c, members := formed(t, minor)
			ctx, succeeds := t.Context(), func(_ any, err error) { t.Helper(); must(t, err) }
			kv, err := c.Client(ctx, members[0]) // Another member may apply AuthEnable later.
			must(t, err)
			t.Cleanup(func() { _ = kv.Close() })
			succeeds(kv.UserAdd(ctx, "app", "of app"))
			succeeds(kv.UserAdd(ctx, "root", "of root"))
			succeeds(kv.RoleAdd(ctx, "root"))
			succeeds(kv.UserGrantRole(ctx, "root", "root"))
			succeeds(kv.AuthEnable(ctx))
			e := client(t, etcd.Options{Login: &login.Credentials{Password: "of root"}}, members[0])
			app, err := clientv3.New(clientv3.Config{Context: ctx, Endpoints: []string{members[0].ClientURL}, Username: "app", Password: "of app"})
			must(t, err)
			t.Cleanup(func() { _ = app.Close() })

			must(t, e.Freeze(ctx))
			if _, err := app.RoleAdd(ctx, "while-frozen"); !errors.Is(err, want) {
				t.Errorf("in a frozen cluster, a user without the role root got %v, want %v", err, want)
			}
			must(t, e.Thaw(ctx))
			if _, err := app.RoleAdd(ctx, "after-the-thaw"); !errors.Is(err, rpctypes.ErrPermissionDenied) {
				t.Errorf("after the thaw, a user without the role root got %v", err)
			}
		})
	}
}
