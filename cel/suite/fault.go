package suite

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// fault is a place in an object and what is wrong there.
type fault struct {
	path    []string
	problem string
	class   field.ErrorType
}

// The classes of faults that Kubernetes has no type for.
const (
	unknownField field.ErrorType = "UnknownField"
	tooCostly    field.ErrorType = "TooCostly"
)

// faultsIn converts the errors of a validation, whose order is random.
func faultsIn(errs field.ErrorList) (faults []fault) {
	for _, e := range errs {
		faults = append(faults, fault{splitPath(e.Field), strings.TrimPrefix(e.Error(), "<nil>: "), e.Type})
	}
	slices.SortFunc(faults, func(a, b fault) int { return strings.Compare(a.problem, b.problem) })
	return slices.CompactFunc(faults, func(a, b fault) bool { return a.problem == b.problem })
}

// ofClass returns a predicate for faults of these classes.
func ofClass(classes ...field.ErrorType) func(fault) bool {
	return func(f fault) bool { return slices.Contains(classes, f.class) }
}

// only returns a copy with the faults of these classes.
func only(faults []fault, classes ...field.ErrorType) []fault {
	return slices.DeleteFunc(slices.Clone(faults), func(f fault) bool { return !slices.Contains(classes, f.class) })
}

// blocksRules reports whether the API server evaluates no rule of the CRD after these faults.
func blocksRules(faults []fault) bool {
	return slices.ContainsFunc(faults, ofClass(unknownField, field.ErrorTypeNotSupported, field.ErrorTypeRequired,
		field.ErrorTypeTooLong, field.ErrorTypeTooMany, field.ErrorTypeTypeInvalid))
}

// fieldPath keeps the steps beside their text, because a key can contain dots.
type fieldPath struct {
	steps []string
	text  string
}

func (p fieldPath) child(name string) fieldPath {
	return fieldPath{append(slices.Clip(p.steps), name), strings.TrimPrefix(p.text+"."+name, ".")}
}

func (p fieldPath) index(i int) fieldPath {
	return fieldPath{append(slices.Clip(p.steps), strconv.Itoa(i)), fmt.Sprintf("%s[%d]", p.text, i)}
}
