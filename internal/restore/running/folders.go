package running

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/talos"
)

// Left are the clusters whose folder has the marker of a restore that was not ended here,
// with that marker. A folder that cannot be read has none.
func (j *Jobs) Left() map[types.NamespacedName]*restore.Marker {
	left := map[types.NamespacedName]*restore.Marker{}
	for _, cluster := range j.clusters() {
		folder, err := j.Folder(cluster)
		if err != nil {
			continue
		}
		if m, err := folder.Marker(); err == nil {
			left[cluster] = m
		}
	}
	return left
}

// clusters returns the clusters that have a folder.
func (j *Jobs) clusters() (out []types.NamespacedName) {
	entries, err := os.ReadDir(j.o.Dir)
	if err != nil {
		j.o.Log.Error(err, "failed to read the restore directory")
	}
	for _, e := range entries {
		if namespace, name, ok := strings.Cut(e.Name(), "_"); ok && e.IsDir() {
			out = append(out, types.NamespacedName{Namespace: namespace, Name: name})
		}
	}
	return out
}

// Folder is the cluster's.
func (j *Jobs) Folder(cluster types.NamespacedName) (*restore.Folder, error) {
	name := cluster.Namespace + "_" + cluster.Name // an underscore is in neither
	return restore.OpenFolder(filepath.Join(j.o.Dir, name), filepath.Join(j.o.KeysDir, name))
}

// Resume starts the jobs that a process before this one has left in the folders. It asks
// nobody. A folder that cannot be used is told of, and stops nothing.
func (j *Jobs) Resume() {
	for _, cluster := range j.clusters() {
		if err := j.resume(cluster); err != nil {
			j.o.Log.Error(err, "failed to resume a restore from the restore directory", "cluster", cluster.String())
		}
	}
}

func (j *Jobs) resume(cluster types.NamespacedName) error {
	folder, err := j.Folder(cluster)
	if err != nil {
		return err
	}
	m, err := folder.Marker()
	if errors.Is(err, restore.ErrNoMarker) {
		return folder.Erase() // nothing was begun; what was staged is in plain
	}
	if err != nil {
		return err
	}
	a, err := keptKeys(folder)
	if err != nil {
		return err
	}
	j.o.Log.Info("resuming a restore from the restore directory", "cluster", cluster.String())
	return j.run(cluster, folder, a, m)
}

func keepKeys(f *restore.Folder, a Access) error {
	settings, err := json.Marshal(a.Store)
	if err != nil {
		return fmt.Errorf("save the object store settings: %w", err)
	}
	if err := f.PutKey(keyBundle, a.Bundle); err != nil {
		return err
	}
	return f.PutKey(keyStore, settings)
}

func keptKeys(f *restore.Folder) (a Access, err error) {
	a.Bundle, err = f.Key(keyBundle)
	if err != nil {
		return a, err
	}
	settings, err := f.Key(keyStore)
	if err != nil {
		return a, err
	}
	if err := json.Unmarshal(settings, &a.Store); err != nil {
		return a, fmt.Errorf("read the object store settings: %w", err)
	}
	return a, nil
}

// Bundle is the secrets bundle that the cluster's folder keeps for a restore that was not
// ended here; nil if there is none. It stays known while the API server is rewound.
func (j *Jobs) Bundle(cluster types.NamespacedName) (*talos.Bundle, error) {
	if j.Left()[cluster] == nil {
		return nil, nil
	}
	folder, err := j.Folder(cluster)
	if err != nil {
		return nil, err
	}
	data, err := folder.Key(keyBundle)
	if err != nil {
		return nil, fmt.Errorf("read the secrets bundle of the restore of %s: %w", cluster, err)
	}
	return talos.LoadBundle(data)
}

// eraseTimeout bounds what is asked before a folder is erased.
const eraseTimeout = 30 * time.Second

// errLastCopy means that what is in the folder may be all that is left of the snapshot.
var errLastCopy = errors.New("cannot confirm that the object store or etcd has another copy of the snapshot")

// eraseIfLost erases the folder of a restore that is not this process's any more: the snapshot
// is there in plain, and so are keys. It stays only while it may be the last copy.
func (j *Jobs) eraseIfLost(w *World, folder *restore.Folder, r Result) error {
	if r.Outcome != Lost {
		return nil
	}
	ctx, cancel := context.WithTimeout(j.ctx, eraseTimeout)
	defer cancel()
	if !hasOtherCopy(ctx, w, &r.Marker) {
		return errLastCopy
	}
	return folder.Erase()
}

// hasOtherCopy reports whether the store has the snapshot, as it was taken or as it is pinned,
// or etcd is the one that was recovered from it.
func hasOtherCopy(ctx context.Context, w *World, m *restore.Marker) bool {
	for _, name := range []string{m.Snapshot.Name, m.Pinned.Object()} {
		if name == "" || name == m.Snapshot.Name && m.Snapshot.Target != nil { // A base does not have the target's state.
			continue
		}
		if _, err := w.Store.Stat(ctx, name); err == nil {
			return true
		}
	}
	answer, err := restore.Proven(ctx, w.Etcd, m)
	return err == nil && m.Reached(answer)
}
