package etcd

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/quorate/quorate/internal/login"
)

// AuthState is the state of a cluster's authentication.
type AuthState struct {
	Enabled bool
	// PasswordMatches is true if authentication is enabled, and root can log in with the given password.
	PasswordMatches bool
}

// CheckAuth tries to log in as root.
func (c *Client) CheckAuth(ctx context.Context, password string) (AuthState, error) {
	ctx, cancel := context.WithTimeout(ctx, c.options.CallTimeout)
	defer cancel()
	switch _, err := c.etcd.Authenticate(ctx, login.User, password); {
	case errors.Is(err, rpctypes.ErrAuthNotEnabled):
		return AuthState{}, nil
	case err == nil, errors.Is(err, rpctypes.ErrAuthFailed):
		return AuthState{Enabled: true, PasswordMatches: err == nil}, nil
	default:
		return AuthState{}, fmt.Errorf("log in as root: %w", c.reached(err))
	}
}

// EnableAuth gives root the password and the role root, and enables authentication. It can be repeated.
func (c *Client) EnableAuth(ctx context.Context, password string) error {
	ctx, cancel := context.WithTimeout(ctx, c.options.CallTimeout)
	defer cancel()
	_, err := c.etcd.UserChangePassword(ctx, login.User, password)
	if errors.Is(err, rpctypes.ErrUserNotFound) {
		_, err = c.etcd.UserAdd(ctx, login.User, password)
	}
	if err == nil {
		_, err = c.etcd.UserGrantRole(ctx, login.User, login.User)
	}
	if err == nil {
		_, err = c.etcd.AuthEnable(ctx)
	}
	if err != nil {
		return fmt.Errorf("enable authentication: %w", c.reached(err))
	}
	return nil
}

// DisableAuth keeps the users and roles.
func (c *Client) DisableAuth(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, c.options.CallTimeout)
	defer cancel()
	if _, err := c.etcd.AuthDisable(ctx); err != nil {
		return fmt.Errorf("disable authentication: %w", c.reached(err))
	}
	return nil
}
