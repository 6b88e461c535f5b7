package console

import (
	"context"
	"net/http"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
)

// externalCluster shows an ExternalEtcdBackup as the cluster that it backs up.
func (s *server) externalCluster(r *http.Request) (*page, error) {
	ctx, cancel := context.WithTimeout(r.Context(), readTimeout)
	defer cancel()
	b := &v1alpha1.ExternalEtcdBackup{}
	if err := s.kube.Get(ctx, keyOf(r), b); err != nil {
		return nil, err
	}
	d := &details{summary: summarizeExternal(b), Backups: []backup{backupOf(b)}}
	for _, endpoint := range b.Spec.Endpoints {
		d.Facts = append(d.Facts, fact{"Endpoint", string(endpoint)})
	}
	d.SaveCommand = shell.Command("quorate", "backup", "save", "externaletcdbackup/"+b.Name, "-n", b.Namespace, "--latest", "--output-file", "etcd.db")
	return s.clusterPage(ctx, d, b), nil
}

// summarizeExternal takes the state from the backup, because Quorate does not report the quorum of an external cluster.
func summarizeExternal(b *v1alpha1.ExternalEtcdBackup) *summary {
	c := summarize(b, nil, nil)
	c.IsExternal = true
	c.addBackups([]v1alpha1.Backup{b}, false)
	ready := meta.FindStatusCondition(b.Status.Conditions, v1alpha1.ConditionReady)
	switch {
	case ready == nil:
		return c
	case ready.Status == metav1.ConditionTrue:
		c.State = state{good, "Backed up"}
	case ready.Reason == v1alpha1.ReasonNoSnapshot:
		c.State = state{busy, "Not backed up yet"}
	default:
		c.State = state{warn, "Failing to back up"}
	}
	c.Why, c.Since = ready.Message, ready.LastTransitionTime.Time
	return c
}
