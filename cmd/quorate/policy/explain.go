package policy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericclioptions"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/suite"
	"github.com/quorate/quorate/cel/suite/casefile"
	"github.com/quorate/quorate/cel/yamlfile"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/admission/userrules"
	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/manifests"
)

type explainOptions struct {
	rules, output      string
	caseFile, caseName string
	before, after      string
	subresource        string
	user, now          string
	groups             []string
	namespaceLabels    []string
	cluster            *genericclioptions.ConfigFlags
}

const explainHelp = `Describe a rule: its purpose, expression and messages, the layers that enforce
it, and how those layers differ. A name that is not that of a built-in rule is
looked up beside the file of -f, and then among the cluster's AdmissionRules,
unless you set --rules.

If you also give a request, the command shows the verdict of each layer and marks
the parts of the expression that decided it with an asterisk (*). Give the request
in one of two ways:

  -f FILE --case NAME     a test case; RULE is then optional
  --old FILE --new FILE   an update; --old alone is a deletion, --new alone a creation

With --old and --new, facts follow from the status in --old, and no live object
exists. The verdict is skip if the rule's selector or match excludes the request.`

func newExplainCommand() *cobra.Command {
	o := explainOptions{cluster: cli.NewConfigFlags()}
	cmd := &cobra.Command{
		Use:   "explain [RULE]",
		Short: "Describe a rule and show how it evaluates a request",
		Long:  explainHelp,
		Example: `  quorate policy explain scale-out-blocked
  quorate policy explain -f cel/rules/scaling/scale-out-blocked_test.yaml --case "more while scaling in"
  quorate policy explain no-shrink --rules policies --old before.yaml --new after.yaml`,
		Args: cli.UsageArgs(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			return runExplain(cmd.Context(), cmd.OutOrStdout(), args, o)
		},
		ValidArgsFunction: completeRules(&o.rules),
	}
	flags := cmd.Flags()
	flags.StringVarP(&o.caseFile, "filename", "f", "", "test case file that contains the request")
	flags.StringVar(&o.caseName, "case", "", "name of the test case in that file")
	flags.StringVar(&o.before, "old", "", "file with the object before the change")
	flags.StringVar(&o.after, "new", "", "file with the object after the change")
	flags.StringVar(&o.subresource, "subresource", "", "subresource that the request changes: status or scale")
	flags.StringVar(&o.user, "as", casefile.DefaultUser.Username, "name of the requesting user")
	flags.StringArrayVar(&o.groups, "as-group", nil, "group of the requesting user; can be repeated")
	flags.StringArrayVar(&o.namespaceLabels, "namespace-labels", nil, "labels of the request's namespace, as KEY=VALUE,...")
	addNowFlag(cmd, &o.now, "that of the test case, or the current time")
	flags.StringVar(o.cluster.KubeConfig, "kubeconfig", "", "kubeconfig file of the cluster with the AdmissionRule")
	flags.StringVar(o.cluster.Context, "context", "", "kubeconfig context of that cluster")
	addRulesFlag(cmd, &o.rules)
	cli.AddOutputFlag(cmd, &o.output, cli.ListFormats)
	return cmd
}

// explanation is all that is told of a rule.
type explanation struct {
	Rule   cel.Rule     `json:"rule"`
	Layers []layerNotes `json:"layers"`
	// AdmissionRule is the spec that Rule was made from, if there is one.
	AdmissionRule *v1alpha1.AdmissionRuleSpec `json:"admissionRule,omitempty"`
	*suite.Explained
}

func runExplain(ctx context.Context, w io.Writer, args []string, o explainOptions) error {
	if err := o.check(args); err != nil {
		return err
	}
	request, id, err := o.request(args)
	if err != nil {
		return err
	}
	if err := o.override(cmp.Or(request, &casefile.Case{})); err != nil {
		return cli.UsageError(err)
	}
	rule, group, err := o.findRule(ctx, id)
	if err != nil {
		return err
	}
	told := explanation{Rule: *rule, Layers: notesOf(rule), AdmissionRule: rule.UserSpec}
	if request != nil {
		if o.rules != EmbeddedRules {
			o.rules = path.Dir(rule.File) // The flag may name several directories.
		}
		if told.Explained, err = explainRequest(ctx, o.rules, rule, request); err != nil {
			return err
		}
	}
	if o.output != "table" {
		return cli.PrintData(w, told, o.output)
	}
	return printExplanation(w, group, told)
}

// override applies the flags that also change a test case.
func (o explainOptions) override(c *casefile.Case) (err error) {
	if c.NamespaceLabels, err = addNamespaceLabels(c.NamespaceLabels, o.namespaceLabels); err == nil && o.now != "" {
		c.Now, err = parseNow(o.now)
	}
	return err
}

// findRule returns a rule and its API group. If the rule is beside the test case, it sets o.rules to that directory.
func (o *explainOptions) findRule(ctx context.Context, id string) (_ *cel.Rule, group string, _ error) {
	catalogue, err := loadListedRules(o.rules, id)
	if err != nil {
		return nil, "", err
	}
	if rule, ok := catalogue.Rule(id); ok {
		return rule, catalogue.Group, nil
	}
	unknown := fmt.Errorf("no such rule: %q; run quorate policy rules to list the rules", id)
	if o.rules != EmbeddedRules {
		return nil, "", cli.UsageError(unknown)
	}
	unknown = fmt.Errorf("%w, or set --rules to the directory of your own", unknown)
	if o.caseFile != "" {
		dir := filepath.ToSlash(filepath.Dir(o.caseFile))
		if beside, err := loadListedRules(dir, id); err == nil {
			if rule, ok := beside.Rule(id); ok {
				o.rules = dir
				return rule, beside.Group, nil
			}
		} else {
			unknown = fmt.Errorf("%w (the rules in %s could not be read: %w)", unknown, dir, err)
		}
	}
	rule, err := o.clusterRule(ctx, id)
	if rule != nil {
		return rule, catalogue.Group, nil
	}
	if err != nil {
		unknown = fmt.Errorf("%w (the cluster's AdmissionRules could not be read: %w)", unknown, err)
	}
	return nil, "", cli.UsageError(unknown)
}

// clusterRule returns nil if no cluster is configured, or the cluster has no such AdmissionRule.
func (o explainOptions) clusterRule(ctx context.Context, name string) (*cel.Rule, error) {
	// Without a kubeconfig, the client would try localhost:8080.
	if raw, err := o.cluster.ToRawKubeConfigLoader().RawConfig(); err != nil || len(raw.Clusters) == 0 {
		return nil, err
	}
	config, err := cli.RESTConfig(o.cluster)
	if err != nil {
		return nil, err
	}
	live, err := kube.NewLive(config, v1alpha1.GroupVersion)
	if err != nil {
		return nil, err
	}
	own, err := userrules.List(ctx, live)
	for _, compiled := range own {
		if compiled.Rule.ID == name {
			return compiled.Rule, nil
		}
	}
	return nil, err
}

func (o explainOptions) check(args []string) error {
	switch {
	case len(args) == 0 && o.caseFile == "":
		return cli.UsageError(errors.New("specify a rule, or a test case with -f and --case"))
	case (o.caseFile == "") != (o.caseName == ""):
		return cli.UsageError(errors.New("-f and --case must be used together"))
	case o.caseFile != "" && (o.before != "" || o.after != ""):
		return cli.UsageError(errors.New("--old and --new cannot be used with -f: the test case defines the objects"))
	}
	return cli.CheckOutput(o.output, cli.ListFormats)
}

// request gives the request, if one is asked for, and the rule's ID.
func (o explainOptions) request(args []string) (request *casefile.Case, id string, err error) {
	if len(args) > 0 {
		id = args[0]
	}
	switch {
	case o.caseFile != "":
		file, err := casefile.ReadFile(suite.HostFS{}, o.caseFile)
		if err != nil {
			return nil, "", err
		}
		if id == "" {
			id = file.Rule
		}
		request, err = file.Case(o.caseName)
		return request, id, err
	case o.before != "" || o.after != "":
		request, err = o.objects()
	}
	return request, id, err
}

func (o explainOptions) objects() (*casefile.Case, error) {
	before, err := readObject(o.before)
	if err != nil {
		return nil, err
	}
	after, err := readObject(o.after)
	if err != nil {
		return nil, err
	}
	named := o.after
	if named == "" {
		named = o.before
	}
	c := casefile.ObjectsCase(named, before, after)
	c.Subresource = o.subresource
	c.User = *impersonated(o.user, o.groups)
	c.Now = time.Now()
	return c, nil
}

// readObject reads one object from a YAML or JSON file; no name gives none.
func readObject(name string) (map[string]any, error) {
	if name == "" {
		return nil, nil
	}
	data, err := os.ReadFile(name)
	if err != nil {
		return nil, fmt.Errorf("read object: %w", err)
	}
	var object map[string]any
	if err := yamlfile.DecodeStrict(name, data, &object); err != nil {
		return nil, err
	}
	return object, nil
}

// explainRequest judges by the folder's CRDs, or by those that this binary
// carries along with its rules.
func explainRequest(ctx context.Context, dir string, rule *cel.Rule, c *casefile.Case) (*suite.Explained, error) {
	if rule.UserSpec != nil {
		alone, err := suite.UserRuleFolder(rule)
		if err != nil {
			return nil, err
		}
		return alone.Explain(ctx, rule.ID, c)
	}
	fsys, folder := ruleSource(dir)
	if dir != EmbeddedRules {
		loaded, err := suite.LoadFolder(fsys, folder)
		if err != nil {
			return nil, err
		}
		return loaded.Explain(ctx, rule.ID, c)
	}
	crds, err := manifests.LoadCRDs()
	if err != nil {
		return nil, err
	}
	loaded, err := suite.LoadFolderWith(fsys, path.Dir(rule.File), crds)
	if err != nil {
		return nil, err
	}
	return loaded.Explain(ctx, rule.ID, c)
}

func completeRules(dir *string) cobra.CompletionFunc {
	return func(_ *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		catalogue, err := loadListedRules(*dir, "")
		if err != nil || len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		var ids []cobra.Completion
		for _, r := range catalogue.Rules {
			ids = append(ids, cobra.CompletionWithDesc(r.ID, r.Doc))
		}
		return ids, cobra.ShellCompDirectiveNoFileComp
	}
}
