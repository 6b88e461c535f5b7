package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/quorate/quorate/internal/etcd/login"
)

// Accounts are a cluster's users and roles.
type Accounts struct {
	// Users has every user. The roles are filled in only for the users of a login.Role.
	Users map[string][]string
	// Roles has the roles that begin with login.RolePrefix.
	Roles map[string][]Permission
}

// Permission is access to a range of keys.
type Permission struct {
	Key, End string
	Type     clientv3.PermissionType
}

// AuthStatus reports whether authentication is enabled. The revision rises with every change of a user or a role.
func (c *Client) AuthStatus(ctx context.Context) (enabled bool, revision uint64, _ error) {
	ctx, cancel := context.WithTimeout(ctx, c.options.CallTimeout)
	defer cancel()
	status, err := c.etcd.AuthStatus(ctx)
	if err != nil {
		return false, 0, fmt.Errorf("read the authentication status: %w", c.reached(err))
	}
	return status.Enabled, status.AuthRevision, nil
}

// maxAccountList is in bytes. A platform such as Kamaji creates a user and a role for each tenant.
const maxAccountList = 1 << 20

// Accounts reads the users and roles.
func (c *Client) Accounts(ctx context.Context) (Accounts, error) {
	out := Accounts{Users: map[string][]string{}, Roles: map[string][]Permission{}}
	var roles []string
	err := c.callAuth(ctx, "list the users and roles", func(ctx context.Context) error {
		raw, limit := etcdserverpb.NewAuthClient(c.etcd.ActiveConnection()), grpc.MaxCallRecvMsgSize(maxAccountList)
		userList, err := raw.UserList(ctx, &etcdserverpb.AuthUserListRequest{}, limit)
		if err != nil {
			return err
		}
		for _, user := range userList.Users {
			out.Users[user] = nil
		}
		roleList, err := raw.RoleList(ctx, &etcdserverpb.AuthRoleListRequest{}, limit)
		if err == nil {
			roles = slices.DeleteFunc(roleList.Roles, func(role string) bool { return !strings.HasPrefix(role, login.RolePrefix) })
		}
		return err
	})
	for i := 0; i < len(roles) && err == nil; i++ {
		err = c.callAuth(ctx, "read role "+roles[i], func(ctx context.Context) error { return c.readRole(ctx, roles[i], out) })
	}
	return out, err
}

func (c *Client) readRole(ctx context.Context, name string, into Accounts) error {
	role, err := c.etcd.RoleGet(ctx, name)
	if err != nil {
		return err
	}
	into.Roles[name] = nil
	for _, p := range role.Perm {
		into.Roles[name] = append(into.Roles[name], Permission{string(p.Key), string(p.RangeEnd), clientv3.PermissionType(p.PermType)})
	}
	if _, exists := into.Users[login.UserOf(name)]; !exists {
		return nil
	}
	user, err := c.etcd.UserGet(ctx, login.UserOf(name))
	if err == nil {
		into.Users[login.UserOf(name)] = user.Roles
	}
	return err
}

// ErrNoPassword means that a user was created without a password. etcd reports success for giving it one, and stores none.
var ErrNoPassword = errors.New("the user was created without a password")

// CheckPassword tries to log in. Authentication must be enabled.
func (c *Client) CheckPassword(ctx context.Context, user, password string) (matches bool, _ error) {
	err := c.callAuth(ctx, "log in as "+user, func(ctx context.Context) error {
		_, err := c.etcd.Authenticate(ctx, user, password)
		return err
	})
	switch {
	case errors.Is(err, rpctypes.ErrAuthFailed):
		return false, nil
	case err != nil && strings.Contains(err.Error(), "no password user"): // etcd has no error code for it.
		return false, ErrNoPassword
	}
	return err == nil, err
}

// AuthOperation is a kind of AuthChange. Its value describes it in errors.
type AuthOperation string

// The operations. A user that gets an empty password cannot log in with any.
const (
	AddUser          AuthOperation = "add user"
	DeleteUser       AuthOperation = "delete user"
	SetPassword      AuthOperation = "change the password of user"
	GrantRole        AuthOperation = "grant a role to user"
	RevokeRole       AuthOperation = "revoke a role from user"
	AddRole          AuthOperation = "add role"
	DeleteRole       AuthOperation = "delete role"
	GrantPermission  AuthOperation = "grant a permission to role"
	RevokePermission AuthOperation = "revoke a permission from role"
	EnableAuth       AuthOperation = "enable authentication"
	DisableAuth      AuthOperation = "disable authentication"
)

// AuthChange is one request that changes users, roles or authentication.
type AuthChange struct {
	Operation            AuthOperation
	User, Role, Password string
	Permission           Permission
}

// String leaves the password out.
func (a AuthChange) String() string {
	if a.User != "" {
		return string(a.Operation) + " " + a.User
	}
	return strings.TrimSpace(string(a.Operation) + " " + a.Role)
}

// ChangeAuth sends one change. Every change makes the tokens of all clients stale.
func (c *Client) ChangeAuth(ctx context.Context, a AuthChange) error {
	// Only the generated client can send a hash.
	raw, hash := etcdserverpb.NewAuthClient(c.etcd.ActiveConnection()), ""
	if a.Password == "" {
		hash = login.NoPasswordHash
	}
	return c.callAuth(ctx, a.String(), func(ctx context.Context) (err error) {
		switch p := a.Permission; a.Operation {
		case AddUser:
			_, err = raw.UserAdd(ctx, &etcdserverpb.AuthUserAddRequest{Name: a.User, Password: a.Password, HashedPassword: hash})
		case SetPassword:
			_, err = raw.UserChangePassword(ctx, &etcdserverpb.AuthUserChangePasswordRequest{Name: a.User, Password: a.Password, HashedPassword: hash})
		case DeleteUser:
			_, err = c.etcd.UserDelete(ctx, a.User)
		case GrantRole:
			_, err = c.etcd.UserGrantRole(ctx, a.User, a.Role)
		case RevokeRole:
			_, err = c.etcd.UserRevokeRole(ctx, a.User, a.Role)
		case AddRole:
			_, err = c.etcd.RoleAdd(ctx, a.Role)
		case DeleteRole:
			_, err = c.etcd.RoleDelete(ctx, a.Role)
		case GrantPermission:
			_, err = c.etcd.RoleGrantPermission(ctx, a.Role, p.Key, p.End, p.Type)
		case RevokePermission:
			_, err = c.etcd.RoleRevokePermission(ctx, a.Role, p.Key, p.End)
		case EnableAuth:
			_, err = c.etcd.AuthEnable(ctx)
		case DisableAuth:
			_, err = c.etcd.AuthDisable(ctx)
		default:
			err = errors.ErrUnsupported
		}
		return err
	})
}

func (c *Client) callAuth(ctx context.Context, what string, call func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, c.options.CallTimeout)
	defer cancel()
	if err := call(ctx); err != nil {
		return fmt.Errorf("%s: %w", what, c.reached(err))
	}
	return nil
}
