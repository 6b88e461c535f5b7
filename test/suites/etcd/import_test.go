package etcd

import (
	"archive/zip"
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
)

// A hibernated member's database is imported as it is and in a ZIP archive, and replaces another Etcd's data.
func TestImportIsRestoredByName(t *testing.T) {
	t.Parallel()
	source, p := newPlant(t, 1), newPlant(t, 1)
	source.put("imported")
	source.scale(0)
	source.asleep(1)
	database := filepath.Join(source.dataDir(0), "member", "snap", "db")
	content, err := os.ReadFile(database)
	must(t, err)
	var archive bytes.Buffer
	packer := zip.NewWriter(&archive)
	entry, err := packer.Create("db")
	must(t, err)
	_, err = entry.Write(content)
	cut, packed := filepath.Join(t.TempDir(), "db"), filepath.Join(t.TempDir(), "db.zip")
	must(t, errors.Join(err, packer.Close()))
	must(t, errors.Join(os.WriteFile(cut, content[:3*os.Getpagesize()], 0o600), os.WriteFile(packed, archive.Bytes(), 0o600)))

	v := p.backUp()
	p.quorate("backup import yearly "+database, 1, "has no checksum", "--member-database")
	p.quorate("backup import yearly --member-database "+cut, 1, "is truncated")
	p.quorate("backup import yearly --member-database "+database, 0, "may lack the cluster's last writes", "verified 50 keys")
	taken := v.get().Status.Snapshots[0].Name
	v.patch(`{"retention":1,"compression":"zstd"}`)
	p.quorate("backup import yearly --member-database "+packed, 0, "verified 50 keys")
	listed := v.get().Status.AllSnapshots()
	if len(listed) != 3 || listed[0].Name != taken || slices.ContainsFunc(listed[1:], v1alpha1.Snapshot.IsTaken) {
		t.Fatalf("want %s and then two imports: %+v", taken, listed)
	}
	if listed[1].Size >= listed[1].UncompressedSize || listed[2].UncompressedSize != 0 {
		t.Errorf("want only the later import to be compressed: %+v", listed)
	}
	name := listed[1].Name
	p.quorate("backup list yearly", 0, name, "(imported)")
	p.quorate("backup verify yearly --snapshot "+name, 0, name+" yes 51 50")
	p.quorate("backup verify yearly", 0, taken+" yes")
	p.quorate("restore etcd main --plan", 0, taken)
	p.quorate("restore etcd main --override --follow --snapshot "+name, 0, "imported from a file")
	p.written = source.written
	p.kept()
}
