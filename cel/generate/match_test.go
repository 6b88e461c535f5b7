package generate_test

import (
	"testing"
	"testing/fstest"

	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/generate"
)

func TestBuiltInWebhookMatch(t *testing.T) {
	c, err := cel.Load(fstest.MapFS{
		"policy.yaml": {Data: []byte("match: {labels: {app: shop, shard: '*'}, conditions: [{name: always, expression: 'true'}],\n" +
			"  resources: {v1/nodes: {conditions: [{name: never, expression: 'false'}]}}}")},
		"a.yaml": {Data: []byte("{id: a, resources: [v1/pods, v1/nodes], operations: [DELETE], layers: [webhook], live: {all: {resource: v1/pods}}, expression: 'live.all == []'}")},
		"b.yaml": {Data: []byte("{id: b, resource: v1/pods, operations: [UPDATE], layers: [webhook], expression: self.spec == oldSelf.spec}")},
		"c.yaml": {Data: []byte("{id: c, resource: apps/v1/statefulsets, operations: [UPDATE], subresources: [scale], layers: [webhook], expression: 'false'}")},
		"d.yaml": {Data: []byte("{id: d, resource: v1/services, layers: [vap], expression: 'false'}")},
		"e.yaml": {Data: []byte("{id: e, resource: widgets, layers: [webhook], expression: 'false'}")},
	}, ".")
	if err != nil {
		t.Fatal(err)
	}
	const common = `matchConditions:
- expression: "true"
  name: always
- expression: request.userInfo.username != 'robot'
  name: not-the-controller
`
	for target, want := range map[generate.WebhookTarget]string{
		{}: common + `- expression: |-
    request.resource.resource in ['pods'] && request.operation in ['DELETE']
    || request.resource.resource in ['pods'] && request.operation in ['UPDATE'] && request.?subResource.orValue('') == '' && !(
    object.spec == oldObject.spec
    )
  name: a-rule-could-object
objectSelector: {matchLabels: {app: shop}, matchExpressions: [{key: shard, operator: Exists}]}
rules: [{apiGroups: [""], apiVersions: [v1], operations: [DELETE, UPDATE], resources: [pods], scope: Namespaced}]`,
		{Resource: "v1/nodes"}: `matchConditions:
- {name: always, expression: "true"}
- {name: never, expression: "false"}
- {name: not-the-controller, expression: request.userInfo.username != 'robot'}
- {name: a-rule-could-object, expression: "request.resource.resource in ['nodes'] && request.operation in ['DELETE']"}
objectSelector: {}
rules: [{apiGroups: [""], apiVersions: [v1], operations: [DELETE], resources: [nodes], scope: Cluster}]`,
		{IsScale: true}: common + `- expression: sets.contains(oldObject.?status.?selector.orValue('').split(','), ['app=shop'])
  name: selects-matching-pods
objectSelector: {}
rules: [{apiGroups: [apps], apiVersions: [v1], operations: [UPDATE], resources: [statefulsets/scale], scope: Namespaced}]`,
	} {
		match, err := generate.BuiltInWebhookMatch(c, target, "robot")
		if err != nil {
			t.Fatal(err)
		}
		var wanted generate.WebhookMatch
		if err := yaml.UnmarshalStrict([]byte(want), &wanted); err != nil {
			t.Fatal(err)
		}
		got, _ := yaml.Marshal(match)
		if text, _ := yaml.Marshal(wanted); string(got) != string(text) {
			t.Errorf("%+v: got\n%s\nwant\n%s", target, got, text)
		}
	}
}
