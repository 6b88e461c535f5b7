// Package measure has what the benchmarks share: settings, clocks, memory, and the rows that the runner reads.
package measure

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"syscall"
	"time"
)

// Main runs a benchmark until it ends or is interrupted, and exits if it fails.
func Main(run func(context.Context) error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx)
	stop()
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", filepath.Base(os.Args[0]), err)
		os.Exit(1)
	}
}

// Setting reads a number from the environment.
func Setting(name string, preset, least int) (int, error) {
	value, err := strconv.Atoi(cmp.Or(os.Getenv(name), strconv.Itoa(preset)))
	if err != nil || value < least {
		return 0, fmt.Errorf("%s must be a number of at least %d", name, least)
	}
	return value, nil
}

// Steps returns the regular expression in BENCH_STEPS, which selects parts of a benchmark.
func Steps() (*regexp.Regexp, error) {
	steps, err := regexp.Compile(os.Getenv("BENCH_STEPS"))
	if err != nil {
		return nil, fmt.Errorf("read BENCH_STEPS: %w", err)
	}
	return steps, nil
}

// Logf prints progress on standard error, because the runner reads standard output.
func Logf(format string, args ...any) {
	fmt.Fprintln(os.Stderr, time.Now().Format(time.TimeOnly), fmt.Sprintf(format, args...))
}

// Row has a value and a baseline for each round. The baseline is a fixed limit if Against is empty.
type Row struct {
	Name, Unit, Against string
	Values, Baselines   []float64
	// Goal is the highest ratio that passes, or 0 if there is none.
	Goal float64
}

// Rows are what a benchmark prints for the runner, as JSON.
type Rows []Row

// Add also logs the row.
func (r *Rows) Add(name, unit, against string, values, baselines []float64, goal float64) {
	ratios := make([]float64, len(values))
	for i, value := range values {
		ratios[i] = value / baselines[i]
	}
	Logf("ROW %s: %.2f %s against %.2f (%s): ratio %.2f, goal %g",
		name, values, unit, baselines, cmp.Or(against, "limit"), Median(ratios), goal)
	*r = append(*r, Row{name, unit, against, values, baselines, goal})
}

// AddOnce adds a row that has one round.
func (r *Rows) AddOnce(name, unit, against string, value, baseline, goal float64) {
	r.Add(name, unit, against, []float64{value}, []float64{baseline}, goal)
}

// Median returns the lower of the middle values if their number is even.
func Median(values []float64) float64 { return slices.Sorted(slices.Values(values))[(len(values)-1)/2] }
