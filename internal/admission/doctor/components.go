package doctor

import (
	"context"
	"fmt"
	"slices"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/internal/admission/components"
)

func checkComponents(ctx context.Context, c Config) []Finding {
	configuration, problem := c.configuration(ctx)
	switch {
	case problem != nil && problem.State == Failed:
		return []Finding{{Unknown, "the webhook configuration is missing", "See the webhook-configuration check."}}
	case problem != nil:
		return []Finding{*problem}
	}
	matches, err := components.LoadMatches(c.Names.Controller())
	if err != nil {
		return []Finding{{Unknown, err.Error(), "This quorate binary is faulty. Use a different build."}}
	}
	return append([]Finding{judgeComponents(configuration.Webhooks, matches)}, checkExternalEtcds(ctx, c)...)
}

func judgeComponents(webhooks []admissionregistrationv1.ValidatingWebhook, matches components.Matches) Finding {
	const deny = "Install this version with the chart value componentProtection=Deny, which is the default."
	i := slices.IndexFunc(webhooks, components.IsWebhook)
	switch outdated := matches.Outdated(webhooks); {
	case i < 0:
		return Finding{Warning, "component protection is Off: deleting the pods, PVCs or StatefulSet of an Etcd is not checked", deny}
	case len(outdated) > 0:
		return Finding{Warning, fmt.Sprintf("webhook %s does not have the rules of this version yet", webhooks[outdated[0]].Name),
			"The manager adds the rules once all of its pods have the same template. Wait for its rollout to finish."}
	case ptr.Deref(webhooks[i].FailurePolicy, admissionregistrationv1.Fail) != admissionregistrationv1.Fail:
		return Finding{Warning, "component protection is set to Warn: deletions that would lose quorum or data are admitted", deny}
	case !slices.ContainsFunc(webhooks, func(w admissionregistrationv1.ValidatingWebhook) bool { return w.Name == components.NodeWebhook }):
		return Finding{Warning, "taints, and the deletions of Nodes and PersistentVolumes, are not checked",
			"Apply all manifests of this version, with the chart value protectNodesAndVolumes=true if your platform allows that."}
	}
	return Finding{State: OK, Seen: "changes to an Etcd's pods, PVCs and other objects are refused if they would lose quorum or data"}
}
