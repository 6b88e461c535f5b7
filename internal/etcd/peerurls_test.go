package etcd

import (
	"context"
	"errors"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
)

type identified struct {
	etcdserverpb.UnimplementedClusterServer
	etcdserverpb.UnimplementedMaintenanceServer
	id uint64
}

func (m *identified) Status(context.Context, *etcdserverpb.StatusRequest) (*etcdserverpb.StatusResponse, error) {
	return &etcdserverpb.StatusResponse{Header: &etcdserverpb.ResponseHeader{ClusterId: 7, MemberId: m.id}}, nil
}

func TestMemberIsFoundAmongSharedURLs(t *testing.T) {
	_, first := serveMember(t, &identified{id: 1})
	_, second := serveMember(t, &identified{id: 2})
	c, silent := &Client{options: Options{SharedURLs: true}}, "http://"+listen(t).Addr().String()
	if _, url, err := c.statusOf(t.Context(), 7, 2, []string{silent, first, second}); url != second {
		t.Errorf("got %q and %v, want %s", url, err, second)
	}
	if _, url, err := c.statusOf(t.Context(), 7, 3, []string{first, second}); !errors.Is(err, errNoEndpoint) {
		t.Errorf("got %q and %v for a member without an endpoint", url, err)
	}
}
