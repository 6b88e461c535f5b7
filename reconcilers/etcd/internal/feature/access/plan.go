package access

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/api/v1alpha1"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/login"
)

// noRootPasswordRole exists while root has no password. No login can show that, and removing the password
// again at every check would make the tokens of all clients stale. The name ends with the hash of the token key,
// so that a new key also removes a password that an intruder has set.
const noRootPasswordRole = login.RolePrefix + "root-has-no-password:"

// step is a group of requests, and the event that reports them.
type step struct {
	event   string
	changes []etcdclient.AuthChange
}

func (s *step) add(c etcdclient.AuthChange) { s.changes = append(s.changes, c) }

// cluster is the state of a cluster's authentication.
type cluster struct {
	etcdclient.Accounts
	enabled bool
	// passwordMatches has the users that can log in with the password in their Secret.
	passwordMatches map[string]bool
}

func (c cluster) hasRole(role string) bool {
	_, exists := c.Roles[role]
	return exists
}

func (c cluster) hasUser(user string) bool {
	_, exists := c.Users[user]
	return exists
}

// foreignUsers returns the users that Quorate does not manage.
func (c cluster) foreignUsers() []string {
	users := maps.Clone(c.Users)
	delete(users, login.User)
	for role := range c.Roles {
		delete(users, login.UserOf(role))
	}
	return slices.Sorted(maps.Keys(users))
}

// rootPassword is what the spec says about root.
type rootPassword struct {
	// value is empty if root is to have no password, or if its Secret is unusable.
	value      string
	isUnusable bool
}

// planRoot enables authentication, or brings the root password up to date. An unusable Secret keeps no cluster
// open, and takes away no password that works.
func planRoot(is cluster, password rootPassword, tokenKeyHash string) (s step) {
	if password.isUnusable && is.enabled {
		return s
	}
	marker := noRootPasswordRole + tokenKeyHash
	hasNone, wantsNone := is.hasRole(marker), password.value == ""
	for _, role := range slices.Sorted(maps.Keys(is.Roles)) {
		if strings.HasPrefix(role, noRootPasswordRole) && (role != marker || !wantsNone) {
			s.add(etcdclient.AuthChange{Operation: etcdclient.DeleteRole, Role: role})
		}
	}
	switch {
	case !is.enabled: // Anybody may have created root, and one that was created without a password cannot get one.
		s.event = "Enabled authentication."
		if is.hasUser(login.User) {
			s.add(etcdclient.AuthChange{Operation: etcdclient.DeleteUser, User: login.User})
		}
		s.add(etcdclient.AuthChange{Operation: etcdclient.AddUser, User: login.User, Password: password.value})
		s.add(etcdclient.AuthChange{Operation: etcdclient.GrantRole, User: login.User, Role: login.User})
		s.add(etcdclient.AuthChange{Operation: etcdclient.EnableAuth})
	case wantsNone && !hasNone:
		s.event = "The user root has no password."
		s.add(etcdclient.AuthChange{Operation: etcdclient.SetPassword, User: login.User})
	case !wantsNone && !is.passwordMatches[login.User]:
		s.event = "Set the password of root."
		s.add(etcdclient.AuthChange{Operation: etcdclient.SetPassword, User: login.User, Password: password.value})
	}
	if wantsNone && !hasNone {
		s.add(etcdclient.AuthChange{Operation: etcdclient.AddRole, Role: marker})
	}
	return s
}

// planUsers returns only differences, because every change makes the tokens of all clients stale. Revocations
// come first. A user of the spec whose credentials are unknown is left as it is. clashes are the users of
// the spec whose names somebody else has taken.
func planUsers(is cluster, spec []v1alpha1.EtcdUser, known map[v1alpha1.UserName]credentials) (steps []step, clashes []string) {
	is.Users = maps.Clone(is.Users)
	for _, role := range slices.Sorted(maps.Keys(is.Roles)) {
		username := login.UserOf(role)
		if username == "" || slices.ContainsFunc(spec, func(user v1alpha1.EtcdUser) bool {
			c, isKnown := known[user.Name]
			return user.Name == specName(username) && (!isKnown || role == roleOf(user, c))
		}) {
			continue
		}
		var s step
		if is.hasUser(username) {
			s.event = fmt.Sprintf("Revoked user %.64s.", username)
			s.add(etcdclient.AuthChange{Operation: etcdclient.DeleteUser, User: username})
			delete(is.Users, username)
		}
		s.add(etcdclient.AuthChange{Operation: etcdclient.DeleteRole, Role: role})
		steps = append(steps, s)
	}
	for _, user := range spec {
		switch c, isKnown := known[user.Name]; {
		case !isKnown:
		case is.hasUser(c.username) && !is.hasRole(roleOf(user, c)), c.username == login.User:
			clashes = append(clashes, c.username)
		default:
			if s := planUser(is, user, c); len(s.changes) > 0 {
				steps = append(steps, s)
			}
		}
	}
	return steps, clashes
}

// usersWithOtherCredentials names the users of the spec that Quorate has created for another Etcd, whose Secrets were not copied.
func usersWithOtherCredentials(is cluster, known map[v1alpha1.UserName]credentials) (users []string) {
	for _, role := range slices.Sorted(maps.Keys(is.Roles)) {
		username := login.UserOf(role)
		if c, isKnown := known[specName(username)]; isKnown && is.enabled && (c.username != username || c.password != "" && !is.passwordMatches[username]) {
			users = append(users, string(specName(username)))
		}
	}
	return users
}

func roleOf(user v1alpha1.EtcdUser, c credentials) string {
	if user.Login == v1alpha1.LoginPassword {
		return login.Role(v1alpha1.LoginPassword, c.username)
	}
	return login.Role(v1alpha1.LoginCertificate, c.username)
}

var permissionTypes = map[string]clientv3.PermissionType{
	v1alpha1.AccessRead:      clientv3.PermissionType(clientv3.PermRead),
	v1alpha1.AccessWrite:     clientv3.PermissionType(clientv3.PermWrite),
	v1alpha1.AccessReadWrite: clientv3.PermissionType(clientv3.PermReadWrite),
}

func planUser(is cluster, user v1alpha1.EtcdUser, c credentials) step {
	s, role := step{event: "Updated user " + c.username + "."}, roleOf(user, c)
	if !is.hasRole(role) {
		s.add(etcdclient.AuthChange{Operation: etcdclient.AddRole, Role: role})
	}
	// A grant replaces the type of the same range. Grants come first, so that a wider prefix leaves no gap.
	var wanted []etcdclient.Permission
	for _, keys := range user.Keys {
		p := etcdclient.Permission{Key: keys.Prefix, End: clientv3.GetPrefixRangeEnd(keys.Prefix), Type: permissionTypes[keys.Access]}
		if wanted = append(wanted, p); !slices.Contains(is.Roles[role], p) {
			s.add(etcdclient.AuthChange{Operation: etcdclient.GrantPermission, Role: role, Permission: p})
		}
	}
	for _, p := range is.Roles[role] {
		if !slices.ContainsFunc(wanted, func(w etcdclient.Permission) bool { return w.Key == p.Key && w.End == p.End }) {
			s.add(etcdclient.AuthChange{Operation: etcdclient.RevokePermission, Role: role, Permission: p})
		}
	}
	if !is.hasUser(c.username) {
		s.event = "Created user " + c.username + "."
		s.add(etcdclient.AuthChange{Operation: etcdclient.AddUser, User: c.username, Password: c.password})
	} else if !is.enabled || c.password != "" && !is.passwordMatches[c.username] {
		s.add(etcdclient.AuthChange{Operation: etcdclient.SetPassword, User: c.username, Password: c.password})
	}
	for _, other := range is.Users[c.username] {
		if other != role {
			s.add(etcdclient.AuthChange{Operation: etcdclient.RevokeRole, User: c.username, Role: other})
		}
	}
	if !slices.Contains(is.Users[c.username], role) {
		s.add(etcdclient.AuthChange{Operation: etcdclient.GrantRole, User: c.username, Role: role})
	}
	return s
}
