package state

import (
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

func TestLastListed(t *testing.T) {
	for name, c := range map[string]struct {
		members            string
		isShared, isSource bool
		want               []int
	}{
		"alone":                           {members: "main-0 main-1", want: []int{0, 1}},
		"joined by another name":          {members: "main-1 moved-0", isSource: true, want: []int{1}},
		"joined by the same name":         {members: "main-0 main-1 main-1 main-2", isSource: true, want: []int{0, 1}},
		"only the condition shows it":     {members: "main-0 main-1", isShared: true, isSource: true, want: []int{0, 1}},
		"a recovery has emptied the list": {isShared: true},
	} {
		e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Name: "main"}, Spec: v1alpha1.EtcdSpec{Replicas: new(int32(2))}}
		for member := range strings.FieldsSeq(c.members) {
			e.Status.Members = append(e.Status.Members, v1alpha1.EtcdMember{Name: member})
		}
		if c.isShared {
			e.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionClusterShared, Status: metav1.ConditionTrue}}
		}
		s := &Observed{Etcd: e, Names: render.Names{Etcd: e}}
		if got, isSource := s.LastListed(); !slices.Equal(got, c.want) || isSource != c.isSource {
			t.Errorf("%s: got %v and %t, want %v and %t", name, got, isSource, c.want, c.isSource)
		}
	}
}
