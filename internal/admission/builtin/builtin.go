// Package builtin loads the rules that the binary embeds.
package builtin

import (
	"fmt"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/rules"
)

// Load returns the rules for Quorate's own kinds, followed by the rules for an Etcd's components.
func Load() (*cel.Catalogue, error) {
	catalogue, err := cel.Load(rules.FS, ".")
	if err != nil {
		return nil, fmt.Errorf("load the rules: %w", err)
	}
	components, err := cel.Load(rules.FS, rules.Components)
	if err != nil {
		return nil, fmt.Errorf("load the rules for components: %w", err)
	}
	catalogue.Rules = append(catalogue.Rules, components.Rules...)
	return catalogue, nil
}
