package operation

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestRecreatedOperationIsNotShownAsPending(t *testing.T) {
	p := play(t, func(p *played, _ time.Duration) { p.stages[0].set(shows(operationAt(v1alpha1.PhaseCompleted, "", ""))) })
	recreated := operationAt("", "", "")
	recreated.Annotations = map[string]string{v1alpha1.AnnotationResumes: "1"}
	p.stages[0].set(shows(recreated))
	if _, err := p.follow(t.Context()); err != nil || strings.Contains(p.text(), "Pending") {
		t.Errorf("%v after\n%s", err, p.text())
	}
}
