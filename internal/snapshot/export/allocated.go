package export

import (
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// warnOfAllocated covers the values that the cluster took from a pool, and may have given to another object since.
// They are kept, because something outside the object depends on each: a firewall, a route, or the owner of files.
func warnOfAllocated(l location, o *unstructured.Unstructured) []string {
	switch l.qualified() {
	case "services":
		if spec, _ := o.Object["spec"].(map[string]any); hasField(spec["ports"], "nodePort") || spec["healthCheckNodePort"] != nil {
			return []string{"the Service keeps its node ports, and is refused if one is in use; " +
				"remove nodePort and healthCheckNodePort to get new ones"}
		}
	case "ipaddresses":
		return []string{"the address may belong to another Service by now; leave the IPAddress out, because the API server creates it"}
	case "nodes":
		if text(o, "spec", "podCIDR") != "" {
			return []string{"the Node keeps its pod CIDRs, which another Node may have by now; remove podCIDR and podCIDRs to get new ones"}
		}
	case "endpoints", "endpointslices":
		if hasField(o.Object["subsets"], "targetRef") || hasField(o.Object["endpoints"], "targetRef") {
			return []string{"the endpoints keep the addresses of earlier pods, which other pods may have by now"}
		}
	case namespaces:
		if o.GetAnnotations()["openshift.io/sa.scc.uid-range"] != "" {
			return []string{"the Namespace keeps its range of user IDs, which OpenShift may have given to another namespace by now"}
		}
	}
	return nil
}

// hasField reports whether a field is set at any depth.
func hasField(value any, name string) bool {
	isInside := func(inner any) bool { return hasField(inner, name) }
	switch value := value.(type) {
	case []any:
		return slices.ContainsFunc(value, isInside)
	case map[string]any:
		return value[name] != nil || slices.ContainsFunc(slices.Collect(maps.Values(value)), isInside)
	}
	return false
}
