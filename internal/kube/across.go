package kube

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"

	"github.com/quorate/quorate/internal/base/dial"
)

// Limits of a list across namespaces.
const (
	acrossPage = 100
	// maxWalked limits the weight of one namespace's objects, and so the time that they take. It is
	// that of about 3,500 Etcds.
	maxWalked = 256 << 20
)

var errWalked = fmt.Errorf("%w: the namespace has too many or too large objects of this kind", dial.ErrTooLong)

// skipped has the namespaces that have exceeded their share of a list.
type skipped map[string]bool

// selector has the API server leave them out of the remaining pages.
func (s skipped) selector() fields.Selector {
	var terms []fields.Selector
	for _, namespace := range slices.Sorted(maps.Keys(s)) {
		terms = append(terms, fields.OneTermNotEqualSelector("metadata.namespace", namespace))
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
