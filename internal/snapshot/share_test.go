package snapshot

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"golang.org/x/sync/semaphore"

	"github.com/quorate/quorate/internal/base/disk"
)

func shareIn(t *testing.T, pool *Pool, namespace string) context.Context {
	ctx, done := WithShare(t.Context(), pool, namespace)
	t.Cleanup(done)
	return ctx
}

// spillByte writes a snapshot of one byte.
func spillByte(ctx context.Context, dir string) error {
	_, erase, err := Spill(ctx, dir, 0, func(w io.Writer) error { _, err := w.Write([]byte{1}); return err })
	if err != nil {
		return err
	}
	return erase()
}

// fill counts all that a share may have, without writing it.
func fill(ctx context.Context, t *testing.T, dir string) {
	t.Helper()
	if err := shareOf(ctx).takeDisk(dir, 10*gib); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { shareOf(ctx).returnDisk(10 * gib) })
}

func TestNamespaceCannotTakeAllScratchSpace(t *testing.T) {
	limitScratch(t, 90*gib)
	dir := t.TempDir()
	want := func(pool *Pool, namespace, text string) {
		t.Helper()
		if err := spillByte(shareIn(t, pool, namespace), dir); (err == nil) != (text == "") || err != nil && !strings.Contains(err.Error(), text) {
			t.Errorf("in %s: got %v, want %q", namespace, err, text)
		}
	}
	fill(shareIn(t, Etcds, "greedy"), t, dir)
	want(Etcds, "greedy", "the snapshots of this namespace need more than its 10 GiB")
	want(Etcds, "shop", "")
	fill(shareIn(t, Etcds, "shop"), t, dir)
	want(Etcds, "third", "the snapshots of other namespaces are using the manager's 20 GiB")
	want(Talos, "greedy", "")
	if left := files(t, dir); len(left) > 0 {
		t.Errorf("files are left: %v", left)
	}
}

func TestOnlyOtherWorkIsWorthWaitingFor(t *testing.T) {
	limitScratch(t, 90*gib)
	dir, full := t.TempDir(), shareIn(t, Etcds, "shop")
	fill(full, t, dir)
	if err := spillByte(shareIn(t, Etcds, "shop"), dir); !errors.Is(err, ErrScratchInUse) {
		t.Errorf("beside other work: %v", err)
	}
	if err := spillByte(full, dir); err == nil || errors.Is(err, ErrScratchInUse) {
		t.Errorf("beside its own files: %v", err)
	}
}

func TestRestoreDisplacesTheSnapshotsOfEtcds(t *testing.T) {
	dir := t.TempDir()
	free, err := disk.Free(dir)
	if err != nil {
		t.Fatal(err)
	}
	running, done := WithShare(t.Context(), Etcds, "shop")
	context.AfterFunc(running, done)
	MakeRoom(t.Context(), dir, 1)()
	if running.Err() != nil {
		t.Fatal("a restore that has room canceled a snapshot")
	}
	release := MakeRoom(t.Context(), dir, 2*int64(free))
	if cause := context.Cause(running); !errors.Is(cause, ErrRestoreNeedsRoom) {
		t.Errorf("the running snapshot ended with %v", cause)
	}
	if err := spillByte(shareIn(t, Etcds, "shop"), dir); !errors.Is(err, ErrRestoreNeedsRoom) {
		t.Errorf("a new snapshot got %v", err)
	}
	release()
	if err := spillByte(shareIn(t, Etcds, "shop"), dir); err != nil {
		t.Errorf("after the restore: %v", err)
	}
}

func TestWorkerProcessesAreShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool := &Pool{children: semaphore.NewWeighted(2), namespaces: map[string]*usage{}}
		occupy := func(namespace string) func() {
			ctx := shareIn(t, pool, namespace)
			release, err := shareOf(ctx).awaitChild(ctx)
			if err != nil {
				t.Fatal(err)
			}
			return release
		}
		// This worker fails as soon as it may start.
		inspect := func(namespace string) chan error {
			ctx, ended := shareIn(t, pool, namespace), make(chan error, 1)
			go func() {
				_, err := (&Worker{Command: []string{"quorate-no-such-program"}}).Inspect(ctx, "")
				ended <- err
			}()
			synctest.Wait()
			return ended
		}
		defer occupy("greedy")()
		if len(inspect("greedy")) > 0 {
			t.Error("a namespace started a second process")
		}
		if len(inspect("shop")) == 0 {
			t.Error("another namespace waits although the pool has room")
		}
		release := occupy("shop")
		third := inspect("third")
		if len(third) > 0 {
			t.Error("a third process started")
		}
		release()
		if synctest.Wait(); len(third) == 0 {
			t.Error("a namespace still waits after a process has ended")
		}
	})
}

// io.Copy bypasses Write if the destination has a ReadFrom method.
func TestOutputOfAWorkerIsBounded(t *testing.T) {
	h := &head{}
	if _, err := io.Copy(h, io.LimitReader(strings.NewReader(strings.Repeat("x", 1<<20)), 1<<20)); err != nil || len(h.kept) != maxHead {
		t.Errorf("kept %d bytes, %v; want %d", len(h.kept), err, maxHead)
	}
}
