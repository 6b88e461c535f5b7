package disk

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
)

// Temp makes a file by a random name that begins with prefix, for this user alone. It keeps its
// name, so that whoever looks after the disk sees what it takes. Sweep leaves it alone while
// this process has it open.
func Temp(dir, prefix string) (*os.File, error) {
	for {
		file, err := os.CreateTemp(dir, prefix) // mode 0600
		if err != nil {
			return nil, err
		}
		if claim(file) {
			return file, nil
		}
		_, _ = file.Close(), os.Remove(file.Name()) // somebody swept it before it was claimed
	}
}

// CompanionSuffix follows the name of a file of Temp in that of a file which Sweep leaves alone as long as the first one exists.
const CompanionSuffix = ".companion"

// Sweep removes the files that Temp made of processes that have ended.
func Sweep(dir, prefix string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var errs []error
	for _, e := range entries {
		if holder, ok := strings.CutSuffix(e.Name(), CompanionSuffix); ok {
			if _, err := os.Lstat(filepath.Join(dir, holder)); err == nil { // It sorts first, so it has been swept.
				continue
			}
		}
		if e.Type().IsRegular() && strings.HasPrefix(e.Name(), prefix) {
			errs = append(errs, removeUnclaimed(filepath.Join(dir, e.Name())))
		}
	}
	return errors.Join(errs...)
}
