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

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/rules"
	"github.com/quorate/quorate/cel/suite"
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
	}
	cmd.AddCommand(newInitCommand(), newTestCommand(), newCheckCommand(), newRulesCommand(), newExplainCommand(), newGenerateCommand())
	return cmd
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
	return catalogue, catalogue.Validate()
}

// loadListedRules is LoadRules, but the embedded rules include those for components, and a
// folder's include its AdmissionRules.
func loadListedRules(pattern string) (all *cel.Catalogue, _ error) {
	if pattern == EmbeddedRules {
		return builtin.Load()
	}
	dirs, err := suite.RuleDirectories(suite.HostFS{}, filepath.ToSlash(pattern))
	if err != nil {
		return nil, err
	}
	for _, dir := range dirs {
		switch catalogue, err := loadWithOwnRules(dir); {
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
	if all == nil {
		return nil, fmt.Errorf("load rules from %s: %w", pattern, cel.ErrNoRules)
	}
	return all, nil
}

func loadWithOwnRules(dir string) (*cel.Catalogue, error) {
	catalogue, err := LoadRules(dir)
	if err != nil && !errors.Is(err, cel.ErrNoRules) {
		return nil, err
	}
	own, failure := suite.ReadOwnRules(suite.HostFS{}, dir)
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
