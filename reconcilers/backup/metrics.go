package backup

import (
	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup/health"
)

// Metrics are the reconciler's. A nil one counts nothing.
type Metrics struct{ etcd, talos, external *health.Metrics }

// NewMetrics registers them.
func NewMetrics(registry prometheus.Registerer) (*Metrics, error) {
	talos, err := health.NewMetrics(registry, talosKind)
	if err != nil {
		return nil, err
	}
	etcd, err := health.NewMetrics(registry, etcdKind)
	if err != nil {
		return nil, err
	}
	external, err := health.NewMetrics(registry, externalKind)
	if err != nil {
		return nil, err
	}
	return &Metrics{etcd, talos, external}, nil
}

func (m *Metrics) of(b v1alpha1.Backup) health.Series {
	return m.named(kindOf(b), client.ObjectKeyFromObject(b))
}

func (m *Metrics) named(kind string, name types.NamespacedName) health.Series {
	if m == nil {
		return health.Series{}
	}
	byKind := map[string]*health.Metrics{etcdKind: m.etcd, talosKind: m.talos, externalKind: m.external}
	return byKind[kind].Of(name.Namespace, name.Name)
}
