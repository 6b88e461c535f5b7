package dial

import (
	"errors"
)

// Fault is an error of a server that a user named, as it may stand in a status. Where the
// process is restricted, its text is the kind of failure alone: whoever may write an object
// must not learn from it which addresses and ports answer the manager, and what. The error
// itself can still be found in it.
func Fault(err error) error {
	f := fence.Load()
	if err == nil || f == nil || errors.As(err, new(fault)) {
		return err
	}
	f.detail(err)
	return fault{err}
}

type fault struct{ error }

// Error implements error.
func (f fault) Error() string {
	switch cause := CauseOf(f.error); {
	case cause.IsLocal():
		return string(cause)
	case cause.IsTLS():
		return "the server's certificate is not trusted"
	}
	return "details are in the manager's log (with --verbose)"
}

// Unwrap has errors.Is and errors.As find what it was.
func (f fault) Unwrap() error { return f.error }

// Detail returns the text that [Fault] hides in err, or else the text of err. It is for the log only.
func Detail(err error) string {
	if f, ok := errors.AsType[fault](err); ok {
		return f.error.Error()
	}
	return err.Error()
}

// Said is what a server gave as its reason; nothing where the process is restricted.
func Said(text string) string {
	if fence.Load() != nil {
		return ""
	}
	return text
}
