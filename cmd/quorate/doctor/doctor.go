// Package doctor is the command that checks an installation.
package doctor

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	apiextensionsclient "k8s.io/apiextensions-apiserver/pkg/client/clientset/clientset"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/client-go/kubernetes"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/generate"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/cmd/quorate/policy"
	"github.com/quorate/quorate/internal/admission/doctor"
	"github.com/quorate/quorate/internal/admission/why"
	livekube "github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/manifests"
)

type options struct {
	flags   *genericclioptions.ConfigFlags
	names   doctor.Names
	timeout time.Duration
	// addresses reach the webhook from here.
	addresses []string
	output    string
}

const doctorHelp = `Check an installation of Quorate. The command changes nothing, and connects only to the
API server. It reports:

  - whether the admission webhook fails closed, covers every rule and responds
  - when the webhook's certificates expire
  - whether the installed CRDs and admission policies match this version
  - who can impersonate the controller, create tokens for the controller or otherwise act as it
  - who can restore clusters or cause Nodes to be drained

If you lack a permission that a check needs, the check is reported as unknown, together
with the missing permission.

Exit codes:

  0  no check failed
  1  a check failed, or the API server is unreachable
  2  usage error`

// NewCommand returns quorate doctor.
func NewCommand() *cobra.Command {
	o := options{flags: cli.NewConfigFlags(), names: doctor.DefaultNames()}
	o.flags.Namespace = nil
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Check an installation's webhook, certificates, CRDs, policies and RBAC",
		Long:  doctorHelp,
		Example: `  quorate doctor
  quorate doctor -o json | jq '.checks[] | select(.state != "ok")'`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return runDoctor(cmd, o) },
	}
	flags := cmd.Flags()
	flags.StringVar(&o.names.Namespace, "installation", o.names.Namespace, "Namespace that Quorate is installed in.")
	flags.DurationVar(&o.timeout, "timeout", 5*time.Second, "Timeout for each request.")
	flags.StringSliceVar(&o.addresses, "webhook-address", nil, "Address (host:port) at which to check the webhook's certificate. By default, the webhook's pods are reached through a port-forward.")
	cli.AddOutputFlag(cmd, &o.output, cli.ListFormats)
	o.flags.AddFlags(flags)
	return cmd
}

var errUnwell = errors.New("at least one check failed")

func runDoctor(cmd *cobra.Command, o options) error {
	if err := cli.CheckOutput(o.output, cli.ListFormats); err != nil {
		return err
	}
	config, err := doctorConfig(cmd, o)
	if err != nil {
		return err
	}
	report, err := doctor.Run(cmd.Context(), config)
	if err != nil {
		return err
	}
	if o.output == "table" {
		err = report.WriteTable(cmd.OutOrStdout())
	} else {
		err = cli.PrintData(cmd.OutOrStdout(), report, o.output)
	}
	if err == nil && report.Failed() {
		return &cli.ExitError{Code: cli.ExitFailed, Err: errUnwell}
	}
	return err
}

func doctorConfig(cmd *cobra.Command, o options) (doctor.Config, error) {
	config, err := cli.RESTConfig(o.flags)
	if err != nil {
		return doctor.Config{}, err
	}
	kube, err := kubernetes.NewForConfig(config)
	if err != nil {
		return doctor.Config{}, fmt.Errorf("create the Kubernetes client: %w", err)
	}
	extensions, err := apiextensionsclient.NewForConfig(config)
	if err != nil {
		return doctor.Config{}, fmt.Errorf("create the CRD client: %w", err)
	}
	prober, err := why.NewAPI(config)
	if err != nil {
		return doctor.Config{}, err
	}
	expected, probe, err := thisVersion(cmd.Context(), o.names)
	if err != nil {
		return doctor.Config{}, err
	}
	rules, err := livekube.NewLive(config, v1alpha1.GroupVersion)
	if err != nil {
		return doctor.Config{}, err
	}
	return doctor.Config{Rules: rules, Kube: kube, Extensions: extensions, Prober: prober, Forward: doctor.PortForward(config, kube), Names: o.names,
		Addresses: o.addresses, Expected: expected, Probe: probe, Timeout: o.timeout}, nil
}

// thisVersion is what this binary would install, and the probe with the warning
// that its own rules give.
func thisVersion(ctx context.Context, names doctor.Names) (doctor.Expected, doctor.Probe, error) {
	catalogue, err := policy.LoadRules(policy.EmbeddedRules)
	if err != nil {
		return doctor.Expected{}, doctor.Probe{}, err
	}
	crds, err := manifests.LoadCRDs()
	if err != nil {
		return doctor.Expected{}, doctor.Probe{}, err
	}
	engine, err := cel.New(catalogue, crds)
	if err != nil {
		return doctor.Expected{}, doctor.Probe{}, fmt.Errorf("compile the rules: %w", err)
	}
	policies, bindings, err := generate.Policies(catalogue, names.Controller())
	if err != nil {
		return doctor.Expected{}, doctor.Probe{}, fmt.Errorf("generate the policies: %w", err)
	}
	condition, err := generate.WebhookCondition(catalogue)
	if err != nil {
		return doctor.Expected{}, doctor.Probe{}, fmt.Errorf("generate the webhook's match condition: %w", err)
	}
	handles := func(resource string, operation cel.Operation, subresource string) bool {
		checksRule := resource == v1alpha1.ResourceAdmissionRules && operation != cel.Delete && subresource == cel.Main
		return checksRule || engine.Handles(resource, operation, subresource)
	}
	probe, err := newProbe(ctx, engine, names)
	return doctor.Expected{Group: catalogue.Group, CRDs: crds, Policies: policies, Bindings: bindings,
		Handles: handles, Condition: condition, Minors: cel.OperatorMinors()}, probe, err
}

// newProbe makes an Etcd of an even size, which the webhook allows with a warning.
func newProbe(ctx context.Context, engine *cel.Engine, names doctor.Names) (doctor.Probe, error) {
	object := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": v1alpha1.GroupVersion.String(), "kind": "Etcd",
		"metadata": map[string]any{"generateName": "quorate-doctor-", "namespace": names.Namespace},
		"spec":     map[string]any{"replicas": int64(2)},
	}}
	verdict := engine.Judge(ctx, &cel.Request{Operation: cel.Create, Resource: "etcds", Namespace: names.Namespace, Object: object.Object})
	if len(verdict.Warnings) != 1 {
		return doctor.Probe{}, fmt.Errorf("the built-in rules returned the warnings %q for the probe, instead of one", verdict.Warnings)
	}
	target := why.Target{Resource: v1alpha1.GroupVersion.WithResource("etcds"), Namespace: names.Namespace}
	return doctor.Probe{Target: target, Object: object, Warning: verdict.Warnings[0]}, nil
}
