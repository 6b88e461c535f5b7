package expr

import (
	"regexp"
	"slices"
	"strings"
)

// Variables holds a rule's variables.
const Variables = "variables"

// reference is one occurrence of variables.NAME in an expression. Its offsets count code points.
type reference struct {
	// Name is empty if the word variables is used in another way.
	Name              string
	Start, nameOffset int
}

var (
	selectedName = regexp.MustCompile(`^(\s*\.\s*)(\w+)(\s*\))?`)
	presenceTest = regexp.MustCompile(`\bhas\s*\(\s*$`)
)

// References lists the variables that an expression reads, in reading order.
func References(expression string) (all []reference) {
	if !strings.Contains(expression, Variables) {
		return nil
	}
	idents, _ := Uses(expression) // Compiling the expression reports a syntax error.
	source := []rune(expression)
	for _, u := range idents {
		if strings.TrimPrefix(u.name, ".") != Variables || !u.free() {
			continue
		}
		found, end := reference{Start: u.offset}, u.offset+len(Variables)
		match := selectedName.FindStringSubmatch(string(source[end:]))
		isPresenceTest := match != nil && match[3] != "" && presenceTest.MatchString(string(source[:u.offset]))
		if match != nil && u.name == Variables && !isPresenceTest {
			found.Name, found.nameOffset = match[2], end+len(match[1])
		}
		all = append(all, found)
	}
	return all
}

// variableOrText matches variables.NAME, and before it what can contain that text: raw strings, other strings, comments and fields.
var variableOrText = regexp.MustCompile(`(?s)\b[bB]?[rR](?:'''.*?'''|""".*?"""|'[^']*'|"[^"]*")|` +
	`'''(?:\\.|.)*?'''|"""(?:\\.|.)*?"""|'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*"|//[^\n]*|\.\??\s*\w+|\bvariables\s*\.\s*(\w+)`)

// VariableNames returns the names in References without parsing the expression. It has too many if a loop's variable is called variables.
func VariableNames(expression string) (names []string) {
	if !strings.Contains(expression, Variables) {
		return nil
	}
	for _, match := range variableOrText.FindAllStringSubmatch(expression, -1) {
		if match[1] != "" {
			names = append(names, match[1])
		}
	}
	return names
}

// PrefixVariables puts a prefix before the name of each variable that an expression reads.
func PrefixVariables(expression, prefix string) string {
	source := []rune(expression)
	for _, found := range slices.Backward(References(expression)) {
		if found.Name != "" {
			source = slices.Insert(source, found.nameOffset, []rune(prefix)...)
		}
	}
	return string(source)
}
