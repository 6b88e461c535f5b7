package access

import (
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/certs"
	"github.com/quorate/quorate/internal/base/pemcerts"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// sharesCAs reports whether members of others rely on this Etcd's CAs. They would not learn of a new one.
func sharesCAs(s *state.Observed) bool {
	return s.JoiningSource() != nil || s.IsShared() && !diagnose.WasDecommissioned(s)
}

// describeHeldRotation says how long the rotation can wait. presented is the certificate that the members present, in PEM.
func describeHeldRotation(secret string, a certs.Authority, presented []byte) string {
	if a.Current == nil {
		text := fmt.Sprintf("Secret %s has lost its CA, so no certificate can be renewed until the migration has ended. "+
			"To renew them earlier, replace that Secret with a copy of the other side's.", secret)
		if chain := pemcerts.Parse(presented); len(chain) > 0 {
			text += " The members' certificate expires on " + chain[0].NotAfter.UTC().Format(time.DateOnly) + "."
		}
		return text
	}
	return fmt.Sprintf("The CA in Secret %s expires on %s. Its certificates are still renewed.",
		secret, a.Current.Cert.NotAfter.UTC().Format(time.DateOnly))
}

func (r *Reconciler) reportHeldRotations() {
	if len(r.heldRotations) == 0 {
		r.Out.RemoveConditions(v1alpha1.ConditionCARotationBlocked)
		return
	}
	text := "The rotation of a CA waits until you finish or cancel the migration, because the other side would reject the new certificates. " +
		strings.Join(r.heldRotations, " ")
	if !r.State.IsTrue(v1alpha1.ConditionCARotationBlocked) {
		r.Out.Warn(v1alpha1.EventCARotation, text)
	}
	r.Out.SetCondition(v1alpha1.ConditionCARotationBlocked, true, v1alpha1.ReasonClusterShared, text)
}
