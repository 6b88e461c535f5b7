package model

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/store"
)

// beyondTheDisk makes the small disk count as full, and no other.
const beyondTheDisk = "--min-free=100MiB"

func newCommandHistory(t *testing.T, replicas int) *history {
	h := newHistory(t, commandBackup, 1, &tally{})
	h.replicas = replicas
	h.setUp()
	return h
}

// pathsOf returns the store's files that match a pattern, oldest first.
func (h *history) pathsOf(pattern string) []string {
	paths, err := filepath.Glob(h.pathOf(pattern))
	h.must(err)
	return paths
}

func (h *history) mustKeep(paths []string) {
	h.t.Helper()
	for _, path := range paths {
		h.must(errorOf(os.Stat(path)))
	}
}

// runTimes runs the command with --once, and returns the last output.
func (h *history) runTimes(times int, flags ...string) (out output) {
	for range times {
		h.put(keys{"/orders/0": {value: h.newValue()}})
		var err error
		out, err = h.runOnce(flags...)
		h.must(err)
	}
	return out
}

func (h *history) mustExitWith1(err error, log, want string) {
	h.t.Helper()
	h.must(require(strings.Contains(fmt.Sprint(err), "exit status 1") && strings.Contains(log, want), "want %q, got %v: %s", want, err, log))
}

func (h *history) mustFailOnce(want string, flags ...string) {
	h.t.Helper()
	out, err := h.runOnce(flags...)
	h.mustExitWith1(err, out.stderr, want)
}

func (h *history) mustFailToStop(want string) {
	h.t.Helper()
	stopped := h.command.process
	h.stopCommand(syscall.SIGTERM)
	h.mustExitWith1(stopped.Alive(), h.command.log(), want)
}

// A second member stands for the worst other cluster: it has the same ID, and its revision and Raft log continue the first one's.
func TestCommandKeepsItsHistoryBesideAnotherCluster(t *testing.T) {
	h := newCommandHistory(t, 2)
	h.settings.retention = 2
	urls := clientURLs(h.external.Running())
	h.runTimes(2, "--endpoints", urls[0])
	first := h.pathsOf("*.json")
	out := h.runTimes(2, "--endpoints", urls[1])
	h.mustKeep(first)
	second := h.pathsOf("*.json")[2:]
	warning := regexp.MustCompile(`quorate (backup delete --snapshot \S+ --history).* writer=(\S+)`).FindStringSubmatch(out.stderr)
	h.must(require(warning != nil, "no warning names the other history: %s", out.stderr))
	h.must(errorOf(h.quorate("%s --plan --force", warning[1])))

	h.runTimes(1, "--endpoints", urls[0])
	h.runTimes(1, "--writer", warning[2], "--override-retention")
	h.mustKeep(second)
	h.must(require(!slices.Contains(h.pathsOf("*.json"), first[1]), "the first writer no longer prunes its own history"))
}

func TestCommandKeepsWhatOtherFlagsKeep(t *testing.T) {
	h := newCommandHistory(t, 1)
	h.startUntil(recordingLine)
	h.put(keys{"/orders/0": {value: h.newValue()}})
	h.stopCommand(syscall.SIGTERM)
	recorded := slices.Concat(h.pathsOf("etcd-*"), h.pathsOf("changes-*"))
	out := h.runTimes(2, "--retention=1")
	h.mustKeep(recorded)
	h.must(require(out.says("--override-retention"), "no warning says what is kept: %s", out.stderr))
	h.runTimes(1, "--retention=1", "--override-retention")
	h.must(require(len(h.pathsOf("*.json")) == 1, "want one snapshot, got %v", h.pathsOf("*.json")))
}

func TestCommandWithoutScratchSpace(t *testing.T) {
	h := newCommandHistory(t, 1)
	h.needMounts()
	h.startUntil("choose another --scratch", "--scratch", h.command.disk, "--store", t.TempDir(), beyondTheDisk)
	h.mustFailToStop("they follow no snapshot")
}

func TestCommandPrunesAFullDisk(t *testing.T) {
	h := newCommandHistory(t, 1)
	h.needMounts()
	h.runTimes(3)
	taken := h.pathsOf("*.json")
	h.mustFailOnce("Free up disk space", beyondTheDisk)
	h.mustKeep(taken)
	h.mustFailOnce("Free up disk space", beyondTheDisk, "--retention=2", "--override-retention")
	h.must(require(slices.Equal(h.pathsOf("*.json"), taken[1:]), "want %v, got %v", taken[1:], h.pathsOf("*.json")))

	h.mount(taken[1], "--bind", taken[1]) // Not even root can delete a mount point.
	h.mustFailOnce("the pruning has failed", "--retention=2", "--override-retention")
}

func TestWriteStopsAtMinFree(t *testing.T) {
	h, dir := newHistory(t, commandBackup, 1, &tally{}), t.TempDir()
	h.needMounts()
	h.mount(dir, "-t", "tmpfs", "-o", "size=8m", "tmpfs")
	folder, release, err := store.ClaimFolder(dir, "node", 4<<20)
	h.must(err)
	defer func() { h.must(release()) }()
	_, err = folder.Put(t.Context(), "large", bytes.NewReader(make([]byte, 5<<20)))
	h.must(require(errors.Is(err, store.ErrFull), "a write beyond the limit has the error %v", err))
	h.must(errorOf(folder.Put(t.Context(), "small", bytes.NewReader(make([]byte, 3<<20)))))
}

func TestCommandInAReplacedDirectory(t *testing.T) {
	h := newCommandHistory(t, 1)
	h.startUntil(recordingLine)
	h.must(cmp.Or(os.Rename(h.command.dir, h.command.dir+".old"), os.Mkdir(h.command.dir, 0o700)))
	h.write()
	h.mustFailToStop("upload the last changes")
}

func TestLagOutlastsARestartOfTheCommand(t *testing.T) {
	h := newCommandHistory(t, 1)
	flags := []string{"--endpoints", h.external.Running()[0].ClientURL, "--metrics-address", h.command.metrics}
	h.startUntil(recordingLine, flags...)
	h.write()
	h.stopCommand(syscall.SIGTERM)
	stopped := time.Now()
	h.must(h.external.Close())
	h.startUntil("No member can be used", flags...)
	least := time.Since(stopped).Seconds()
	metrics, err := scrape(t.Context(), h.command.metrics)
	h.must(err)
	found := regexp.MustCompile(`recording_lag_seconds\{.*\} (\S+)`).FindStringSubmatch(metrics)
	h.must(require(found != nil, "the metrics have no lag"))
	lag, err := strconv.ParseFloat(found[1], 64)
	h.must(cmp.Or(err, require(lag >= least, "the lag is %f seconds, but nothing was stored for %f", lag, least)))
}

// A container has another host name in each run.
func TestCommandWithAChangingWriter(t *testing.T) {
	h := newCommandHistory(t, 1)
	h.runTimes(1, "--writer=first")
	h.runTimes(1, "--writer=second")
	h.put(keys{"/orders/0": {value: h.newValue()}})
	out, err := h.runOnce("--writer=third")
	h.must(require(err != nil && out.says("each run has another writer"), "cron would not report that nothing is pruned: %s", out.stderr))
	h.runTimes(1, "--writer=third")
}

func TestCommandDoesNotLeaveOutV2KeysInSilence(t *testing.T) {
	h := newHistory(t, commandBackup, 0, &tally{})
	h.replicas, h.etcdFlags = 1, []string{"--enable-v2"}
	h.setUp()
	h.runTimes(1)
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPut, h.external.Running()[0].ClientURL+"/v2/keys/network?value=1", nil)
	h.must(err)
	response, err := http.DefaultClient.Do(request)
	h.must(err)
	h.must(response.Body.Close())
	h.mustFailOnce("lacks the keys in etcd's v2 store")
}
