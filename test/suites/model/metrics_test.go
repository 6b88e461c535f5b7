package model

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/world"
)

func scrape(ctx context.Context, address string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, settling)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/metrics", nil)
	if err != nil {
		return "", err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return string(body), err
}

// backupWithoutSecret has gauges, and connects to nothing.
const backupWithoutSecret = `apiVersion: quorate.dev/v1alpha1
kind: ExternalEtcdBackup
metadata: {name: plane, namespace: default}
spec:
  endpoints: ["https://etcd.example.com:2379"]
  schedule: "@hourly"
  continuous: {}
  identityRef: {name: missing}
  objectStore: {endpoint: "https://s3.example.com", bucket: backups, credentialsRef: {name: missing}}
`

func TestMetricsWithoutTheAPI(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	w, err := world.Start(t.Context(), world.Options{Controllers: true})
	must(err)
	defer func() { must(w.Stop()) }()
	must(w.Apply(t.Context(), backupWithoutSecret))
	await := func(leader string, wantGauges bool) {
		must(cluster.UntilStable(t.Context(), "the metrics", func(ctx context.Context) error {
			metrics, err := scrape(ctx, w.Managers()[0].Metrics)
			for _, gauge := range []string{"quorate_externaletcdbackup_failing{", "quorate_externaletcdbackup_recording_lag_seconds{"} {
				err = cmp.Or(err, require(strings.Contains(metrics, gauge) == wantGauges, "want %s to be present: %t", gauge, wantGauges))
			}
			return cmp.Or(err, require(strings.Contains(metrics, "\nquorate_manager_leader "+leader), "want quorate_manager_leader %s", leader))
		}))
	}
	await("1", true)
	must(w.WithoutAPIServer(t.Context(), func() { await("0", false) }))
	await("1", true)
}
