package etcd

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestContinued(t *testing.T) {
	type member = v1alpha1.EtcdMember
	then := metav1.Date(2030, 1, 2, 15, 0, 0, 0, time.UTC)
	now := metav1.NewTime(then.Add(time.Hour))
	healthy := func(mib int64) member { return member{Healthy: true, Version: "3.6.16", DatabaseSize: mib << 20} }
	silent := func(since metav1.Time) member {
		return member{Version: "3.6.16", DatabaseSize: 100 << 20, UnhealthySince: since}
	}
	for name, c := range map[string]struct{ before, seen, want member }{
		"first seen":      {member{ID: "b"}, healthy(1), healthy(1)},
		"grown a little":  {healthy(100), healthy(104), healthy(100)},
		"grown":           {healthy(100), healthy(106), healthy(106)},
		"defragmented":    {healthy(100), healthy(40), healthy(40)},
		"falls silent":    {healthy(100), member{}, silent(now)},
		"stays silent":    {silent(then), member{}, silent(then)},
		"answers again":   {silent(then), healthy(100), healthy(100)},
		"is another, new": {silent(then), member{ID: "b"}, member{ID: "b", UnhealthySince: now}},
	} {
		if got := Continued([]member{c.seen}, []member{c.before}, now)[0]; got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
