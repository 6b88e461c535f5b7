package suite

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/suite/casefile"
	"github.com/quorate/quorate/cel/suite/standin"
)

// live binds what a case says of the live world. A name that the case leaves out
// does not exist: null, or an empty list.
func (b *bench) live(c *casefile.Case, r *cel.Request) (map[string]any, error) {
	reads := b.readsOf(r.Resource)
	var problems []error
	for _, name := range slices.Sorted(maps.Keys(c.Live)) {
		if _, ok := reads[name]; !ok {
			problems = append(problems, c.Source.Errorf(c.Source.At("live", name),
				"live.%s: no rule for %s declares this variable", name, r.Resource))
		}
	}
	targets, _ := b.engine.LiveReads(r) // what cannot be named ends its rule in an error
	live := map[string]any{}
	for _, name := range slices.Sorted(maps.Keys(reads)) {
		value, err := b.liveValue(c, name, reads[name], targets[name].Name)
		live[name] = value
		problems = append(problems, err)
	}
	return live, errors.Join(problems...)
}

// readsOf lists the live reads of all rules of a resource; a name means the same
// in each.
func (b *bench) readsOf(resource string) map[string]cel.LiveRead {
	reads := map[string]cel.LiveRead{}
	for _, rule := range b.folder.Catalogue.Rules {
		if slices.Contains(rule.AppliesTo(), resource) {
			maps.Copy(reads, rule.Live)
		}
	}
	return reads
}

func (b *bench) liveValue(c *casefile.Case, name string, read cel.LiveRead, objectName string) (any, error) {
	k, err := b.folder.kind(read.Resource)
	if err != nil {
		return nil, c.Source.Errorf(c.Source.At("live", name), "live.%s: %v", name, err)
	}
	if read.Name == "" {
		return b.liveList(c, k, name)
	}
	object, ok := c.Live[name].(map[string]any)
	if c.Live[name] != nil && !ok {
		return nil, c.Source.Errorf(c.Source.At("live", name), "live.%s: must be an object", name)
	}
	if object == nil {
		return nil, nil
	}
	object = storedObject(k, c, object, liveName(objectName, 0))
	return object, errors.Join(liveFaults(k, c, object, "live", name)...)
}

func (b *bench) liveList(c *casefile.Case, k *standin.Kind, name string) (any, error) {
	items, ok := c.Live[name].([]any)
	if c.Live[name] != nil && !ok {
		return nil, c.Source.Errorf(c.Source.At("live", name), "live.%s: must be a list", name)
	}
	list := make([]any, 0, len(items))
	var problems []error
	for i, item := range items {
		object, ok := item.(map[string]any)
		if !ok {
			problems = append(problems, c.Source.Errorf(c.Source.At("live", name, fmt.Sprint(i)), "live.%s[%d]: must be an object", name, i))
			continue
		}
		object = storedObject(k, c, object, liveName("", i))
		list = append(list, object)
		problems = append(problems, liveFaults(k, c, object, "live", name, fmt.Sprint(i))...)
	}
	return list, errors.Join(problems...)
}

// storedObject completes an object that the cluster of a case has.
func storedObject(k *standin.Kind, c *casefile.Case, object map[string]any, name string) map[string]any {
	if object = k.Complete(object, name, c.Raw); !c.Raw {
		k.SetServerMetadata(&cel.Request{OldObject: object, Now: cmp.Or(c.Now, casefile.DefaultNow)})
	}
	return object
}

func liveFaults(k *standin.Kind, c *casefile.Case, object map[string]any, at ...string) []error {
	var problems []error
	for _, f := range k.Check(object, nil, c.Raw) {
		problems = append(problems, c.Source.Errorf(c.Source.At(append(slices.Clone(at), f.Path...)...), "%s: %s", casefile.Joined(at), f.Problem))
	}
	return problems
}

func liveName(name string, i int) string {
	if name != "" {
		return name
	}
	return fmt.Sprintf("%s-%d", casefile.SampleName, i)
}
