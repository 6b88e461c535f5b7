//go:build linux

package realtalos

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/quorate/quorate/api/v1alpha1"
)

// recorded returns a time after all writes so far, once that can be restored.
func (f *factory) recorded(t *testing.T) string {
	at := time.Now().UTC().Truncate(time.Second).Add(2 * time.Second)
	until(t, "the recording", func(ctx context.Context) error {
		backup := &v1alpha1.TalosEtcdBackup{}
		err := f.Client.Get(ctx, key("daily"), backup)
		if c := backup.Status.Continuous; err == nil && (c == nil || len(c.Ranges) == 0 || c.Ranges[0].To.Time.Before(at)) {
			err = fmt.Errorf("the status is %+v, %+v", c, backup.Status.Conditions)
		}
		return err
	})
	return at.Format(time.RFC3339)
}

func (f *factory) startRecording(t *testing.T) {
	f.kubectl(t, "", `-n factory patch talosetcdbackup daily --type=merge -p {"spec":{"continuous":{"interval":"5s"}}}`)
	f.recorded(t)
}

// restoreToATime brings back an object that no snapshot has.
func (f *factory) restoreToATime(t *testing.T) {
	f.startRecording(t)
	f.kubectl(t, "", "-n factory create configmap recorded")
	moment := f.recorded(t)
	f.kubectl(t, "", "-n factory delete configmap recorded")
	f.kubectl(t, "", "-n factory create configmap too-late")
	f.recorded(t)

	wiped := f.wantWipes(t)
	said := f.quorate(t, "restore talos -n factory --override --follow --yes --confirm factory --time "+moment)
	if said = strings.Join(strings.Fields(said), " "); !strings.Contains(said, "("+moment+"). The state before the restore is saved in snapshot") || strings.Contains(said, "may lack the last writes") {
		t.Errorf("want the time, and a safety snapshot with all writes, got:\n%s", said)
	}
	f.awaitReady(t)
	wiped()
	must(t, f.Client.Get(t.Context(), key("recorded"), &corev1.ConfigMap{}))
	if err := f.Client.Get(t.Context(), key("too-late"), &corev1.ConfigMap{}); !apierrors.IsNotFound(err) {
		t.Errorf("the write after %s: %v", moment, err)
	}
	if alarms, err := f.api(t, f.Nodes[0]).Alarms(t.Context()); err != nil || len(alarms) > 0 {
		t.Errorf("the alarms are %v, %v", alarms, err)
	}
	f.recorded(t) // It resumes with a snapshot, which later steps must not mistake for their own.
}
