package store_test

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/storetest"
)

func open(t *testing.T, dir string) store.Store {
	t.Helper()
	s, err := store.NewFolder(dir)
	if err != nil {
		t.Fatalf("open the folder: %v", err)
	}
	return s
}

func TestFolderContract(t *testing.T) {
	storetest.Contract(t, func(t *testing.T) store.Store { return open(t, filepath.Join(t.TempDir(), "store")) })
}

// A reader that is under way keeps what it reads.
func TestFolderReadersKeepTheirContent(t *testing.T) {
	s := open(t, t.TempDir())
	for _, content := range []string{"first", "second"} {
		if _, err := s.Put(t.Context(), "a", strings.NewReader(content)); err != nil {
			t.Fatal(err)
		}
		if content == "second" {
			continue
		}
		r, _, err := s.Get(t.Context(), "a")
		if err != nil {
			t.Fatal(err)
		}
		defer func() {
			data, err := io.ReadAll(r)
			if err := errors.Join(err, r.Close()); err != nil || string(data) != "first" {
				t.Errorf("read %q, %v", data, err)
			}
		}()
	}
}

// What a writer that died left can be swept, and is never listed.
func TestFolderSweepsWhatTheDeadLeft(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	for name, age := range map[string]time.Duration{".put-old": 25 * time.Hour, ".put-new": time.Hour} {
		path := filepath.Join(dir, name)
		at := time.Now().Add(-age)
		if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Chtimes(path, at, at)); err != nil {
			t.Fatal(err)
		}
	}
	for info, err := range s.List(t.Context(), "") {
		t.Errorf("listed %s, %v", info.Name, err)
	}
	if err := s.Sweep(t.Context(), time.Now().Add(-24*time.Hour)); err != nil {
		t.Error(err)
	}
	left, err := filepath.Glob(filepath.Join(dir, ".put-*"))
	if err != nil || len(left) != 1 || filepath.Base(left[0]) != ".put-new" {
		t.Errorf("left are %q, %v", left, err)
	}
}

// A folder that is gone is not an empty one: a marker would be overlooked.
func TestFolderThatIsGone(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "store")
	s := open(t, dir)
	if err := os.Remove(dir); err != nil {
		t.Fatal(err)
	}
	_, err := s.Stat(t.Context(), "a")
	if !errors.Is(err, store.ErrSettings) || errors.Is(err, store.ErrNotFound) {
		t.Errorf("stat: %v", err)
	}
	_, err = s.Put(t.Context(), "a", strings.NewReader("a"))
	expect(t, "put", err, store.ErrSettings)
	for _, err := range s.List(t.Context(), "") {
		if !errors.Is(err, store.ErrSettings) {
			t.Errorf("list: %v", err)
		}
	}
}

func claim(t *testing.T, dir, writer string, minFree int64) store.Store {
	t.Helper()
	s, release, err := store.ClaimFolder(dir, writer, minFree)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { expect(t, "release", release(), nil) })
	return s
}

func TestClaimedFolder(t *testing.T) {
	dir, lastYear := t.TempDir(), time.Now().AddDate(-1, 0, 0)
	for _, name := range []string{".put-node+1", ".put-node-2+1", "copied"} {
		path := filepath.Join(dir, name)
		expect(t, "write", errors.Join(os.WriteFile(path, nil, 0o600), os.Chtimes(path, lastYear, lastYear)), nil)
	}
	s := claim(t, dir, "node", 1)
	_, _, err := store.ClaimFolder(dir, "node", 1)
	expect(t, "the same name", err, store.ErrClaimed)
	_, _, err = store.ClaimFolder(filepath.Join(dir, "unmounted"), "node", 1)
	expect(t, "a missing directory", err, os.ErrNotExist)
	_, err = claim(t, dir, "cautious", 1<<60).Put(t.Context(), "a", strings.NewReader("a"))
	expect(t, "too little space", err, store.ErrFull)

	if left, _ := filepath.Glob(filepath.Join(dir, ".put-*")); len(left) != 1 || filepath.Base(left[0]) != ".put-node-2+1" {
		t.Errorf("want only the other writer's upload, got %q", left)
	}
	if info, err := s.Stat(t.Context(), "copied"); err != nil || info.Modified.Before(lastYear.AddDate(0, 1, 0)) {
		t.Errorf("a copy with an old modification time has arrived at %s, %v", info.Modified, err)
	}
}

func TestFolderRemovesAListedVersion(t *testing.T) {
	s, ctx := open(t, t.TempDir()), t.Context()
	var versions []store.Version
	for _, size := range []int64{100_000, 100_001} {
		_, err := s.Put(ctx, "a", io.LimitReader(zeros{}, size))
		expect(t, "put", err, nil)
		for info, err := range s.List(ctx, "") {
			expect(t, "list", err, nil)
			versions = append(versions, info.Version)
		}
	}
	expect(t, "the replaced version", s.Remove(ctx, "a", versions[0]), store.ErrChanged)
	expect(t, "the current version", s.Remove(ctx, "a", versions[1]), nil)
}

func TestClaimedFolderThatIsReplaced(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "store")
	expect(t, "create", os.Mkdir(dir, 0o700), nil)
	s := claim(t, dir, "node", 0)
	expectOfAll := func(when string, want error) {
		_, err := s.Put(t.Context(), "a", strings.NewReader("a"))
		expect(t, "put "+when, err, want)
		var listErr error
		for _, err := range s.List(t.Context(), "") {
			listErr = errors.Join(listErr, err)
		}
		expect(t, "list "+when, listErr, want)
		expect(t, "delete "+when, s.Delete(t.Context(), "a"), want)
	}
	expect(t, "replace", errors.Join(os.Rename(dir, dir+".old"), os.Mkdir(dir, 0o700)), nil)
	expectOfAll("in an empty directory", store.ErrSettings)
	expect(t, "copy", os.WriteFile(filepath.Join(dir, ".lock-node"), nil, 0o600), nil)
	expectOfAll("in a copy", store.ErrSettings)
	expect(t, "move back", errors.Join(os.RemoveAll(dir), os.Rename(dir+".old", dir)), nil)
	expectOfAll("in the original", nil)
}
