package backup

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/statusscreen"
)

// What a person has to heal stalls the backup, in words with the remedy; it goes on by
// itself afterwards.
func TestStalls(t *testing.T) {
	for _, c := range []struct {
		name         string
		edit         func(*world)
		reason, want string
	}{
		{"no cluster", func(w *world) {
			w.remove(&v1alpha1.TalosCluster{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "quay"}})
		},
			v1alpha1.ReasonClusterNotFound, "TalosCluster quay does not exist. Create it, or delete this backup."},
		{"no bundle", func(w *world) {
			w.remove(&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "quay-secrets"}})
		},
			v1alpha1.ReasonBundleUnusable, "Cannot encrypt snapshots: Secret default/quay-secrets: the secrets bundle is unusable: the Secret does not exist; create it with the output of talosctl gen secrets under the key bundle."},
		{"no credentials", func(w *world) { w.broken.Store("settings", fmt.Errorf("%w: there is no Secret", store.ErrSettings)) },
			v1alpha1.ReasonStoreUnusable, "Cannot use bucket backups at https://s3.example.com: invalid object store settings: there is no Secret. Quorate retries automatically."},
		{"refused", func(w *world) { w.broken.Store("list", fmt.Errorf("list objects: %w: AccessDenied", store.ErrDenied)) },
			v1alpha1.ReasonStoreUnusable, "Cannot use bucket backups at https://s3.example.com: list objects: access denied: AccessDenied. " +
				"Check the credentials (spec.objectStore.credentialsRef) and their permissions. Quorate retries automatically."},
		{"refused without a known reason", func(w *world) { w.broken.Store("list", fmt.Errorf("list objects: %w", store.ErrRefused)) },
			v1alpha1.ReasonStoreUnusable, "Cannot use bucket backups at https://s3.example.com: list objects: request rejected. " +
				"Check spec.objectStore and the bucket's settings. Quorate retries automatically."},
		{"no control plane", func(w *world) {
			for n := range 3 {
				w.remove(&v1alpha1.TalosMachine{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: fmt.Sprintf("cp-%d", n+1)}})
			}
		}, v1alpha1.ReasonSnapshotFailed, "Failed to take a snapshot: every control plane TalosMachine is missing, unapproved or being deleted; set spec.approved on at least one."},
		{"a day that never matches a date", func(w *world) { w.reschedule("0 0 30 2 *") },
			v1alpha1.ReasonScheduleUnusable, `spec.schedule "0 0 30 2 *" never matches a date. Use five cron fields (in UTC), @hourly, @daily or @weekly.`},
		{"a schedule that is none", func(w *world) { w.reschedule("0 0 99 2 *") },
			v1alpha1.ReasonScheduleUnusable, `spec.schedule "0 0 99 2 *" is not a valid schedule: end of range (99) above maximum (31): 99. Use five cron fields (in UTC), @hourly, @daily or @weekly.`},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t)
			c.edit(w)
			w.to(12, 0)
			w.reconcile()
			w.is("Ready", metav1.ConditionFalse, c.reason, c.want)
			w.is("Stalled", metav1.ConditionTrue, c.reason, c.want)
			w.is("Reconciling", "", "", "")
			statusscreen.Check(t, statusscreen.OfTalos(w.backup()), "kubectl describe talosetcdbackup/nightly")
			w.reconcile()
			if got := w.took(); len(got) != 1 {
				t.Errorf("events: %q", got)
			}
		})
	}
}

func (w *world) remove(o client.Object) {
	w.t.Helper()
	if err := w.api.Delete(w.t.Context(), o); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) reschedule(schedule string) {
	w.t.Helper()
	b := w.backup()
	b.Spec.Schedule = schedule
	if err := w.api.Update(w.t.Context(), b); err != nil {
		w.t.Fatal(err)
	}
}

// While a restore's marker is there nothing is taken and nothing removed, and the list is
// shown as it is.
//
// covers: C-10
func TestRestoreHoldsBackups(t *testing.T) {
	w := newWorld(t, func(b *v1alpha1.TalosEtcdBackup) { b.Spec.Retention = 1 })
	w.to(12, 0)
	const half = "etcd-20300101T000000Z.snapshot.json"
	w.put(half, w.signed("etcd-20300101T000000Z.snapshot.age"))
	w.touch(half, start)
	w.reconcile()
	w.mark()
	w.put("etcd-restore.snapshot.age", "pinned")
	w.put("etcd-restore-1a2b.snapshot.age", "pinned")
	w.clock.SetTime(start.Add(72 * time.Hour))
	w.aged()
	w.touch("etcd-restore-1a2b.snapshot.age", w.clock.Now().Add(-25*time.Hour))
	w.reconcile()
	w.lists(noon)
	w.stores(half, noon, metaOf(noon), "etcd-restore-1a2b.snapshot.age", "etcd-restore.marker.json", "etcd-restore.snapshot.age")
	w.is("Reconciling", metav1.ConditionTrue, v1alpha1.ReasonRestoreInProgress,
		"A restore is in progress (the store contains its marker etcd-restore.marker.json). No snapshots are taken or deleted until the restore ends.")
	w.unstore("etcd-restore.marker.json")
	w.reconcile()
	w.lists("etcd-20300105T113000Z.snapshot.age")
	w.stores("etcd-20300105T113000Z.snapshot.age", "etcd-20300105T113000Z.snapshot.json", "etcd-restore.snapshot.age")
	w.is("Reconciling", "", "", "")
}

func TestOverdueRestoreMakesTheBackupFail(t *testing.T) {
	recoveredAt := func(minute int) func(*restore.Marker) {
		return func(m *restore.Marker) {
			m.Step, m.RejoinSince = v1alpha1.StepReconciling, new(time.Date(2030, 1, 2, 12, minute, 0, 0, time.UTC))
		}
	}
	for name, c := range map[string]struct {
		edit    func(*restore.Marker)
		failing float64
	}{
		"wiping":                  {func(*restore.Marker) {}, 0},
		"paused":                  {func(m *restore.Marker) { m.Failure = "A node does not respond." }, 1},
		"etcd was just recovered": {recoveredAt(25), 0},
		"waiting for a machine":   {recoveredAt(5), 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.to(12, 0)
			w.reconcile()
			w.mark(c.edit)
			w.restart()
			registry := prometheus.NewPedanticRegistry()
			metrics, err := NewMetrics(registry)
			must(t, err)
			w.r.Metrics = metrics
			check := func(failing float64) {
				t.Helper()
				w.reconcile()
				all := w.backup().Status.Conditions
				got := readGauge(t, registry, "talosetcdbackup_failing")
				if got != failing || meta.IsStatusConditionTrue(all, v1alpha1.ConditionReady) != (failing == 0) {
					t.Errorf("failing is %v, want %v: %+v", got, failing, all)
				}
			}
			w.to(12, 30)
			check(c.failing)
			w.unstore(snapshot.MarkerName)
			check(0)
		})
	}
}

const unsignedMarker = `{"schema":2,"cluster":"quay","step":"Wiping","target":"cp-1","pinned":{"floor":1},"nodes":[{"machine":"cp-1"}]}`

// mark begins a restore.
func (w *world) mark(edits ...func(*restore.Marker)) {
	w.t.Helper()
	bundle, noBundle := bundleYAML()
	key, noKey := snapshot.DeriveKey(bundle)
	m, noMarker := restore.Decode([]byte(unsignedMarker))
	if err := errors.Join(noBundle, noKey, noMarker); err != nil {
		w.t.Fatal(err)
	}
	for _, edit := range edits {
		edit(m)
	}
	if _, err := (restore.Markers{Store: w.disk, Key: key}).Create(w.t.Context(), m); err != nil {
		w.t.Fatal(err)
	}
}

// Whoever writes a marker without the key stops no backup, and is not passed over in silence.
func TestFalseMarkerStopsNoBackup(t *testing.T) {
	for marker, says := range map[string]string{unsignedMarker: "it is not signed", "{}": "cannot be read", `{"schema":99}`: "a newer version of Quorate"} {
		w := newWorld(t, func(b *v1alpha1.TalosEtcdBackup) { b.Spec.Retention = 1 })
		w.to(12, 0)
		w.reconcile()
		w.put(snapshot.MarkerName, marker)
		w.to(13, 0)
		w.reconcile()
		w.lists("etcd-20300102T130000Z.snapshot.age", noon)
		if c := meta.FindStatusCondition(w.backup().Status.Conditions, v1alpha1.ConditionMarkerUnproved); c == nil || !strings.Contains(c.Message, says) {
			t.Errorf("the condition is %+v, want one that says %q", c, says)
		}
		w.unstore(snapshot.MarkerName)
		w.reconcile()
		w.lists("etcd-20300102T130000Z.snapshot.age")
		w.is(v1alpha1.ConditionMarkerUnproved, "", "", "")
	}
}

func (w *world) unstore(name string) {
	w.t.Helper()
	if err := w.disk.Delete(w.t.Context(), name); err != nil {
		w.t.Fatal(err)
	}
}
