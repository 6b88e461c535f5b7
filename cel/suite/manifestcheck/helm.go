package manifestcheck

import (
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/cel/yamlfile"
)

// helmSource is what helm template prints before each document.
var helmSource = regexp.MustCompile(`^# Source: (\S.*?)\s*$`)

// ByTemplate splits the output of helm template into an input for each template, whose lines are those of
// the template after rendering. Other documents stay where they are.
func (in Input) ByTemplate() []Input {
	lines := strings.SplitAfter(yamlfile.Text(in.Data), "\n")
	all, current, indexOf := []Input{{Name: in.Name}}, 0, map[string]int{}
	for i, line := range lines {
		match := helmSource.FindStringSubmatch(line)
		if strings.HasPrefix(line, "---") {
			current = 0
		}
		if match != nil && i > 0 && strings.TrimSpace(lines[i-1]) == "---" {
			if current = indexOf[match[1]]; current == 0 {
				all, current, indexOf[match[1]] = append(all, Input{Name: match[1]}), len(all), len(all)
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
	if len(all) == 1 {
		return []Input{in}
	}
	all = slices.DeleteFunc(all, func(part Input) bool { // A template can render to nothing.
		documents, problem := part.documents()
		return problem == nil && len(documents) == 0
	})
	if len(all) == 0 {
		return []Input{in}
	}
	return all
}

// documents leaves out the lines "Pulled: ..." and "Digest: ...", which Helm 4 prints before the manifests of a chart from a registry.
func (in Input) documents() ([]*yaml.Node, *yamlfile.SourceError) {
	all, problem := yamlfile.Documents(in.Name, in.Data)
	return slices.DeleteFunc(all, func(n *yaml.Node) bool {
		return len(n.Content) == 4 && !yamlfile.Field(n, "Pulled").IsZero() && !yamlfile.Field(n, "Digest").IsZero()
	}), problem
}
