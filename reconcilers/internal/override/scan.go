package override

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-logr/logr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/parallel"
)

const (
	// ScanEvery is how often the objects that no watch covers are read.
	ScanEvery = 30 * time.Second
	// scanTimeout is short, because admission waits for the rest of the status.
	scanTimeout = 3 * time.Second
)

// kinds are those that a Ref can have, by their resources.
var kinds = map[string]schema.GroupVersionKind{
	"configmaps":             {Version: "v1", Kind: "ConfigMap"},
	"namespaces":             {Version: "v1", Kind: "Namespace"},
	"networkpolicies":        {Group: "networking.k8s.io", Version: "v1", Kind: "NetworkPolicy"},
	"nodes":                  {Version: "v1", Kind: "Node"},
	"persistentvolumeclaims": {Version: "v1", Kind: "PersistentVolumeClaim"},
	"persistentvolumes":      {Version: "v1", Kind: "PersistentVolume"},
	"poddisruptionbudgets":   {Group: "policy", Version: "v1", Kind: "PodDisruptionBudget"},
	"secrets":                {Version: "v1", Kind: "Secret"},
	"serviceaccounts":        {Version: "v1", Kind: "ServiceAccount"},
	"services":               {Version: "v1", Kind: "Service"},
	"statefulsets":           {Group: "apps", Version: "v1", Kind: "StatefulSet"},
}

// Ref names an object that admission protects. One without a name is ignored.
type Ref struct{ Resource, Name string }

// ParseRef reads an entry of an ExternalEtcd's dependencies or companions, such as secrets/etcd.
func ParseRef(entry string) Ref {
	resource, name, _ := strings.Cut(entry, "/")
	return Ref{resource, name}
}

// RefsOf returns the objects of those overrides that are on one of the resources.
func RefsOf(overrides []v1alpha1.Override, resources ...string) (refs []Ref) {
	for _, resource := range resources {
		for _, o := range overrides {
			if o.Kind == kinds[resource].Kind {
				refs = append(refs, Ref{resource, o.Name})
			}
		}
	}
	return refs
}

// Scanner reads objects from the API server, for one reconcile of a cluster or a backup.
type Scanner struct {
	Live      client.Reader
	Clock     clock.PassiveClock
	Log       logr.Logger
	Namespace string
	// Recorded is status.overrides.
	Recorded []v1alpha1.Override
}

// Scan is the result of the last scan. Its zero value is due.
type Scan struct {
	at    time.Time
	found []v1alpha1.Override
}

// Renew returns the overrides on the objects that list names. It repeats those of the last scan until ScanEvery has passed.
func (s Scanner) Renew(ctx context.Context, last *Scan, list func(context.Context) []Ref) []v1alpha1.Override {
	if now := s.Clock.Now(); now.Sub(last.at).Abs() >= ScanEvery {
		ctx, cancel := context.WithTimeout(ctx, scanTimeout)
		defer cancel()
		*last = Scan{at: now, found: s.Find(ctx, list(ctx)...)}
	}
	return last.found
}

// Find returns the overrides on some objects, in a stable order. A read that fails does not end a recorded override. The objects
// are read at once, so that a slow API server does not always leave out the same ones.
func (s Scanner) Find(ctx context.Context, refs ...Ref) (found []v1alpha1.Override) {
	byName := func(a, b Ref) int { return cmp.Or(cmp.Compare(a.Resource, b.Resource), cmp.Compare(a.Name, b.Name)) }
	refs = slices.DeleteFunc(slices.Compact(slices.SortedFunc(slices.Values(refs), byName)), func(ref Ref) bool {
		return kinds[ref.Resource].Empty() || ref.Name == ""
	})
	objects, errs := make([]*metav1.PartialObjectMetadata, len(refs)), make([]error, len(refs))
	parallel.For(len(refs), func(i int) { objects[i], errs[i] = s.readMetadata(ctx, kinds[refs[i].Resource], refs[i].Name) })
	for at, ref := range refs {
		kind, object, err := kinds[ref.Resource], objects[at], errs[at]
		if err != nil {
			s.Log.V(1).Info("cannot check an object for an override", "why", err.Error())
			if i := slices.IndexFunc(s.Recorded, func(o v1alpha1.Override) bool { return o.Kind == kind.Kind && o.Name == ref.Name }); i >= 0 {
				found = append(found, s.Recorded[i])
			}
		} else if o, ok := On(kind.Kind, object, v1alpha1.AnnotationSkipProtection, metav1.NewTime(s.Clock.Now())); ok {
			found = append(found, o)
		}
	}
	return found
}

// readMetadata returns empty metadata for an object that does not exist.
func (s Scanner) readMetadata(ctx context.Context, kind schema.GroupVersionKind, name string) (*metav1.PartialObjectMetadata, error) {
	object, key := &metav1.PartialObjectMetadata{}, client.ObjectKey{Name: name}
	if kind.Kind == "Node" { // The manager may list Nodes, but not get them.
		var nodes metav1.PartialObjectMetadataList
		nodes.SetGroupVersionKind(kind.GroupVersion().WithKind("NodeList"))
		if err := s.Live.List(ctx, &nodes, client.MatchingFields{"metadata.name": name}); err != nil {
			return nil, fmt.Errorf("list Node %s: %w", name, err)
		}
		if len(nodes.Items) > 0 {
			object = &nodes.Items[0]
		}
		return object, nil
	}
	if object.SetGroupVersionKind(kind); guard.IsNamespaced(kind.Kind) {
		key.Namespace = s.Namespace
	}
	if err := s.Live.Get(ctx, key, object); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("get %s %s: %w", kind.Kind, name, err)
	}
	return object, nil
}
