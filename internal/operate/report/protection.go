package report

import (
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/format"
)

// addProtection says what admission does for an ExternalEtcd. It needs the overrides. The condition Protected is also True if
// admission only warns, counts pods or skips some objects, so only the full protection is Good.
func (c *Summary) addProtection(e *v1alpha1.ExternalEtcd) {
	condition := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.ConditionProtected)
	if condition == nil {
		return
	}
	label, what := "Protected", "StatefulSet "+e.Spec.StatefulSetRef.Name
	switch {
	case condition.Status != metav1.ConditionTrue:
		c.Protected, c.gap = State{Warn, notProtected}, notProtected
		return
	case condition.Reason == v1alpha1.ReasonOnlyWarning:
		c.gap = notProtected + " (warnings only)"
		c.Protected, c.protection = State{Warn, c.gap}, "Nothing. "+condition.Message
		return
	case condition.Reason == v1alpha1.ReasonPodsCounted:
		c.gap = "Protected only by counting pods"
		label, what = c.gap, what+", only by counting pods"
	}
	if len(c.Overrides) > 0 {
		except := ", except for " + format.Count(len(c.Overrides), "override", "overrides")
		label, what = label+except, what+except
	}
	c.Protected, c.protection = State{Warn, label}, what+". "+condition.Message
	if c.gap == "" && len(c.Overrides) == 0 && !c.isOutdated {
		c.Protected.Severity = Good
	}
}

const notProtected = "Not protected"

// ProtectionGap says in a few words that an ExternalEtcd is not protected, or not by its members. It is empty for other clusters.
func (c *Summary) ProtectionGap() string { return c.gap }
