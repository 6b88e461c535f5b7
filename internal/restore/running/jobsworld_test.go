package running

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/sample"
)

const (
	shot      = "etcd-20300102T150405Z.snapshot.age"
	siteFloor = 1_000_000_000
)

var quay = types.NamespacedName{Namespace: "default", Name: "quay"}

// site is a store in a folder and one control plane, which has etcd data for ever.
type site struct {
	t  *testing.T
	at store.Store

	mu       sync.Mutex
	resets   []string // who asked for them
	silent   bool
	revision int64 // of etcd; 0 while it does not answer
}

func newWorld(t *testing.T) *site {
	t.Helper()
	at, err := store.NewFolder(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return &site{t: t, at: at}
}

// node is the control plane as a process sees it.
type node struct {
	restore.NodeClient // what is not asked here, nor of etcd
	restore.Etcd
	w  *site
	by string
}

var errNoAnswer = errors.New("the node is unreachable")

func (n node) Node(string) (restore.NodeClient, error) { return n, nil }

func (n node) BootID(context.Context) (string, error) {
	n.w.mu.Lock()
	defer n.w.mu.Unlock()
	if n.w.silent {
		return "", errNoAnswer
	}
	return "boot-1", nil
}

func (n node) HasEtcdData(context.Context) (bool, error)           { return true, nil }
func (n node) Members(context.Context) (m []guard.Member, _ error) { return m, nil }

func (n node) Reset(context.Context, []string) error {
	n.w.mu.Lock()
	defer n.w.mu.Unlock()
	n.w.resets = append(n.w.resets, n.by)
	return nil
}

func (n node) Probe(context.Context, string) (p restore.Probe, err error) {
	n.w.mu.Lock()
	defer n.w.mu.Unlock()
	p.Revision = n.w.revision
	if p.Revision == 0 {
		err = errNoAnswer
	}
	return p, err
}

func (w *site) wiped() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return append([]string(nil), w.resets...)
}

// manager is one with folders of its own.
type manager struct {
	*Jobs
	dir     string
	mu      sync.Mutex
	changes []bool
	opened  []Access
}

var quayKey = sample.Key("quay")

// begins makes a process, in the folders of another one or in new ones.
func (w *site) begins(name, dir string) *manager {
	w.t.Helper()
	if dir == "" {
		dir = w.t.TempDir()
	}
	p := &manager{dir: dir}
	jobs, err := New(Options{
		Dir: filepath.Join(dir, "jobs"), KeysDir: filepath.Join(dir, "keys"), Identity: name, Clock: clock.RealClock{}, Log: logr.Discard(),
		Limits: Limits{Poll: 10 * time.Millisecond},
		Open: func(a Access) (*World, error) {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.opened = append(p.opened, a)
			n := node{w: w, by: name}
			return &World{Nodes: n, Etcd: n, Store: w.at, Key: quayKey, Decrypt: func(r io.Reader) (io.Reader, error) { return r, nil }, Close: func() error { return nil }}, nil
		},
		Changed: func(_ types.NamespacedName, running bool) {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.changes = append(p.changes, running)
		},
	})
	if err != nil {
		w.t.Fatal(err)
	}
	p.Jobs = jobs
	w.t.Cleanup(jobs.Stop)
	return p
}

// orders has a restore prepared in a process: what is staged, its marker and the store's.
func (w *site) orders(p *manager) *restore.Marker {
	w.t.Helper()
	folder, err := p.Folder(quay)
	if err != nil {
		w.t.Fatal(err)
	}
	identity, err := folder.Identity()
	if err != nil {
		w.t.Fatal(err)
	}
	const plain, sum = "plaintext", "96d62e2abd3e42de5f50330fb8efc4c5599835278077b21e9aa0b33c1df07a1c"
	if err := folder.Stage(strings.NewReader(plain)); err != nil {
		w.t.Fatal(err)
	}
	now := time.Now()
	m := &restore.Marker{
		Schema: restore.Schema, Fence: 1, Owner: restore.Owner{Identity: identity, Expires: now.Add(restore.DefaultHold)}, Cluster: "quay",
		Snapshot: restore.Snapshot{Name: shot}, Pinned: restore.Pinned{PlainSum: sum, Floor: siteFloor}, StartedAt: now, Epoch: 7,
		State: restoring.State{Step: v1alpha1.StepWiping, Since: now, Nodes: []restoring.Node{{Machine: "cp-1", NodeName: "cp-1", Address: "192.0.2.1", Role: v1alpha1.MachineControlPlane}}, Target: "cp-1"},
	}
	if err := folder.SaveMarker(m); err != nil {
		w.t.Fatal(err)
	}
	w.puts(snapshot.PinnedName)
	if _, err := (restore.Markers{Store: w.at, Key: quayKey}).Create(w.t.Context(), m); err != nil {
		w.t.Fatal(err)
	}
	return m
}

func (w *site) puts(name string) {
	w.t.Helper()
	if _, err := w.at.Put(w.t.Context(), name, strings.NewReader("plaintext")); err != nil {
		w.t.Fatal(err)
	}
}

// plain are the files of a process's folders, but for those that say whose they are.
func (p *manager) plain(t *testing.T) (out []string) {
	t.Helper()
	err := filepath.WalkDir(p.dir, func(path string, d os.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			out = append(out, filepath.Base(path))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// until waits for a condition, and says what was missing.
func until(t *testing.T, what string, is func() bool) {
	t.Helper()
	deadline := time.After(20 * time.Second)
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for !is() {
		select {
		case <-deadline:
			t.Fatalf("waited 20s for %s", what)
		case <-tick.C:
		}
	}
}

func (node) VerifyCluster(context.Context) error { return nil }
