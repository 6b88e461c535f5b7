package cel

import (
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"sync"

	celgo "github.com/google/cel-go/cel"

	"github.com/quorate/quorate/cel/yamlfile"
)

// Shared is the file that a folder's policy.yaml names under shared. A rule that reads one of its variables gets all of them
// before its own, and their live reads. They are compiled once for the folder, and evaluated at most once for a verdict.
type Shared struct {
	Live      map[string]LiveRead `json:"live,omitempty"`
	Variables []Variable          `json:"variables"`

	// File is where the variables were read from.
	File string `json:"-"`

	compiled func() ([]*gateVariable, error)
}

func loadShared(fsys fs.FS, file string) (*Shared, error) {
	data, err := fs.ReadFile(fsys, file)
	if err != nil {
		return nil, fmt.Errorf("read the shared variables: %w", err)
	}
	s := &Shared{File: file}
	s.compiled = sync.OnceValues(func() ([]*gateVariable, error) {
		variables, err := (&Rule{Live: s.Live, Variables: s.Variables}).compileVariables()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", s.File, err)
		}
		return variables, nil
	})
	return s, yamlfile.DecodeStrict(file, data, s)
}

// addTo leaves a rule alone that reads neither a shared variable nor cluster, because the live reads would bind it to the webhook.
func (s *Shared) addTo(r *Rule) error {
	merged := Rule{Variables: slices.Concat(s.Variables, r.Variables)}
	used := merged.VariablesOf(r.Expression, r.MessageExpression)
	if (len(used) == 0 || !slices.Contains(s.Variables, used[0])) && !r.Mentions(ClusterVar) {
		return nil
	}
	if len(r.Live) > 0 || r.Path != "" {
		return &yamlfile.SourceError{File: r.File, Problem: "a rule that reads the variables of " + s.File + " cannot set live or path"}
	}
	r.Shared, r.Variables, r.Live = s, merged.Variables, maps.Clone(s.Live)
	return nil
}

// SharedCount returns how many of the rule's variables are shared. They come first.
func (r *Rule) SharedCount() int {
	if r.Shared == nil {
		return 0
	}
	return len(r.Shared.Variables)
}

// compiledShared returns the shared variables with which a rule begins, as far as they need no further compilation.
// A mutant has changed one of them. The later ones keep their programs if its type stays, but must not share their values.
func (r *Rule) compiledShared(env *celgo.Env) ([]*gateVariable, error) {
	if r.Shared == nil {
		return nil, nil
	}
	original, err := r.Shared.compiled()
	changed := 0
	for changed < len(original) && r.Variables[changed] == r.Shared.Variables[changed] {
		changed++
	}
	compiled := slices.Clone(original[:changed])
	if changed == len(original) {
		return compiled, err
	}
	if compiled, err = r.compileNextVariable(env, compiled); err != nil ||
		!compiled[changed].valueType.IsExactType(original[changed].valueType) {
		return compiled, err
	}
	for i := changed + 1; i < len(original) && r.Variables[i] == r.Shared.Variables[i]; i++ {
		compiled = append(compiled, new(*original[i]))
	}
	return compiled, nil
}
