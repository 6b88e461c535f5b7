package etcd

import (
	"context"
	"errors"

	"go.etcd.io/etcd/api/v3/etcdserverpb"

	etcdclient "github.com/quorate/quorate/internal/etcd"
)

// idleEtcd answers for a cluster whose members have the same data and no users. It accepts every change, and stores none.
type idleEtcd struct{}

func (idleEtcd) Revision(context.Context) (int64, error)            { return currentRevision, nil }
func (idleEtcd) CompactedRevision(context.Context) (int64, error)   { return 0, nil }
func (idleEtcd) Hash(context.Context, int64) (uint32, int64, error) { return 0, 0, nil }
func (idleEtcd) HasKeys(context.Context, int64) (bool, error)       { return true, nil }

func (idleEtcd) Compact(context.Context) (int64, error)                       { return 0, nil }
func (idleEtcd) RefreshSize(context.Context) error                            { return nil }
func (idleEtcd) Defragment(context.Context) error                             { return nil }
func (idleEtcd) Disarm(context.Context, uint64, etcdserverpb.AlarmType) error { return nil }
func (idleEtcd) EndDowngrade(context.Context) error                           { return nil }
func (idleEtcd) PadLog(context.Context, int) error                            { return nil }
func (idleEtcd) Freeze(context.Context) error                                 { return nil }
func (idleEtcd) Thaw(context.Context) error                                   { return nil }
func (idleEtcd) SetPeerURLs(context.Context, uint64, []string) error          { return nil }

// Downgrade fails, because a life cannot lower its cluster version.
func (idleEtcd) Downgrade(context.Context, string) error { return errors.ErrUnsupported }

func (idleEtcd) AuthStatus(context.Context) (bool, uint64, error) { return false, 1, nil }
func (idleEtcd) Accounts(context.Context) (etcdclient.Accounts, error) {
	return etcdclient.Accounts{}, nil
}
func (idleEtcd) CheckPassword(context.Context, string, string) (bool, error) { return true, nil }
func (idleEtcd) ChangeAuth(context.Context, etcdclient.AuthChange) error     { return nil }
