package model

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/test/harness/s3"
)

func commandActions() []action {
	return append(clientActions(), []action{
		{"random kills", 8, (*history).killAtRandom},
		{"stop", 3, (*history).stopAfterWrites},
		{"command away", 3, (*history).withoutManager},
		{"full disk", 3, (*history).fillDisk},
		{"unmounted disk", 2, (*history).hideDirectory},
		{"cron", 2, func(h *history) bool { return h.switchToCron(func() {}) }},
		{"put back", 1, (*history).putBackWithTimes},
		{"second command", 2, (*history).runSecondCommand},
		{"snapshot", 6, (*history).takeSnapshot},
		{"prune", 1, (*history).prune},
		{"save", 8, func(h *history) bool { return h.saveAndCompare(h.anyListed) }},
		{"save the latest", 5, func(h *history) bool { return h.saveAndCompare(h.latest) }},
		{"restore a saved file", 4, (*history).restoreSaved},
		{"wipe", 3, (*history).wipe},
		{"search the history", 3, (*history).searchHistory},
		{"edit the flags", 3, (*history).editBackup},
	}...)
}

// TestCommand has every action that only the command has. Each version of etcd starts from written data directories.
func TestCommand(t *testing.T) {
	for i, actions := range [][]string{
		{"one lease", "unmounted disk", "second command", "put back"},
		{"stop", "prune", "cron"},
		{"change the leader", "wipe"},
	} {
		t.Run(versions[i], func(t *testing.T) {
			actions = slices.Concat([]string{"random kills", "full disk"}, actions, []string{"restore a saved file", "save the latest"})
			playActions(t, commandBackup, []uint64{0, 4, 2}[i], actions...)
		})
	}
}

// killAtRandom aims at the start, at a snapshot and at the pruning after it, which take about half a second together.
func (h *history) killAtRandom() bool {
	for range 3 + h.random.IntN(4) {
		if !h.oneIn(4) {
			h.must(h.command.process.Signal(syscall.SIGUSR1))
		}
		delay := time.Duration(h.random.Int64N(int64(pick(h, 400*time.Millisecond, 1500*time.Millisecond))))
		h.whileWriting(func(context.Context) error {
			<-time.After(delay)
			return nil
		})
		h.stopCommand(syscall.SIGKILL)
		h.list()
		uploads, _ := filepath.Glob(h.pathOf(".put-*"))
		h.note("after %s, it leaves %d incomplete uploads", delay.Round(time.Millisecond), len(uploads))
		h.startCommand()
		for _, path := range uploads {
			if _, err := os.Stat(path); err == nil {
				h.fail(diskIsSpared, "%s is left", path)
			}
		}
	}
	return true
}

func (h *history) stopAfterWrites() bool {
	if h.settings.window == 0 {
		return false
	}
	h.awaitRecording()
	h.write()
	h.stopCommand(syscall.SIGTERM)
	e := h.timeline.current()
	h.readAndCompare(stopLosesNothing, &target{latest: true, moments: []moment{e.at(e.revision())}})
	h.startCommand()
	return true
}

func (h *history) freeSpace() int64 {
	var stat syscall.Statfs_t
	h.must(syscall.Statfs(h.command.disk, &stat))
	return int64(stat.Bavail) * int64(os.Getpagesize())
}

// fillDisk lets another program take all of the disk, or half of what the command has to leave.
func (h *history) fillDisk() bool {
	if !canMount() && !h.isBrief {
		return false
	}
	h.needMounts()
	h.note("the disk runs full")
	h.disturbed.begin()
	ballast := filepath.Join(h.command.disk, "ballast")
	left := pick[int64](h, 0, diskSize/20, diskSize/20)
	h.awaitLine("Free up disk space", func() error {
		if err := os.WriteFile(ballast, make([]byte, h.freeSpace()-left), 0o600); err != nil && !errors.Is(err, syscall.ENOSPC) {
			return err
		}
		return h.command.process.Signal(syscall.SIGUSR1)
	})
	h.checkFailing(1)
	before := h.freeSpace()
	h.write()
	if h.oneIn(2) {
		h.stopManager()
		if out, err := h.runOnce("--retention=500"); err == nil || !out.says("Free up disk space") {
			h.fail(diskIsSpared, "--once has the error %v, and logs %s", err, out.stderr)
		}
		h.startCommand()
	}
	h.checkList()
	h.checkContents()
	if after := h.freeSpace(); after < before {
		h.fail(diskIsSpared, "the free space fell from %d to %d bytes", before, after)
	}
	h.must(os.Remove(ballast))
	h.takeSnapshot()
	h.checkFailing(0)
	return true
}

func (h *history) hideDirectory() bool {
	h.note("the directory is gone")
	h.disturbed.begin()
	c := h.command
	h.awaitLine("check that its disk is mounted", func() error {
		return cmp.Or(os.Rename(c.dir, c.dir+".hidden"), c.process.Signal(syscall.SIGUSR1))
	})
	h.write()
	h.checkFailing(1)
	if _, err := os.Stat(c.dir); err == nil {
		h.fail(diskIsSpared, "the directory was created again")
	}
	h.must(os.Rename(c.dir+".hidden", c.dir))
	h.takeSnapshot()
	h.checkFailing(0)
	return true
}

func (h *history) checkFailing(want int) {
	line := fmt.Sprintf(`quorate_externaletcdbackup_failing{externaletcdbackup=%q,namespace="backup.run"} %d`, backupName, want)
	h.check(metricsAreTrue, settling, func() error {
		metrics, err := scrape(h.t.Context(), h.command.metrics)
		return cmp.Or(err, require(strings.Contains(metrics, line), "the metrics lack %s", line))
	})
}

// switchToCron stops the command, calls meanwhile, and runs the command with --once before it starts again.
func (h *history) switchToCron(meanwhile func()) bool {
	h.stopManager()
	meanwhile()
	h.write()
	h.note("run the command once")
	h.must(errorOf(h.runOnce("--override-retention")))
	e := h.timeline.current()
	if taken := h.list().Snapshots[0]; taken.Revision != e.revision() {
		h.fail(exactKeys, "the new snapshot has revision %d, want %d", taken.Revision, e.revision())
	}
	h.ledger.expire(settings{retention: h.settings.retention}, e.etcd, time.Now())
	h.startCommand()
	return true
}

// putBackWithTimes does what cp -p does, while no process remembers the last listing.
func (h *history) putBackWithTimes() bool {
	h.takeSnapshot()
	indexes := h.prunedSnapshots()
	if len(indexes) == 0 {
		return false
	}
	i := pick(h, indexes...)
	pruned := h.ledger.snapshots[i]
	h.ledger.snapshots[i].isPutBack = true
	h.switchToCron(func() {
		h.note("put back %s with its old time", pruned.Name)
		for _, name := range []string{pruned.Name, metadataOf(pruned.Name)} {
			h.must(os.WriteFile(h.pathOf(name), h.archive[name], 0o600))
			h.must(os.Chtimes(h.pathOf(name), pruned.Time, pruned.Time))
		}
	})
	h.must(require(hasSnapshot(h.list().Snapshots, pruned.Name), "%s: %s is gone", putBackStays, pruned.Name))
	return true
}

func (h *history) runSecondCommand() bool {
	h.note("another node uses the directory, with a retention of 1")
	if out, err := h.runOnce("--retention=1"); err == nil || !out.says("under the same name") {
		h.fail(neededStays, "a second command with the same name has the error %v", err)
	}
	out, err := h.runOnce("--retention=1", fmt.Sprint("--name=node-", h.step))
	h.must(err)
	for name, modified := range h.files() {
		if out.says("name=" + name) {
			h.foreign[h.pathOf(name)] = modified
		}
	}
	return true
}

// A bucket has no lock, so a second command with the same name records and prunes too.
func TestCommandsWithOneNameInABucket(t *testing.T) {
	h := newCommandHistory(t, 1)
	binary, err := s3.Binary(t.Context(), os.Stderr)
	h.must(err)
	server, err := s3.Start(t.Context(), binary, t.TempDir())
	h.must(err)
	defer func() { h.must(server.Stop()) }()
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_ACCESS_KEY_ID", s3.AccessKeyID)
	t.Setenv("AWS_SECRET_ACCESS_KEY", s3.SecretAccessKey)
	h.command.dir = filepath.Join(server.Buckets, s3.Bucket)
	h.command.storeFlags = []string{"--store", "s3://" + s3.Bucket, "--s3-endpoint", server.Endpoint, "--identity", h.identityFile}
	h.settings.retention = 1
	second := *h.command
	second.logFile, second.metrics = second.logFile+".second", ""
	both := []*command{h.command, &second}
	for _, h.command = range both {
		h.compresses = false // Each start switches this setting, and takeSnapshot expects the same from both commands.
		h.restartCommand()
		h.write()
	}
	for _, h.command = range slices.Repeat(both, 2) {
		h.takeSnapshot()
		h.write()
	}
	for _, h.command = range both {
		h.stopCommand(syscall.SIGTERM)
	}
	e := h.timeline.current()
	for revision := e.first; revision <= e.revision(); revision++ {
		h.readAndCompare(exactKeys, &target{revision: revision, moments: []moment{e.at(revision)}})
	}
	h.readAndCompare(stopLosesNothing, &target{latest: true, moments: []moment{e.at(e.revision())}})
}
