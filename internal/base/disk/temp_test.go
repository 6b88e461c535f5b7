package disk

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"
)

// What a process has open is left alone; what a dead one left goes, and nothing else does.
func TestSweep(t *testing.T) {
	dir := t.TempDir()
	used, err := Temp(dir, "a-")
	must(t, err)
	dead, err := Temp(dir, "a-")
	must(t, err)
	other, err := Temp(dir, "b-")
	must(t, err)
	must(t, errors.Join(dead.Close(), other.Close(), os.Mkdir(filepath.Join(dir, "a-folder"), 0o700)))
	must(t, Sweep(dir, "a-"))
	for path, want := range map[string]bool{used.Name(): true, dead.Name(): false, other.Name(): true, filepath.Join(dir, "a-folder"): true} {
		if _, err := os.Stat(path); err == nil != want {
			t.Errorf("%s is there: %t", path, err == nil)
		}
	}
	must(t, used.Close())
	must(t, Sweep(dir, "a-"))
	if _, err := os.Stat(used.Name()); err == nil {
		t.Error("what was closed stays")
	}
}

// A folder that somebody else made, or could write into, is not used.
func TestPrivate(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("a user's folder for temporary files is nobody else's there")
	}
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	must(t, errors.Join(os.Mkdir(at("empty"), 0o700), os.Chmod(at("empty"), 0o777)))
	must(t, errors.Join(os.Mkdir(at("open"), 0o700), os.WriteFile(at("open/marker"), nil, 0o600), os.Chmod(at("open"), 0o777)))
	must(t, errors.Join(os.Mkdir(at("ours"), 0o755), os.WriteFile(at("ours/marker"), nil, 0o600)))
	must(t, errors.Join(os.Symlink(at("ours"), at("link")), os.WriteFile(at("file"), nil, 0o600)))
	for name, want := range map[string]bool{"new/below": true, "empty": true, "ours": true, "open": false, "link": false} {
		err := Private(at(name))
		if err == nil != want || err != nil && !errors.Is(err, ErrShared) {
			t.Errorf("%s: %v", name, err)
		}
		if info, err := os.Stat(at(name)); want && (err != nil || info.Mode().Perm() != 0o700) {
			t.Errorf("%s: %v, %v", name, info.Mode(), err)
		}
	}
	if Private(at("file")) == nil {
		t.Error("a file is taken for a folder")
	}
	if os.Geteuid() == 0 {
		must(t, os.Chown(at("ours"), 12345, -1))
		if err := Private(at("ours")); !errors.Is(err, ErrShared) {
			t.Errorf("another user's: %v", err)
		}
	}
}

// A file has its bounds, and does not fill its disk.
func TestSparing(t *testing.T) {
	file, err := Temp(t.TempDir(), "a-")
	must(t, err)
	defer func() { _ = file.Close() }()
	if _, err := Sparing(file, 11, 10); !errors.Is(err, ErrLarge) {
		t.Errorf("larger than it may be: %v", err)
	}
	if _, err := Sparing(file, 1<<60, 1<<61); !errors.Is(err, ErrFull) {
		t.Errorf("larger than the disk: %v", err)
	}
	w, err := Sparing(file, 0, 10)
	must(t, err)
	_, err = w.Write(make([]byte, 10))
	must(t, err)
	if _, err := w.Write([]byte("x")); !errors.Is(err, ErrLarge) {
		t.Errorf("more than it may have: %v", err)
	}
	must(t, fits("/scratch", 1<<20, spared+1<<20))
	const want = "not enough disk space: /scratch has 64 MiB free, of which 64 MiB are reserved, and 1 MiB are needed; free up disk space"
	if err := fits("/scratch", 100, spared+99); err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestSweepKeepsACompanionWithItsFile(t *testing.T) {
	dir := t.TempDir()
	file, err := Temp(dir, "x-")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file.Name()+CompanionSuffix, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, want := range []int{2, 0} {
		err := Sweep(dir, "x-")
		if left, _ := os.ReadDir(dir); err != nil || len(left) != want {
			t.Errorf("%v are left, %v; want %d files", left, err, want)
		}
		_ = file.Close()
	}
}
