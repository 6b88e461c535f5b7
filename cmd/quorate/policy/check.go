package policy

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	authenticationv1 "k8s.io/api/authentication/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apiserver/pkg/authentication/serviceaccount"
	"k8s.io/apiserver/pkg/authentication/user"

	"github.com/quorate/quorate/cel/suite"
	"github.com/quorate/quorate/cel/suite/manifestcheck"
	"github.com/quorate/quorate/cel/suite/results"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/base/screen"
)

const checkHelp = `Check manifests against their schemas, Quorate's built-in rules and your own
rules. No cluster is needed.

FILE is a file, a directory with the .yaml, .yml and .json files in and below it, or
- for standard input. CRDs, Namespaces, bound policies, parameters, AdmissionRules
and a rule's live objects among the files are used to check the other objects.
Names that begin with a dot, test cases, and testdata among the rules are not read.
An empty input is an error. Output of helm template is reported under each template's
name, with the lines after rendering, which can differ from the template's.

Each manifest is checked as a creation, or as an update if --old has an object of
the same kind, namespace and name. With --prune, an object that is only in --old is
checked as a deletion. An update may keep an invalid value that it does not change.
An old object's status is used only if it has metadata.uid or resourceVersion.
metadata.generation is derived as in the API server. Deletions are judged by the rules
of --rules and of the new manifests.

--rules adds AdmissionRules, rule files, ValidatingAdmissionPolicies, bindings,
parameters and CRDs. What cannot be checked is listed as skipped. A skip that a file
or a flag could resolve fails the check if it concerns a rule, a policy or one of
Quorate's objects. With --strict, it also fails for any other object.

A parameter among the manifests replaces the one in --rules with the same namespace
and name. A policy without a binding denies in all namespaces, and uses only the
parameters in --rules. Such a parameter is found from every namespace if it has none.

Exit codes: 0 success, 1 a manifest was refused, a file is invalid or a skip failed
the check, 2 usage error.`

// checkFlags are the flags of policy check.
type checkFlags struct {
	manifestcheck.CheckOptions
	old, namespaceLabels, groups []string
	user, now, output            string
	verbose                      bool
}

func newCheckCommand() *cobra.Command {
	var f checkFlags
	cmd := &cobra.Command{
		Use:   "check FILE...",
		Short: "Check manifests against the built-in rules and your own, without a cluster",
		Long:  checkHelp,
		Example: `  quorate policy check orders.yaml
  quorate policy check --strict --rules policies --old ../base/deploy deploy
  helm template ./chart | quorate policy check --strict --rules policies -o github -`,
		Args: cli.UsageArgs(cobra.MinimumNArgs(1)),
		RunE: func(cmd *cobra.Command, paths []string) error {
			if err := cli.CheckOutput(f.output, results.Formats); err != nil {
				return err
			}
			inputs, err := f.complete(cmd.InOrStdin(), paths)
			if err != nil {
				return cli.UsageError(err)
			}
			defer collectLessOften(slices.Concat(inputs, f.Old))()
			report, err := manifestcheck.Check(cmd.Context(), suite.HostFS{}, inputs, f.CheckOptions)
			if err != nil {
				return err
			}
			out := screen.Bare(cmd.OutOrStdout())
			if err := report.Write(out, f.output, results.Style{Color: colorful(out), Verbose: f.verbose, Version: cmd.Root().Version}); err != nil {
				return err
			}
			if s := report.Summary; report.Failed() {
				return &cli.ExitError{Code: cli.ExitFailed, Err: fmt.Errorf("manifests refused: %d; errors in files: %d", s.Failed, s.Problems)}
			}
			return nil
		},
	}
	flags := cmd.Flags()
	flags.StringArrayVar(&f.Rules, "rules", nil, "file or directory with your own rules; can be repeated")
	flags.StringArrayVar(&f.old, "old", nil, "file or directory with the manifests before the change; can be repeated")
	flags.BoolVar(&f.Prune, "prune", false, "check each object that is only in --old as a deletion")
	flags.BoolVar(&f.Strict, "strict", false, "fail on every skip that a file or a flag could resolve")
	flags.StringVarP(&f.Namespace, "namespace", "n", "default", "namespace of the manifests that do not set one")
	flags.StringArrayVar(&f.namespaceLabels, "namespace-labels", nil, `labels of each namespace that has no manifest, as KEY=VALUE,...; "" for none`)
	flags.StringVar(&f.user, "as", "", "name of the requesting user")
	flags.StringArrayVar(&f.groups, "as-group", nil, "group of the requesting user; can be repeated")
	addNowFlag(cmd, &f.now, "the current time")
	flags.BoolVar(&f.AllowDuplicateKeys, "allow-duplicate-keys", false, "use the last value of a repeated key in a manifest, and warn")
	flags.BoolVarP(&f.verbose, "verbose", "v", false, "also list the manifests that passed, and all skipped rules")
	cli.AddOutputFlag(cmd, &f.output, results.Formats)
	return cmd
}

// smallInput is a size of manifests in bytes for which five times the live heap is still below 300 MiB.
const smallInput = 1 << 20

// collectLessOften saves the fifth of a small check's time that goes to garbage collection, unless GOGC is set.
func collectLessOften(inputs []manifestcheck.Input) (restore func()) {
	size := 0
	for _, in := range inputs {
		size += len(in.Data)
	}
	if size > smallInput || os.Getenv("GOGC") != "" {
		return func() {}
	}
	before := debug.SetGCPercent(400)
	return func() { debug.SetGCPercent(before) }
}

// complete fills in the options, and returns the files to check.
func (f *checkFlags) complete(stdin io.Reader, paths []string) (inputs []manifestcheck.Input, err error) {
	if f.Now, err = parseNow(f.now); err != nil {
		return nil, err
	}
	if f.Prune && len(f.old) == 0 {
		return nil, errors.New("--prune needs --old")
	}
	for i, path := range f.Rules {
		f.Rules[i] = filepath.ToSlash(filepath.Clean(path))
	}
	if f.NamespaceLabels, err = addNamespaceLabels(nil, f.namespaceLabels); err != nil {
		return nil, err
	}
	switch {
	case f.user != "":
		f.User = impersonated(f.user, f.groups)
	case len(f.groups) > 0:
		return nil, errors.New("--as-group needs --as")
	}
	if slices.Contains(f.old, "-") && slices.Contains(paths, "-") {
		return nil, errors.New("standard input cannot be both the old and the new manifests")
	}
	if f.Old, err = f.read(stdin, f.old); err != nil {
		return nil, fmt.Errorf("--old: %w", err)
	}
	return f.read(stdin, paths)
}

// addNamespaceLabels merges the values of --namespace-labels onto other labels.
func addNamespaceLabels(all map[string]string, lists []string) (map[string]string, error) {
	for _, list := range lists {
		set, err := labels.ConvertSelectorToLabelsMap(list)
		if err != nil {
			return nil, fmt.Errorf("--namespace-labels: %w", err)
		}
		all = labels.Merge(all, set)
	}
	return all, nil
}

// impersonated adds the groups that the API server adds for kubectl --as.
func impersonated(name string, groups []string) *authenticationv1.UserInfo {
	if namespace, _, err := serviceaccount.SplitUsername(name); err == nil && len(groups) == 0 {
		groups = serviceaccount.MakeGroupNames(namespace)
	}
	if !slices.Contains(groups, user.AllAuthenticated) {
		groups = append(groups, user.AllAuthenticated)
	}
	return &authenticationv1.UserInfo{Username: name, Groups: groups}
}

// read reads each file once. It also records the links to directories that no path names.
func (f *checkFlags) read(stdin io.Reader, paths []string) (inputs []manifestcheck.Input, _ error) {
	var links []string
	isRead := map[string]bool{}
	for _, path := range paths {
		if path == "-" {
			data, err := io.ReadAll(stdin)
			if err != nil {
				return nil, fmt.Errorf("read standard input: %w", err)
			}
			inputs = append(inputs, manifestcheck.Input{Name: "standard input", Data: data}.ByTemplate()...)
			continue
		}
		files, found, err := manifestcheck.ManifestFiles(suite.HostFS{}, filepath.ToSlash(path))
		switch {
		case err != nil:
			return nil, err
		case len(files) == 0:
			return nil, fmt.Errorf("directory %s has no .yaml, .yml or .json file", path)
		}
		links = append(links, found...)
		for _, file := range files {
			if isRead[filepath.Clean(file)] {
				continue
			}
			isRead[filepath.Clean(file)] = true
			data, err := os.ReadFile(filepath.FromSlash(file))
			if err != nil {
				return nil, fmt.Errorf("read the manifests: %w", err)
			}
			inputs = append(inputs, manifestcheck.Input{Name: file, Data: data})
		}
	}
	f.Links = append(f.Links, slices.DeleteFunc(links, func(dir string) bool {
		return slices.ContainsFunc(paths, func(path string) bool {
			return strings.TrimSuffix(filepath.ToSlash(filepath.Clean(path)), "/...") == dir
		})
	})...)
	return inputs, nil
}
