// Package policy is the command that tests, lists, explains and generates rules.
package policy

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/lint"
	"github.com/quorate/quorate/cel/rules"
	"github.com/quorate/quorate/cel/suite"
	"github.com/quorate/quorate/cel/suite/manifestcheck"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/admission/builtin"
)

// NewCommand returns quorate policy.
func NewCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "policy",
		Short: "Write, test and explain admission rules, and check manifests against them",
		Args:  cli.UsageArgs(cobra.NoArgs),
		RunE:  cli.ShowHelp,

		PersistentPreRun: func(*cobra.Command, []string) { UseZonesOfTheImage() },
	}
	cmd.AddCommand(newInitCommand(), newTestCommand(), newCheckCommand(), newRulesCommand(), newExplainCommand(), newGenerateCommand())
	return cmd
}

// UseZonesOfTheImage hides this machine's settings from CEL, which asks package time for the zone Local, and
// lets a timestamp with the local offset follow the local daylight saving time.
func UseZonesOfTheImage() {
	if time.Local != time.UTC { // The variable has no lock, so write it only once.
		time.Local = time.UTC
	}
	_ = os.Unsetenv("ZONEINFO") // It cannot fail for a valid name.
}

const exampleTime = "2030-01-07T10:00:00+01:00"

func addNowFlag(cmd *cobra.Command, now *string, fallback string) {
	cmd.Flags().StringVar(now, "now", "", "time of the request, such as "+exampleTime+"; defaults to "+fallback)
}

// parseNow refuses a time without an offset, which would depend on the machine.
func parseNow(text string) (time.Time, error) {
	if text == "" {
		return time.Now(), nil
	}
	now, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return now, fmt.Errorf("--now: %q is not a time with an offset, such as %s", text, exampleTime)
	}
	return now, nil
}

// EmbeddedRules names the rules that this binary carries, where a folder is asked
// for.
const EmbeddedRules = ""

// ruleSource gives the file system and folder of rules: the folder named, or the
// embedded rules.
func ruleSource(dir string) (fs.FS, string) {
	if dir == EmbeddedRules {
		return rules.FS, "."
	}
	return suite.HostFS{}, dir
}

// LoadRules reads and validates a folder of rules.
func LoadRules(dir string) (*cel.Catalogue, error) {
	fsys, folder := ruleSource(dir)
	catalogue, err := cel.Load(fsys, folder)
	if err != nil {
		return nil, err
	}
	return catalogue, lint.Validate(catalogue)
}

// loadListedRules is LoadRules, but the embedded rules include those for components, and a
// folder's include its AdmissionRules. With an ID, it leaves out the other AdmissionRules, which take long to check.
func loadListedRules(pattern, id string) (all *cel.Catalogue, _ error) {
	if pattern == EmbeddedRules {
		return builtin.Load()
	}
	dirs, err := manifestcheck.RuleDirectories(suite.HostFS{}, filepath.ToSlash(pattern))
	if err != nil {
		return nil, err
	}
	for _, dir := range dirs {
		switch catalogue, err := loadWithUserRules(dir, id); {
		case errors.Is(err, cel.ErrNoRules):
		case err != nil:
			return nil, err
		case all == nil:
			all = catalogue
		case catalogue.Group != all.Group:
			return nil, fmt.Errorf("%s has rules for the groups %s and %s; name the directory of one", pattern, all.Group, catalogue.Group)
		default:
			all.Rules = append(all.Rules, catalogue.Rules...)
		}
	}
	if all == nil && id != "" {
		return &cel.Catalogue{}, nil
	}
	if all == nil {
		return nil, fmt.Errorf("load rules from %s: %w", pattern, cel.ErrNoRules)
	}
	return all, nil
}

func loadWithUserRules(dir, id string) (*cel.Catalogue, error) {
	catalogue, err := LoadRules(dir)
	if err != nil && !errors.Is(err, cel.ErrNoRules) {
		return nil, err
	}
	own, failure := suite.ReadUserRules(suite.HostFS{}, dir, id)
	if failure != nil || len(own) == 0 {
		return catalogue, cmp.Or(failure, err)
	}
	catalogue = cmp.Or(catalogue, &cel.Catalogue{Group: cel.DefaultGroup})
	catalogue.Rules = append(catalogue.Rules, own...)
	return catalogue, nil
}

func addRulesFlag(cmd *cobra.Command, dir *string) {
	cmd.Flags().StringVar(dir, "rules", EmbeddedRules, "directory of rules, or DIR/... (default: the built-in rules)")
}

// colorful follows https://no-color.org.
func colorful(w io.Writer) bool {
	return cli.IsTerminal(w) && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
}
