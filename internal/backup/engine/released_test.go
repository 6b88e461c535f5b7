package engine

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clocktesting "k8s.io/utils/clock/testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/testing/memorystore"
)

const releasedSamples = "../../../test/suites/released/testdata"

// releasedStores has each sample's folder, and its cluster shortly after the last object was written.
var releasedStores = map[string]snapshot.Meta{
	"f10d3147": {Cluster: "orders", EtcdUID: "uid", EtcdClusterID: "c1", Time: time.Date(2030, 1, 2, 15, 5, 0, 0, time.UTC)},
	"d3ab8736/store": {
		Cluster: "orders", EtcdUID: "uid", EtcdClusterID: "1538689d5eeec1ce", Time: time.Date(2026, 12, 31, 1, 40, 0, 0, time.UTC),
	},
	"7e6178c2/store": {
		Cluster: "external:nightly", EtcdUID: "2fb76205-801e-4d91-8728-6d147b3e65f6", EtcdClusterID: "43bab24d0aeb9e92",
		Time: time.Date(2027, 1, 1, 23, 2, 0, 0, time.UTC),
	},
}

var releasedPolicies = map[string]backup.Policy{
	"one":       {Retention: 1},
	"keep":      {Retention: 1, Keep: v1alpha1.KeepPolicy{Daily: 2}},
	"window":    {Retention: 2, Continuous: withWindow(time.Hour)},
	"lifecycle": {Retention: 1, LifecycleExpirationDays: 30},
}

// releasedCase is a row of testdata/released.txt.
type releasedCase struct {
	folder, policy        string
	laterSnapshots, hours int
	// isCopiedBack gives the sample's objects the time of the cycle, instead of their original one.
	isCopiedBack bool
}

func TestReleasedSamplesAreListedAndPrunedAsBefore(t *testing.T) {
	table, err := os.ReadFile("testdata/released.txt")
	noError(t, err)
	for _, row := range strings.Split(strings.TrimSpace(string(table)), "\n\n")[1:] {
		name, want, _ := strings.Cut(row, "\n")
		var c releasedCase
		_, err := fmt.Sscanf(name, "%s policy=%s later=%d hours=%d", &c.folder, &c.policy, &c.laterSnapshots, &c.hours)
		noError(t, err)
		if testing.Short() && c.hours < 200 { // Each merge starts a process.
			continue
		}
		if got := c.run(t); got != want {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, want)
		}
	}
}

// This is the only intended difference. The release ignored the objects' times, and pruned as in the table.
func TestReleasedSamplesStayIfCopiedBack(t *testing.T) {
	for folder, want := range map[string]string{"d3ab8736/store": "pruned: 013949.parts.json", "7e6178c2/store": "pruned:"} {
		got := releasedCase{folder: folder, policy: "window", laterSnapshots: 2, hours: 200, isCopiedBack: true}.run(t)
		if !strings.HasSuffix(got, want) {
			t.Errorf("%s: got\n%s\nwant %s", folder, got, want)
		}
	}
}

func (c releasedCase) run(t *testing.T) string {
	identity, err := os.ReadFile(filepath.Join(releasedSamples, "f10d3147", "identity.txt"))
	noError(t, err)
	key, err := snapshot.ParseKey(identity)
	noError(t, err)
	cluster := &testCluster{Meta: releasedStores[c.folder], key: key}
	cluster.Namespace, cluster.Revision, cluster.Keys = "shop", 20, 4
	clock, now := clocktesting.NewFakeClock(cluster.Time), cluster.Time.Add(time.Duration(c.hours)*time.Hour)
	if c.isCopiedBack {
		clock.SetTime(now)
	}
	s := memorystore.New(clock)
	files, err := os.ReadDir(filepath.Join(releasedSamples, c.folder))
	noError(t, err)
	for _, file := range files {
		data, err := os.ReadFile(filepath.Join(releasedSamples, c.folder, file.Name()))
		noError(t, err)
		_, err = s.Put(t.Context(), file.Name(), bytes.NewReader(data))
		noError(t, err)
	}
	for i := range c.laterSnapshots {
		clock.SetTime(cluster.Time.Add(time.Duration(i+1) * 40 * time.Minute))
		cluster.putSnapshot(t, s, cluster.describe(clock.Now()))
	}
	clock.SetTime(now)
	h, before := newTestHost(t, s, cluster, releasedPolicies[c.policy]), slices.Sorted(maps.Keys(s.All()))
	defer h.engine.Close()
	h.Inspector, h.Settings.Created = &snapshot.Worker{}, now.Add(time.Hour) // No snapshot is due.
	for range 2 {                                                            // The second cycle deletes what the first one has made unnecessary.
		noError(t, h.runCycle(t.Context()))
	}
	return describeResult(h.Status, slices.DeleteFunc(before, s.Has))
}

// shortName returns a snapshot's time of day, or the revisions of a segment or a note.
func shortName(name string) string {
	switch fields := strings.Split(name, "-"); fields[0] {
	case "etcd":
		return strings.NewReplacer("Z.snapshot", "", "Z", "").Replace(name[len("etcd-20060102T"):])
	case "changes":
		return fmt.Sprintf("changes-%s-%s-%s", fields[4], fields[6], fields[7])
	case "access":
		return "access-" + fields[5]
	}
	return name
}

func describeResult(status *v1alpha1.TalosEtcdBackupStatus, pruned []string) string {
	var text strings.Builder
	describeList := func(list string, snapshots []v1alpha1.Snapshot) {
		for _, s := range snapshots {
			marks := map[string]bool{
				"additional": s.Additional, "earlier": s.OfEarlierEtcd, "imported": s.Imported, "derived": s.DerivedFrom != "",
				"safety": s.UndoOf != "", "inParts": s.InParts, "firstPart": s.FirstPart, "unsigned": !s.Signed,
			}
			maps.DeleteFunc(marks, func(_ string, isSet bool) bool { return !isSet })
			fmt.Fprintf(&text, "%s: %s at %d %v\n", list, shortName(s.Name), s.Revision, slices.Sorted(maps.Keys(marks)))
		}
	}
	describeList("snapshot", status.Snapshots)
	describeList("other", status.OtherSnapshots)
	for _, e := range status.EarlierEtcds {
		fmt.Fprintf(&text, "earlier: %s to %d\n", shortName(string(e.Snapshot)), e.Revision)
	}
	if status.Continuous != nil {
		for _, r := range status.Continuous.Ranges {
			from, to := r.From.UTC().Format(time.TimeOnly), r.To.UTC().Format(time.TimeOnly)
			fmt.Fprintf(&text, "range: %s to %s, %d to %d\n", from, to, r.FromRevision, r.ToRevision)
		}
	}
	text.WriteString("pruned:")
	for _, name := range pruned {
		text.WriteString(" " + shortName(name))
	}
	return text.String()
}
