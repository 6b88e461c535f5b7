package diff

import "testing"

func TestParseKey(t *testing.T) {
	for _, tt := range []struct {
		key  string
		want Object
		ok   bool
	}{
		{"/registry/pods/shop/web-1", Object{"pods", "shop", "web-1"}, true},
		{"/registry/namespaces/shop", Object{"namespaces", "", "shop"}, true},
		{"/registry/minions/cp-a", Object{"nodes", "", "cp-a"}, true},
		{"/registry/controllers/shop/old", Object{"replicationcontrollers", "shop", "old"}, true},
		{"/registry/services/specs/shop/web", Object{"services", "shop", "web"}, true},
		{"/registry/services/endpoints/shop/web", Object{"endpoints", "shop", "web"}, true},
		{"/registry/clusterroles/system:node", Object{"clusterroles", "", "system:node"}, true},
		{"/registry/quorate.dev/talosmachines/default/cp-a", Object{"talosmachines.quorate.dev", "default", "cp-a"}, true},
		{"/registry/apiextensions.k8s.io/customresourcedefinitions/etcds.quorate.dev", Object{"customresourcedefinitions.apiextensions.k8s.io", "", "etcds.quorate.dev"}, true},
		{"/registry/masterleases/192.0.2.11", Object{}, false},
		{"/registry/ranges/serviceips", Object{}, false},
		{"/registry/health", Object{}, false},
		{"compact_rev_key", Object{}, false},
		{"/registry/pods", Object{"pods", "", ""}, false},
		{"/registry/pods/a/b/c", Object{}, false},
	} {
		if o, ok := ParseKey(tt.key); ok != tt.ok || ok && o != tt.want {
			t.Errorf("%s: got %+v, %v", tt.key, o, ok)
		}
	}
}
