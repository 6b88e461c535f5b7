package etcd

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/testing/edits"
)

// Each of these edits has once held something up for ever: a step waited for another one
// that waited for it, or a wish was dropped without a word.
func TestKnownLives(t *testing.T) {
	const settled = 15 // passes that a calm Etcd takes at most
	type moment struct {
		after int // passes
		edits []edits.Edit
		harm  func(*life)
	}
	old := func(ordinals ...int) func(*life) {
		return func(l *life) {
			for _, i := range ordinals {
				l.diskOf(i).stale = true
			}
		}
	}
	gone := func(l *life) {
		if err := l.apiStore.Delete(t.Context(), one[*corev1.Pod](l.apiStore, "main-0")); err != nil {
			t.Fatal(err)
		}
	}
	g := newGate(t)
	for _, c := range []struct {
		name    string
		moments []moment
		says    string
		joins   string // the release of the three members whose cluster it joins, if any
	}{
		{"more members and larger volumes in one edit", []moment{{0, []edits.Edit{edits.Replicas(1)}, nil}, {settled, []edits.Edit{edits.Replicas(3), edits.Size("2Gi")}, nil}}, "The cluster matches the spec", ""},
		{"the class is unset, and members are to go after that", []moment{{0, []edits.Edit{edits.Replicas(3), edits.Class("fast")}, nil}, {settled, []edits.Edit{edits.Class("")}, nil}, {settled, []edits.Edit{edits.Replicas(1)}, nil}}, "", ""},
		{"larger volumes", []moment{{0, []edits.Edit{edits.Replicas(3)}, nil}, {settled, []edits.Edit{edits.Size("2Gi")}, nil}}, "The cluster matches the spec", ""},
		{"a class that does not exist, corrected before the cluster has formed", []moment{{0, []edits.Edit{edits.Replicas(3), edits.Class(edits.MissingClass)}, nil}, {settled, []edits.Edit{edits.Class("fast")}, nil}}, "", ""},
		{"a class that does not exist, corrected while members are added", []moment{{0, []edits.Edit{edits.Replicas(1)}, nil}, {settled, []edits.Edit{edits.Replicas(3), edits.Class(edits.MissingClass)}, nil}, {settled, []edits.Edit{edits.Class("")}, nil}}, "", ""},
		{"a class that does not exist, unset within the second", []moment{{0, []edits.Edit{edits.Replicas(1), edits.Class(edits.MissingClass)}, nil}, {settled, []edits.Edit{edits.Class("")}, func(l *life) {
			// The claim is no older than the next StatefulSet, however long the played world takes for that.
			one[*corev1.PersistentVolumeClaim](l.apiStore, "data-main-0").CreationTimestamp.Time = l.clock.Now().Add(time.Hour)
		}}}, "", ""},
		{"a class that is no name", []moment{{0, []edits.Edit{edits.Replicas(3)}, nil}, {settled, []edits.Edit{edits.Class(edits.MisspeltClass)}, nil}}, "Mis_spelt", ""},
		{"fewer members and a label that is none", []moment{{0, []edits.Edit{edits.Replicas(3)}, nil}, {settled, []edits.Edit{edits.Replicas(1), edits.Label(edits.MisspeltLabel)}, nil}}, "ERR_SYNC_RESOURCE", ""},
		{"another port for clients", []moment{{0, []edits.Edit{edits.Replicas(3)}, nil}, {settled, []edits.Edit{edits.ClientPort(4001)}, nil}}, "", ""},
		{"another port for clients of one member", []moment{{0, []edits.Edit{edits.Replicas(1)}, nil}, {settled, []edits.Edit{edits.ClientPort(4001)}, nil}}, "", ""},
		{"an image that is missing, corrected", []moment{{0, []edits.Edit{edits.Replicas(3)}, nil}, {settled, []edits.Edit{edits.Image(edits.MissingImage)}, nil}, {settled, []edits.Edit{edits.Image("")}, nil}}, "", ""},
		{"an image that is missing, taken back where 3.7 runs", []moment{{0, []edits.Edit{edits.Replicas(1), edits.Version("3.7.3")}, nil}, {settled, []edits.Edit{edits.Version(""), edits.Image(edits.MissingImage)}, nil}, {settled, []edits.Edit{edits.Image("")}, nil}}, "", ""},
		{"members are to go, and the quorum is lost with them", []moment{{0, []edits.Edit{edits.Replicas(3)}, nil}, {settled, []edits.Edit{edits.Replicas(1)}, old(1, 2)}}, "recover the quorum from a member that still has it", ""},

		{"a release that does not start in the source's cluster", []moment{{0, []edits.Edit{edits.Replicas(3), edits.Version("3.5.35")}, nil}}, "Correct spec.etcd.version", "3.7.3"},
		{"an image that does not start in the source's cluster", []moment{{0, []edits.Edit{edits.Replicas(3), edits.Image(edits.OwnImage)}, nil}}, "Correct spec.etcd.image", "3.7.3"},
		{"a source of a newer release than new clusters get", []moment{{0, []edits.Edit{edits.Replicas(3)}, nil}}, "", "3.7.3"},
		{"an image that is missing, and a source of a newer release", []moment{{0, []edits.Edit{edits.Replicas(3), edits.Image(edits.MissingImage)}, nil}, {settled, []edits.Edit{edits.Image("")}, nil}}, "", "3.7.3"},
		{"the only own member in a source's cluster has an old copy of its disk", []moment{{0, []edits.Edit{edits.Replicas(1)}, nil}, {settled, nil, old(0)}}, "kubectl delete -n plant pvc/data-main-0 pod/main-0", "3.6.16"},
		{"other volumes, while the only own pod in a source's cluster is away", []moment{{0, []edits.Edit{edits.Replicas(1)}, nil}, {settled, []edits.Edit{edits.Class(edits.DefaultClass)}, gone}}, "", "3.6.16"},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := newLife(t, 1, v1alpha1.EtcdSpec{Replicas: ptr.To[int32](1), Storage: v1alpha1.StorageSpec{Size: new(resource.MustParse("1Gi"))}})
			if c.joins != "" {
				l.joins(3, c.joins)
			}
			for _, m := range c.moments {
				for range m.after {
					l.pass()
				}
				if m.harm != nil {
					m.harm(l)
				}
				if !l.change(g, m.edits) {
					t.Fatalf("refused: %v", l.story)
				}
			}
			broken, said := l.settle(), edits.Says(l.etcd().Status)
			if broken == "" {
				broken = l.helped(g)
			}
			if broken != "" || !strings.Contains(said, c.says) {
				t.Errorf("%s; want status to say %q\n%s\n%s", broken, c.says, strings.Join(l.story, "\n"), said)
			}
		})
	}
}
