package console

import (
	"context"
	"net/http"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/operate/report"
)

// externalCluster shows an ExternalEtcdBackup as the cluster that it backs up.
func (s *server) externalCluster(r *http.Request) (*page, error) {
	ctx, cancel := context.WithTimeout(r.Context(), readTimeout)
	defer cancel()
	b := &v1alpha1.ExternalEtcdBackup{}
	if err := s.kube.Get(ctx, keyOf(r), b); err != nil {
		return nil, err
	}
	d := detailsOf(report.SummarizeExternal(b, s.Installation))
	if d.ExternalEtcd != "" {
		d.Facts = append(d.Facts, fact{"ExternalEtcd", d.ExternalEtcd})
	}
	for _, endpoint := range b.Spec.Endpoints {
		d.Facts = append(d.Facts, fact{"Endpoint", string(endpoint)})
	}
	d.SaveCommand = shell.Command("quorate", "backup", "save", "externaletcdbackup/"+b.Name, "-n", b.Namespace, "--latest", "--output-file", "etcd.db")
	return s.clusterPage(ctx, d, b), nil
}

func (s *server) externalEtcd(r *http.Request) (*page, error) {
	ctx, cancel := context.WithTimeout(r.Context(), readTimeout)
	defer cancel()
	e := &v1alpha1.ExternalEtcd{}
	if err := s.kube.Get(ctx, keyOf(r), e); err != nil {
		return nil, err
	}
	in := report.Inventory{Installation: s.Installation}
	if err := in.Read(ctx, s.kube, e.Namespace, &in.External); err != nil {
		return nil, err
	}
	d := detailsOf(report.SummarizeExternalEtcd(e, &in))
	d.Unknown, d.Facts = in.Unknown(), []fact{{"StatefulSet", e.Spec.StatefulSetRef.Name}, {"Action", string(e.Spec.Action)}}
	return s.clusterPage(ctx, d, e), nil
}

// IsRestoredByHand reports whether Quorate cannot restore the cluster, and only saves its snapshots to files.
func (d *details) IsRestoredByHand() bool { return d.IsExternal || d.Kind == "ExternalEtcd" }
