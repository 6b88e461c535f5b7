// Package startup reads from a pod's spec how the pod starts etcd. It knows only what the spec spells out: a script in an image or in a
// ConfigMap, a configuration file and the values of Secrets are not visible. It does no I/O.
package startup

import (
	"path"
	"regexp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
)

// Launcher is what starts etcd in a container.
type Launcher int

// The launchers.
const (
	// Script is a program that may change etcd's settings and its members in ways that are not visible.
	Script Launcher = iota
	// Direct means that etcd runs with the settings of the spec, and that nothing adds its member.
	Direct
	// Bitnami is the script of Bitnami's image, or of one derived from it, such as Milvus'. It adds the member of an empty volume to the
	// cluster. Where the chart sets initial-cluster-state, the script obeys it. Later versions ask the other pods instead.
	Bitnami
)

// Source is the part of a container that has a setting.
type Source string

// The sources. Each but InScript is the name of a container's field.
const (
	InCommand Source = "command"
	InArgs    Source = "args"
	InEnv     Source = "env"
	InScript  Source = "script"
)

// Setting is the value of one of etcd's flags, or of the variable that stands for it.
type Setting struct {
	// Value keeps each reference that cannot be resolved, such as $(SCHEME).
	Value  string
	Source Source
	// Index is the position of the value in the command or the args. IsSeparate is true if the flag's name is in the element before.
	Index      int
	IsSeparate bool
}

// IsResolved reports whether the whole value is visible.
func (s Setting) IsResolved() bool {
	return !strings.ContainsAny(s.Value, "$`")
}

// Start is how a pod starts etcd.
type Start struct {
	// Container runs etcd, and Index is its position among the pod's containers.
	Container corev1.Container
	Index     int
	Launcher  Launcher
	// Settings has the visible settings by the names of their flags, such as data-dir.
	Settings map[string]Setting
	// Variables has the container's environment. The value of one that is not visible is a reference to itself.
	Variables map[string]string
	// hasHidden is true if etcd may have more settings than the visible ones.
	hasHidden bool
	// expanded counts the bytes that references have added to all texts of the pod.
	expanded *int
}

// OfPod returns how a pod starts etcd.
func OfPod(pod *corev1.Pod) Start {
	return read(&pod.Spec, pod.Namespace, pod.Name)
}

// OfTemplate returns how a new pod of a StatefulSet would start etcd.
func OfTemplate(set *appsv1.StatefulSet, podName string) Start {
	return read(&set.Spec.Template.Spec, set.Namespace, podName)
}

func read(spec *corev1.PodSpec, namespace, name string) (best Start) {
	best.expanded = new(int)
	for i, container := range spec.Containers {
		s := Start{Container: container, Index: i, Settings: map[string]Setting{}, hasHidden: len(container.EnvFrom) > 0}
		s.expanded = best.expanded
		s.readEnvironment(namespace, name)
		s.readCommand()
		if i == 0 || s.likelihood() > best.likelihood() {
			best = s
		}
	}
	if _, ok := best.Settings["config-file"]; ok { // With a file, etcd ignores its flags and variables.
		best.Settings, best.Launcher = nil, Script
	}
	return best
}

// likelihood ranks a pod's containers by the signs that one runs etcd. A sidecar for backups has a data-dir too.
func (s Start) likelihood() (n int) {
	if s.has("listen-client-urls") || s.has("advertise-client-urls") {
		n += 4
	}
	if s.Container.Name == "etcd" {
		n += 2
	}
	if s.Launcher != Script || s.namedPort() != "" {
		n++
	}
	return n
}

func (s Start) has(flag string) bool {
	return s.Settings[flag].Value != ""
}

func (s *Start) readEnvironment(namespace, name string) {
	s.Variables = map[string]string{}
	fields := map[string]string{"metadata.name": name, "metadata.namespace": namespace}
	for _, variable := range s.Container.Env {
		value := s.expand(variable.Value)
		if from := variable.ValueFrom; from != nil {
			value = "$(" + variable.Name + ")"
			if from.FieldRef != nil && fields[from.FieldRef.FieldPath] != "" {
				value = fields[from.FieldRef.FieldPath]
			}
		}
		s.setVariable(variable.Name, value, InEnv)
	}
	if _, ok := s.Variables["HOSTNAME"]; !ok {
		s.Variables["HOSTNAME"] = name
	}
}

func (s *Start) setVariable(name, value string, source Source) {
	s.Variables[name] = value
	if flag, ok := strings.CutPrefix(name, "ETCD_"); ok {
		s.Settings[strings.ToLower(strings.ReplaceAll(flag, "_", "-"))] = Setting{Value: value, Source: source}
	}
}

// VariableOf returns the name of the variable that stands for a flag.
func VariableOf(flag string) string {
	return "ETCD_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

var reference = regexp.MustCompile(`\$\$|\$\([^)]+\)`)

// expand replaces $(NAME) as the kubelet does.
func (s Start) expand(text string) string {
	return s.replace(reference, text, func(found string) (string, bool) {
		if found == "$$" {
			return "$", true
		}
		value, ok := s.Variables[found[2:len(found)-1]]
		return value, ok
	})
}

// These limit what references can add to one text and to all texts of a pod, because each variable may repeat the others many times.
const maxExpansion, maxTotalExpansion = 8 << 10, 256 << 10

func (s Start) replace(pattern *regexp.Regexp, text string, lookUp func(string) (string, bool)) string {
	added := 0
	return pattern.ReplaceAllStringFunc(text, func(found string) string {
		value, ok := lookUp(found)
		if added += len(value); !ok || added > maxExpansion || *s.expanded > maxTotalExpansion {
			return found
		}
		*s.expanded += len(value)
		return value
	})
}

// upstreamImage matches the images whose default command is etcd itself.
var upstreamImage = regexp.MustCompile(`(^|/)(etcd-development|coreos)/etcd([:@]|$)`)

func (s *Start) readCommand() {
	var words []Setting
	for i, word := range s.Container.Command {
		words = append(words, Setting{Value: s.expand(word), Source: InCommand, Index: i})
	}
	for i, word := range s.Container.Args {
		words = append(words, Setting{Value: s.expand(word), Source: InArgs, Index: i})
	}
	script := slices.IndexFunc(words, func(w Setting) bool { return scriptOption.MatchString(w.Value) }) + 1
	switch {
	case len(words) > 0 && path.Base(words[0].Value) == "etcd", len(words) == 0 && upstreamImage.MatchString(s.Container.Image):
		s.Launcher = Direct
	case script > 1 && script < len(words) && strings.HasSuffix(words[0].Value, "sh"):
		s.readScript(words[script].Value)
		words = words[script+1:]
	}
	if s.Launcher == Script && s.has("on-k8s") {
		s.Launcher = Bitnami
	}
	s.readFlags(words)
}

// readFlags lets the last of several flags win, as etcd does.
func (s *Start) readFlags(words []Setting) {
	for i := 0; i < len(words); i++ {
		setting := words[i]
		if !strings.HasPrefix(setting.Value, "-") {
			s.hasHidden = s.hasHidden || !setting.IsResolved()
			continue
		}
		name, value, hasValue := strings.Cut(strings.TrimLeft(setting.Value, "-"), "=")
		switch {
		case hasValue:
			setting.Value = value
		case i+1 < len(words) && !strings.HasPrefix(words[i+1].Value, "-") && words[i+1].Value != "$@":
			i++
			setting = words[i]
			setting.IsSeparate = true
		default:
			setting.Value = "true"
		}
		s.Settings[name] = setting
	}
}
