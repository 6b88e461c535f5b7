package manifestfile

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Fault is a place in an object and what is wrong there.
type Fault struct {
	Path    []string
	Problem string
	Class   field.ErrorType
}

// The classes of faults that Kubernetes has no type for.
const (
	UnknownField field.ErrorType = "UnknownField"
	TooCostly    field.ErrorType = "TooCostly"
)

// FaultsIn converts the errors of a validation, whose order is random.
func FaultsIn(errs field.ErrorList) (faults []Fault) {
	isMistyped := map[string]bool{}
	for _, e := range errs {
		isMistyped[e.Field] = isMistyped[e.Field] || e.Type == field.ErrorTypeTypeInvalid
	}
	for _, e := range errs {
		if isMistyped[e.Field] && e.Type == field.ErrorTypeInvalid { // What is no time does not match the pattern of a time either.
			continue
		}
		if strings.Contains(e.Detail, "must be of type date-time") {
			e.Detail = "must be a time such as 2030-01-07T08:00:00+01:00"
		}
		faults = append(faults, Fault{SplitPath(e.Field), strings.TrimPrefix(e.Error(), "<nil>: "), e.Type})
	}
	slices.SortFunc(faults, func(a, b Fault) int { return strings.Compare(a.Problem, b.Problem) })
	return slices.CompactFunc(faults, func(a, b Fault) bool { return a.Problem == b.Problem })
}

// OfClass returns a predicate for faults of these classes.
func OfClass(classes ...field.ErrorType) func(Fault) bool {
	return func(f Fault) bool { return slices.Contains(classes, f.Class) }
}

// Only returns a copy with the faults of these classes.
func Only(faults []Fault, classes ...field.ErrorType) []Fault {
	return slices.DeleteFunc(slices.Clone(faults), func(f Fault) bool { return !slices.Contains(classes, f.Class) })
}

// BlocksRules reports whether the API server evaluates no rule of the CRD after these faults.
func BlocksRules(faults []Fault) bool {
	return slices.ContainsFunc(faults, OfClass(UnknownField, field.ErrorTypeNotSupported, field.ErrorTypeRequired,
		field.ErrorTypeTooLong, field.ErrorTypeTooMany, field.ErrorTypeTypeInvalid))
}

// FieldPath keeps the steps beside their text, because a key can contain dots.
type FieldPath struct {
	steps []string
	text  string
}

func (p FieldPath) Child(name string) FieldPath {
	return FieldPath{append(slices.Clip(p.steps), name), strings.TrimPrefix(p.text+"."+name, ".")}
}

func (p FieldPath) index(i int) FieldPath {
	return FieldPath{append(slices.Clip(p.steps), strconv.Itoa(i)), fmt.Sprintf("%s[%d]", p.text, i)}
}
