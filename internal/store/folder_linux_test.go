package store_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestRootLeavesAUsersFolderToThatUser(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	const user = 1234
	for name, owner := range map[string]int{"the user's directory": user, "the group's directory": 0} {
		dir := t.TempDir()
		expect(t, name, errors.Join(os.Chown(dir, owner, user), os.Chmod(dir, 0o770)), nil)
		_, err := claim(t, dir, "node", 0).Put(t.Context(), "snapshot", strings.NewReader("data"))
		expect(t, name, err, nil)
		expect(t, name, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
			if err != nil {
				return err
			}
			if is := info.Sys().(*syscall.Stat_t); is.Uid != user && (is.Gid != user || info.Mode()&0o060 != 0o060) {
				t.Errorf("%s: the user cannot open %s", name, filepath.Base(path))
			}
			return nil
		}), nil)
	}
}
