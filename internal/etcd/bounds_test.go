package etcd

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// hostile is an etcd that answers whatever it likes.
type hostile struct {
	etcdserverpb.UnimplementedClusterServer
	etcdserverpb.UnimplementedMaintenanceServer
	members []*etcdserverpb.Member
	alarms  []*etcdserverpb.AlarmMember
	refusal string
}

func (h hostile) MemberList(context.Context, *etcdserverpb.MemberListRequest) (*etcdserverpb.MemberListResponse, error) {
	if h.refusal != "" {
		return nil, status.Error(codes.Unknown, h.refusal)
	}
	return &etcdserverpb.MemberListResponse{Header: &etcdserverpb.ResponseHeader{}, Members: h.members}, nil
}

func (h hostile) Alarm(context.Context, *etcdserverpb.AlarmRequest) (*etcdserverpb.AlarmResponse, error) {
	return &etcdserverpb.AlarmResponse{Alarms: h.alarms}, nil
}

func (h hostile) Status(context.Context, *etcdserverpb.StatusRequest) (*etcdserverpb.StatusResponse, error) {
	return &etcdserverpb.StatusResponse{Header: &etcdserverpb.ResponseHeader{}}, nil
}

// An answer has a bound, so that a server that anybody may have named cannot use up the
// manager's memory: by one long text, by many members, by many alarms, or by its error.
func TestAnswersAreBounded(t *testing.T) {
	var crowd []*etcdserverpb.Member
	for range maxMembers + 1 {
		crowd = append(crowd, &etcdserverpb.Member{ClientURLs: []string{"http://192.0.2.1:2379"}})
	}
	for _, tt := range []struct {
		name string
		h    hostile
		says string
	}{
		{"a long name", hostile{members: []*etcdserverpb.Member{{Name: strings.Repeat("m", maxAnswer)}}}, "larger than max"},
		{"many members", hostile{members: crowd}, ErrTooManyMembers.Error()},
		{"many alarms", hostile{alarms: make([]*etcdserverpb.AlarmMember, maxAnswer)}, "larger than max"},
		{"a long error", hostile{refusal: strings.Repeat("e", 1<<20)}, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			for i := range tt.h.alarms {
				tt.h.alarms[i] = &etcdserverpb.AlarmMember{}
			}
			_, url := serveMember(t, tt.h)
			o := Options{Endpoints: []string{url}, CallTimeout: 3 * time.Second}
			c, err := New(t.Context(), o)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = c.Close() }()
			view, err := c.View(t.Context())
			if err == nil || !strings.Contains(err.Error(), tt.says) || len(err.Error()) > maxAnswer {
				t.Errorf("got %v, %.300v; want an error that says %q", view, err, tt.says)
			}
			if tt.h.alarms != nil {
				return // a probe does not ask for them
			}
			if found, err := Probe(t.Context(), o); err == nil || errors.Is(err, ErrUnreached) || !strings.Contains(err.Error(), tt.says) {
				t.Errorf("a probe: got %v, %.300v; want an error that says %q", found, err, tt.says)
			}
		})
	}
}
