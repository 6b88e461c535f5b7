//go:build linux

package unfamiliar

import (
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/dynamic/dynamicinformer"
	"k8s.io/client-go/tools/cache"
)

// sightings records which of the tenant's objects have ever contained the proxy's passwords. A list at the end would miss a restore's pods.
type sightings struct {
	mu      sync.Mutex
	objects map[string]sets.Set[string] // by password
}

func (s *sightings) inspect(value any) {
	object := value.(*unstructured.Unstructured)
	text := fmt.Sprint(object.Object)
	for _, field := range []string{"data", "binaryData"} {
		entries, _, _ := unstructured.NestedStringMap(object.Object, field) // Most kinds have no such map.
		for _, entry := range entries {
			if decoded, err := base64.StdEncoding.DecodeString(entry); err == nil {
				text += string(decoded)
			}
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for password, objects := range s.objects {
		if strings.Contains(text, password) {
			objects.Insert(object.GetKind() + "/" + object.GetName())
		}
	}
}

func (s *sightings) of(password string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return sets.List(s.objects[password])
}

// watchTenant inspects the objects of every kind in the tenant's namespace, until the context ends.
func (s *scenario) watchTenant(ctx context.Context, t *testing.T) {
	s.passwords.objects = map[string]sets.Set[string]{managerPassword: {}, podsPassword: {}}
	all, err := discovery.NewDiscoveryClientForConfigOrDie(s.Config).ServerPreferredNamespacedResources()
	must(t, err)
	resources, err := discovery.GroupVersionResources(discovery.FilteredBy(discovery.SupportsAllVerbs{Verbs: []string{"watch"}}, all))
	must(t, err)
	informers := dynamicinformer.NewFilteredDynamicSharedInformerFactory(dynamic.NewForConfigOrDie(s.Config), 0, tenant, nil)
	for resource := range resources {
		_, err := informers.ForResource(resource).Informer().AddEventHandler(cache.ResourceEventHandlerFuncs{
			AddFunc: s.passwords.inspect, UpdateFunc: func(_, object any) { s.passwords.inspect(object) },
		})
		must(t, err)
	}
	informers.Start(ctx.Done())
	for resource, isSynced := range informers.WaitForCacheSync(within(t, limit).Done()) {
		if !isSynced {
			t.Errorf("cannot watch %s", resource)
		}
	}
}

func (s *scenario) checkPasswords(t *testing.T) {
	if found := s.passwords.of(managerPassword); len(found) > 0 {
		t.Errorf("the manager's password was in %q", found)
	}
	// The other password shows that the watch would have found a leak.
	found := s.passwords.of(podsPassword)
	t.Logf("the password of restorePods was in %q", found)
	if !slices.ContainsFunc(found, func(object string) bool { return strings.HasPrefix(object, "Pod/") }) {
		t.Error("no pod had the password of restorePods")
	}
	if slices.Contains(found, "StatefulSet/orders") {
		t.Error("the members' pods have the password of restorePods")
	}
}
