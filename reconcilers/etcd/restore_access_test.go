package etcd

import (
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/quorate/quorate/api/v1alpha1"
)

// lifeWithSettings returns an Etcd of three members that has not been reconciled yet.
func lifeWithSettings(t *testing.T, settings v1alpha1.EtcdConfig) *life {
	settings.ClientPort, settings.PeerPort = 2379, 2380
	return newLife(t, 1, v1alpha1.EtcdSpec{Replicas: new(int32(3)), Storage: v1alpha1.StorageSpec{Size: new(resource.MustParse("1Gi"))}, Etcd: &settings})
}

// The simulated members do not use the certificate, like real ones that are connected already.
func TestStagingNeedsAUsablePeerCertificate(t *testing.T) {
	for problem, notAfter := range map[string]time.Time{
		"expired at": destroyedAt.Add(time.Minute),
		"lacks the DNS names *.main-peer.plant.svc.": destroyedAt.AddDate(1, 0, 0),
	} {
		t.Run(problem, func(t *testing.T) {
			l := lifeWithSettings(t, v1alpha1.EtcdConfig{PeerTLS: &v1alpha1.PeerTLS{SecretRef: v1alpha1.LocalRef{Name: "server"}}})
			l.issueCertificates("ca", notAfter)
			l.passUntilSettled()
			l.wantReady()
			l.wantRestored(l.restore(l.withBackup().add(1, nil)), restoredCluster, "not staged, because the peer certificate in Secret server "+problem)
		})
	}
}
