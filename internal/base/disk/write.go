package disk

import (
	"errors"
	"os"
	"path/filepath"
)

// WriteFile replaces a file completely or not at all, with one of mode 0600 that write fills. It returns once the
// content and the name are on disk.
func WriteFile(path string, write func(*os.File) error) error {
	temp, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+"-")
	if err != nil {
		return err
	}
	return WriteTemp(temp, write, func() error { return Replace(temp.Name(), path) })
}

// WriteTemp is WriteFile for a caller that creates the temporary file, and moves it with Replace in publish. publish
// is called only once the file is complete, on disk and closed. A file that was not moved is removed.
func WriteTemp(temp *os.File, write func(*os.File) error, publish func() error) error {
	defer os.Remove(temp.Name())
	err := write(temp)
	if err == nil {
		err = temp.Sync()
	}
	if err := errors.Join(err, temp.Close()); err != nil {
		return err
	}
	return publish()
}
