package restore

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/base/disk"
)

// Names in the folder.
const (
	fileIdentity = "identity"
	fileMarker   = "marker.json"
	fileJournal  = "journal.jsonl"
	fileSnapshot = "snapshot.db"
)

// Folder is the job's folder: what a container that was killed goes on from, without
// the API server and without the store. It holds the snapshot in plain; Erase it when
// the restore is over. The keys are kept apart, in memory where the pod gives it.
type Folder struct {
	dir, keys string
	// sync flushes the journal. Tests replace it.
	sync func(*os.File) error
}

// OpenFolder makes the folders where they are missing, for this user alone. It uses no other
// user's.
func OpenFolder(dir, keysDir string) (*Folder, error) {
	for _, d := range []string{dir, keysDir} {
		if err := disk.Private(d); err != nil {
			return nil, fmt.Errorf("open the restore directory: %w", err)
		}
	}
	return &Folder{dir: dir, keys: keysDir, sync: (*os.File).Sync}, nil
}

// Identity is whose folder it is: made up at its first use, the same ever after.
func (f *Folder) Identity() (string, error) {
	data, err := os.ReadFile(filepath.Join(f.dir, fileIdentity))
	if err == nil && len(data) > 0 {
		return string(data), nil
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("read the identity in the restore directory: %w", err)
	}
	id := "restore-" + rand.Text()
	return id, replaceFile(f.dir, fileIdentity, strings.NewReader(id))
}

// Marker is the marker as it was last saved here; ErrNoMarker before that.
func (f *Folder) Marker() (*Marker, error) {
	data, err := os.ReadFile(filepath.Join(f.dir, fileMarker))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, ErrNoMarker
	}
	if err != nil {
		return nil, fmt.Errorf("read the marker in the restore directory: %w", err)
	}
	return Decode(data)
}

// SaveMarker returns once the marker is on disk.
func (f *Folder) SaveMarker(m *Marker) error {
	data, err := m.Encode()
	if err != nil {
		return err
	}
	return replaceFile(f.dir, fileMarker, bytes.NewReader(data))
}

// Entry is a line of the journal: what is about to be asked of a node, or how it was
// answered.
type Entry struct {
	At    time.Time `json:"at"`
	Act   string    `json:"act"`
	Node  string    `json:"node,omitempty"`
	Why   string    `json:"why,omitempty"`
	State string    `json:"state"`
	Error string    `json:"error,omitempty"`
}

// States of an entry.
const (
	Asking   = "asking"
	Answered = "answered"
	Refused  = "failed"
)

// Write adds to the journal and returns once it is on disk.
func (f *Folder) Write(e Entry) error {
	line, err := json.Marshal(e)
	if err != nil {
		return fmt.Errorf("write the journal: %w", err)
	}
	file, err := os.OpenFile(filepath.Join(f.dir, fileJournal), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("write the journal: %w", err)
	}
	_, err = file.Write(append(line, '\n'))
	if err == nil {
		err = f.sync(file)
	}
	if err = errors.Join(err, file.Close()); err != nil {
		return fmt.Errorf("write the journal: %w", err)
	}
	return nil
}

// Snapshot opens the resealed snapshot; fs.ErrNotExist if it is not here.
func (f *Folder) Snapshot() (io.ReadCloser, error) {
	return os.Open(filepath.Join(f.dir, fileSnapshot))
}

// Stage keeps a resealed snapshot, in place of one that was here, once it was read
// whole.
func (f *Folder) Stage(r io.Reader) error { return replaceFile(f.dir, fileSnapshot, r) }

// SnapshotPath is where the resealed snapshot is, for a process that writes it itself.
func (f *Folder) SnapshotPath() string { return filepath.Join(f.dir, fileSnapshot) }

// PutKey keeps a secret, such as the bundle, beside the folder.
func (f *Folder) PutKey(name string, data []byte) error {
	return replaceFile(f.keys, name, bytes.NewReader(data))
}

// Key reads a secret; fs.ErrNotExist if it is not here.
func (f *Folder) Key(name string) ([]byte, error) {
	data, err := os.ReadFile(filepath.Join(f.keys, filepath.Base(name)))
	if err != nil {
		return nil, fmt.Errorf("read a key in the restore directory: %w", err)
	}
	return data, nil
}

// Erase removes all that is in the folders, the marker last, so that what is left of an
// Erase that was cut is erased by the next one.
func (f *Folder) Erase() error {
	if err := errors.Join(f.empty(f.keys), f.empty(f.dir)); err != nil {
		return fmt.Errorf("erase the restore directory: %w", err)
	}
	return nil
}

// replaceFile writes a file completely or not at all.
func replaceFile(dir, name string, r io.Reader) error {
	name = filepath.Base(name)
	err := disk.WriteFile(filepath.Join(dir, name), func(file *os.File) (err error) {
		var to io.Writer = file
		if name == fileSnapshot { // all else is small, and keys may lie on a small disk of their own
			to, err = disk.Sparing(file, 0, math.MaxInt64) // The reader ends at the size in the marker.
		}
		if err == nil {
			_, err = io.Copy(to, r)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("write %s in the restore directory: %w", name, err)
	}
	return nil
}

// empty removes what is in a folder, which may be a mount that cannot be removed.
func (f *Folder) empty(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var errs []error
	for _, e := range entries {
		if e.Name() != fileMarker {
			errs = append(errs, os.RemoveAll(filepath.Join(dir, e.Name())))
		}
	}
	errs = append(errs, disk.SyncFolder(dir))
	if err := errors.Join(errs...); err != nil {
		return err
	}
	if err := os.RemoveAll(filepath.Join(dir, fileMarker)); err != nil {
		return err
	}
	return disk.SyncFolder(dir)
}
