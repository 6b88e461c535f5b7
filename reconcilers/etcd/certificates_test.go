package etcd

import (
	"crypto/tls"
	"fmt"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	appsv1 "k8s.io/api/apps/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestExpiringCertificatesAreReported(t *testing.T) {
	l := healthyLifeWithTLS(t) // They expire after 90 days.
	registry := prometheus.NewRegistry()
	metrics, err := NewMetrics(registry)
	noError(t, err)
	l.r.Metrics = metrics
	for _, c := range []struct {
		day              int
		events, expiring int
	}{{61, 0, 0}, {70, 1, 2}, {70, 1, 2}, {72, 2, 2}} { // cert-manager renews on day 60.
		l.clock.SetTime(destroyedAt.AddDate(0, 0, c.day))
		l.reconcileOnly(2)
		if got := l.events("CertificateExpiring: The certificate in Secret server (spec.etcd.clientTLS.serverSecretRef) expires at 2030-04-02T15:04:05Z."); got != c.events {
			l.fatal(fmt.Sprintf("day %d: %d events, want %d", c.day, got, c.events))
		}
		families, err := registry.Gather()
		noError(t, err)
		gauges := map[string]float64{}
		for _, f := range families {
			gauges[f.GetName()] = f.GetMetric()[0].GetGauge().GetValue()
		}
		if gauges["quorate_etcd_expiring_certificates"] != float64(c.expiring) || gauges["quorate_etcd_certificate_expiry_timestamp_seconds"] != float64(destroyedAt.AddDate(0, 3, 0).Unix()) {
			t.Errorf("day %d: %v", c.day, gauges)
		}
	}
	l.wantReady()
}

// The Secret that the spec leads to does not exist yet, and the members would not accept its certificate.
func TestConnectionsKeepTheClientCertificateOfThePodTemplate(t *testing.T) {
	l := healthyLifeWithTLS(t)
	l.edit(func(s *v1alpha1.EtcdSpec) {
		s.Etcd.ClientTLS, s.Etcd.TLS = nil, &v1alpha1.ManagedTLS{Peers: new(false)}
	})
	for _, isOrphan := range []bool{false, true} {
		if isOrphan { // The hold also keeps the controller from adopting it.
			one[*appsv1.StatefulSet](l.apiStore, "main").OwnerReferences = nil
		}
		sources, err := l.r.Members(t.Context(), l.etcd())
		noError(t, err)
		voters, err := l.r.voterOptions(t.Context(), l.etcd())
		noError(t, err)
		for use, config := range map[string]*tls.Config{"a snapshot": sources[0].Options.TLS, "restore-keys": voters.TLS} {
			if got := config.Certificates[0].Leaf.Subject.CommonName; got != "main" {
				t.Errorf("%s uses the certificate of %q", use, got)
			}
		}
	}
}
