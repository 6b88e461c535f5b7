package manager

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/go-logr/logr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/quorate/quorate/internal/admission/userrules"
)

// client-go sends its client's timeout as a parameter.
func TestWatchesOfAdmissionRulesHaveNoTimeout(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if timeout := r.URL.Query().Get("timeout"); timeout != "" {
			t.Errorf("the watch of %s ends after %s", r.URL.Path, timeout)
		}
		w.Header().Set("Content-Type", "application/json")
	}))
	defer server.Close()
	o := Defaults()
	o.Config, o.Log, o.Role = &rest.Config{Host: server.URL, Timeout: time.Minute}, logr.Discard(), RoleWebhook
	r, err := newReplica(o)
	if err != nil {
		t.Fatal(err)
	}
	rules, err := r.rules.Dynamic.Resource(userrules.Resource).Watch(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	rules.Stop()
	namespaces, err := r.rules.Client.CoreV1().Namespaces().Watch(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	namespaces.Stop()
}
