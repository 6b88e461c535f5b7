package measure

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// StatusMiB returns a field of /proc/PID/status, such as VmRSS, or 0 if the process has ended.
func StatusMiB(pid int, field string) float64 {
	_, rest, found := strings.Cut(readProc(pid, "status"), field+":")
	if !found {
		return 0
	}
	kib, _ := strconv.ParseFloat(strings.Fields(rest)[0], 64)
	return kib / 1024
}

// AnonymousMiB returns the memory of a process and its descendants that no file backs. The peaks that the kernel keeps also count the
// pages of mapped files, which it can drop.
func AnonymousMiB(pid int) float64 { return StatusMiB(pid, "RssAnon") + DescendantsMiB(pid) }

// DescendantsMiB returns the anonymous memory of a process's descendants.
func DescendantsMiB(pid int) (mib float64) {
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid)) // The pattern is valid.
	for _, list := range lists {
		children, _ := os.ReadFile(list) // The thread may have ended.
		for field := range strings.FieldsSeq(string(children)) {
			// Until a child has started its own program, it shows its parent's memory.
			if child, err := strconv.Atoi(field); err == nil && readProc(child, "cmdline") != readProc(pid, "cmdline") {
				mib += AnonymousMiB(child)
			}
		}
	}
	return mib
}

func readProc(pid int, name string) string {
	content, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, name)) // The process may have ended.
	return string(content)
}

// WatchPeak takes samples until stop is called, which returns the largest.
func WatchPeak(interval time.Duration, sample func() float64) (stop func() float64) {
	result := make(chan float64)
	go func() {
		for peak, tick := sample(), time.Tick(interval); ; {
			select {
			case <-tick:
				peak = max(peak, sample())
			case result <- peak:
				return
			}
		}
	}()
	return func() float64 { return <-result }
}

// RunWithWorker runs a command of quorate, and returns the peak anonymous memory of the command and its workers together, in MiB.
func RunWithWorker(cmd *exec.Cmd) (peak float64, _ error) {
	var stderr strings.Builder
	cmd.Stderr = &stderr
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	pid, sawWorker := cmd.Process.Pid, false
	stop := WatchPeak(10*time.Millisecond, func() float64 {
		workers := DescendantsMiB(pid)
		sawWorker = sawWorker || workers > 0
		return StatusMiB(pid, "RssAnon") + workers
	})
	err := cmd.Wait()
	peak = stop()
	if err != nil {
		return 0, fmt.Errorf("%s: %w: %s", cmd, err, &stderr)
	}
	if !sawWorker {
		return 0, fmt.Errorf("measure the memory of %s: /proc does not show its worker", cmd)
	}
	return peak, nil
}
