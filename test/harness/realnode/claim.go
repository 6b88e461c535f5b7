//go:build linux

package realnode

import (
	"bytes"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
)

// claim is what one cluster has for itself on this machine. A lock on a file holds it
// for as long as the owner lives, and the reaper after it.
type claim struct {
	dir    string // everything that the cluster writes
	cgroup string // path below each hierarchy's root
	lock   *os.File
	reaper *exec.Cmd
	pipe   io.Closer // the reaper acts when this end is closed
}

// maxClusters bounds the search for a free claim.
const maxClusters = 64

var errNoClaim = errors.New("64 clusters of nodes run on this machine already")

// removeScript ends what runs in a cluster's folder, and removes the folder and the cgroups.
//
//go:embed files/remove.sh
var removeScript string

// newClaim takes the first free number. What owners that died left behind is removed.
func newClaim() (*claim, error) {
	base := filepath.Join(os.TempDir(), "quorate-nodes")
	if err := os.MkdirAll(base, 0o755); err != nil {
		return nil, fmt.Errorf("make the folder of all clusters: %w", err)
	}
	var mine *claim
	for n := range maxClusters {
		c, err := tryClaim(base, strconv.Itoa(n), mine == nil)
		if err != nil {
			return nil, err
		}
		if c != nil && mine == nil {
			mine = c
		} else if c != nil {
			_ = c.lock.Close()
		}
	}
	if mine == nil {
		return nil, errNoClaim
	}
	if err := os.Mkdir(mine.dir, 0o755); err != nil {
		return nil, errors.Join(fmt.Errorf("make the cluster's folder: %w", err), mine.lock.Close())
	}
	if err := mine.startReaper(); err != nil {
		return nil, errors.Join(err, mine.release())
	}
	return mine, nil
}

// tryClaim locks a number and clears it. The claim is nil if somebody holds it, or if
// nobody ever had it and it is not wanted.
func tryClaim(base, number string, wanted bool) (*claim, error) {
	path := filepath.Join(base, number+".lock")
	if _, err := os.Stat(path); err != nil && !wanted {
		return nil, nil //nolint:nilnil // nothing to clear
	}
	lock, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, fmt.Errorf("open a cluster's lock: %w", err)
	}
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, lock.Close() // in use
	}
	c := &claim{dir: filepath.Join(base, number), cgroup: "quorate-nodes-" + number, lock: lock}
	if err := c.remove(); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return c, nil
}

func (c *claim) remove() error {
	out, err := exec.Command("/bin/sh", "-c", removeScript, "remove", c.dir, c.cgroup).CombinedOutput()
	if err != nil {
		return fmt.Errorf("remove a cluster of nodes: %w: %s", err, bytes.TrimSpace(out))
	}
	return nil
}

// startReaper starts a shell that waits for the end of its input, which the kernel
// closes when this process is gone, however it went. It has the lock too, so that
// nobody takes the claim before everything is removed.
func (c *claim) startReaper() error {
	cmd := exec.Command("/bin/sh", "-c", "cat >/dev/null\n"+removeScript, "quorate-nodes-reaper", c.dir, c.cgroup)
	cmd.Dir = "/"
	cmd.ExtraFiles = []*os.File{c.lock}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // an interrupt at the terminal must not reach it
	pipe, err := cmd.StdinPipe()
	if err != nil {
		return fmt.Errorf("start the reaper: %w", err)
	}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start the reaper: %w", err)
	}
	c.reaper, c.pipe = cmd, pipe
	return nil
}

// release lets the reaper do its work, waits for it and gives the claim back.
func (c *claim) release() error {
	var errs []error
	if c.reaper != nil {
		errs = append(errs, c.pipe.Close(), c.reaper.Wait())
	} else {
		errs = append(errs, c.remove())
	}
	if err := errors.Join(append(errs, c.lock.Close())...); err != nil {
		return fmt.Errorf("remove the cluster of nodes: %w", err)
	}
	return nil
}
