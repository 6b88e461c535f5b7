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
	for _, endpoint := range b.Spec.Endpoints {
		d.Facts = append(d.Facts, fact{"Endpoint", string(endpoint)})
	}
	d.SaveCommand = shell.Command("quorate", "backup", "save", "externaletcdbackup/"+b.Name, "-n", b.Namespace, "--latest", "--output-file", "etcd.db")
	return s.clusterPage(ctx, d, b), nil
}
