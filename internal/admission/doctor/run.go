package doctor

import (
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/version"
)

// question is one check: a name and how to find out.
type question struct {
	name string
	ask  func(context.Context, Config) []Finding
}

// questions in the order of dependence: the first that fails often explains those
// that follow.
var questions = []question{
	{"server-version", checkVersion},
	{"crds", checkCRDs},
	{"policies", checkPolicies},
	{"crd-protection", checkProtection},
	{"key-protection", checkKeyProtection},
	{"manager", checkManager},
	{"webhook-configuration", checkWebhook},
	{"component-protection", checkComponents},
	{"webhook-endpoints", checkEndpoints},
	{"webhook-answers", checkAnswer},
	{"certificate-authority", checkAuthority},
	{"serving-certificate", checkLeaves},
	{"controller-identity", checkIdentity},
	{"rights-of-people", checkPeople},
}

// Run examines the installation. The error is of an API server that does not
// answer at all; anything else is in the report.
func Run(ctx context.Context, c Config) (Report, error) {
	c = c.withDefaults()
	if _, err := c.version(ctx); err != nil && !apierrors.IsForbidden(err) {
		return Report{}, fmt.Errorf("get the API server's version: %w", err)
	}
	c.confinement = c.readConfinement(ctx)
	var r Report
	for _, q := range c.confinement.questions() {
		if err := ctx.Err(); err != nil {
			return r, fmt.Errorf("run check %s: %w", q.name, err)
		}
		r.Checks = append(r.Checks, checkOf(q.name, q.ask(ctx, c)))
	}
	return r, nil
}

func (c Config) version(ctx context.Context) (*version.Info, error) {
	return read(ctx, c, c.Kube.Discovery().ServerVersionWithContext)
}

func checkVersion(ctx context.Context, c Config) []Finding {
	v, err := c.version(ctx)
	if err != nil {
		return []Finding{c.unread("the server's version", "get /version", err)}
	}
	return []Finding{JudgeVersion(v.GitVersion, c.Expected.Minors)}
}

// read makes one call with a deadline of its own.
func read[T any](ctx context.Context, c Config, call func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	return call(ctx)
}

// unread is the finding for something that could not be read. permission is what
// RBAC must grant, e.g. "get secrets in quorate-system".
func (c Config) unread(what, permission string, err error) Finding {
	f := Finding{State: Unknown}
	switch {
	case apierrors.IsForbidden(err) || apierrors.IsUnauthorized(err):
		f.Seen = fmt.Sprintf("you are not allowed to read %s", what)
		f.Remedy = fmt.Sprintf("Ask for permission to %s, or run this command as a user who has it.", permission)
	case errors.Is(err, context.DeadlineExceeded) || apierrors.IsTimeout(err) || apierrors.IsServerTimeout(err):
		f.Seen = fmt.Sprintf("%s could not be read: no response within %s", what, c.Timeout)
		f.Remedy = "Check the health of the API server, then run this command again."
	default:
		f.Seen = fmt.Sprintf("%s could not be read: %v", what, err)
		f.Remedy = "Fix the error, then run this command again."
	}
	return f
}

// one reads an object that has to be there. The finding is nil if it is.
func one[T any](ctx context.Context, c Config, what, permission string, missing Finding, call func(context.Context) (T, error)) (T, *Finding) {
	object, err := read(ctx, c, call)
	switch {
	case err == nil:
		return object, nil
	case apierrors.IsNotFound(err):
		return object, &missing
	}
	f := c.unread(what, permission, err)
	return object, &f
}
