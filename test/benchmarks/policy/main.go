// Command policy measures the CPU time and the memory of quorate policy check, and how the time of the policy commands grows.
//
// BENCH_SEED chooses the generated manifests, and BENCH_DIR keeps them, for a comparison with another tool.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"syscall"

	"github.com/quorate/quorate/test/benchmarks/measure"
	"github.com/quorate/quorate/test/harness/product"
)

const (
	rounds = 7
	// startGoal is how many times as long as quorate version the check of one Etcd may take.
	startGoal = 2
	// growthGoal is how many times as long ten times the input may take.
	growthGoal = 12
	memoryMiB  = 300
)

func main() { measure.Main(run) }

// comparison is a command and its baseline.
type comparison struct {
	name, against string
	ours, theirs  []string
	goal          float64
}

var comparisons = []comparison{
	{"check one Etcd", "quorate version", policy("check", "etcds-1.yaml"), []string{"version"}, startGoal},
	{"check 1,000 Etcds", "a tenth", policy("check", "etcds-1000.yaml"), policy("check", "etcds-100.yaml"), growthGoal},
	{"check 10,000 mixed files", "a tenth", policy("check", "tree-10000"), policy("check", "tree-1000"), growthGoal},
	{"test 100 AdmissionRules", "a tenth", policy("test", "rules-100"), policy("test", "rules-10"), growthGoal},
	{"explain one of 100 AdmissionRules", "a tenth",
		policy("explain", "-f", "rules-100/rule-0_test.yaml", "--case", "few"),
		policy("explain", "-f", "rules-10/rule-0_test.yaml", "--case", "few"), startGoal},
}

func policy(args ...string) []string { return append([]string{"policy"}, args...) }

func run(ctx context.Context) error {
	seed, err := measure.Setting("BENCH_SEED", 1, 0)
	if err != nil {
		return err
	}
	dir := os.Getenv("BENCH_DIR")
	if dir == "" {
		if dir, err = os.MkdirTemp("", "policy-"); err != nil {
			return err
		}
		defer os.RemoveAll(dir)
	}
	if err := writeInputs(dir, rand.New(rand.NewPCG(uint64(seed), 0))); err != nil {
		return fmt.Errorf("write the inputs: %w", err)
	}
	root, err := product.Root(ctx)
	if err != nil {
		return err
	}
	quorate, err := product.Build(ctx, root, "quorate")
	if err != nil {
		return err
	}
	var rows measure.Rows
	for _, c := range comparisons {
		var ours, theirs, peaks, limits []float64
		for range rounds {
			seconds, peak, err := usage(ctx, dir, quorate, c.ours)
			if err != nil {
				return err
			}
			baseline, _, err := usage(ctx, dir, quorate, c.theirs)
			if err != nil {
				return err
			}
			ours, theirs, peaks, limits = append(ours, seconds), append(theirs, baseline), append(peaks, peak), append(limits, memoryMiB)
		}
		rows.Add(c.name, "CPU s", c.against, ours, theirs, c.goal)
		rows.Add(c.name, "MiB", "", peaks, limits, 1)
	}
	return json.NewEncoder(os.Stdout).Encode(rows)
}

// usage returns the CPU time of a command in seconds, and the peak of its resident memory in MiB.
func usage(ctx context.Context, dir, program string, args []string) (seconds, peak float64, _ error) {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return 0, 0, fmt.Errorf("%s: %w: %s", cmd, err, out[max(len(out)-2000, 0):])
	}
	state := cmd.ProcessState
	return (state.UserTime() + state.SystemTime()).Seconds(), float64(state.SysUsage().(*syscall.Rusage).Maxrss) / 1024, nil
}
