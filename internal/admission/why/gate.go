package why

import (
	"context"
	"fmt"
	"strings"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/apiserver"
	"github.com/quorate/quorate/cel/generate"
	"github.com/quorate/quorate/internal/admission/live"
	"github.com/quorate/quorate/internal/admission/userrules"
	"github.com/quorate/quorate/internal/kube"
)

// Names by which our own objections are known among those of others.
const (
	// WebhookName is our webhook's; further entries end with a dot and it.
	WebhookName = "gate.quorate.dev"
	// PolicyPrefix begins the names of our policies.
	PolicyPrefix = "quorate-"
)

// Live reads what the webhook's rules want to know of the world.
type Live = kube.Reader

// Gate is what computes the layers that the server did not get to.
type Gate struct {
	CRD, VAP apiserver.Layered
	Webhook  *cel.Engine
	// Shapes are the kinds that are computed; any other is the server's alone.
	Shapes map[schema.GroupVersionResource]Shape
	// Controller is the user name that the webhook leaves out.
	Controller string
	// Labels reads a namespace's labels for the cluster's AdmissionRules. If it is nil, those rules are left out.
	Labels live.NamespaceLabels
}

// judges reports whether the kind is one of ours.
func (g *Gate) judges(resource schema.GroupVersionResource) bool {
	if g == nil {
		return false
	}
	_, ok := g.Shapes[resource]
	return ok
}

// compute gives each layer's verdict on the request, by layer.
func (g *Gate) compute(ctx context.Context, r *cel.Request, objects Live) map[Layer][]Row {
	if r.User.Username == "" {
		const why = "the requesting user is unknown"
		return map[Layer][]Row{LayerCRD: g.crd(ctx, r), LayerVAP: unknown(LayerVAP, why), LayerWebhook: unknown(LayerWebhook, why)}
	}
	return map[Layer][]Row{
		LayerCRD:     g.crd(ctx, r),
		LayerVAP:     g.vap(ctx, r),
		LayerWebhook: g.webhook(ctx, r, objects),
	}
}

func (g *Gate) crd(ctx context.Context, r *cel.Request) []Row {
	if r.Operation == cel.Delete {
		return passed(LayerCRD, "skipped: CRD rules do not run on DELETE")
	}
	return rowsOf(LayerCRD, g.CRD.Judge(ctx, r))
}

func (g *Gate) vap(ctx context.Context, r *cel.Request) []Row {
	if r.Subresource == cel.Scale {
		return passed(LayerVAP, "skipped: a policy cannot see the parent object of a scale request")
	}
	return rowsOf(LayerVAP, g.VAP.Judge(ctx, r))
}

func (g *Gate) webhook(ctx context.Context, r *cel.Request, objects Live) []Row {
	if g.Controller != "" && r.User.Username == g.Controller {
		return passed(LayerWebhook, "skipped: the controller is exempt")
	}
	var userRules []*cel.UserRule
	var notes []Row
	if g.Labels != nil {
		var err error
		// The rules are not found if the installed version has no AdmissionRules.
		if userRules, err = userrules.List(ctx, objects); err != nil && !apierrors.IsNotFound(err) {
			notes = unknown(LayerWebhook, "AdmissionRules were not evaluated: "+err.Error())
		}
	}
	engine := g.Webhook.WithUserRules(userRules...)
	if !engine.Handles(r.Resource, r.Operation, r.Subresource) {
		return append(passed(LayerWebhook, "skipped: the webhook has no rule for this request"), notes...)
	}
	request := *r
	request.Now, request.Cluster = time.Now(), &live.Reader{Context: ctx, Objects: objects, Labels: g.Labels}
	verdict := engine.Judge(ctx, &request)
	if verdict.Unread == nil {
		return append(rowsOf(LayerWebhook, verdict), notes...)
	}
	// The reads had the user's own rights. Where these do not reach, the webhook's may, so the verdict is unknown and not an error.
	rows := unknown(LayerWebhook, verdict.Unread.Error())
	if verdict = new(cel.Engine).WithUserRules(userRules...).Judge(ctx, &request); verdict.Outcome != cel.Allow {
		rows = append(rows, rowsOf(LayerWebhook, verdict)...)
	}
	return append(rows, notes...)
}

func unknown(layer Layer, message string) []Row {
	return []Row{{Layer: layer, Verdict: Unknown, Source: Computed, Message: message}}
}

func passed(layer Layer, message string) []Row {
	return []Row{{Layer: layer, Verdict: Allow, Source: Computed, Message: message}}
}

func rowsOf(layer Layer, v cel.Verdict) []Row {
	if v.Outcome == cel.Allow {
		return passed(layer, "")
	}
	rows := make([]Row, 0, len(v.Findings))
	for _, f := range v.Findings {
		row := Row{Layer: layer, Verdict: Deny, Rule: f.Rule, Field: f.Field, Message: f.Message, Source: Computed}
		if f.Outcome == cel.RuleError {
			row.Verdict = Error
		}
		rows = append(rows, row)
	}
	return rows
}

// ours reports whether an objection of the server's is that of our own webhook or
// policy.
func ours(r Row) bool {
	switch r.Layer {
	case LayerWebhook:
		return r.By == WebhookName || strings.HasSuffix(r.By, "."+WebhookName)
	case LayerVAP:
		return strings.HasPrefix(r.By, PolicyPrefix)
	}
	return true
}

// NewGate makes the three layers of this version, from the catalogue and the
// generated CRDs.
func NewGate(c *cel.Catalogue, crds []*apiextensionsv1.CustomResourceDefinition, controller string) (*Gate, error) {
	engine, err := cel.New(c, crds)
	if err != nil {
		return nil, fmt.Errorf("compile the webhook's rules: %w", err)
	}
	inCRD, err := apiserver.NewCRDLayer(c, crds)
	if err != nil {
		return nil, fmt.Errorf("compile the CRD rules: %w", err)
	}
	policies, _, err := generate.Policies(c, controller)
	if err != nil {
		return nil, fmt.Errorf("generate the policies: %w", err)
	}
	inVAP, err := apiserver.NewVAPLayer(c, policies)
	if err != nil {
		return nil, fmt.Errorf("compile the policies: %w", err)
	}
	shapes, err := Shapes(crds)
	if err != nil {
		return nil, err
	}
	// Only the server checks an AdmissionRule.
	delete(shapes, v1alpha1.GroupVersion.WithResource(v1alpha1.ResourceAdmissionRules))
	return &Gate{CRD: inCRD, VAP: inVAP, Webhook: engine, Shapes: shapes, Controller: controller}, nil
}
