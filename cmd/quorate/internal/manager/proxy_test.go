package manager

import (
	"testing"

	"k8s.io/client-go/rest"
)

func TestOnlyTheKubernetesServiceBypassesTheProxy(t *testing.T) {
	t.Setenv("HTTPS_PROXY", "http://proxy.example.com:3128")
	t.Setenv("KUBERNETES_SERVICE_PORT", "443")
	for _, row := range []struct {
		service, server string
		bypasses        bool
	}{
		{"192.0.2.1", "https://192.0.2.1:443", true},
		{"2001:db8::1", "https://[2001:db8::1]:443", true},
		{"192.0.2.1", "https://192.0.2.2:443", false},
		{"api.example.com", "https://api.example.com:443", false},
	} {
		t.Setenv("KUBERNETES_SERVICE_HOST", row.service)
		if got := withoutProxy(&rest.Config{Host: row.server}).Proxy != nil; got != row.bypasses {
			t.Errorf("%+v: got %t", row, got)
		}
	}
}
