package released

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup/standalone"
	"github.com/quorate/quorate/internal/member/seed"
	"github.com/quorate/quorate/internal/member/staged"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/worker"
	"github.com/quorate/quorate/internal/store"
)

// Release 7e6178c2 cannot decompress, and the restore of a control plane can bring its manager back.
func TestReleaseDoesNoHarmInAMixedPrefix(t *testing.T) {
	dir := unpack(t, "7e6178c2")
	for name, to := range map[string]string{"main.go": ".", "directory.go": "reconcilers/backup"} {
		noError(t, os.WriteFile(filepath.Join(dir, to, name), must(os.ReadFile(filepath.Join("testdata", "mixed", name))), 0o600))
	}
	run(t, dir, "go", "build", "-o", "program", "main.go")
	for name, test := range map[string]func(*testing.T, string){
		"pruning and verification":  testWindowStaysRestorable,
		"compressed segments":       testCompressedSegmentsWouldLoseTheirBase,
		"merge":                     testSafetySnapshotStaysRestorable,
		"commands":                  testCommandsFailOnCompressedSnapshots,
		"commands after backup run": testCommandsFailOnCompressedSegments,
		"seed and staging":          testSeedFailsOnACompressedSnapshot,
	} {
		t.Run(name, func(t *testing.T) { test(t, filepath.Join(dir, "program")) })
	}
}

// windowStart is the first revision in the window, which needs the snapshot of revision 6.
const windowStart = 7

var window = &v1alpha1.ContinuousBackup{Window: metav1.Duration{Duration: (lastRevision-windowStart+1)*time.Hour + 30*time.Minute}}

// reconcile runs the released reconciler with a retention of one snapshot.
func (p *mixedPrefix) reconcile(continuous *v1alpha1.ContinuousBackup) (status v1alpha1.TalosEtcdBackupStatus) {
	p.writeDatabase(lastRevision)
	p.age()
	spec := v1alpha1.EtcdBackupSpec{Schedule: fmt.Sprintf("0 0 1 %d *", p.now.AddDate(0, 6, 0).Month()), Retention: 1, Continuous: continuous}
	printed := run(p.t, p.dir, p.program, "reconcile", string(must(json.Marshal(spec))))
	p.t.Logf("the release reports %s", printed)
	noError(p.t, json.Unmarshal(printed, &status))
	return status
}

func testWindowStaysRestorable(t *testing.T, program string) {
	// After the pruning, the verification replays from revision 6, and needs only the metadata of revision 10.
	for snapshotsFrom, canVerify := range map[int64]bool{6: false, 10: true} {
		p := newMixedPrefix(t, program, snapshotsFrom, never)
		segments := p.fill()
		status := p.reconcile(window)
		if !canVerify && !strings.Contains(fmt.Sprint(status.Conditions), "The last attempt to verify the changes failed") {
			t.Error("the release does not report a failed attempt to verify")
		}
		if p.has(p.nameOf(4)) || p.has(segments[0].Name) || !p.has(p.nameOf(10)) {
			t.Error("the release must delete what precedes the window, and keep the newest snapshot")
		}
		for r := int64(windowStart); r <= lastRevision; r++ {
			point, err := p.Resolve(t.Context(), v1alpha1.RestoreTarget{Time: &metav1.Time{Time: p.timeOf(r)}})
			noError(t, err)
			wantPoint(t, p.Archive, point, stateAt(r), nil)
		}
		if isVerified := status.Continuous.Verified != nil; isVerified != canVerify {
			t.Errorf("compressed from revision %d: verified is %t, want %t", snapshotsFrom, isVerified, canVerify)
		}
	}
}

// This is why the backup resources do not compress their segments.
func testCompressedSegmentsWouldLoseTheirBase(t *testing.T, program string) {
	p := newMixedPrefix(t, program, 2, 2)
	p.fill()
	target := v1alpha1.RestoreTarget{Time: &metav1.Time{Time: p.timeOf(windowStart)}}
	wantPoint(t, p.Archive, must(p.Resolve(t.Context(), target)), stateAt(windowStart), nil)
	p.reconcile(window)
	if _, err := p.Resolve(t.Context(), target); !errors.Is(err, changes.ErrTarget) || p.has(p.nameOf(6)) {
		t.Errorf("got %v, want a window whose base the release has deleted", err)
	}
}

func testSafetySnapshotStaysRestorable(t *testing.T, program string) {
	p := newMixedPrefix(t, program, 4, never)
	p.take(2)
	p.take(lastRevision)
	p.template.MarkFirstPart("rewind")
	parts := must(p.WriteParts(t.Context(), changes.Parts{
		Time: p.timeOf(6), UndoOf: "rewind", Revision: 6, Base: p.take(4), Segments: p.record(4, 6),
	}))
	if !meta.IsStatusConditionTrue(p.reconcile(nil).Conditions, v1alpha1.ConditionMergeFailed) {
		t.Error("the release does not report a failed merge")
	}
	if merged, err := p.Merge(t.Context(), parts, time.Now); err != nil || !merged.Compressed {
		t.Fatalf("today's merge gives %+v, %v; want a compressed snapshot", merged, err)
	}
	p.reconcile(nil)
	if p.has(parts.Base.Name) || p.has(snapshot.PartsName(parts.Name)) {
		t.Error("the release has not deleted the parts of the merged snapshot")
	}
	wantPoint(t, p.Archive, must(p.Named(t.Context(), parts.Name)), stateAt(6), nil)
}

// wantFailure runs the released program, which must fail with a text.
func (p *mixedPrefix) wantFailure(want string, args ...string) {
	p.t.Helper()
	cmd := exec.CommandContext(p.t.Context(), p.program, args...)
	cmd.Dir = p.dir
	printed, err := cmd.CombinedOutput()
	if err == nil || !strings.Contains(string(printed), want) {
		p.t.Errorf("%s: got %v, want a failure with %q:\n%s", args, err, want, printed)
	}
}

func backupArgs(line string) []string {
	return strings.Fields("backup " + line + " --store store --identity identity")
}

func (p *mixedPrefix) timeFlag(revision int64) string {
	return "--time " + p.timeOf(revision).Format(time.RFC3339)
}

func (p *mixedPrefix) wantNoData(target, want string) {
	p.t.Helper()
	for _, command := range []string{"keys ", "save --output-file refused.db ", "save --raw --output-file refused.db "} {
		p.wantFailure(want, backupArgs(command+target)...)
	}
	if os.Remove(p.path("refused.db")) == nil {
		p.t.Errorf("%q: the release has written a file", target)
	}
}

func (p *mixedPrefix) wantSaved(target string, revision int64) (printed string) {
	p.t.Helper()
	out := run(p.t, p.dir, append([]string{p.program}, backupArgs("save --overwrite --output-file saved.db "+target)...)...)
	wantContent(p.t, p.path("saved.db"), stateAt(revision), nil)
	return string(out)
}

// asDamage begins both errors for a zstd frame. Its length decides whether it seems truncated, or to have a wrong checksum.
const asDamage = "read the snapshot: the snapshot"

func testCommandsFailOnCompressedSnapshots(t *testing.T, program string) {
	p := newMixedPrefix(t, program, 6, never)
	p.fill()
	for _, target := range []string{"", "--latest", "--revision 9", p.timeFlag(7), p.nameOf(6)} {
		p.wantNoData(target, asDamage)
	}
	p.wantFailure("a snapshot cannot be restored", backupArgs("verify")...)
	p.wantSaved(p.timeFlag(5), 5)
	p.wantSaved("--latest "+p.nameOf(4), lastRevision)
}

func testCommandsFailOnCompressedSegments(t *testing.T, program string) {
	// After a change of --compression, the segments are compressed before any snapshot is.
	for _, from := range []int64{6, lastRevision} {
		p := newMixedPrefix(t, program, from, from)
		p.Owner, p.template = standalone.OwnerOf("node"), snapshot.Meta{External: &snapshot.External{}, Writer: &snapshot.Writer{ID: "node"}}
		p.fill()
		p.wantNoData("--latest", "a later state may exist")
		p.wantNoData(p.timeFlag(lastRevision), "no recorded changes cover")
		p.wantNoData(fmt.Sprint("--revision ", lastRevision), "no snapshot or recorded change leads to")
		p.wantSaved(p.timeFlag(from-1), from-1)
		if from < lastRevision {
			p.wantNoData("", asDamage)
		} else if printed := p.wantSaved("", 10); !strings.Contains(printed, "is ignored because") {
			t.Errorf("the release does not warn of the later segment: %s", printed)
		}
	}
}

func testSeedFailsOnACompressedSnapshot(t *testing.T, program string) {
	p := newMixedPrefix(t, program, 4, never)
	server := httptest.NewServer(http.FileServer(http.Dir(p.path("store"))))
	defer server.Close()
	jobFor := func(m snapshot.Meta, stage *seed.Stage) string {
		return string(must(json.Marshal(seed.Job{
			Founder: worker.Founder{Name: "orders-0", PeerURL: "http://localhost:2380", Token: "new"}, Stage: stage,
			Snapshot: &seed.Snapshot{Link: store.Link{URL: server.URL + "/" + m.Name}, Size: m.PlainSize, Sum: m.PlainSum},
		})))
	}
	databasesIn := func(dataDir string) []string { return must(filepath.Glob(filepath.Join(dataDir, "*/member/snap/db"))) }

	compressed, dataDir := p.take(4), t.TempDir()
	p.wantFailure(string(staged.BadData), "seed", jobFor(compressed, &seed.Stage{Time: p.now, Quota: 1 << 20}), dataDir)
	p.wantFailure("its checksum does not match its metadata", "seed", jobFor(compressed, nil), dataDir)
	if left := databasesIn(dataDir); len(left) > 0 {
		t.Errorf("the release has built %s", left)
	}
	run(t, p.dir, program, "seed", jobFor(p.take(2), nil), dataDir)
	if len(databasesIn(dataDir)) != 1 {
		t.Error("the release has built nothing from an uncompressed snapshot")
	}
}
