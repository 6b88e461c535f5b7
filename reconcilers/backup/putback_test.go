package backup

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr/funcr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/store"
)

// archive returns a function that puts the current objects with a prefix back. With keepsTimes, they look as old as
// they are, as after the removal of a delete marker. Otherwise they look like new uploads.
func (w *world) archive(prefix string, keepsTimes bool) (putBack func()) {
	contents, written := map[string]string{}, w.r.Clock.Now()
	for _, name := range w.files() {
		if strings.HasPrefix(name, prefix) {
			data, _, err := store.ReadSmall(w.t.Context(), w.disk, name)
			must(w.t, err)
			contents[name] = string(data)
		}
	}
	return func() {
		if !keepsTimes {
			written = w.r.Clock.Now()
		}
		for name, content := range contents {
			w.put(name, content)
			w.touch(name, written)
		}
	}
}

func (w *world) loseStatus() {
	b := w.backup()
	b.Status = v1alpha1.TalosEtcdBackupStatus{}
	must(w.t, w.api.Status().Update(w.t.Context(), b))
	w.restart()
}

func TestSnapshotThatIsPutBackStaysForAWeek(t *testing.T) {
	for name, c := range map[string]struct {
		keepsTimes bool
		meanwhile  func(*world)
	}{
		"undeleted":                           {true, func(*world) {}},
		"undeleted while the manager is down": {true, (*world).restart},
		"copied before the backup exists":     {false, (*world).loseStatus},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, func(b *v1alpha1.TalosEtcdBackup) { b.Spec.Retention = 2 })
			w.after(30 * time.Minute)
			putBack := w.archive("etcd-", c.keepsTimes)
			w.after(time.Hour)
			w.after(time.Hour)
			retained := w.listed()
			c.meanwhile(w)
			putBack()
			w.reconcile()
			w.lists(append(retained, noon)...)
			for _, s := range w.backup().Status.Snapshots {
				if s.KeptUntil.Equal(new(metav1.NewTime(w.clock.Now().Add(7*day)))) != (s.Name == noon) {
					t.Errorf("%s is kept until %v", s.Name, s.KeptUntil)
				}
			}

			w.restart()
			w.after(7*day - time.Minute)
			if !slices.Contains(w.listed(), noon) {
				t.Fatalf("within the week, only %v are left", w.listed())
			}
			var log strings.Builder
			w.r.Log = funcr.New(func(_, line string) { log.WriteString(line) }, funcr.Options{})
			w.after(time.Minute)
			if len(w.listed()) != 2 || !strings.Contains(log.String(), noon) || !strings.Contains(log.String(), metaOf(noon)) {
				t.Errorf("after the week, %v are left, and the log has %s", w.listed(), &log)
			}
		})
	}
}

func TestDataThatIsPutBackWaitsForItsMetadata(t *testing.T) {
	w := newWorld(t, func(b *v1alpha1.TalosEtcdBackup) { b.Spec.Retention = 1 })
	w.after(30 * time.Minute)
	putData, putMetadata := w.archive(noon, true), w.archive(metaOf(noon), true)
	w.after(30 * day)
	putData()
	w.after(time.Hour)
	putMetadata()
	w.after(time.Hour)
	w.after(6 * day)
	if !slices.Contains(w.listed(), noon) {
		t.Errorf("only %v are left", w.listed())
	}
}

func TestSegmentsThatArePutBackStay(t *testing.T) {
	for name, c := range map[string]struct {
		prefix     string
		keepsTimes bool
	}{"copied before their snapshot": {"changes-", false}, "undeleted with their snapshot": {"", true}} {
		t.Run(name, func(t *testing.T) {
			whileRecording(t, func(w *watchedWorld) {
				w.write(5 * time.Minute)
				oldest, putBack := w.named("changes-")[0], w.archive(c.prefix, c.keepsTimes)
				w.hours(3)
				if slices.Contains(w.files(), oldest) {
					w.t.Fatal("the segment has not expired")
				}
				putBack()
				w.reconcile()
				if !slices.Contains(w.files(), oldest) {
					w.t.Error("the segment was deleted again")
				}
			})
		})
	}
}
