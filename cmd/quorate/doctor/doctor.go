// Package doctor is the command that checks an installation.
package doctor

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"
	admissionv1 "k8s.io/api/admission/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apiextensionsclient "k8s.io/apiextensions-apiserver/pkg/client/clientset/clientset"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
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
	"github.com/quorate/quorate/webhooks"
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
// that its own gate gives.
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
	probe, err := newProbe(ctx, engine, crds, names)
	return doctor.Expected{Group: catalogue.Group, CRDs: crds, Policies: policies, Bindings: bindings,
		Handles: handles, Condition: condition, Minors: cel.OperatorMinors()}, probe, err
}

// newProbe makes an Etcd of an even size, which the webhook allows with a warning.
func newProbe(ctx context.Context, engine *cel.Engine, crds []*apiextensionsv1.CustomResourceDefinition, names doctor.Names) (doctor.Probe, error) {
	object := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": v1alpha1.GroupVersion.String(), "kind": "Etcd",
		"metadata": map[string]any{"generateName": "quorate-doctor-", "namespace": names.Namespace},
		"spec":     map[string]any{"replicas": int64(2)},
	}}
	warnings, err := warningsOf(ctx, engine, crds, names.Controller(), object)
	if err != nil {
		return doctor.Probe{}, fmt.Errorf("evaluate the probe with the built-in webhook: %w", err)
	}
	if len(warnings) == 0 {
		return doctor.Probe{}, errSilentGate
	}
	target := why.Target{Resource: v1alpha1.GroupVersion.WithResource("etcds"), Namespace: names.Namespace}
	// The warning about the size follows those of the rules, and every release gives it.
	return doctor.Probe{Target: target, Object: object, Warning: warnings[len(warnings)-1]}, nil
}

var (
	errSilentGate = errors.New("the built-in webhook returned no warning for the probe")
	errNoWorld    = errors.New("the probe must not read from the API server")
)

// noWorld stands for the API server where a gate needs to ask it nothing.
type noWorld struct{}

func (noWorld) Get(context.Context, string, string, string) (map[string]any, bool, error) {
	return nil, false, errNoWorld
}

func (noWorld) List(context.Context, string, string) ([]any, error) { return nil, errNoWorld }

func (noWorld) Review(context.Context, authorizationv1.SubjectAccessReviewSpec) (authorizationv1.SubjectAccessReviewStatus, error) {
	return authorizationv1.SubjectAccessReviewStatus{}, errNoWorld
}

// warningsOf asks a gate in this process what it says of creating the object.
func warningsOf(ctx context.Context, engine *cel.Engine, crds []*apiextensionsv1.CustomResourceDefinition, controller string, object *unstructured.Unstructured) ([]string, error) {
	resources, err := webhooks.ResourcesOf(crds)
	if err != nil {
		return nil, err
	}
	metrics, err := webhooks.NewMetrics(prometheus.NewRegistry())
	if err != nil {
		return nil, err
	}
	gate, err := webhooks.New(webhooks.Options{Judge: engine, Resources: resources, Live: noWorld{}, Access: noWorld{}, Controller: controller, Metrics: metrics})
	if err != nil {
		return nil, err
	}
	return postReview(ctx, gate, object)
}

// postReview sends the object to a handler as an API server would.
func postReview(ctx context.Context, handler http.Handler, object *unstructured.Unstructured) ([]string, error) {
	encoded, err := object.MarshalJSON()
	if err != nil {
		return nil, fmt.Errorf("encode the object: %w", err)
	}
	kind, resource := metav1.GroupVersionKind(object.GroupVersionKind()), metav1.GroupVersionResource(v1alpha1.GroupVersion.WithResource("etcds"))
	body, err := json.Marshal(admissionv1.AdmissionReview{
		TypeMeta: metav1.TypeMeta{APIVersion: "admission.k8s.io/v1", Kind: "AdmissionReview"},
		Request: &admissionv1.AdmissionRequest{UID: "probe", Kind: kind, RequestKind: &kind, Resource: resource, RequestResource: &resource,
			Namespace: object.GetNamespace(), Operation: admissionv1.Create, Object: runtime.RawExtension{Raw: encoded}},
	})
	if err != nil {
		return nil, fmt.Errorf("encode the review: %w", err)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "/gate", bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("build the request: %w", err)
	}
	request.Header.Set("Content-Type", "application/json")
	answer := &kept{header: http.Header{}}
	handler.ServeHTTP(answer, request)
	var review admissionv1.AdmissionReview
	if err := json.Unmarshal(answer.body.Bytes(), &review); err != nil || review.Response == nil {
		return nil, fmt.Errorf("decode the webhook's response %q: %w", answer.body.String(), errors.Join(err, errSilentGate))
	}
	return review.Response.Warnings, nil
}

// kept is a response that stays in memory.
type kept struct {
	header http.Header
	body   bytes.Buffer
}

func (k *kept) Header() http.Header         { return k.header }
func (k *kept) Write(p []byte) (int, error) { return k.body.Write(p) }
func (k *kept) WriteHeader(int)             {}
