// Package edits changes the spec of an Etcd as people do, in right ways and in wrong ones,
// by chance. It is test support: an Etcd in a played world and one with real members are
// edited alike.
package edits

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"

	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
)

// What an edit can name. The worlds that it is for have these, and lack those that say so.
const (
	DefaultClass  = "standard"
	OtherClass    = "fast"
	MissingClass  = "missing"
	MisspeltClass = "Mis_spelt" // it is no name at all

	OwnImage     = "registry.example.com/etcd:3.6.16"
	MissingImage = "registry.example.com/etcd:missing"

	MisspeltLabel = "no label"
)

// Releases are one of each supported minor of etcd.
var Releases = []string{"3.5.35", "3.6.16", "3.7.3"}

// Edit changes one field of a spec.
type Edit struct {
	Name string
	Do   func(*v1alpha1.EtcdSpec)
}

// Apply makes edits one after the other, and says which.
func Apply(s *v1alpha1.EtcdSpec, edits []Edit) (names []string) {
	for _, e := range edits {
		e.Do(s)
		names = append(names, e.Name)
	}
	return names
}

// Replicas asks for so many members.
func Replicas(n int32) Edit {
	return Edit{fmt.Sprintf("replicas=%d", n), func(s *v1alpha1.EtcdSpec) { s.Replicas = &n }}
}

// Size asks for other volumes.
func Size(size string) Edit {
	return Edit{"storage.size=" + size, func(s *v1alpha1.EtcdSpec) { s.Storage.Size = new(resource.MustParse(size)) }}
}

// Class asks for volumes of a class; empty unsets it.
func Class(name string) Edit {
	return Edit{"storage.class=" + name, func(s *v1alpha1.EtcdSpec) {
		if s.Storage.Class = &name; name == "" {
			s.Storage.Class = nil
		}
	}}
}

// Image names an image; empty unsets it.
func Image(image string) Edit {
	return Edit{"etcd.image=" + image, func(s *v1alpha1.EtcdSpec) { settingsOf(s).Image = image }}
}

// Version names a release of etcd; empty unsets it.
func Version(release string) Edit {
	return Edit{"etcd.version=" + release, func(s *v1alpha1.EtcdSpec) { settingsOf(s).Version = release }}
}

// ClientPort moves the port for clients.
func ClientPort(port int32) Edit {
	return Edit{fmt.Sprintf("etcd.clientPort=%d", port), func(s *v1alpha1.EtcdSpec) { settingsOf(s).ClientPort = port }}
}

// Quota limits the database.
func Quota(bytes int64) Edit {
	return Edit{"etcd.quotaBackendBytes", func(s *v1alpha1.EtcdSpec) { settingsOf(s).QuotaBackendBytes = &bytes }}
}

// Label gives the pods one label.
func Label(key string) Edit {
	return Edit{"pod.labels=" + key, func(s *v1alpha1.EtcdSpec) { podOf(s).Labels = map[string]v1alpha1.LabelValue{key: "a"} }}
}

// Note gives the pods one annotation.
func Note(value string) Edit {
	return Edit{"pod.annotations=" + value, func(s *v1alpha1.EtcdSpec) {
		podOf(s).Annotations = map[string]v1alpha1.AnnotationValue{"note": v1alpha1.AnnotationValue(value)}
	}}
}

// Sources lists these members of the cluster that the Etcd joined; none unsets the list.
func Sources(of *v1alpha1.BootstrapWithExistingCluster, members ...v1alpha1.BootstrapMember) Edit {
	return Edit{fmt.Sprintf("%d source members", len(members)), func(s *v1alpha1.EtcdSpec) {
		if len(members) == 0 {
			settingsOf(s).BootstrapWithExistingCluster = nil
			return
		}
		settingsOf(s).BootstrapWithExistingCluster = &v1alpha1.BootstrapWithExistingCluster{Members: members, ClientEndpoints: of.ClientEndpoints}
	}}
}

func settingsOf(s *v1alpha1.EtcdSpec) *v1alpha1.EtcdConfig {
	if s.Etcd == nil {
		s.Etcd = &v1alpha1.EtcdConfig{ClientPort: 2379, PeerPort: 2380}
	}
	return s.Etcd
}

func podOf(s *v1alpha1.EtcdSpec) *v1alpha1.PodSettings {
	if s.Pod == nil {
		s.Pod = &v1alpha1.PodSettings{}
	}
	return s.Pod
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// anyOf is one edit of each kind, by values that chance picks. Those that change members
// and volumes come first.
func anyOf(r *rand.Rand, source *v1alpha1.BootstrapWithExistingCluster) []Edit {
	out := []Edit{
		Replicas(pick[int32](r, 0, 1, 3, 5)),
		Size(pick(r, "1Gi", "2Gi", "8Gi")),
		Class(pick(r, "", DefaultClass, OtherClass, MissingClass, MisspeltClass)),
		Image(pick(r, "", OwnImage, MissingImage)),
		Version(pick(r, append([]string{""}, Releases...)...)),
		ClientPort(pick[int32](r, 2379, 4001)),
		Quota(1 << 30),
		Label(pick(r, "team", MisspeltLabel)),
		Note(strconv.Itoa(r.IntN(3))),
	}
	if source != nil {
		kept := r.IntN(len(source.Members) + 1)
		out = append([]Edit{Sources(source, source.Members[:kept]...)}, out...)
	}
	return out
}

// Some are one to three edits that a person makes at once. Most are of members and volumes.
// The source is the cluster that the Etcd joined when it was made; nil for none.
func Some(r *rand.Rand, source *v1alpha1.BootstrapWithExistingCluster) (out []Edit) {
	for range 1 + r.IntN(3) {
		all := anyOf(r, source)
		out = append(out, all[min(r.IntN(len(all)), r.IntN(len(all)))])
	}
	return out
}

// Impossible is what status must say of a spec that asks for what is not there, one text
// for each such wish.
func Impossible(s v1alpha1.EtcdSpec) (says []string) {
	if s.Etcd != nil && s.Etcd.Image == MissingImage {
		says = append(says, "ImagePull")
	}
	if s.Pod != nil && s.Pod.Labels[MisspeltLabel] != "" {
		says = append(says, string(v1alpha1.ErrSyncResource))
	}
	switch ptr.Deref(s.Storage.Class, "") {
	case MissingClass:
		says = append(says, "unbound")
	case MisspeltClass:
		says = append(says, string(v1alpha1.ErrSyncResource))
	}
	return says
}

// Correct takes back what is not there, and a release that does not fit the cluster's own
// version, as a person does who has read the status. minor is that of the cluster version.
func Correct(s *v1alpha1.EtcdSpec, minor int) {
	if s.Etcd != nil {
		strange := func(r guard.Release) bool { return r.Known() && (r.Minor < minor || r.Minor > minor+1) }
		if s.Etcd.Image == MissingImage || strange(guard.ReleaseInImage(s.Etcd.Image)) {
			s.Etcd.Image = ""
		}
		if strange(guard.ReleaseOf(s.Etcd.Version)) {
			s.Etcd.Version = ""
		}
	}
	if s.Pod != nil {
		delete(s.Pod.Labels, MisspeltLabel)
	}
	if class := ptr.Deref(s.Storage.Class, ""); class == MissingClass || class == MisspeltClass {
		s.Storage.Class = nil
	}
}

// Says are all words of a status.
func Says(s v1alpha1.EtcdStatus) string {
	text := ""
	if s.LastOperation != nil {
		text = s.LastOperation.Description + "\n"
	}
	for _, c := range s.Conditions {
		text += c.Type + ": " + c.Message + "\n"
	}
	for _, l := range s.LastErrors {
		text += string(l.Code) + ": " + l.Description + "\n"
	}
	return text
}

// Number is that of an environment variable, which says how many lives a test has or where it
// begins; the other one if it is not set.
func Number(t testing.TB, variable string, otherwise int) int {
	t.Helper()
	text := os.Getenv(variable)
	if text == "" {
		return otherwise
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		t.Fatalf("%s=%q is not a positive number", variable, text)
	}
	return n
}
