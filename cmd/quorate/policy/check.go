package policy

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cel/suite"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/base/screen"
)

const checkHelp = `Check manifests against their schemas, Quorate's built-in rules and your own
rules, as if they were being created. No cluster is needed.

FILE is a file, a directory of .yaml, .yml and .json files, or - for standard
input. CRDs and Namespaces among the files are used to check the other objects.

--rules adds AdmissionRules, rule files, ValidatingAdmissionPolicies and CRDs. A
rule that needs the existing object, the requesting user or the live state is
listed as not checked, which is not a failure.

Exit codes: 0 nothing was refused, 1 a manifest was refused or a file is invalid,
2 usage error.`

func newCheckCommand() *cobra.Command {
	var options suite.CheckOptions
	var output string
	var verbose bool
	cmd := &cobra.Command{
		Use:   "check FILE...",
		Short: "Check manifests against the built-in rules and your own, without a cluster",
		Long:  checkHelp,
		Example: `  quorate policy check orders.yaml
  helm template ./chart | quorate policy check --rules policies -o github -`,
		Args: cli.UsageArgs(cobra.MinimumNArgs(1)),
		RunE: func(cmd *cobra.Command, paths []string) error {
			if err := cli.CheckOutput(output, suite.Formats); err != nil {
				return err
			}
			inputs, err := readInputs(cmd.InOrStdin(), paths)
			if err != nil {
				return cli.UsageError(err)
			}
			options.Now = time.Now()
			for i, path := range options.Rules {
				options.Rules[i] = filepath.ToSlash(filepath.Clean(path))
			}
			report, err := suite.Check(cmd.Context(), suite.HostFS{}, inputs, options)
			if err != nil {
				return err
			}
			out := screen.Bare(cmd.OutOrStdout())
			if err := report.Write(out, output, suite.Style{Color: colorful(out), Verbose: verbose, Version: cmd.Root().Version}); err != nil {
				return err
			}
			if s := report.Summary; report.Failed() {
				return &cli.ExitError{Code: cli.ExitFailed, Err: fmt.Errorf("manifests refused: %d; errors in files: %d", s.Failed, s.Problems)}
			}
			return nil
		},
	}
	flags := cmd.Flags()
	flags.StringArrayVar(&options.Rules, "rules", nil, "directory or manifest file with your own rules; can be repeated")
	flags.StringVarP(&options.Namespace, "namespace", "n", "default", "namespace of the manifests that do not set one")
	flags.BoolVarP(&verbose, "verbose", "v", false, "also list the manifests that passed")
	cli.AddOutputFlag(cmd, &output, suite.Formats)
	return cmd
}

func readInputs(stdin io.Reader, paths []string) (inputs []suite.Input, _ error) {
	for _, path := range paths {
		if path == "-" {
			data, err := io.ReadAll(stdin)
			if err != nil {
				return nil, fmt.Errorf("read standard input: %w", err)
			}
			inputs = append(inputs, suite.Input{Name: "standard input", Data: data})
			continue
		}
		files, err := manifestFiles(path)
		if err != nil {
			return nil, err
		}
		for _, file := range files {
			data, err := os.ReadFile(file)
			if err != nil {
				return nil, fmt.Errorf("read the manifests: %w", err)
			}
			inputs = append(inputs, suite.Input{Name: filepath.ToSlash(file), Data: data})
		}
	}
	return inputs, nil
}

// manifestFiles expands a directory as kubectl apply -f does, but leaves out hidden files and test cases.
func manifestFiles(path string) (files []string, _ error) {
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		return []string{path}, nil //nolint:nilerr // Reading the file reports the error.
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, fmt.Errorf("list the manifests: %w", err)
	}
	for _, entry := range entries {
		name, ending := entry.Name(), filepath.Ext(entry.Name())
		if !entry.IsDir() && slices.Contains([]string{".yaml", ".yml", ".json"}, strings.ToLower(ending)) && name[0] != '.' && !strings.HasSuffix(name, "_test"+ending) {
			files = append(files, filepath.Join(path, name))
		}
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("directory %s has no .yaml, .yml or .json file", path)
	}
	return files, nil
}
