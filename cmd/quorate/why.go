package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/resource"
	"k8s.io/client-go/kubernetes"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/cmd/quorate/policy"
	"github.com/quorate/quorate/internal/admission/doctor"
	"github.com/quorate/quorate/internal/admission/live"
	"github.com/quorate/quorate/internal/admission/why"
	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/manifests"
)

type whyOptions struct {
	flags       *genericclioptions.ConfigFlags
	files       []string
	delete      bool
	replace     bool
	subresource string
	replicas    int32
	output      string
}

const whyHelp = `Show whether each admission layer of a cluster allows a change, without making
the change.

The change is the one that kubectl apply would make: the object is created, or the
existing object is updated. It is sent to the API server as a dry run. The API
server stops at the first layer that refuses the change. For Quorate's own kinds,
the verdicts of the remaining layers are computed locally and marked "computed".
They use the rules of this Quorate version, the cluster's AdmissionRules, the live
object and your permissions.

Exit codes: 0 allowed, 1 refused or the check failed, 2 usage error.`

func newWhyCommand() *cobra.Command {
	o := whyOptions{flags: cli.NewConfigFlags()}
	cmd := &cobra.Command{
		Use:   "why -f OBJECT",
		Short: "Show which admission layer allows or refuses a change, and why",
		Long:  whyHelp,
		Example: `  quorate why -f etcd.yaml
  quorate why -f etcd.yaml --subresource scale --replicas 5
  quorate why -f machine.yaml --delete --as alice --as-group ops
  kubectl get etcd orders -o yaml | sed s/3/5/ | quorate why -f -`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return runWhy(cmd, o) },

		PreRun: func(*cobra.Command, []string) { policy.UseZonesOfTheImage() },
	}
	flags := cmd.Flags()
	flags.StringSliceVarP(&o.files, "filename", "f", nil, "file, directory or URL with the object, or - for standard input; each document is checked separately")
	flags.BoolVar(&o.delete, "delete", false, "check the deletion of the object")
	flags.BoolVar(&o.replace, "replace", false, "replace the entire object, as kubectl replace does")
	flags.StringVar(&o.subresource, "subresource", "", "check a change to this subresource: status or scale")
	flags.Int32Var(&o.replicas, "replicas", 0, "number of replicas to scale to, with --subresource scale")
	cli.AddOutputFlag(cmd, &o.output, cli.ListFormats)
	o.flags.AddFlags(flags)
	return cmd
}

func runWhy(cmd *cobra.Command, o whyOptions) error {
	if err := errors.Join(cli.CheckOutput(o.output, cli.ListFormats), o.check(cmd)); err != nil {
		return cli.UsageError(err)
	}
	asks, err := o.asks(cmd)
	if err != nil {
		return err
	}
	config, err := whyConfig(o.flags)
	if err != nil {
		return err
	}
	config.Asks = asks
	report, err := why.Run(cmd.Context(), config)
	if err != nil {
		return err
	}
	if err := printWhy(cmd.OutOrStdout(), report, o.output); err != nil {
		return err
	}
	if report.Refused() {
		return &cli.ExitError{Code: cli.ExitFailed, Err: errRefused}
	}
	return nil
}

var (
	errRefused = errors.New("the API server refuses the change")
	errNoFile  = errors.New("no object given: specify a file with -f, or -f - for standard input")
)

// check finds contradictions before anything is asked of a server.
func (o whyOptions) check(cmd *cobra.Command) error {
	if len(o.files) == 0 {
		return errNoFile
	}
	return o.ask(cmd).Validate()
}

// ask is the question without its object.
func (o whyOptions) ask(cmd *cobra.Command) why.Ask {
	a := why.Ask{Delete: o.delete, Replace: o.replace, Subresource: o.subresource}
	if cmd.Flags().Changed("replicas") {
		a.Replicas = &o.replicas
	}
	return a
}

// asks reads the objects and finds the resource of each.
func (o whyOptions) asks(cmd *cobra.Command) ([]why.Ask, error) {
	namespace, enforce, err := o.flags.ToRawKubeConfigLoader().Namespace()
	if err != nil {
		return nil, fmt.Errorf("find the namespace: %w", err)
	}
	builder := resource.NewBuilder(o.flags).Unstructured().NamespaceParam(namespace).DefaultNamespace()
	files := slices.DeleteFunc(slices.Clone(o.files), func(f string) bool { return f == "-" })
	if len(files) < len(o.files) {
		builder = builder.Stream(cmd.InOrStdin(), "standard input")
	}
	if len(files) > 0 {
		builder = builder.FilenameParam(enforce, &resource.FilenameOptions{Filenames: files})
	}
	infos, err := builder.Flatten().Do().Infos()
	if err != nil {
		return nil, fmt.Errorf("read the objects: %w", err)
	}
	if len(infos) == 0 {
		return nil, fmt.Errorf("no objects found in %s", strings.Join(o.files, ", "))
	}
	asks := make([]why.Ask, 0, len(infos))
	for _, info := range infos {
		a := o.ask(cmd)
		a.Object = info.Object.(*unstructured.Unstructured)
		a.Target = why.Target{Resource: info.Mapping.Resource, Namespace: info.Namespace, Name: info.Name}
		asks = append(asks, a)
	}
	return asks, nil
}

func whyConfig(flags *genericclioptions.ConfigFlags) (why.Config, error) {
	gate, err := builtInGate()
	if err != nil {
		return why.Config{}, err
	}
	config, err := cli.RESTConfig(flags)
	if err != nil {
		return why.Config{}, err
	}
	server, err := why.NewAPI(config)
	if err != nil {
		return why.Config{}, err
	}
	objects, err := kube.NewLive(config, v1alpha1.GroupVersion)
	if err != nil {
		return why.Config{}, err
	}
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return why.Config{}, fmt.Errorf("create the Kubernetes client: %w", err)
	}
	gate.Labels = live.LabelsFrom(client)
	return why.Config{Server: server, Live: objects, Gate: gate}, nil
}

// builtInGate compiles the rules that this binary carries.
func builtInGate() (*why.Gate, error) {
	catalogue, err := policy.LoadRules(policy.EmbeddedRules)
	if err != nil {
		return nil, err
	}
	crds, err := manifests.LoadCRDs()
	if err != nil {
		return nil, err
	}
	return why.NewGate(catalogue, crds, doctor.DefaultNames().Controller())
}

func printWhy(w io.Writer, report why.Report, output string) error {
	if output == "table" {
		return report.WriteTable(w)
	}
	return cli.PrintData(w, report, output)
}
