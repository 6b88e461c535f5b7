package policy

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cel/rules"
	"github.com/quorate/quorate/cel/yamlfile"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/guard/shell"
)

func newInitCommand() *cobra.Command {
	var sample string
	cmd := &cobra.Command{
		Use:   "init [DIR]",
		Short: "Write a sample AdmissionRule and its test cases",
		Long: `Write a sample AdmissionRule into DIR, which defaults to policies, and its test
cases into DIR/tests, where kubectl apply -f DIR does not read them. The directories
are created if necessary. Existing files are never replaced.

Samples:
  recent-backup         no scale-in or upgrade without a verified backup from the last hour
  production-baseline   Etcds in production namespaces need TLS and a backup
  change-freeze         no changes between two dates, except by the on-call team`,
		Example: `  quorate policy init
  quorate policy init policies --sample change-freeze`,
		Args: cli.UsageArgs(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			return runInit(cmd.OutOrStdout(), append(args, "policies")[0], sample)
		},
	}
	cmd.Flags().StringVar(&sample, "sample", "recent-backup", "name of the sample: "+strings.Join(sampleNames(), ", "))
	_ = cmd.RegisterFlagCompletionFunc("sample", cobra.FixedCompletions(sampleNames(), cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

func sampleNames() (names []string) {
	files, _ := rules.Samples.ReadDir("samples") // The directory is embedded.
	for _, file := range files {
		if name, ok := strings.CutSuffix(file.Name(), "_test.yaml"); ok {
			names = append(names, name)
		}
	}
	return names
}

func runInit(w io.Writer, dir, sample string) error {
	if !slices.Contains(sampleNames(), sample) {
		return cli.UsageError(fmt.Errorf("--sample %q: must be one of %s", sample, strings.Join(sampleNames(), ", ")))
	}
	files := []string{sample + ".yaml", filepath.Join(yamlfile.CasesDir, sample+"_test.yaml")}
	for _, name := range files {
		if _, err := os.Lstat(filepath.Join(dir, name)); err == nil {
			return fmt.Errorf("%s: %w; choose another directory or sample", filepath.Join(dir, name), fs.ErrExist)
		}
	}
	if err := os.MkdirAll(filepath.Join(dir, yamlfile.CasesDir), 0o755); err != nil {
		return fmt.Errorf("create the directory: %w", err)
	}
	for _, name := range files {
		data, err := rules.Samples.ReadFile("samples/" + filepath.Base(name))
		if err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), data, 0o644)); err != nil {
			return fmt.Errorf("write the sample: %w", err)
		}
	}
	rule := filepath.Join(dir, files[0])
	_, err := fmt.Fprintf(w, "Wrote %s and its test cases. Next:\n  %s\n  %s\n", rule,
		shell.Command("quorate", "policy", "test", dir), shell.Command("kubectl", "apply", "-f", rule))
	return err
}
