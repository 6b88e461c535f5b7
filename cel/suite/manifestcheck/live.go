package manifestcheck

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/google/cel-go/common/types"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/resources"
	"github.com/quorate/quorate/cel/suite/manifestfile"
)

// liveObjects has the objects of each resource that a rule has read, by namespace and in the order of their names.
type liveObjects struct {
	// mutex also protects the checker's library, because the engine makes several reads at once.
	mutex      sync.Mutex
	byResource map[schema.GroupResource]map[string][]liveObject
}

type liveObject struct {
	name   string
	object map[string]any
}

// readLive returns the objects that exist once the inputs are applied. An input replaces an old object, and that replaces one among
// the rules. An object that a cluster would refuse does not exist.
func (c *checker) readLive(resource schema.GroupResource) map[string][]liveObject {
	var old []manifestfile.Manifest
	for _, manifests := range c.existing {
		if !c.Prune {
			old = append(old, manifests[len(manifests)-1])
		}
	}
	found := map[objectKey]liveObject{}
	for _, m := range slices.Concat(c.given, old, c.inputs) {
		k, err := c.library.Resolve(m)
		if err != nil || k.Resource.GroupResource() != resource {
			continue
		}
		if written, err := m.Object(); err == nil {
			if object, faults := k.Admit(k.CompleteIn(written, c.Namespace), nil, cel.Main); len(faults) == 0 {
				stored := &cel.Request{Object: object, OldObject: object, Now: c.Now}
				k.SetServerMetadata(stored)
				found[objectKey{namespace: stored.Namespace, name: stored.Name}] = liveObject{stored.Name, object}
			}
		}
	}
	byNamespace := map[string][]liveObject{}
	for _, key := range slices.SortedFunc(maps.Keys(found), func(a, b objectKey) int { return strings.Compare(a.name, b.name) }) {
		byNamespace[key.namespace] = append(byNamespace[key.namespace], found[key])
	}
	return byNamespace
}

// manifestCluster answers the reads of one request from the manifests, as if the subject were applied last.
type manifestCluster struct {
	*checker
	subject *subject
	// group is that of the custom resources that rules name.
	group string
	// hidesStatus makes each read of a status an error.
	hidesStatus bool
	wasRead     bool
}

// Read implements cel.ClusterReader.
func (m *manifestCluster) Read(target cel.LiveTarget) (any, error) {
	selector, err := labels.Parse(target.Selector)
	if err != nil {
		return nil, err
	}
	resource, request := resources.Resolve(target.Resource, schema.GroupVersion{Group: m.group}).GroupResource(), m.subject.request
	isOwnResource := resource == m.subject.of.Resource.GroupResource()
	list := []any{}
	add := func(o liveObject) {
		if (target.Name == "" || o.name == target.Name) &&
			(selector.Empty() || selector.Matches(labels.Set((&unstructured.Unstructured{Object: o.object}).GetLabels()))) {
			list = append(list, withStatusHidden(o.object, m.hidesStatus))
		}
	}
	for _, o := range m.objectsOf(resource, target.Namespace) {
		if !isOwnResource || o.name != request.Name {
			add(o)
		}
	}
	if isOwnResource && request.OldObject != nil {
		add(liveObject{request.Name, request.OldObject})
	}
	if target.Name != "" {
		return append(list, nil)[0], nil
	}
	return list, nil
}

func (m *manifestCluster) objectsOf(resource schema.GroupResource, namespace string) []liveObject {
	m.live.mutex.Lock()
	defer m.live.mutex.Unlock()
	m.wasRead = true
	if m.live.byResource[resource] == nil {
		m.live.byResource[resource] = m.readLive(resource)
	}
	return m.live.byResource[resource][namespace]
}

// NamespaceLabels implements cel.ClusterReader. Each request has its labels already.
func (*manifestCluster) NamespaceLabels(string) (map[string]string, error) {
	return nil, cel.ErrNoCluster
}

func withStatusHidden(object map[string]any, isHidden bool) map[string]any {
	if isHidden && object != nil {
		object = maps.Clone(object)
		object["status"] = types.NewErr("the status is not known")
	}
	return object
}

// isViolatedWithAnyStatus reports whether a request violates a rule whatever the unknown statuses are. It relies on the operators
// && and ||, which ignore an error in one operand if the other decides.
func isViolatedWithAnyStatus(ctx context.Context, rule *cel.UserRule, r cel.Request, cluster *manifestCluster) bool {
	cluster.hidesStatus = true
	isUnknown := cluster.subject.derivedStatus != nil
	r.Object, r.OldObject = withStatusHidden(r.Object, isUnknown), withStatusHidden(r.OldObject, isUnknown)
	v, _ := withAnyPermissions(ctx, r, func(ctx context.Context, r *cel.Request) (v cel.Verdict) {
		if f, violated := rule.Violation(ctx, r); violated && f.Outcome == cel.Deny {
			v.Findings = []cel.Finding{f}
		}
		return v
	})
	return len(v.Findings) > 0
}
