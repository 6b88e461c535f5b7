package policy

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/apiserver"
	"github.com/quorate/quorate/cel/generate"
	"github.com/quorate/quorate/cel/suite"
	"github.com/quorate/quorate/cel/suite/standin"
	"github.com/quorate/quorate/cel/yamlfile"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/base/format"
)

// GeneratedHeader marks files that belong to the generator: it may overwrite and
// remove them.
const GeneratedHeader = "# Generated from the rule files by `quorate policy generate`. Change a rule and\n" +
	"# generate again; what is edited here is lost.\n"

type generateOptions struct {
	crds, crdOut, vapOut, conditionOut string
}

var errFolders = cli.UsageError(errors.New("--vap-out is required, and rules in the crd layer also require both --crds and --crd-out"))

func newGenerateCommand() *cobra.Command {
	var o generateOptions
	cmd := &cobra.Command{
		Use:   "generate --crds DIR --crd-out DIR --vap-out DIR RULESDIR",
		Short: "Generate CRDs and ValidatingAdmissionPolicies from rules",
		Long: `Generate manifests from a directory of rules: copies of the CRDs with the rules
added, and ValidatingAdmissionPolicies with their bindings. Each output directory
gets a kustomization.yaml. The output is reproducible. Files from an earlier run
that are no longer generated are removed; other files are not touched.

If no rule uses the crd layer, you can omit --crds and --crd-out. Nothing is
generated for AdmissionRules, or for rules whose only layer is the webhook.

For the condition of --condition-out to be safe, a rule that reads oldSelf must allow
an update that changes nothing.`,
		Args: cli.UsageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if (o.crds == "") != (o.crdOut == "") || o.vapOut == "" {
				return errFolders
			}
			return runGenerate(cmd.ErrOrStderr(), args[0], o)
		},
	}
	cmd.Flags().StringVar(&o.crds, "crds", "", "directory of input CRDs")
	cmd.Flags().StringVar(&o.crdOut, "crd-out", "", "output directory for the CRDs with the rules added")
	cmd.Flags().StringVar(&o.vapOut, "vap-out", "", "output directory for the policies and their bindings")
	cmd.Flags().StringVar(&o.conditionOut, "condition-out", "", "output file for a webhook match condition that skips updates which change no field that a rule reads")
	for _, name := range []string{"crds", "crd-out", "vap-out"} {
		_ = cmd.MarkFlagDirname(name)
	}
	return cmd
}

func runGenerate(progress io.Writer, dir string, o generateOptions) error {
	// Without the folder's settings, a policy could match more than it was tested with.
	if folder := yamlfile.FolderOf(suite.HostFS{}, dir); folder != dir {
		return cli.UsageError(fmt.Errorf("%s is a part of the folder %s; name that folder instead", dir, folder))
	}
	tellPassedOver(progress, dir)
	catalogue, err := LoadRules(dir)
	if err != nil {
		return err
	}
	policy, err := suite.ReadPolicy(suite.HostFS{}, dir)
	if err != nil {
		return err
	}
	var crdFiles map[string][]byte
	if o.crds != "" {
		crds, err := standin.ReadCRDs(suite.HostFS{}, o.crds, []string{"*.yaml", "*.yml", "*.json"})
		if err != nil {
			return err
		}
		if crdFiles, err = generateCRDs(catalogue, crds); err != nil {
			return err
		}
	} else if slices.ContainsFunc(catalogue.Rules, func(r *cel.Rule) bool { return r.In(cel.LayerCRD) }) {
		return errFolders
	}
	policyFiles, err := generatePolicies(catalogue, policy.Controller)
	if err != nil {
		return err
	}
	tellNotGenerated(progress, dir, catalogue)
	return errors.Join(
		writeGenerated(progress, o.crdOut, crdFiles),
		writeGenerated(progress, o.vapOut, policyFiles),
		writeCondition(o.conditionOut, catalogue))
}

// tellNotGenerated names the rules that applying the output does not enforce.
func tellNotGenerated(w io.Writer, dir string, c *cel.Catalogue) {
	tell := func(rules []*cel.Rule, message string) {
		var ids []string
		for _, r := range rules {
			if !r.In(cel.LayerCRD) && !r.In(cel.LayerVAP) {
				ids = append(ids, r.ID)
			}
		}
		if len(ids) > 0 {
			fmt.Fprintf(w, message, format.Abbreviate(strings.Join(ids, ", "), maxSource))
		}
	}
	tell(c.Rules, "Nothing is generated for the rules whose only layer is webhook: %s. "+
		"Unless a rule is built into Quorate, add the layer vap or crd to enforce it, or write an AdmissionRule.\n")
	own, _ := suite.ReadUserRules(suite.HostFS{}, dir, "") // They are not an input of this command.
	tell(own, "Nothing is generated for AdmissionRules: %s. Apply them with kubectl.\n")
}

// writeCondition writes the webhook's match condition, if a file is named for it.
func writeCondition(file string, c *cel.Catalogue) error {
	if file == "" {
		return nil
	}
	condition, err := generate.WebhookCondition(c)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return fmt.Errorf("create the directory for the match condition: %w", err)
	}
	return os.WriteFile(file, []byte(condition+"\n"), 0o644)
}

// generateCRDs gives the files of the CRD folder by name.
func generateCRDs(c *cel.Catalogue, crds []*apiextensionsv1.CustomResourceDefinition) (map[string][]byte, error) {
	injected, err := generate.Inject(c, crds)
	if err == nil {
		err = apiserver.CheckCosts(c, injected)
	}
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{}
	for _, crd := range injected {
		name := fmt.Sprintf("%s_%s.yaml", crd.Spec.Group, crd.Spec.Names.Plural)
		if files[name], err = encodeGenerated(crd); err != nil {
			return nil, err
		}
	}
	return withKustomization(files)
}

// generatePolicies gives the files of the policy folder: a policy with its
// binding each.
func generatePolicies(c *cel.Catalogue, controller string) (map[string][]byte, error) {
	policies, bindings, err := generate.Policies(c, controller)
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{}
	for i, policy := range policies {
		name := policy.Name + ".yaml"
		if files[name], err = encodeGenerated(policy, bindings[i]); err != nil {
			return nil, err
		}
	}
	return withKustomization(files)
}

func withKustomization(files map[string][]byte) (map[string][]byte, error) {
	if len(files) == 0 {
		return files, nil
	}
	data, err := encodeGenerated(&unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "kustomize.config.k8s.io/v1beta1",
		"kind":       "Kustomization",
		"resources":  anyList(slices.Sorted(maps.Keys(files))),
	}})
	if err != nil {
		return nil, err
	}
	files["kustomization.yaml"] = data
	return files, nil
}

func anyList(names []string) []any {
	list := make([]any, len(names))
	for i, name := range names {
		list[i] = name
	}
	return list
}

// encodeGenerated writes objects as YAML documents under the header, without
// what an API server would fill in.
func encodeGenerated(objects ...runtime.Object) ([]byte, error) {
	var out bytes.Buffer
	out.WriteString(GeneratedHeader)
	for _, object := range objects {
		content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(object)
		if err != nil {
			return nil, fmt.Errorf("encode a manifest: %w", err)
		}
		delete(content, "status")
		unstructured.RemoveNestedField(content, "metadata", "creationTimestamp")
		// A CRD from kubectl get has these, and no server would create it with them.
		for _, field := range []string{"resourceVersion", "uid", "generation", "managedFields"} {
			unstructured.RemoveNestedField(content, "metadata", field)
		}
		data, err := yaml.Marshal(content)
		if err != nil {
			return nil, fmt.Errorf("encode a manifest: %w", err)
		}
		out.WriteString("---\n")
		out.Write(data)
	}
	return out.Bytes(), nil
}

// writeGenerated makes the folder's generated files those given. Files that are
// right already keep their time. Without a folder it does nothing.
func writeGenerated(progress io.Writer, dir string, files map[string][]byte) error {
	if dir == "" {
		return nil
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("create the directory for generated files: %w", err)
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		file := filepath.Join(dir, name)
		if old, err := os.ReadFile(file); err == nil && bytes.Equal(old, files[name]) {
			continue
		}
		if err := os.WriteFile(file, files[name], 0o644); err != nil {
			return fmt.Errorf("write a generated file: %w", err)
		}
		fmt.Fprintf(progress, "wrote %s\n", file)
	}
	return removeStale(progress, dir, files)
}

// removeStale removes files that carry the header and are not generated any more.
func removeStale(progress io.Writer, dir string, files map[string][]byte) error {
	found, err := filepath.Glob(filepath.Join(dir, "*.yaml"))
	if err != nil {
		return fmt.Errorf("find generated files: %w", err)
	}
	for _, file := range found {
		if _, wanted := files[filepath.Base(file)]; wanted {
			continue
		}
		data, err := os.ReadFile(file)
		if err != nil {
			return fmt.Errorf("read a generated file: %w", err)
		}
		if !bytes.HasPrefix(data, []byte(GeneratedHeader)) {
			continue
		}
		if err := os.Remove(file); err != nil {
			return fmt.Errorf("remove a stale file: %w", err)
		}
		fmt.Fprintf(progress, "removed %s\n", file)
	}
	return nil
}

// tellPassedOver names the files of a folder that somebody may take for rules that count.
func tellPassedOver(w io.Writer, dir string) {
	for _, file := range suite.PassedOver(suite.HostFS{}, dir) {
		fmt.Fprintf(w, "%s was skipped: it is not a rule, test case or policy settings file in YAML or JSON.\n", file)
	}
}
