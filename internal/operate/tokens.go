package operate

import (
	"strings"

	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/etcd/login"
)

// warnOfStaleTokens names the users whose clients must log in again, because a restore recreates all users.
func (p *EtcdPlan) warnOfStaleTokens(e *v1alpha1.Etcd) {
	if e.Spec.Etcd == nil || e.Spec.Etcd.Auth == nil || e.Spec.Etcd.Auth.Disabled {
		return
	}
	var names []string
	auth := e.Spec.Etcd.Auth
	for _, user := range ptr.Deref(auth.Users, nil) {
		if user.Login == v1alpha1.LoginPassword {
			names = append(names, string(user.Name))
		}
	}
	if auth.RootPasswordSecretRef.Name != "" {
		names = append(names, login.User)
	}
	if len(names) > 0 {
		p.Lost = append(p.Lost, "The tokens of these users with a password become stale: "+strings.Join(names, ", ")+
			". Afterwards, restart the clients that do not log in again by themselves, such as older versions of Patroni.")
	}
}
