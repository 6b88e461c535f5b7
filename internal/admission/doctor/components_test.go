package doctor

import (
	"strings"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"

	"github.com/quorate/quorate/internal/admission/components"
)

func TestComponentProtectionThatIsNotInForce(t *testing.T) {
	const name = "components.quorate.dev"
	matches, err := components.LoadMatches(DefaultNames().Controller())
	if err != nil {
		t.Fatal(err)
	}
	m := matches[name]
	for want, webhook := range map[string]admissionregistrationv1.ValidatingWebhook{
		"is Off":                  {Name: "gate.quorate.dev"},
		"does not have the rules": {Name: name},
		"deletions of Nodes":      {Name: name, Rules: m.Rules, ObjectSelector: m.ObjectSelector, MatchConditions: m.MatchConditions},
		"is set to Warn":          {Name: name, Rules: m.Rules, ObjectSelector: m.ObjectSelector, MatchConditions: m.MatchConditions, FailurePolicy: new(admissionregistrationv1.Ignore)},
	} {
		if got := judgeComponents([]admissionregistrationv1.ValidatingWebhook{webhook}, matches); got.State != Warning || !strings.Contains(got.Seen, want) {
			t.Errorf("got %+v, want a warning that says %q", got, want)
		}
	}
}
