package etcd

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

const keptReason = "ErrOtherCluster: the cluster ID does not match: the disk belongs to cluster df818194e3a8c32, but this member belongs " +
	`to 8e9e05c52164694d: give this member its own volume or an empty one [disk="WAL" cluster=df818194e3a8c32 member=0]`

// A new Etcd on the volumes of a deleted one says whose they are and how to take them
// over; one that was given a wrong ID says both.
func TestKeptVolumesAreNamed(t *testing.T) {
	for _, c := range []struct {
		name, adopt string
		want        []string
	}{
		{"made anew", "", []string{
			"The existing PVCs hold data of cluster df818194e3a8c32, but this Etcd would create a new cluster; Quorate leaves them unchanged.",
			"recreate it with spec.storage.adoptClusterID: df818194e3a8c32.", "delete the PVCs data-main-0, data-main-2 and their pods.",
		}},
		{"with a wrong ID", "8e9e05c52164694d", []string{"hold data of cluster df818194e3a8c32, but this Etcd has cluster 8e9e05c52164694d;"}},
	} {
		d := newDestroyed(t, func(o *destroyedObjects) {
			o.etcd.Status.ClusterID, o.etcd.Status.HibernatedReplicas = "", nil
			o.etcd.Spec.Storage.AdoptClusterID = v1alpha1.HexID(c.adopt)
			o.members = nil
			o.ended(0, 12, keptReason)
			o.ended(2, 12, keptReason)
		})
		d.cycles(2)
		status := d.etcd().Status
		if len(d.done) > 0 || len(status.LastErrors) == 0 || status.LastErrors[0].Code != v1alpha1.ErrKeptVolumes {
			t.Fatalf("%s: done %q, errors %+v", c.name, d.done, status.LastErrors)
		}
		for _, text := range c.want {
			if got := status.LastErrors[0].Description; !strings.Contains(got, text) {
				t.Errorf("%s: %q\nlacks %q", c.name, got, text)
			}
		}
	}
}

// The cluster that a person vouches for is recorded before the members' first
// configuration, which names no founders: nobody can form another one.
func TestAdoptedClusterIsRecordedFirst(t *testing.T) {
	d := newDestroyed(t, func(o *destroyedObjects) {
		o.etcd.Status.ClusterID, o.etcd.Status.HibernatedReplicas = "", nil
		o.etcd.Spec.Storage.AdoptClusterID = "c1"
		o.members, o.pods = nil, nil
	})
	if err := d.api.Delete(t.Context(), d.set()); err != nil {
		t.Fatal(err)
	}
	d.cycles(1)
	config := &corev1.ConfigMap{}
	if err := d.api.Get(t.Context(), client.ObjectKey{Namespace: "plant", Name: "main-guard"}, config); err != nil {
		t.Fatal(err)
	}
	if text := config.Data[render.ConfigKey]; !strings.Contains(text, "id: c1") || strings.Contains(text, "founders") {
		t.Errorf("the agents read\n%s", text)
	}
	if status := d.etcd().Status; status.ClusterID != "c1" || status.ScaleOperation == nil || d.set().Spec.Replicas == nil || *d.set().Spec.Replicas != 3 {
		t.Errorf("status %+v", status)
	}
	if d.etcd().Status.AutoCompaction == nil {
		t.Error("the Etcd has lost its default compaction")
	}
}
