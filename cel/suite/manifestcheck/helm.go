package manifestcheck

import (
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/cel/yamlfile"
)

// helmSource is what helm template prints before each document.
var helmSource = regexp.MustCompile(`^# Source: (\S.*?)\s*$`)

// ByTemplate splits the output of helm template into an input for each template, whose lines are those of
// the template after rendering. Other documents stay where they are.
func (in Input) ByTemplate() []Input {
	lines := strings.SplitAfter(yamlfile.Text(in.Data), "\n")
	all, current := []Input{{Name: in.Name}}, 0
	for i, line := range lines {
		match := helmSource.FindStringSubmatch(line)
		if strings.HasPrefix(line, "---") {
			current = 0
		}
		if match != nil && i > 0 && strings.TrimSpace(lines[i-1]) == "---" {
			if current = slices.IndexFunc(all, func(other Input) bool { return other.Name == match[1] }); current < 0 {
				all, current = append(all, Input{Name: match[1]}), len(all)
			} else {
				all[current].Data = append(all[current].Data, "---\n"...)
			}
		} else {
			all[current].Data = append(all[current].Data, line...)
		}
		if current > 0 {
			all[0].Data = append(all[0].Data, '\n')
		}
	}
	all = slices.DeleteFunc(all, func(part Input) bool { // A template can render to nothing.
		documents, problem := yamlfile.Documents(part.Name, part.Data)
		return problem == nil && len(documents) == 0
	})
	if len(all) == 0 {
		return []Input{in}
	}
	return all
}
