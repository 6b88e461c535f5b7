package etcd

import (
	"context"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/quorate/quorate/api/v1alpha1"
)

// NOSPACE is no illness of raft: it holds up no removal. Where keys fill the database, the status
// names them, and deleting them is all that a person has to do.
//
//
func TestNoSpaceHoldsUpNoRemoval(t *testing.T) {
	t.Parallel()
	p := newPlant(t, 3, withSmallQuota)
	p.put("three")
	p.fillWithKeys(`50 keys under "/three/"`)
	p.scale(1)
	p.until("one member to be left", func(e *v1alpha1.Etcd) error {
		if len(p.names()) != 1 || e.Status.ScaleOperation != nil {
			return errNotYet
		}
		return nil
	})
	p.want(1)
	_, err := p.client(p.member(0)).Delete(t.Context(), "/jobs/", clientv3.WithPrefix())
	must(t, err)
	p.settled(1)
	p.kept()
}

// A corrupt member among the surplus goes first, though it has the lower ordinal.
//
//
func TestCorruptSurplusGoesFirst(t *testing.T) {
	t.Parallel()
	p := newPlant(t, 5)
	p.put("five")
	m, _ := p.at(3)
	p.raiseCorrupt(m.ID)
	p.scale(3)
	p.until("three members to be left", func(e *v1alpha1.Etcd) error {
		members, err := p.members(p.t.Context())
		if err == nil && (len(members) != 3 || e.Status.ScaleOperation != nil) {
			err = errNotYet
		}
		return err
	})
	p.told(removed(p.pod(3)), removed(p.pod(4)))
	p.told(v1alpha1.EventAlarmDisarmed)
	p.settled(3)
	p.want(3)
	p.kept()
}

func removed(member string) string {
	return "MemberRemoved: Removed member " + member + "."
}

// raiseCorrupt raises the CORRUPT alarm in the name of a member.
func (p *plant) raiseCorrupt(member uint64) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), limit)
	defer cancel()
	request := &etcdserverpb.AlarmRequest{Action: etcdserverpb.AlarmRequest_ACTIVATE, MemberID: member, Alarm: etcdserverpb.AlarmType_CORRUPT}
	_, err := etcdserverpb.NewMaintenanceClient(p.client(p.member(0)).ActiveConnection()).Alarm(ctx, request)
	must(p.t, err)
}

// readySays wants the condition Ready to be False for a reason, with texts in it.
func readySays(e *v1alpha1.Etcd, reason string, texts ...string) error {
	c := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.ConditionReady)
	if c.Reason != reason {
		return errNotYet
	}
	for _, text := range texts {
		if !strings.Contains(c.Message, text) {
			return errNotYet
		}
	}
	return nil
}
