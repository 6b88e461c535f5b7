//go:build !linux

package seed

import "errors"

// LowerPriority is supported only on Linux, where the pods run.
func LowerPriority() error { return errors.ErrUnsupported }
