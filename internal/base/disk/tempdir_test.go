package disk

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestTempDir(t *testing.T) {
	parent := t.TempDir()
	at := func(name string) string { return filepath.Join(parent, name) }
	used, removeUsed, err := TempDir(parent, "a-")
	must(t, err)
	must(t, errors.Join(os.MkdirAll(at("a-killed.d/below"), 0o700), os.WriteFile(at("a-killed"), nil, 0o600), os.Mkdir(at("b-other.d"), 0o700)))
	_, remove, err := TempDir(parent, "a-")
	must(t, err)
	must(t, errors.Join(os.WriteFile(filepath.Join(used, "file"), nil, 0o600), remove(), removeUsed()))
	if left, _ := filepath.Glob(at("*")); !slices.Equal(left, []string{at("b-other.d")}) {
		t.Errorf("left: %q", left)
	}
}
