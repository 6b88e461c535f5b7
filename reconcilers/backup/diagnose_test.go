package backup

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/go-logr/logr/funcr"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/closedport"
)

// reconcileWithS3 reconciles a backup once with the real S3 client, and returns the log.
func reconcileWithS3(t *testing.T, endpoint string) (*world, string) {
	t.Helper()
	w := newWorld(t, func(b *v1alpha1.TalosEtcdBackup) { b.Spec.ObjectStore.Endpoint = endpoint })
	var log strings.Builder
	w.r.Log = funcr.New(func(_, line string) { log.WriteString(line) }, funcr.Options{})
	w.r.Stores = func(_ context.Context, b *v1alpha1.TalosEtcdBackup) (store.Store, error) {
		at := b.Spec.ObjectStore
		return store.New(store.Options{Endpoint: at.Endpoint, Bucket: at.Bucket, AccessKeyID: "id", SecretAccessKey: "key", Attempts: 1})
	}
	w.reconcile()
	return w, log.String()
}

func TestUnreachableStoreIsDiagnosed(t *testing.T) {
	closed := "http://" + closedport.Address(t)
	w, log := reconcileWithS3(t, closed)
	want := "Cannot reach bucket backups at " + closed + ": the connection was refused, or closed without a valid response; " +
		"check that the store is running and that spec.objectStore.endpoint has the right scheme and port. Quorate retries automatically."
	w.is("Ready", metav1.ConditionFalse, v1alpha1.ReasonStoreUnreachable, want)
	w.is("Reconciling", metav1.ConditionTrue, v1alpha1.ReasonStoreUnreachable, want)
	if got := w.took(); !slices.Equal(got, []string{"Warning BackupFailed: " + want}) {
		t.Errorf("events: %q", got)
	}
	for _, c := range w.backup().Status.Conditions {
		for _, raw := range []string{"rpc error", "dial tcp", "operation error"} {
			if strings.Contains(c.Message, raw) {
				t.Errorf("condition %s contains %q: %s", c.Type, raw, c.Message)
			}
		}
	}
	if !strings.Contains(log, "dial tcp") {
		t.Errorf("the log lacks the raw error: %s", log)
	}
}

func TestStoreResponsesAreDiagnosed(t *testing.T) {
	for _, c := range []struct {
		code         string
		status       int
		start        func(http.Handler) *httptest.Server
		reason, want string
	}{
		{"AccessDenied", http.StatusForbidden, httptest.NewServer, v1alpha1.ReasonStoreUnusable,
			"Cannot use bucket backups at URL: access denied: AccessDenied. " +
				"Check the credentials (spec.objectStore.credentialsRef) and their permissions. Quorate retries automatically."},
		{"NoSuchBucket", http.StatusNotFound, httptest.NewServer, v1alpha1.ReasonStoreUnusable,
			"Cannot use bucket backups at URL: bucket backups does not exist; create it or correct the bucket name. Quorate retries automatically."},
		{"SlowDown", http.StatusServiceUnavailable, httptest.NewServer, v1alpha1.ReasonStoreUnreachable,
			"Cannot reach bucket backups at URL: the store responded with HTTP 503 SlowDown. Quorate retries automatically."},
		{"Untrusted", http.StatusForbidden, httptest.NewTLSServer, v1alpha1.ReasonStoreUnreachable,
			"Cannot reach bucket backups at URL: the store's TLS certificate is not trusted; check that it is valid for this host, and add its CA to the credentials Secret as ca.crt. Quorate retries automatically."},
	} {
		t.Run(c.code, func(t *testing.T) {
			server := c.start(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(c.status)
				_, _ = fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%[1]s</Message></Error>", c.code)
			}))
			defer server.Close()
			w, _ := reconcileWithS3(t, server.URL)
			w.is("Ready", metav1.ConditionFalse, c.reason, strings.Replace(c.want, "URL", server.URL, 1))
			if stalled := meta.IsStatusConditionTrue(w.backup().Status.Conditions, v1alpha1.ConditionStalled); stalled != (c.reason == v1alpha1.ReasonStoreUnusable) {
				t.Errorf("Stalled is %t", stalled)
			}
		})
	}
}
