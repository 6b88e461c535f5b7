package export

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/client-go/kubernetes/scheme"
)

// Resources, as location.qualified returns them.
const (
	namespaces  = "namespaces"
	definitions = "customresourcedefinitions.apiextensions.k8s.io"
	apiServices = "apiservices.apiregistration.k8s.io"
)

// location is what an etcd key says about its object.
type location struct {
	key string
	// group is empty for built-in resources, whose keys do not have it.
	group, resource, namespace, name string
}

// storagePaths has the resources that are not stored under their own names.
var storagePaths = map[string]string{
	"controllers": "replicationcontrollers", "ingress": "ingresses", "minions": "nodes",
	"services/specs": "services", "services/endpoints": "endpoints",
}

// locate parses PREFIX/[GROUP/]RESOURCE/[NAMESPACE/]NAME. It reports false for a key that holds no object.
func locate(prefix, key string) (location, bool) {
	l := location{key: key}
	parts := strings.Split(strings.TrimPrefix(key, prefix), "/")
	switch {
	case len(parts) < 2:
		return l, false
	case slices.Contains([]string{"masterleases", "peerserverleases", "ranges"}, parts[0]):
		// The API servers keep their own addresses and their allocators here.
		return l, false
	case strings.Contains(parts[0], "."):
		l.group, l.resource, parts = parts[0], parts[1], parts[2:]
	case parts[0] == "services":
		l.resource, parts = "services/"+parts[1], parts[2:]
	default:
		l.resource, parts = parts[0], parts[1:]
	}
	if resource, ok := storagePaths[l.resource]; ok && l.group == "" {
		l.resource = resource
	}
	if len(parts) > 1 {
		l.namespace, parts = parts[0], parts[1:]
	}
	l.name = strings.Join(parts, "/")
	return l, true
}

func (l location) qualified() string {
	if l.group == "" {
		return l.resource
	}
	return l.resource + "." + l.group
}

func (l location) String() string {
	return l.qualified() + " " + strings.TrimPrefix(l.namespace+"/"+l.name, "/")
}

var shortNames = map[string]string{
	"cj": "cronjobs", "cm": "configmaps", "crd": definitions, "crds": definitions, "deploy": "deployments", "ds": "daemonsets",
	"ep": "endpoints", "hpa": "horizontalpodautoscalers", "ing": "ingresses", "limits": "limitranges", "netpol": "networkpolicies",
	"ns": namespaces, "pdb": "poddisruptionbudgets", "po": "pods", "pv": "persistentvolumes", "pvc": "persistentvolumeclaims",
	"quota": "resourcequotas", "rc": "replicationcontrollers", "rs": "replicasets", "sa": "serviceaccounts",
	"sc": "storageclasses", "sts": "statefulsets", "svc": "services",
}

// builtinNames returns the other names by which kubectl knows each built-in resource.
func builtinNames() map[string][]string {
	names := map[string][]string{}
	add := func(resource string, more ...string) {
		for _, name := range more {
			if !slices.Contains(names[resource], name) {
				names[resource] = append(names[resource], name)
			}
		}
	}
	for kind := range scheme.Scheme.AllKnownTypes() {
		plural, singular := meta.UnsafeGuessKindToResource(kind)
		add(plural.Resource, singular.Resource, singular.GroupResource().String(), plural.GroupResource().String())
	}
	for short, resource := range shortNames {
		add(resource, short)
	}
	for kind, group := range map[string]string{"route": "route", "deploymentconfig": "apps", "buildconfig": "build", "imagestream": "image", "template": "template"} {
		add(kind+"s", kind, kind+"."+group+".openshift.io", kind+"s."+group+".openshift.io")
	}
	add(definitions, "customresourcedefinition", "customresourcedefinition.apiextensions.k8s.io")
	add(apiServices, "apiservice", "apiservice.apiregistration.k8s.io")
	return names
}

// selection chooses objects by their keys alone, so that an object outside it need not be readable.
type selection struct {
	namespaces, kinds, names choice
}

// choice is a list of values, and whether each has selected an object. An empty one matches everything.
type choice map[string]bool

func newSelection(o Options) selection {
	s := selection{choice{}, choice{}, choice{}}
	for _, namespace := range o.Namespaces {
		s.namespaces[namespace] = false
	}
	for _, kind := range o.Kinds {
		s.kinds[strings.ToLower(kind)] = false
	}
	for _, name := range o.Names {
		s.names[name] = false
	}
	return s
}

func (s selection) matches(l location, otherNames []string) bool {
	namespace := l.namespace
	if l.qualified() == namespaces {
		namespace = l.name
	}
	kinds := append([]string{l.resource, l.qualified()}, otherNames...)
	if !s.namespaces.has(namespace) || !s.kinds.has(kinds...) || !s.names.has(l.name) {
		return false
	}
	s.namespaces.mark(namespace)
	s.kinds.mark(kinds...)
	s.names.mark(l.name)
	return true
}

func (c choice) has(values ...string) bool {
	return len(c) == 0 || slices.ContainsFunc(values, func(v string) bool { _, ok := c[v]; return ok })
}

func (c choice) mark(values ...string) {
	for _, v := range values {
		if _, ok := c[v]; ok {
			c[v] = true
		}
	}
}

func (s selection) unmatched() (values []string) {
	for what, c := range map[string]choice{"namespace": s.namespaces, "kind": s.kinds, "name": s.names} {
		for value, matched := range c {
			if !matched {
				values = append(values, fmt.Sprintf("%s %q", what, value))
			}
		}
	}
	slices.Sort(values)
	return values
}
