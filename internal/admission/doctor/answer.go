package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	authenticationv1 "k8s.io/api/authentication/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/quorate/quorate/internal/admission/userrules"
	"github.com/quorate/quorate/internal/admission/why"
)

// Probe is a harmless object that the webhook allows with a warning: the warning
// is the proof that it was asked. It is sent as a dry run, so nothing is stored.
type Probe struct {
	Target why.Target
	Object *unstructured.Unstructured
	// Warning is what the webhook says of the object.
	Warning string
}

func checkAnswer(ctx context.Context, c Config) []Finding {
	me, err := read(ctx, c, c.Prober.Whoami)
	if err != nil {
		me = authenticationv1.UserInfo{} // then at worst an exemption shows as silence
	}
	warnings, err := read(ctx, c, func(ctx context.Context) ([]string, error) {
		return c.Prober.DryRun(ctx, c.Probe.Target, why.Attempt{Operation: "CREATE", Create: c.Probe.Object})
	})
	if err != nil {
		return []Finding{c.judgeRefusal(ctx, err)}
	}
	return []Finding{c.judgeWarnings(me.Username, warnings)}
}

func (c Config) judgeWarnings(me string, warnings []string) Finding {
	switch {
	case slices.Contains(warnings, c.Probe.Warning):
		return Finding{State: OK, Seen: "the webhook responded to a dry-run request"}
	case me == c.Names.Controller():
		return Finding{Unknown, "you are authenticated as the controller, which is exempt from the webhook",
			"Run this command as another user, for example with --as."}
	case slices.ContainsFunc(warnings, func(w string) bool { return !strings.Contains(w, unservedPolicy) }):
		return Finding{Warning, fmt.Sprintf("a dry-run request returned warnings that differ from those of this version's webhook: %q", warnings),
			"Compare the manager's version with the output of quorate version."}
	}
	return Finding{Failed, "a dry-run request was admitted without the expected warning, so the API server is not calling the webhook", reinstall}
}

// judgeRefusal reads why the probe was refused. Only a refusal by other than the
// webhook leaves open whether it answers.
func (c Config) judgeRefusal(ctx context.Context, err error) Finding {
	answer := apierrors.APIStatus(nil)
	if !errors.As(err, &answer) {
		return c.unread("the webhook's response", "create "+c.Probe.Target.Resource.GroupResource().String(), err)
	}
	if s := answer.Status(); apierrors.IsNotFound(err) && (s.Details == nil || s.Details.Kind != "namespaces") {
		return Finding{Failed, fmt.Sprintf("the API server does not serve %s", c.Probe.Target.Resource.GroupResource()), reinstall}
	}
	r := why.Classify(answer.Status())[0]
	switch {
	case r.Layer == why.LayerWebhook && r.By == why.WebhookName && r.Verdict == why.Error:
		return Finding{Failed, fmt.Sprintf("the API server failed to call the webhook: %s", r.Message),
			"See the manager, webhook-endpoints and serving-certificate checks. " +
				"To make a change while the webhook is down, delete the ValidatingWebhookConfiguration " + c.Names.Webhook + "."}
	case r.Layer == why.LayerWebhook && r.By == why.WebhookName && c.isUserRule(ctx, r.Rule):
		return Finding{State: OK, Seen: "the webhook responded to a dry-run request, which AdmissionRule " + r.Rule + " refuses"}
	case r.Layer == why.LayerWebhook && r.By == why.WebhookName:
		return Finding{Warning, fmt.Sprintf("the webhook responds, but refuses a request that this version allows: %s", r.Message),
			"Compare the manager's version with the output of quorate version."}
	case r.Layer == why.LayerRBAC:
		return Finding{Unknown, "you are not allowed to send the dry-run request: " + r.Message,
			fmt.Sprintf("Ask for permission to create %s in %s, or run this command as a user who has it.", c.Probe.Target.Resource.GroupResource(), c.Probe.Target.Namespace)}
	}
	return Finding{Unknown, fmt.Sprintf("the dry-run request was refused by the %s layer before it reached the webhook: %s", r.Layer, r.Message),
		"Resolve that refusal, then run this command again."}
}

func (c Config) isUserRule(ctx context.Context, name string) bool {
	if c.Rules == nil || name == "" {
		return false
	}
	found, err := read(ctx, c, func(ctx context.Context) (bool, error) {
		_, found, err := c.Rules.Get(ctx, userrules.Resource.Resource, "", name)
		return found, err
	})
	return err == nil && found
}
