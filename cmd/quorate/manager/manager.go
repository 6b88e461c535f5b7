// Package manager lets other programs run a replica of Quorate's manager, as `quorate manager` does.
package manager

import (
	"context"

	"github.com/quorate/quorate/cmd/quorate/internal/manager"
)

// The defaults of Options.
const (
	DefaultNamespace      = manager.DefaultNamespace
	DefaultServiceAccount = manager.DefaultServiceAccount
	DefaultService        = manager.DefaultService
	DefaultConfiguration  = manager.DefaultConfiguration
	DefaultSecret         = manager.DefaultSecret
	DefaultAgentImage     = manager.DefaultAgentImage
	DefaultEtcdImage      = manager.DefaultEtcdImage
)

// The values of Options.Role.
const (
	RoleAll             = manager.RoleAll
	RoleControllers     = manager.RoleControllers
	RoleWebhook         = manager.RoleWebhook
	RoleExternalBackups = manager.RoleExternalBackups
)

// MinRestoreHold is the lowest Options.RestoreHold.
const MinRestoreHold = manager.MinRestoreHold

// ErrOptions marks options that a manager cannot run with.
var ErrOptions = manager.ErrOptions

// Options configure one replica. The underlying type documents the fields.
type Options manager.Options

// Defaults returns the options of a replica in its own Deployment.
func Defaults() Options { return Options(manager.Defaults()) }

// Validate returns an error for the first option that is missing or invalid.
func (o Options) Validate() error { return manager.Options(o).Validate() }

// Identity returns the controller's user name.
func (o Options) Identity() string { return manager.Options(o).Identity() }

// Run serves until the context ends, and returns once the last request has been answered.
func Run(ctx context.Context, o Options) error { return manager.Run(ctx, manager.Options(o)) }
