package webhooks

import (
	"time"

	admissionv1 "k8s.io/api/admission/v1"

	"github.com/quorate/quorate/cel"
)

// auditBypasses are the audit annotations that list the rules which an admitted request got past.
var auditBypasses = map[cel.BypassType]string{cel.ByException: "exceptions", cel.ByWarning: "warnings", cel.ByOverride: "overrides"}

// recordBypasses leaves the records of a request that was admitted past rules. A dry run has changed nothing, so it gets only the
// audit annotations: a tool that previews every few minutes would otherwise outnumber the real changes.
func (g *Gate) recordBypasses(review *reviewRequest, response *admissionv1.AdmissionResponse) {
	if !response.Allowed {
		return
	}
	for _, b := range review.bypasses {
		key, entry := auditBypasses[b.Type], b.Rule
		if b.Exception != nil {
			entry += "/" + b.Exception.Name
		}
		if earlier := response.AuditAnnotations[key]; earlier != "" {
			entry = earlier + "," + entry
		}
		response.AuditAnnotations[key] = entry
		if !review.DryRun {
			g.metrics.bypassed(b)
			g.logBypass(review, b)
			// A gate that reserves disruptions refuses instead of warning, so a review for that path is probably forged.
			if !review.isOnlyWarned || review.isExternal || g.reservations == nil {
				g.events.send(review, bypassNotice(review, b))
			}
		}
	}
}

func (g *Gate) logBypass(review *reviewRequest, b cel.Bypass) {
	fields := []any{
		"uid", review.UID, "type", b.Type, "rule", b.Rule, "operation", review.Operation, "resource", review.Resource.Resource,
		"namespace", review.Namespace, "name", review.objectName(), "user", review.UserInfo.Username, "verified", review.isVerified,
	}
	if e := b.Exception; e != nil {
		fields = append(fields, "exception", e.Name, "reason", e.Reason, "expires", e.Expires.UTC().Format(time.RFC3339))
	}
	if b.Type == cel.ByOverride {
		fields = append(fields, "on", b.Object)
	} else {
		fields = append(fields, "message", b.Message)
	}
	g.log.Info("request bypassed a rule", fields...)
}
