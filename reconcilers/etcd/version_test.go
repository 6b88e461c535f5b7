package etcd

import (
	"os"
	"regexp"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/version"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
)

// setOf is a StatefulSet whose etcd runs from an image; nil for none.
func setOf(image string) *appsv1.StatefulSet {
	if image == "" {
		return nil
	}
	set := &appsv1.StatefulSet{}
	set.Spec.Template.Spec.Containers = []corev1.Container{{Name: etcdContainer, Image: image}}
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
		{"a new one", "", "", "", "", "etcd:v" + initialVersion, initialVersion},
		{"a new one with a version", "3.5.35", "", "", "", "etcd:v3.5.35", "3.5.35"},
		{"a new one with an image", "", "own/etcd:v3.7.3", "", "", "own/etcd:v3.7.3", "3.7.3"},
		{"made by an older manager without a record", "", "", "", "etcd:v3.6.1", "etcd:v3.6.1", "3.6.1"},
		{"made by an older manager with another default", "", "", "3.6.2", "etcd:v3.6.2", "etcd:v3.6.2", "3.6.2"},
		{"its version is taken back", "", "", "3.6.2", "etcd:v3.6.16", "etcd:v3.6.2", "3.6.2"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			e := &v1alpha1.Etcd{Spec: v1alpha1.EtcdSpec{Etcd: &v1alpha1.EtcdConfig{Version: tt.version, Image: tt.image}}}
			e.Status.Version = v1alpha1.Release(tt.recorded)
			c := (&Reconciler{Images: Images{Etcd: "etcd:v{version}"}}).newCycle(e)
			c.set = setOf(tt.runs)
			if err := c.version(t.Context()); err != nil {
				t.Fatal(err)
			}
			if got, _ := c.image(); got != tt.wantImage || string(e.Status.Version) != tt.status || len(c.failures) > 0 {
				t.Errorf("%s from %s, %v; want %s from %s", e.Status.Version, got, c.failures, tt.status, tt.wantImage)
			}
		})
	}
}

// A new Etcd runs the release that the tests build, whose gRPC is at least the one that
// bounds what small HTTP/2 frames take of memory (GHSA-vp52-pcj8-j9qc).
func TestDefaultVersionIsTheOneThatTestsBuild(t *testing.T) {
	module, err := os.ReadFile("../../test/tools/etcd-3.6/go.mod")
	if err != nil {
		t.Fatal(err)
	}
	built := regexp.MustCompile(`go\.etcd\.io/etcd/server/v3 v(\S+)`).FindSubmatch(module)
	if built == nil || string(built[1]) != initialVersion {
		t.Errorf("the default is %s, and the tests build %s", initialVersion, built)
	}
	grpc := regexp.MustCompile(`google\.golang\.org/grpc v(\S+)`).FindSubmatch(module)
	if grpc == nil || version.MustParseSemantic(string(grpc[1])).LessThan(version.MustParseSemantic("1.83.2")) {
		t.Errorf("etcd %s is built with gRPC %s", initialVersion, grpc)
	}
}

// What slipped past admission, or came back with a restore, is not rolled out where the
// live cluster forbids it.
func TestALiveClusterKeepsItsImage(t *testing.T) {
	for _, tt := range []struct{ cluster, member, asked, failure string }{
		{"3.5.0", "3.5.35", "3.6.16", ""},
		{"3.5.0", "3.5.35", "3.7.3", "etcd 3.7.3 is not rolled out: etcd goes up one minor at a time: from 3.5 the next is 3.6, and not 3.7.3. Correct spec.etcd.version"},
		{"3.6.0", "3.6.16", "3.5.35", "etcd 3.5.35 is not rolled out: etcd does not go back to an older minor: every member has run 3.6, so 3.5.35 would not start on its disk. Correct spec.etcd.version"},
		{"3.6.0", "3.6.10", "3.7.3", "etcd 3.7.3 is not rolled out: a member runs a patch that is too old for the next minor: it runs 3.6.10, and 3.7.3 wants 3.6.11 or a later 3.6 first. Correct spec.etcd.version"},
	} {
		e := &v1alpha1.Etcd{Spec: v1alpha1.EtcdSpec{Etcd: &v1alpha1.EtcdConfig{Version: tt.asked}}}
		e.Status.ClusterVersion = "3.7.0" // an old record
		c := (&Reconciler{Images: Images{Etcd: "etcd:v{version}"}}).newCycle(e)
		c.set = setOf("etcd:v" + tt.member)
		c.view = &etcdclient.View{ClusterVersion: tt.cluster, Members: []guard.Member{{ID: 1, Version: tt.member}}}
		want := "etcd:v" + tt.asked
		if tt.failure != "" {
			want = "etcd:v" + tt.member
		}
		got, _ := c.image()
		failure := ""
		if len(c.failures) > 0 {
			failure = c.failures[0].text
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
	c := (&Reconciler{}).newCycle(e)
	look := func(cluster string, versions ...string) {
		c.view = &etcdclient.View{ClusterVersion: cluster}
		for i, p := range c.names.places(len(versions)) {
			c.view.Members = append(c.view.Members, guard.Member{ID: uint64(i + 1), Name: p.Name, PeerURLs: p.PeerURLs, Version: versions[i]}) //nolint:gosec // a few
		}
		e.Status.Members = etcdclient.Continued(etcdclient.StatusOf(c.view.Members, maxMembers), e.Status.Members, metav1.Time{})
		c.versioned()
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

// 52 characters are the most that an Etcd's name can have, and it begins with a letter: its
// Services and the labels of its pods are made from it. The rule etcd-name says so.
func TestTheLongestName(t *testing.T) {
	// What the StatefulSet's controller puts behind the name in controller-revision-hash.
	const hash = "-6b8f5c9d7f"
	valid := func(name string) bool {
		n := names{&v1alpha1.Etcd{}}
		n.etcd.Name = name
		problems := validation.IsValidLabelValue(n.statefulSet() + hash)
		for _, service := range []string{n.peerService(), n.clientService()} {
			problems = append(problems, validation.IsDNS1035Label(service)...)
		}
		return len(append(problems, validation.IsDNS1123Label(n.pod(maxOrdinals-1))...)) == 0
	}
	for name, want := range map[string]bool{strings.Repeat("a", 52): true, strings.Repeat("a", 53): false, "2a": false, "a.b": false, "a2": true} {
		if valid(name) != want {
			t.Errorf("%s makes valid objects: %t, want %t", name, !want, want)
		}
	}
}
