package console

import (
	"net/http"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestOverridesAndExceptionsAreListed(t *testing.T) {
	s, e := newShop(t), &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "carts"}}
	e.Status.Overrides = []v1alpha1.Override{
		{Kind: "Pod", Name: "carts-1", Annotation: v1alpha1.AnnotationSkipProtection, FieldManager: "<b>"},
	}
	rule := &v1alpha1.AdmissionRule{ObjectMeta: metav1.ObjectMeta{Name: "no-fridays"}}
	rule.Spec.Exceptions = []v1alpha1.RuleException{{Name: "launch", Expires: metav1.NewTime(now().Add(time.Hour)), Users: []string{"bob"}}}
	must(t, s.kube.Create(t.Context(), e))
	must(t, s.kube.Create(t.Context(), rule))
	const exception = "kubectl patch admissionrule no-fridays"
	s.send(asHTML, "/", nil, http.StatusOK, "1 override in force", "launch of AdmissionRule no-fridays", exception)
	s.send(asHTML, "/etcds/shop/carts", nil, http.StatusOK, "field manager &#34;&lt;b&gt;&#34;",
		"kubectl annotate -n shop pod/carts-1 quorate.dev/skip-protection-", exception)
}

func TestOnlyTheFullProtectionIsGreen(t *testing.T) {
	onNode := []v1alpha1.Override{{Kind: "Node", Name: "n1", Annotation: v1alpha1.AnnotationSkipProtection}}
	for _, c := range []struct {
		reason         string
		overrides      []v1alpha1.Override
		inList, onPage string
	}{
		{v1alpha1.ReasonProtected, nil, "milvus", `"state good">Protected<`},
		{v1alpha1.ReasonOverridden, onNode, "1 override in force", `"state warn">Protected, except for 1 override<`},
		{v1alpha1.ReasonOverridden, onNode, "1 override in force", "kubectl annotate node/n1 quorate.dev/skip-protection-"},
		{v1alpha1.ReasonOnlyWarning, nil, "Not protected (warnings only)", `"state warn">Not protected (warnings only)<`},
		{v1alpha1.ReasonPodsCounted, onNode, "Protected only by counting pods", "by counting pods, except for 1 override<"},
	} {
		s, e := newShop(t), &v1alpha1.ExternalEtcd{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "milvus"}}
		e.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionProtected, Status: metav1.ConditionTrue, Reason: c.reason}}
		e.Status.Overrides = c.overrides
		must(t, s.kube.Create(t.Context(), e))
		s.send(asHTML, "/", nil, http.StatusOK, c.inList)
		body, _ := s.send(asHTML, "/externaletcds/shop/milvus", nil, http.StatusOK, c.onPage)
		if isGreen := strings.Contains(body, `"state good">Protected`); isGreen != (c.reason == v1alpha1.ReasonProtected) {
			t.Errorf("with the reason %s, Protected is green: %t", c.reason, isGreen)
		}
	}
}
