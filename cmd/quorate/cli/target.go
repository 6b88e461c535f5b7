package cli

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/pflag"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

// ParseTime reads the value of a flag, such as --time, as a time in the past, or as how long ago that was. It returns the time in UTC
// and in whole seconds, or a usage error.
func ParseTime(flag, value string, now time.Time) (time.Time, error) {
	if ago, err := time.ParseDuration(value); err == nil && ago > 0 {
		return now.Add(-ago).UTC().Truncate(time.Second), nil
	}
	t, err := time.Parse(time.RFC3339, value)
	if err == nil && t.After(now) {
		return time.Time{}, UsageError(fmt.Errorf("%s %s is in the future: it is %s now. Check the time zone", flag, value, now.In(t.Location()).Format(time.RFC3339)))
	}
	if err == nil {
		return t.UTC().Truncate(time.Second), nil
	}
	for _, layout := range []string{"2006-01-02T15:04:05", time.DateTime} {
		if t, err := time.Parse(layout, value); err == nil {
			return time.Time{}, UsageError(fmt.Errorf("%s %s has no time zone. Write %s for UTC, or add an offset such as +01:00", flag, value, t.Format(time.RFC3339)))
		}
	}
	return time.Time{}, UsageError(fmt.Errorf("%s %q is neither a time in RFC 3339 format, such as 2030-01-02T15:04:05Z, "+
		"nor how long ago that was, such as 20m or 1h30m", flag, value))
}

// TargetFlags are --time, --revision and --latest.
type TargetFlags struct {
	flags    *pflag.FlagSet
	time     string
	revision int64
	latest   bool
}

// AddFlags defines the flags.
func (f *TargetFlags) AddFlags(flags *pflag.FlagSet) {
	f.flags = flags
	flags.StringVar(&f.time, "time", "",
		"Restore the state at a time, such as 2030-01-02T15:04:05Z, or 20m for twenty minutes ago. Requires a continuous backup.")
	flags.Int64Var(&f.revision, "revision", 0,
		"Restore the state at an etcd revision, from a continuous backup or from the history inside a snapshot.")
	flags.BoolVar(&f.latest, "latest", false,
		"Restore the newest state in the object store, including the changes that a continuous backup has recorded.")
}

// Target returns what the flags select, or nil if none is set. An empty value is an error, so that an unset
// variable in a script does not restore something else.
func (f *TargetFlags) Target(now time.Time) (*v1alpha1.RestoreTarget, error) {
	switch hasTime, hasRevision := f.flags.Changed("time"), f.flags.Changed("revision"); {
	case hasTime && hasRevision, f.latest && (hasTime || hasRevision):
		return nil, UsageError(errors.New("use only one of --time, --revision and --latest"))
	case hasTime:
		t, err := ParseTime("--time", f.time, now)
		if err != nil {
			return nil, err
		}
		return &v1alpha1.RestoreTarget{Time: &metav1.Time{Time: t}}, nil
	case hasRevision && f.revision < 1:
		return nil, UsageError(errors.New("--revision must be at least 1"))
	case hasRevision, f.latest:
		return &v1alpha1.RestoreTarget{Revision: f.revision, Latest: f.latest}, nil
	}
	return nil, nil
}
