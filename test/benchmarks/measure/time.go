package measure

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// StepTimeout bounds each measurement.
const StepTimeout = 30 * time.Minute

// Seconds times a step. It first writes the dirty pages, so that neither side pays for what the other has left.
// The logged CPU time is that of this process and the commands that have ended, so it excludes the servers.
func Seconds(ctx context.Context, name string, step func(context.Context) error) (float64, error) {
	syscall.Sync()
	Logf("%s …", name)
	ctx, cancel := context.WithTimeout(ctx, StepTimeout)
	defer cancel()
	before, err := CPUTime(os.Getpid())
	if err != nil {
		return 0, err
	}
	began := time.Now()
	if err := step(ctx); err != nil {
		return 0, fmt.Errorf("%s: %w", name, err)
	}
	seconds := time.Since(began).Seconds()
	after, err := CPUTime(os.Getpid())
	Logf("%s: %.2f s, CPU without servers %.2f s", name, seconds, (after - before).Seconds())
	return seconds, err
}

// CPUTime returns that of a process, including the children that have ended.
func CPUTime(pid int) (total time.Duration, _ error) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, err
	}
	_, afterName, _ := strings.Cut(string(stat), ") ")
	for _, field := range strings.Fields(afterName)[11:15] { // These are utime, stime, cutime and cstime.
		ticks, err := strconv.Atoi(field)
		if err != nil {
			return 0, err
		}
		total += time.Duration(ticks) * 10 * time.Millisecond
	}
	return total, nil
}
