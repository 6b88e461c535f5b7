package diff

import "strings"

// Registry is where the API server keeps its objects in etcd.
const Registry = "/registry/"

// OpenShiftPrefixes take the place of Registry in OpenShift, which has an API server for its own kinds.
var OpenShiftPrefixes = []string{"/kubernetes.io/", "/openshift.io/"}

// Object is what a key of the API server stands for.
type Object struct{ Kind, Namespace, Name string }

// renamed are the kinds that the API server keeps under another name than the one by
// which they are asked for.
var renamed = map[string]string{"minions": "nodes", "controllers": "replicationcontrollers"}

// bookkeeping are the API server's own records, which are no Objects.
var bookkeeping = map[string]bool{"health": true, "masterleases": true, "peerserverleases": true, "ranges": true}

// ParseKey reads /registry/[group/]resource/[namespace/]name; a group has a dot in it,
// and those of Kubernetes' first kinds are left out. ok is false for what is no Object.
func ParseKey(key string) (o Object, ok bool) {
	rest, ok := strings.CutPrefix(key, Registry)
	if !ok {
		return Object{}, false
	}
	parts := strings.Split(rest, "/")
	o.Kind, parts = parts[0], parts[1:]
	switch {
	case bookkeeping[o.Kind]:
		return Object{}, false
	case o.Kind == "services" && len(parts) == 3: // specs or endpoints comes in between
		if parts[0] == "endpoints" {
			o.Kind = "endpoints"
		}
		parts = parts[1:]
	case strings.Contains(o.Kind, ".") && len(parts) > 1:
		o.Kind, parts = parts[0]+"."+o.Kind, parts[1:]
	case renamed[o.Kind] != "":
		o.Kind = renamed[o.Kind]
	}
	switch len(parts) {
	case 1:
		o.Name = parts[0]
	case 2:
		o.Namespace, o.Name = parts[0], parts[1]
	default:
		return Object{}, false
	}
	return o, o.Name != ""
}
