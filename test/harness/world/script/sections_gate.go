package script

import (
	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
)

const pretend = `kubectl patch etcd/main --subresource=status --type=merge -p '{"status":{"conditions":[]}}'`

var mainLeaving = Busy(v1alpha1.ScaleIn, 5, 3).records("etcd/main", "ScaleOperationInProgress is True, ScalingIn from 5 to 3")

var status = Section{
	Title: "Protecting the status",
	Line:  "The rules depend on the status that the controller records, so not even an administrator can write it.",
	Steps: []Step{
		{
			Name: "an administrator writes the status", Before: []Action{mainLeaving}, As: Admin, Command: pretend,
			Want: refused("status-is-ours", "only the controller can write it",
				"Change the spec instead, and the controller will update the status"),
		},
		{Name: "the controller writes the status", As: Controller, Command: pretend, Want: allowed("patched")},
		{Name: "the controller writes the object", As: Controller, Command: "kubectl annotate etcd/main example.com/seen=yes", Want: allowed("annotated")},
		{Name: "the controller writes the scale subresource", As: Controller, Command: "kubectl scale etcd/main --replicas=5", Want: allowed("scaled")},
		{Name: "scale back to 3", Command: "kubectl scale etcd/main --replicas=3", Want: allowed("scaled")},
	},
}

const (
	toFive      = `kubectl patch etcd/main --type=merge -p '{"spec":{"replicas":5}}'`
	invalidText = `The Etcd "main" is invalid: spec.replicas: Forbidden: Scaling out from 3 to 5 replicas is refused`
	policyText  = "ValidatingAdmissionPolicy 'quorate-etcds' with binding 'quorate-etcds' denied request: Scaling out from 3 to 5 replicas is refused"
)

var layers = Section{
	Title: "Three enforcement layers",
	Line:  "The CRD, the admission webhook and a ValidatingAdmissionPolicy enforce the same rule independently, with the same message. kubectl prints the first two identically.",
	Steps: []Step{
		{Name: "all layers disabled", Before: []Action{mainLeaving, Enforces{}}, Command: toFive + " --dry-run=server", Want: allowed("patched")},
		{Name: "only the CRD", Before: []Action{Enforces{cel.LayerCRD}}, Command: toFive, Want: refused("scale-out-blocked", invalidText, waitForEnd)},
		{Name: "only the webhook", Before: []Action{Enforces{cel.LayerWebhook}}, Command: toFive, Want: refused("scale-out-blocked", invalidText, waitForEnd)},
		{Name: "only the webhook, through the scale subresource", Command: "kubectl scale etcd/main --replicas=5", Want: refused("scale-out-blocked", "from 3 to 5 replicas", waitForEnd)},
		{Name: "only the policy", Before: []Action{Enforces{cel.LayerVAP}}, Command: toFive, Want: refused("scale-out-blocked", policyText, waitForEnd)},
		{Name: "a policy cannot check the scale subresource", Command: "kubectl scale etcd/main --replicas=5 --dry-run=server", Want: allowed("scaled")},
		{
			Name: "all layers enabled", Before: []Action{Enforces{cel.LayerCRD, cel.LayerWebhook, cel.LayerVAP}},
			Command: toFive, Want: refused("scale-out-blocked", invalidText, waitForEnd),
		},
	},
}

const toOne = `kubectl patch etcd/main --type=merge -p '{"spec":{"replicas":1}}' --dry-run=server`

var closed = Section{
	Title: "The admission webhook is down",
	Line:  "While the webhook is down, only the controller can change the protected fields. Other changes are not affected.",
	Steps: []Step{
		{
			Name: "a user's change", Before: []Action{Stops{}}, Command: toOne,
			Want: Want{Refused: true, Says: []string{"failed calling webhook"}},
		},
		{Name: "the controller's change", As: Controller, Command: toOne, Want: allowed("patched")},
		{Name: "a label, which no rule reads", Command: "kubectl label etcd/main team=storage", Want: allowed("labeled")},
		{Name: "an unrelated object", As: Admin, Command: "kubectl create configmap not-ours", Want: allowed("created")},
		{Name: "the webhook is back", Before: []Action{Starts{}}, Command: toOne, Want: allowed("patched")},
	},
}
