package cel_test

import (
	"testing"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/lint"
	"github.com/quorate/quorate/internal/testing/ruletest"
)

func TestRealRulesCompile(t *testing.T) {
	c, crds := ruletest.RealRules(t)
	if err := lint.Validate(c); err != nil {
		t.Error(err)
	}
	if _, err := cel.New(c, crds); err != nil {
		t.Error(err)
	}
}
