package plan

import (
	"errors"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestChoice(t *testing.T) {
	cluster := &v1alpha1.TalosCluster{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "pier"}}
	empty := &v1alpha1.TalosEtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "empty"}, Spec: v1alpha1.TalosEtcdBackupSpec{ClusterRef: v1alpha1.LocalRef{Name: "prod"}}}
	const open = ""
	for _, tt := range []struct {
		name    string
		request Request
		objects []client.Object
		want    string
	}{
		{"no cluster", Request{}, nil, open + "no TalosCluster found in namespace default; select another namespace with -n"},
		{"two clusters", Request{}, append(world(), cluster), open + "found more than one TalosCluster in namespace default: pier, prod; select one with quorate restore talos NAME"},
		{"another cluster", Request{Cluster: "quay"}, world(), open + "TalosCluster quay not found in namespace default"},
		{"no backup", Request{Cluster: "pier"}, append(world(), cluster), open + "no TalosEtcdBackup found for cluster pier"},
		{"two backups", Request{}, append(world(), empty), open + "found more than one TalosEtcdBackup for cluster prod: empty, nightly; select one with --backup"},
		{"another backup", Request{Backup: "hourly"}, world(), open + "TalosEtcdBackup hourly not found in namespace default"},
		{"no snapshot yet", Request{Backup: "empty"}, append(world(), empty), open + "TalosEtcdBackup empty has no snapshots yet; take one with quorate backup now empty -n default"},
		{"no snapshot's name", Request{Snapshot: "yesterday"}, world(), open + `"yesterday" is not a valid snapshot name; expected a name such as etcd-20300102T150405Z.snapshot.age`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if _, err := planned(t, nil, tt.request, tt.objects...); !errors.Is(err, ErrChoice) || err.Error() != tt.want {
				t.Errorf("got  %v\nwant %s", err, tt.want)
			}
		})
	}
}

// A snapshot that the backup's status lists still, and that is gone from the store, is not
// taken for the newest, and neither is one for which nobody vouches. One that was named is.
func TestNewestIsGone(t *testing.T) {
	const older = "etcd-20300101T150405Z.snapshot.age"
	for _, tt := range []struct {
		name, asked   string
		gone, changed []string
		allow         bool
		want          string
		blocked       bool
	}{
		{"nothing is gone", "", nil, nil, false, newest, false},
		{"the newest", "", []string{newest}, nil, false, older, false},
		{"all", "", []string{newest, older}, nil, false, newest, true},
		{"the one that was named", newest, []string{newest}, nil, false, newest, true},
		{"the newest was changed", "", nil, []string{newest}, false, older, false},
		{"the newest was changed and the other one is gone", "", []string{older}, []string{newest}, false, newest, true},
		{"the one that was named was changed", newest, nil, []string{newest}, false, newest, true},
		{"a person vouches for it", newest, nil, []string{newest}, true, newest, false},
	} {
		b := known()
		b.gone, b.changed = tt.gone, tt.changed
		p, err := planned(t, b, Request{Snapshot: tt.asked, AllowUnsigned: tt.allow}, world()...)
		if err != nil {
			t.Fatal(err)
		}
		told := slices.Contains(p.Warnings, "The newest snapshot listed by backup nightly, "+newest+", is no longer in the object store, or its metadata was modified. Using "+older+", the newest intact snapshot.")
		if p.Snapshot != tt.want || len(p.Blocked) > 0 != tt.blocked || told != (tt.want == older) {
			t.Errorf("%s: got %s, blocked by %v, warned %t", tt.name, p.Snapshot, p.Blocked, told)
		}
	}
}

// The command that has just restored a cluster, given once more, does not undo that.
func TestUndoSnapshotIsNoDefault(t *testing.T) {
	const undo = "etcd-20300102T160000Z.snapshot.age"
	all := world()
	for _, o := range all {
		if b, ok := o.(*v1alpha1.TalosEtcdBackup); ok {
			b.Status.Snapshots = append([]v1alpha1.Snapshot{{Name: undo, UndoOf: "first"}}, b.Status.Snapshots...)
		}
	}
	for named, says := range map[string]string{"": "is skipped because it is the safety snapshot taken before restore first", undo: "Restoring it undoes that restore"} {
		p, err := planned(t, known(), Request{Snapshot: named}, all...)
		if err != nil || (p.Snapshot == undo) != (named == undo) || !strings.Contains(p.Warnings[0], says) {
			t.Errorf("named %q: %+v, %v", named, p, err)
		}
	}
}

func TestDerivedSnapshotsTimeIsNotThatOfItsData(t *testing.T) {
	const derived = "etcd-20300102T160000Z.snapshot.age"
	all := world()
	for _, o := range all {
		if b, ok := o.(*v1alpha1.TalosEtcdBackup); ok {
			b.Status.OtherSnapshots = []v1alpha1.Snapshot{{Name: derived, Time: metav1.NewTime(later), Revision: 70, DerivedFrom: newest}}
		}
	}
	p, err := planned(t, nil, Request{Snapshot: derived}, all...)
	must(t, err)
	var text strings.Builder
	must(t, p.WriteText(&text))
	if !p.Lost.Since.IsZero() || !strings.Contains(text.String(), "All writes after revision 70 will be lost") || strings.Contains(text.String(), "NotListed") {
		t.Errorf("lost is %+v in:\n%s", p.Lost, &text)
	}
}

func TestFirstPartIsNoWholeUndo(t *testing.T) {
	const first = "etcd-20300102T160000Z.snapshot.age"
	all := world()
	for _, o := range all {
		if b, ok := o.(*v1alpha1.TalosEtcdBackup); ok {
			b.Status.OtherSnapshots = []v1alpha1.Snapshot{{Name: first, Time: metav1.NewTime(later), Revision: 70, UndoOf: "rewind/incomplete", FirstPart: true}}
		}
	}
	p, err := planned(t, nil, Request{Snapshot: first}, all...)
	must(t, err)
	if !strings.Contains(p.Warnings[0], "only the first part") {
		t.Errorf("the warnings are %q", p.Warnings)
	}
}
