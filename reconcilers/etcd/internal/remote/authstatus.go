package remote

import (
	"context"

	"github.com/quorate/quorate/internal/etcd/login"
)

// RequiresAuthentication reports whether etcd has authentication enabled, also if the controller cannot log in.
func (c *Client) RequiresAuthentication(ctx context.Context) (enabled bool, _ error) {
	err := c.Authenticate(ctx, func(etcd Authenticator) (err error) {
		enabled, _, err = etcd.AuthStatus(ctx)
		return err
	})
	if login.IsDenied(err) {
		return true, nil
	}
	return enabled, err
}
