package etcd

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// setOf is a StatefulSet whose etcd runs from an image; nil for none.
func setOf(image string) *appsv1.StatefulSet {
	if image == "" {
		return nil
	}
	set := &appsv1.StatefulSet{}
	set.Spec.Template.Spec.Containers = []corev1.Container{{Name: render.EtcdContainer, Image: image}}
	return set
}

// The release that an Etcd was made with stays, whatever default a later manager has.
func TestAnEtcdKeepsItsRelease(t *testing.T) {
	for _, tt := range []struct {
		name              string
		version, image    string
		recorded, runs    string
		wantImage, status string
	}{
		{"a new one", "", "", "", "", "etcd:v" + desired.DefaultRelease, desired.DefaultRelease},
		{"a new one with a version", "3.5.35", "", "", "", "etcd:v3.5.35", "3.5.35"},
		{"a new one with an image", "", "own/etcd:v3.7.3", "", "", "own/etcd:v3.7.3", "3.7.3"},
		{"made by an older manager without a record", "", "", "", "etcd:v3.6.1", "etcd:v3.6.1", "3.6.1"},
		{"made by an older manager with another default", "", "", "3.6.2", "etcd:v3.6.2", "etcd:v3.6.2", "3.6.2"},
		{"its version is taken back", "", "", "3.6.2", "etcd:v3.6.16", "etcd:v3.6.2", "3.6.2"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			e := &v1alpha1.Etcd{Spec: v1alpha1.EtcdSpec{Etcd: &v1alpha1.EtcdConfig{Version: tt.version, Image: tt.image}}}
			e.Status.Version = v1alpha1.Release(tt.recorded)
			f := (&Reconciler{Images: Images{Etcd: "etcd:v{version}"}}).newFeatures(e)
			f.state.Set = setOf(tt.runs)
			if err := f.upgrade.RecordDefaults(t.Context()); err != nil {
				t.Fatal(err)
			}
			if got := desired.Params(f.state, f.out).EtcdImage; got != tt.wantImage || string(e.Status.Version) != tt.status || len(f.out.Failures) > 0 {
				t.Errorf("%s from %s, %v; want %s from %s", e.Status.Version, got, f.out.Failures, tt.status, tt.wantImage)
			}
		})
	}
}

// What slipped past admission, or came back with a restore, is not rolled out where the
// live cluster forbids it.
func TestALiveClusterKeepsItsImage(t *testing.T) {
	for _, tt := range []struct{ cluster, member, asked, failure string }{
		{"3.5.0", "3.5.35", "3.6.16", ""},
		{"3.5.0", "3.5.35", "3.7.3", "Cannot roll out etcd 3.7.3: etcd can only be upgraded one minor version at a time: upgrade from 3.5 to 3.6 before 3.7.3. Correct spec.etcd.version."},
		{"3.6.0", "3.6.16", "3.5.35", "Cannot roll out etcd 3.5.35: etcd cannot start with an older minor version: the cluster version is 3.6, which 3.5.35 does not support. Correct spec.etcd.version."},
		{"3.6.0", "3.6.10", "3.7.3", "Cannot roll out etcd 3.7.3: a member's patch version is too old for the next minor version: it runs 3.6.10, and 3.7.3 requires 3.6.11 or a later 3.6 first. Correct spec.etcd.version."},
	} {
		e := &v1alpha1.Etcd{Spec: v1alpha1.EtcdSpec{Etcd: &v1alpha1.EtcdConfig{Version: tt.asked}}}
		e.Status.ClusterVersion = "3.7.0" // an old record
		f := (&Reconciler{Images: Images{Etcd: "etcd:v{version}"}}).newFeatures(e)
		f.state.Set = setOf("etcd:v" + tt.member)
		f.state.View = &etcdclient.View{ClusterVersion: tt.cluster, Members: []guard.Member{{ID: 1, Version: tt.member}}}
		want := "etcd:v" + tt.asked
		if tt.failure != "" {
			want = "etcd:v" + tt.member
		}
		got := desired.Params(f.state, f.out).EtcdImage
		failure := ""
		if len(f.out.Failures) > 0 {
			failure = f.out.Failures[0].Message
		}
		if got != want || failure != tt.failure {
			t.Errorf("%s to %s: image %s, %q; want %s, %q", tt.member, tt.asked, got, failure, want, tt.failure)
		}
	}
}

// status has what members reported last, and the release that spec asked for once all run it.
func TestReleasesAreRecorded(t *testing.T) {
	e := &v1alpha1.Etcd{Spec: v1alpha1.EtcdSpec{Replicas: ptr.To[int32](2), Etcd: &v1alpha1.EtcdConfig{Version: "3.6.16"}}}
	e.Name, e.Namespace, e.Status.Version = "main", "plant", "3.5.35"
	f := (&Reconciler{}).newFeatures(e)
	look := func(cluster string, versions ...string) {
		f.state.View = &etcdclient.View{ClusterVersion: cluster}
		for i, p := range f.state.Names.Slots(len(versions)) {
			f.state.View.Members = append(f.state.View.Members, guard.Member{ID: uint64(i + 1), Name: p.Name, PeerURLs: p.PeerURLs, Version: versions[i]}) //nolint:gosec // a few
		}
		e.Status.Members = etcdclient.Continued(etcdclient.StatusOf(f.state.View.Members, state.MaxMembers), e.Status.Members, metav1.Time{})
		noError(t, f.upgrade.RecordVersions(t.Context()))
	}
	for _, step := range []struct {
		cluster  string
		versions []string
		want     string
	}{
		{"3.5.0", []string{"3.5.35", "3.5.35"}, "3.5.35 3.5.0 3.5.35 3.5.35"},
		{"3.5.0", []string{"3.6.16", ""}, "3.5.35 3.5.0 3.6.16 3.5.35"},
		{"not_decided", []string{"3.6.16", "3.6.16"}, "3.6.16 3.5.0 3.6.16 3.6.16"},
		{"3.6.0", []string{"3.6.16", "3.6.16"}, "3.6.16 3.6.0 3.6.16 3.6.16"},
	} {
		look(step.cluster, step.versions...)
		s := e.Status
		if got := strings.Join([]string{string(s.Version), string(s.ClusterVersion), string(s.Members[0].Version), string(s.Members[1].Version)}, " "); got != step.want {
			t.Errorf("after %s %v: %s, want %s", step.cluster, step.versions, got, step.want)
		}
	}
}
