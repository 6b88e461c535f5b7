package fakenode

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// disk is the folder of a PersistentVolume. It is not where the provisioner of
// kube-controller-manager made one, so that all data is below Options.Dir.
func (k *Kubelets) disk(volume string) string { return filepath.Join(k.options.Dir, "disks", volume) }

// DiskPath is the folder behind a claim.
func (k *Kubelets) DiskPath(namespace, claim string) (string, error) {
	found, err := k.world().claims.PersistentVolumeClaims(namespace).Get(claim)
	if err != nil || found.Spec.VolumeName == "" {
		return "", fmt.Errorf("%s/%s: %w", namespace, claim, ErrNoDisk)
	}
	return k.disk(found.Spec.VolumeName), nil
}

// LoseDisk erases what is on a claim's disk, as if it had been swapped for an empty
// one. While something of a pod with that claim runs it is an error: ErrDiskInUse.
func (k *Kubelets) LoseDisk(namespace, claim string) error {
	disk, err := k.DiskPath(namespace, claim)
	if err != nil {
		return err
	}
	if k.inUse(disk) {
		return fmt.Errorf("%s/%s: %w", namespace, claim, ErrDiskInUse)
	}
	if err := os.RemoveAll(disk); err != nil {
		return fmt.Errorf("erase the disk of %s/%s: %w", namespace, claim, err)
	}
	return os.MkdirAll(disk, 0o700)
}

// LimitDisk moves a claim's data to a file system of so many bytes. It needs Linux and root, and fails like
// LoseDisk. Unmounting loses the data.
func (k *Kubelets) LimitDisk(ctx context.Context, namespace, claim string, size int64) (unmount func() error, _ error) {
	disk, err := k.DiskPath(namespace, claim)
	if err != nil {
		return nil, err
	}
	if k.inUse(disk) {
		return nil, fmt.Errorf("%s/%s: %w", namespace, claim, ErrDiskInUse)
	}
	aside := disk + ".unlimited"
	if err := errors.Join(os.Rename(disk, aside), os.Mkdir(disk, 0o700)); err != nil {
		return nil, err
	}
	if err := runOnHost(ctx, "mount", "-t", "tmpfs", "-o", fmt.Sprint("size=", size), "tmpfs", disk); err != nil {
		return nil, err
	}
	unmount = func() error { return runOnHost(k.ctx, "umount", "--lazy", disk) }
	// The space that etcd has allocated for its log must stay taken.
	if err := errors.Join(runOnHost(ctx, "cp", "-a", "--sparse=never", aside+"/.", disk), os.RemoveAll(aside)); err != nil {
		return nil, errors.Join(err, unmount())
	}
	return unmount, nil
}

func runOnHost(ctx context.Context, program string, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if out, err := exec.CommandContext(ctx, program, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("run %s: %w: %s", program, err, out)
	}
	return nil
}

// inUse tells whether a process may have the disk open.
func (k *Kubelets) inUse(disk string) bool {
	for _, w := range k.all() {
		if w.over() || !w.mounts(disk) {
			continue
		}
		for _, c := range w.containers() {
			if c.running() != nil {
				return true
			}
		}
	}
	return false
}

func (w *worker) mounts(disk string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, folder := range w.folders {
		if folder == disk {
			return true
		}
	}
	return false
}

// sweep erases the disks of volumes that are gone, never before the pods that used
// them are.
func (k *Kubelets) sweep(ctx context.Context) {
	known := map[string]bool{}
	k.bell.until(ctx, func() bool {
		for _, v := range list(k.world().volumes.List) {
			known[v.Name] = true
		}
		for name := range known {
			if _, err := k.world().volumes.Get(name); err != nil && !k.claimed(k.disk(name)) {
				k.complain(os.RemoveAll(k.disk(name)))
				delete(known, name)
			}
		}
		return false
	})
}

// claimed tells whether a pod that has not ended was started with the disk.
func (k *Kubelets) claimed(disk string) bool {
	for _, w := range k.all() {
		if !w.over() && w.mounts(disk) {
			return true
		}
	}
	return false
}
