package operate

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestPlanNamesUsersWithStaleTokens(t *testing.T) {
	users := v1alpha1.EtcdUsers{{Name: "shop"}, {Name: "patroni", Login: v1alpha1.LoginPassword}}
	for name, c := range map[string]struct {
		auth *v1alpha1.Auth
		want string
	}{
		"a password":        {&v1alpha1.Auth{Users: &users}, "patroni"},
		"a root password":   {&v1alpha1.Auth{Users: &users, RootPasswordSecretRef: v1alpha1.LocalRef{Name: "root"}}, "patroni, root"},
		"only certificates": {&v1alpha1.Auth{Users: new(users[:1])}, ""},
		"disabled":          {&v1alpha1.Auth{Users: &users, Disabled: true}, ""},
		"no authentication": {},
	} {
		for _, request := range []EtcdRequest{{Snapshot: ofSixOClock}, {Target: &v1alpha1.RestoreTarget{Latest: true}}} {
			kube, e := etcdWithRecording(v1alpha1.EtcdStatus{})
			e.Spec.Etcd = &v1alpha1.EtcdConfig{Auth: c.auth}
			p, err := PlanEtcd(t.Context(), kube, e, request)
			if err != nil {
				t.Fatal(err)
			}
			_, rest, _ := strings.Cut(strings.Join(p.Lost, " "), "become stale: ")
			if got, _, _ := strings.Cut(rest, "."); got != c.want {
				t.Errorf("%s: the plan names %q, want %q", name, got, c.want)
			}
		}
	}
}
