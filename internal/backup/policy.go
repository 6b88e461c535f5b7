package backup

import (
	"cmp"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

// Policy says when snapshots are taken, and what is kept. The fields mean what they mean in a backup's spec.
type Policy struct {
	Schedule  string
	Retention int32
	// Keep is set by SetKeep.
	Keep           v1alpha1.KeepPolicy
	hasDefaultKeep bool
	// Continuous is nil unless every change is recorded.
	Continuous              *v1alpha1.ContinuousBackup
	LifecycleExpirationDays int32
	Compression             v1alpha1.Compression
}

// PolicyOf returns the policy of a backup resource.
func PolicyOf(b v1alpha1.Backup) Policy {
	spec := b.BackupSpec()
	p := Policy{
		Schedule: spec.Schedule, Retention: spec.Retention, Continuous: spec.Continuous.DeepCopy(),
		LifecycleExpirationDays: spec.LifecycleExpirationDays, Compression: spec.Compression,
	}
	p.SetKeep(spec.Keep)
	return p
}

// SetKeep takes what the user has chosen, or nil. A lifecycle rule gets no default, because the rule may be too short for it.
func (p *Policy) SetKeep(chosen *v1alpha1.KeepPolicy) {
	switch {
	case chosen != nil:
		p.Keep = *chosen
	case !p.Lifecycle().IsSet():
		p.Keep, p.hasDefaultKeep = v1alpha1.KeepPolicy{Daily: 7, Weekly: 4}, true
	}
}

// Compresses reports whether new snapshots are compressed.
func (p Policy) Compresses() bool { return p.Compression == v1alpha1.CompressionZstd }

// Interval returns how often recorded changes are uploaded.
func (p Policy) Interval() time.Duration {
	return orDefault(cmp.Or(p.Continuous, &v1alpha1.ContinuousBackup{}).Interval, v1alpha1.DefaultContinuousInterval)
}

// window needs Continuous.
func (p Policy) window() time.Duration {
	return orDefault(p.Continuous.Window, v1alpha1.DefaultContinuousWindow)
}

// Lifecycle returns the bucket's rule.
func (p Policy) Lifecycle() Lifecycle {
	return Lifecycle(time.Duration(p.LifecycleExpirationDays) * day)
}

func orDefault(d metav1.Duration, otherwise time.Duration) time.Duration {
	if d.Duration <= 0 {
		return otherwise
	}
	return d.Duration
}
