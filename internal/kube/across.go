package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/dial"
)

// Limits of a list across namespaces.
const (
	acrossPage = 100
	// maxWalked limits the weight of one namespace's objects, and so the time that they take. It is
	// that of about 3,500 Etcds.
	maxWalked = 256 << 20
	// maxKept limits what ListAcross returns, in bytes of JSON. One namespace can have maxListed of that.
	maxKept = 32 << 20
)

var errWalked = fmt.Errorf("%w: the namespace has too many or too large objects of this kind", dial.ErrTooLong)

// skipped has the namespaces that have exceeded their share of a list.
type skipped map[string]bool

// selector has the API server leave them out of the remaining pages. It is nil if there are none.
func (s skipped) selector() fields.Selector {
	var terms []fields.Selector
	for _, namespace := range slices.Sorted(maps.Keys(s)) {
		terms = append(terms, fields.OneTermNotEqualSelector("metadata.namespace", namespace))
	}
	if terms == nil {
		return nil
	}
	return fields.AndSelectors(terms...)
}

// Visitor receives the objects of Live.Walk, which arrive grouped by namespace.
type Visitor interface {
	// Visit returns an error to skip the rest of the object's namespace.
	Visit(namespace string, object map[string]any) error
	// Skipped names the first object of a namespace that was not visited to its end.
	Skipped(namespace, name string, why error)
}

// Walk visits the objects of a namespace, or of all if that is empty. It holds one page, of which it
// decodes one object at a time. An object that is too large ends the walk only for its namespace.
func (l *Live) Walk(ctx context.Context, resource, namespace string, visitor Visitor) error {
	skip, walked := skipped{}, map[string]int64{}
	for options := (metav1.ListOptions{Limit: acrossPage}); ; {
		page, err := l.page(ctx, resource, namespace, options)
		if err != nil {
			return err
		}
		for _, text := range page.Items {
			var id struct {
				Metadata struct{ Namespace, Name string }
			}
			if err := json.Unmarshal(text, &id); err != nil {
				return fmt.Errorf("decode one of the %s: %w", resource, err)
			}
			in, weight := id.Metadata.Namespace, Weight(text)
			var why error
			switch walked[in] += weight; {
			case skip[in]:
			case weight > maxObject:
				why = tooHeavy("the object", maxObject)
			case walked[in] > maxWalked:
				why = errWalked
			default:
				var object map[string]any
				if object, why = page.decode(text); why == nil {
					why = visitor.Visit(in, object)
				}
			}
			if why != nil {
				skip[in] = true
				options.FieldSelector = skip.selector().String()
				visitor.Skipped(in, id.Metadata.Name, why)
			}
		}
		if options.Continue = page.Metadata.Continue; options.Continue == "" {
			return nil
		}
	}
}

// SkippedError is the result of a list that is complete except for some namespaces.
type SkippedError struct{ Namespaces []string }

// Error implements error.
func (e *SkippedError) Error() string {
	return "the objects of this kind are too many or too large in these namespaces: " + conditions.List(e.Namespaces, 5)
}

// Skipped returns the namespaces of a *SkippedError, or any other error. It is for a caller that can
// go on without them.
func Skipped(err error) (namespaces []string, _ error) {
	if skipped, ok := errors.AsType[*SkippedError](err); ok {
		return skipped.Namespaces, nil
	}
	return nil, err
}

// ListAcross lists one of Quorate's kinds in the given namespaces, or in all if there are none. The items
// lack their labels, their managed fields and the annotations of others, so they can be patched but must
// not be updated. If a namespace exceeds its share, the list lacks it and the error is a *SkippedError.
func ListAcross(ctx context.Context, from client.Reader, list client.ObjectList, namespaces []string, options ...client.ListOption) error {
	if len(namespaces) == 0 {
		namespaces = []string{metav1.NamespaceAll}
	}
	all := collection{skip: skipped{}, walked: map[string]int64{}, kept: map[string]int{}}
	if err := meta.SetList(list, nil); err != nil {
		return err
	}
	for _, namespace := range namespaces {
		for next, isFirst := "", true; isFirst || next != ""; isFirst = false {
			page := list.DeepCopyObject().(client.ObjectList)
			position := &client.ListOptions{Namespace: namespace, Limit: acrossPage, Continue: next, FieldSelector: all.skip.selector()}
			if err := from.List(ctx, page, append(slices.Clip(options), position)...); err != nil {
				return err
			}
			if err := meta.EachListItemWithAlloc(page, all.add); err != nil {
				return err
			}
			next = page.GetContinue()
			list.SetResourceVersion(page.GetResourceVersion()) // The restore interlock detects a rewind by it.
		}
	}
	if err := meta.SetList(list, all.items); err != nil || len(all.skip) == 0 {
		return err
	}
	return &SkippedError{slices.Sorted(maps.Keys(all.skip))}
}

// collection has the items of ListAcross.
type collection struct {
	items  []runtime.Object
	skip   skipped
	walked map[string]int64
	kept   map[string]int
	total  int
}

func (c *collection) add(item runtime.Object) error {
	o := item.(client.Object)
	in := o.GetNamespace()
	if c.skip[in] {
		return nil
	}
	whole, err := json.Marshal(o)
	if err != nil {
		return err
	}
	o.SetLabels(nil)
	o.SetManagedFields(nil)
	var own map[string]string
	for key, value := range o.GetAnnotations() {
		if strings.HasPrefix(key, v1alpha1.Group+"/") {
			if own == nil {
				own = map[string]string{}
			}
			own[key] = value
		}
	}
	o.SetAnnotations(own)
	short, err := json.Marshal(o)
	c.items, c.total = append(c.items, o), c.total+len(short)
	c.kept[in] += len(short)
	if c.walked[in] += Weight(whole); c.walked[in] > maxWalked || c.kept[in] > maxListed {
		c.drop(in)
	}
	if c.total > maxKept {
		c.drop(slices.MaxFunc(slices.Sorted(maps.Keys(c.kept)), func(a, b string) int { return c.kept[a] - c.kept[b] }))
	}
	return err
}

func (c *collection) drop(namespace string) {
	c.items = slices.DeleteFunc(c.items, func(o runtime.Object) bool { return o.(client.Object).GetNamespace() == namespace })
	c.skip[namespace], c.total = true, c.total-c.kept[namespace]
	delete(c.kept, namespace)
}
