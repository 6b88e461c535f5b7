package model

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/process"
	"github.com/quorate/quorate/test/harness/product"
)

const diskSize = 64 << 20

// command is quorate backup run on a node.
type command struct {
	// dir is the store, on a disk of diskSize bytes if canMount.
	disk, dir, scratch string
	storeFlags         []string
	logFile, metrics   string
	// process is nil while the command is stopped.
	process *process.Process
}

var buildCommand = sync.OnceValues(func() (string, error) {
	root, err := product.Root(context.Background())
	if err != nil {
		return "", err
	}
	return product.Build(context.Background(), root, "quorate")
})

func (h *history) setUpCommand() {
	c := &command{disk: h.t.TempDir(), scratch: h.t.TempDir(), logFile: filepath.Join(h.t.TempDir(), "command.log")}
	c.dir = filepath.Join(c.disk, "etcd")
	c.storeFlags = []string{"--store", c.dir, "--identity", h.identityFile}
	var err error
	h.binary, err = buildCommand()
	h.must(err)
	c.metrics, err = process.ReserveAddress()
	h.must(err)
	if canMount() {
		h.mount(c.disk, "-t", "tmpfs", "-o", fmt.Sprint("size=", diskSize), "tmpfs")
	}
	h.t.Cleanup(func() {
		h.disconnect()
		if c.process == nil {
			return
		}
		if err := c.process.Stop(syscall.SIGKILL); err != nil {
			h.t.Error(err)
		}
	})
	h.must(os.Mkdir(c.dir, 0o700))
	h.must(errorOf(h.runCommand("backup keygen "+h.identityFile, nil)))
	h.command = c
}

func canMount() bool { return os.Geteuid() == 0 }

func (h *history) needMounts() {
	if !canMount() {
		h.t.Skip("mounting a small disk needs root")
	}
}

func (h *history) mount(target string, args ...string) {
	h.must(exec.Command("mount", append(args, target)...).Run())
	h.t.Cleanup(func() {
		if err := exec.Command("umount", target).Run(); err != nil {
			h.t.Error(err)
		}
	})
}

// runArgs returns a command line for the history's cluster and store. A later flag overrides an earlier one.
func (h *history) runArgs(flags ...string) []string {
	args := []string{"backup", "run", "--name", backupName, "--scratch", h.command.scratch}
	if !h.settings.areDefaults {
		args = append(args, fmt.Sprint("--retention=", h.settings.retention), "--keep-daily=0")
	}
	if !slices.Contains(flags, "--endpoints") {
		args = append(args, "--endpoints", strings.Join(clientURLs(h.external.Running()), ","))
	}
	if h.security == byPassword {
		args = append(args, "--user", externalUser+":"+externalPassword)
	}
	return slices.Concat(args, h.command.storeFlags, flags)
}

func (h *history) runOnce(flags ...string) (output, error) {
	return h.runCommand("", nil, h.runArgs(append(flags, "--once")...)...)
}

const (
	startedLine   = "starting the backup"
	recordingLine = "Every change is recorded"
)

func (h *history) startCommand() {
	c, s := h.command, h.settings
	if s.areDefaults { // The ledger has to know when a snapshot is taken.
		h.startUntil(startedLine, "--schedule", s.schedule, "--metrics-address", c.metrics)
		return
	}
	// The ledger expects edited flags to apply at once, as an edited spec does.
	flags := []string{"--schedule", s.schedule, "--metrics-address", c.metrics, "--interval=0", "--override-retention"}
	flags = append(flags, "--compression", h.switchCompression())
	if s.window > 0 {
		flags = append(flags, "--interval", s.interval.String(), "--window", s.window.String())
	}
	h.startUntil(startedLine, flags...)
}

// startUntil starts the command, and waits until it logs a text.
func (h *history) startUntil(text string, flags ...string) {
	h.awaitLine(text, func() (err error) {
		h.command.process, err = process.Start(h.command.logFile, h.binary, h.runArgs(flags...)...)
		return err
	})
}

func (h *history) stopCommand(signal syscall.Signal) {
	h.note("the command is %s", signal)
	h.disturbed.begin()
	stopping := h.command.process
	h.command.process = nil
	h.must(stopping.Stop(signal))
}

// restartCommand applies the settings, and waits for a whole cycle.
func (h *history) restartCommand() {
	if h.command.process != nil {
		h.stopCommand(syscall.SIGTERM)
	}
	h.note("start the command with the retention %d, the window %s and the schedule %s",
		h.settings.retention, h.settings.window, h.settings.schedule)
	h.awaitLine("waiting for the next snapshot", func() error {
		h.startCommand()
		return nil
	})
}

// signalAndAwait requests a snapshot.
func (h *history) signalAndAwait(text string) {
	h.awaitLine(text, func() error { return h.command.process.Signal(syscall.SIGUSR1) })
}

// awaitLine waits until the command logs a text after a cause.
func (h *history) awaitLine(text string, cause func() error) {
	before := len(h.command.log())
	h.must(cause())
	h.must(cluster.Until(h.t.Context(), "a line in the log", func(context.Context) error {
		h.must(h.command.process.Alive())
		return require(strings.Contains(h.command.log()[before:], text), "the command has not logged %q", text)
	}))
}

func (c *command) log() string {
	data, _ := os.ReadFile(c.logFile) // The first start creates the file.
	return string(data)
}

var logLine = regexp.MustCompile(`time=(\S+) level=(\w+) msg="((?:\\.|[^"\\])*)"(?: condition=(\w+))?(?: reason=(\w+))?`)

// commandStatus has the conditions from the last process's log, and what quorate backup list finds in the store.
func (h *history) commandStatus() (s status) {
	for _, line := range logLine.FindAllStringSubmatch(h.command.log(), -1) {
		isProblem := line[2] != "INFO"
		c := metav1.Condition{Type: line[4], Status: metav1.ConditionTrue, Message: line[3]}
		switch {
		case c.Message == startedLine:
			s.Conditions, c.Type = nil, "Ready"
		case c.Type == "Ready" && isProblem, c.Type == "Recording" && !strings.HasPrefix(c.Message, recordingLine):
			c.Status = metav1.ConditionFalse
		}
		meta.SetStatusCondition(&s.Conditions, c)
	}
	var recordings []struct{ Ranges []span }
	h.listInto(&recordings, "--ranges")
	h.listInto(&s.Snapshots, "")
	if len(recordings) > 0 {
		s.Continuous = recordings[0]
	}
	return s
}

func (h *history) listInto(result any, flags string) {
	out, err := h.quorate("backup list -o json %s", flags)
	h.must(err)
	h.must(json.Unmarshal([]byte(out.stdout), result))
}

// hasSegments reports whether the segments since the start of an epoch have all of some revisions. The list omits a range of
// less than a second, and without a status, the range of an idle cluster stays that short for minutes.
func (h *history) hasSegments(e *epoch, first, last int64) bool {
	recorded := map[int64]bool{}
	for name, modified := range h.files() {
		if !isSegment(name) || modified.Before(e.began) {
			continue
		}
		after, err := strconv.ParseInt(strings.Split(name, "-")[6], 10, 64)
		h.must(err)
		for revision := h.lastRevisionOf(name); revision >= after; revision-- {
			recorded[revision] = true
		}
	}
	for recorded[first] {
		first++
	}
	return first > last
}

// commandEvents returns the warnings and the errors of all processes.
func (h *history) commandEvents() (all []corev1.Event) {
	for _, line := range logLine.FindAllStringSubmatch(h.command.log(), -1) {
		at, err := time.Parse(time.RFC3339, line[1])
		h.must(err)
		if line[2] != "INFO" {
			reason := cmp.Or(line[4], line[5])
			all = append(all, corev1.Event{Type: corev1.EventTypeWarning, Reason: reason, Message: line[3], LastTimestamp: metav1.NewTime(at)})
		}
	}
	return all
}

func (c *command) saveEvidence(name string) string {
	// Missing evidence must not hide the failure itself.
	root, _ := product.Root(context.Background())
	dir := filepath.Join(root, "bin", "test-results", name)
	_ = os.RemoveAll(dir)
	_ = os.CopyFS(dir, os.DirFS(filepath.Dir(c.logFile)))
	_ = os.CopyFS(filepath.Join(dir, "store"), os.DirFS(c.dir))
	return "See " + dir
}
