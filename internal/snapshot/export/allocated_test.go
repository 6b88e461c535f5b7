package export

import (
	"fmt"
	"strings"
	"testing"
)

func TestAllocatedValuesAreReported(t *testing.T) {
	const named = "metadata: {name: x}, apiVersion: "
	const core = named + "v1, kind: "
	for _, c := range []struct{ key, stored, want string }{
		{"services/specs/shop/x", core + "Service, spec: {healthCheckNodePort: 30080, ports: [{port: 80}]}", "keeps its node ports"},
		{"services/specs/shop/x", core + "Service, spec: {selector: {nodePort: a}, ports: [{port: 80}]}", ""},
		{"minions/x", core + "Node, spec: {podCIDR: 192.0.2.0/24}", "keeps its pod CIDRs"},
		{"minions/x", core + "Node", ""},
		{"services/endpoints/shop/x", core + "Endpoints, subsets: [{addresses: [{ip: 192.0.2.1, targetRef: {kind: Pod}}]}]", "earlier pods"},
		{"services/endpoints/shop/x", core + "Endpoints, subsets: [{addresses: [{ip: 192.0.2.1}]}]", ""},
		{"endpointslices/shop/x", named + "discovery.k8s.io/v1, kind: EndpointSlice, endpoints: [{targetRef: {kind: Pod}}]", "earlier pods"},
		{"ipaddresses/x", named + "networking.k8s.io/v1, kind: IPAddress", "another Service"},
		{"namespaces/x", "apiVersion: v1, kind: Namespace, metadata: {name: x, annotations: {openshift.io/sa.scc.uid-range: 1/9}}", "user IDs"},
	} {
		options := Options{Names: []string{"x"}, Include: map[Category]bool{Generated: true}}
		result, objects := run(t, cluster(t, map[string]string{c.key: "{" + c.stored + "}"}), options)
		if len(objects) != 1 || !strings.Contains(fmt.Sprint(result.Warnings), c.want) || (len(result.Warnings) == 0) != (c.want == "") {
			t.Errorf("%s: got %d objects and the warnings %q, want %q", c.stored, len(objects), result.Warnings, c.want)
		}
	}
}
