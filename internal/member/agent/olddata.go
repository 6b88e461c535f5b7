package agent

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/base/disk"
)

// Old data is the member directory of a cluster that a restore or a recovery has replaced. An agent cannot
// know whether another copy exists, so it deletes old data only when the controller names it.

const (
	// DeleteOldDataFile is beside the configuration file, and has the names of the old data to delete, with commas.
	DeleteOldDataFile = "delete-old-data"
	// nameFile is in a directory of old data, and has its name.
	nameFile = "quorate-name"
)

// OldData is a directory of old data. Size is in bytes, and includes the WAL.
type OldData struct {
	Name string `json:"name"`
	Size int64  `json:"size"`
}

// OldDataName names old data by its cluster, which is 0 if that is unknown, and by the cluster that replaced it.
// Nobody knows the second ID before the restore, so an order that was left over cannot match later data.
func OldDataName(cluster, replacedBy rejoin.ID) string {
	if cluster == 0 {
		return "unknown-" + replacedBy.String()
	}
	return cluster.String() + "-" + replacedBy.String()
}

var oldDataName = regexp.MustCompile(`^(unknown|[0-9a-f]{1,16})-[0-9a-f]{1,16}$`)

// IsOldDataName reports whether a text has the form of OldDataName.
func IsOldDataName(text string) bool { return oldDataName.MatchString(text) }

// setAside turns the member's directory into old data. Earlier old data gets a numbered directory.
func (c *Config) setAside(cluster rejoin.ID) error {
	latest := filepath.Join(c.DataDir, ReplacedDir)
	if exists(latest) {
		name := cmp.Or(storedName(latest), OldDataName(0, c.clearedFor()))
		numbered := latest
		for i := 1; exists(numbered); i++ {
			numbered = fmt.Sprintf("%s.%d", latest, i)
		}
		if err := moveWithName(latest, numbered, name); err != nil {
			return err
		}
	}
	return moveWithName(filepath.Join(c.DataDir, "member"), latest, OldDataName(cluster, c.Cluster.ID))
}

// moveWithName flushes the name first, because no order could delete a numbered directory without one.
func moveWithName(from, to, name string) error {
	if storedName(from) != name {
		file, err := os.OpenFile(filepath.Join(from, nameFile), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
		if err != nil {
			return err
		}
		_, err = file.WriteString(name)
		if err := errors.Join(err, file.Sync(), file.Close(), disk.SyncFolder(from)); err != nil {
			return err
		}
	}
	return disk.Replace(from, to)
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// storedName returns the name in a directory of old data. It is empty for data that an older agent has set aside.
func storedName(dir string) string {
	if name, err := os.ReadFile(filepath.Join(dir, nameFile)); err == nil && IsOldDataName(string(name)) {
		return string(name)
	}
	return ""
}

// clearedFor returns the ID in clusterFile, or 0.
func (c *Config) clearedFor() (id rejoin.ID) {
	marked, err := os.ReadFile(filepath.Join(c.DataDir, clusterFile))
	if err != nil || id.UnmarshalText(marked) != nil {
		return 0
	}
	return id
}

var oldDataDir = regexp.MustCompile(`^` + regexp.QuoteMeta(ReplacedDir) + `(\.\d+)?$`)

// eachOldData yields the path and the name of each directory of old data. What it cannot read is left alone.
func (c *Config) eachOldData(yield func(path, name string) bool) {
	entries, _ := os.ReadDir(c.DataDir)
	for _, entry := range entries {
		if !oldDataDir.MatchString(entry.Name()) {
			continue
		}
		path := filepath.Join(c.DataDir, entry.Name())
		name := storedName(path)
		// Until the disk has followed a restore, data without a name could be from that restore or from the one before.
		if name == "" && entry.Name() == ReplacedDir && c.clearedFor() == c.Cluster.ID {
			name = OldDataName(0, c.Cluster.ID)
		}
		if name != "" && !yield(path, name) {
			return
		}
	}
}

// measureOldData never returns nil, which stands for an older agent. An entry without a name stands for
// whatever it could not read or name, so that an empty list proves that there is no old data.
func (c *Config) measureOldData() []OldData {
	found := []OldData{}
	for path, name := range c.eachOldData {
		found = append(found, OldData{Name: name, Size: disk.SizeOf(path)})
	}
	entries, err := os.ReadDir(c.DataDir)
	entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return !oldDataDir.MatchString(e.Name()) })
	if err != nil && !errors.Is(err, fs.ErrNotExist) || len(entries) > len(found) {
		found = append(found, OldData{})
	}
	return found
}

// deleteOldData follows DeleteOldDataFile. It needs no quorum, because a full volume may be why there is none.
func (a *Agent) deleteOldData(c *Config) error {
	discarded := filepath.Join(c.DataDir, DiscardedDir)
	if err := os.RemoveAll(discarded); err != nil {
		return err
	}
	order, err := os.ReadFile(filepath.Join(filepath.Dir(a.ConfigFile), DeleteOldDataFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for path, name := range c.eachOldData {
		if !slices.Contains(strings.Split(string(order), ","), name) {
			continue
		}
		// A half-deleted directory could lose its name, and would then be kept.
		if err := disk.Replace(path, discarded); err != nil {
			return err
		}
		if err := os.RemoveAll(discarded); err != nil {
			return err
		}
		a.Log.Info("deleted old data", "name", name)
	}
	return nil
}
