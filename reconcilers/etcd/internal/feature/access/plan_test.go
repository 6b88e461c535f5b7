package access

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
	etcdclient "github.com/quorate/quorate/internal/etcd"
)

func TestPlanUsers(t *testing.T) {
	const name, role = "shop.abc", "quorate:certificate:shop.abc"
	spec := []v1alpha1.EtcdUser{{Name: "shop", Keys: []v1alpha1.KeyAccess{{Prefix: "/shop/", Access: v1alpha1.AccessRead}}}}
	read := etcdclient.Permission{Key: "/shop/", End: "/shop0", Type: permissionTypes[v1alpha1.AccessRead]}
	write := etcdclient.Permission{Key: "/shop/", End: "/shop0", Type: permissionTypes[v1alpha1.AccessReadWrite]}
	for _, c := range []struct {
		name, username string
		roles          []string
		permissions    []etcdclient.Permission
		want           string
	}{
		{"as in the spec", name, []string{role}, []etcdclient.Permission{read}, ""},
		{"interrupted before the grant", name, nil, []etcdclient.Permission{read}, "grant a role to user shop.abc"},
		{"given root by hand", name, []string{role, "root"}, []etcdclient.Permission{read}, "revoke a role from user shop.abc"},
		{"less access", name, []string{role}, []etcdclient.Permission{write}, "grant a permission to role " + role},
		{"another prefix", name, []string{role}, []etcdclient.Permission{read, {Key: "/", End: "0"}}, "revoke a permission from role " + role},
		{"its Secret cannot be read", "", []string{role}, []etcdclient.Permission{write}, ""},
		{"new credentials", "shop.new", []string{role}, []etcdclient.Permission{read}, "delete user shop.abc, delete role " + role +
			", add role quorate:certificate:shop.new, grant a permission to role quorate:certificate:shop.new, add user shop.new, grant a role to user shop.new"},
	} {
		// The user tenant is somebody else's, although it has one of Quorate's roles.
		is := cluster{enabled: true, Accounts: etcdclient.Accounts{
			Users: map[string][]string{name: c.roles, "tenant": {role}}, Roles: map[string][]etcdclient.Permission{role: c.permissions},
		}}
		known := map[v1alpha1.UserName]credentials{}
		if c.username != "" {
			known["shop"] = credentials{username: c.username}
		}
		steps, clashes := planUsers(is, spec, known)
		var changes []string
		for _, s := range steps {
			for _, change := range s.changes {
				changes = append(changes, change.String())
			}
		}
		if got := strings.Join(changes, ", "); got != c.want || len(clashes) > 0 {
			t.Errorf("%s: %q with the clashes %v, want %q", c.name, got, clashes, c.want)
		}
	}
}

func TestUsersWithOtherCredentials(t *testing.T) {
	is := cluster{enabled: true, Accounts: etcdclient.Accounts{Roles: map[string][]etcdclient.Permission{"quorate:certificate:shop.abc": nil, "quorate:password:report": nil}}}
	for want, username := range map[string]string{"": "shop.abc", "shop report": "shop.new"} {
		is.passwordMatches = map[string]bool{"report": want == ""}
		known := map[v1alpha1.UserName]credentials{"shop": {username: username}, "report": {"report", "secret"}, "added": {username: "added.abc"}}
		if got := strings.Join(usersWithOtherCredentials(is, known), " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
