package tombstone

import "errors"

// setDataLimit lets the CLI compile, which imports this package but never calls Serve.
func setDataLimit(uint64) error { return errors.ErrUnsupported }
