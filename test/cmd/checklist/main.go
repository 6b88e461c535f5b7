// Command checklist prints each behaviour of docs/development/behaviours.md with its tests and their tiers, for
// the repository in the working directory. It exits with 1 when a behaviour has
// neither a test nor a mark, or a test names one that is not listed.
package main

import (
	"fmt"
	"os"

	"github.com/quorate/quorate/test/checklist"
	"github.com/quorate/quorate/test/tiers"
)

func main() {
	root := os.DirFS(".")
	plan, err := tiers.Load(root)
	if err != nil {
		fmt.Fprintln(os.Stderr, "checklist:", err)
		os.Exit(1)
	}
	faults, err := checklist.Run(os.Stdout, root, "docs/development/behaviours.md", plan.Tier)
	if err != nil {
		fmt.Fprintln(os.Stderr, "checklist:", err)
		os.Exit(1)
	}
	for _, f := range faults {
		fmt.Fprintln(os.Stderr, f)
	}
	if len(faults) > 0 {
		fmt.Fprintf(os.Stderr, "checklist: faults found: %d\n", len(faults))
		os.Exit(1)
	}
}
