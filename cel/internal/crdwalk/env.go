package crdwalk

import (
	"fmt"

	celgo "github.com/google/cel-go/cel"
	schemacel "k8s.io/apiextensions-apiserver/pkg/apiserver/schema/cel"
	"k8s.io/apimachinery/pkg/util/version"
	apiservercel "k8s.io/apiserver/pkg/cel"
	"k8s.io/apiserver/pkg/cel/environment"

	"github.com/quorate/quorate/cel/internal/expr"
)

func referencesOldSelf(checked *celgo.Ast) bool {
	for _, reference := range checked.NativeRep().ReferenceMap() {
		if reference.Name == schemacel.OldScopedVarName {
			return true
		}
	}
	return false
}

// env gives the environment that the API server compiles the node's rules in.
func (c *nodeCompiler) env(optional bool) (*celgo.Env, error) {
	if optional {
		c.optionalOnce.Do(func() { c.optional, c.envErr = c.newEnv(true) })
		return c.optional, c.envErr
	}
	c.envOnce.Do(func() { c.typed, c.envErr = c.newEnv(false) })
	return c.typed, c.envErr
}

func (c *nodeCompiler) newEnv(optional bool) (*celgo.Env, error) {
	if c.declType == nil {
		return nil, fmt.Errorf("compile rules at %q: this schema node is not accessible to CEL", c.path)
	}
	self := c.declType.MaybeAssignTypeName("selfType")
	oldSelf := self.CelType()
	if optional {
		oldSelf = celgo.OptionalType(oldSelf)
	}
	set, err := expr.BaseEnvSet().Extend(environment.VersionedOptions{
		IntroducedVersion: version.MajorMinor(1, 0),
		EnvOptions: []celgo.EnvOption{
			celgo.Variable(schemacel.ScopedVarName, self.CelType()),
			celgo.Variable(schemacel.OldScopedVarName, oldSelf),
		},
		DeclTypes: []*apiservercel.DeclType{self},
	})
	if err != nil {
		return nil, fmt.Errorf("create CEL environment for %q: %w", c.path, err)
	}
	return set.StoredExpressionsEnv(), nil
}
