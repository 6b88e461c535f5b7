package recovery

import (
	"context"
	"fmt"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/etcd/login"
	"github.com/quorate/quorate/internal/member/seed"
	"github.com/quorate/quorate/internal/restore/listed"
	"github.com/quorate/quorate/reconcilers/etcd/internal/replacing"
)

// checkSnapshot verifies the snapshot, and refuses one that would disable authentication without consent. If its
// metadata does not say, the pod that downloads it decides.
func (c checks) checkSnapshot(ctx context.Context) replacing.Result {
	if err := c.verifySnapshot(ctx); err != nil || !c.takesAuthenticationFromSnapshot() {
		return resultOfCheck(err)
	}
	if result := c.readAuthentication(ctx); result.Verdict != replacing.Done {
		return result
	}
	if isEnabled, isKnown := c.chosen.Authentication(); isEnabled || !isKnown || !c.mustKeepAuthentication() {
		return done
	}
	result := failed("%s", seed.ErrDisablesAuthentication)
	result.Remedy.PlanOnly = true
	return result
}

// readAuthentication updates the status, which may be minutes old and is all that is left once the members stop.
func (c checks) readAuthentication(ctx context.Context) replacing.Result {
	status, view := c.Out.Status, c.State.View
	if !c.canAskEtcd() {
		isFirstCheck := c.step() == "" && c.operation.Status.Staging == nil
		if login.IsDenied(c.State.ViewErr) || isFirstCheck && listed.Of(c.chosen.Backup).WasAuthenticating() {
			status.AuthenticationEnabled = true
		}
		return done
	}
	if view.Frozen { // It was read before the writes stopped, and a call that hangs would prolong the stop.
		return done
	}
	isEnabled, err := c.Remote.RequiresAuthentication(ctx)
	switch {
	case err == nil:
		status.AuthenticationEnabled = isEnabled
	case c.chosen.AuthEnabled, c.operation.Spec.Restore.AllowDisablingAuthentication:
	default:
		return c.inconclusive("Quorate cannot tell whether etcd requires authentication: " + conditions.OneLine(err))
	}
	return done
}

func (j *job) canAskEtcd() bool { return j.State.View != nil && len(j.State.VoterURLs()) > 0 }

func (j *job) takesAuthenticationFromSnapshot() bool {
	return j.kind == replacing.Restore && j.State.Names.Settings().Auth == nil
}

func (j *job) mustKeepAuthentication() bool {
	return j.takesAuthenticationFromSnapshot() && j.Out.Status.AuthenticationEnabled && !j.operation.Spec.Restore.AllowDisablingAuthentication
}

// warnOfAuthentication reports that an operation enables or disables authentication.
func (j *job) warnOfAuthentication() {
	isEnabled, isKnown := j.chosen.Authentication()
	if !j.takesAuthenticationFromSnapshot() || isEnabled == j.Out.Status.AuthenticationEnabled || j.mustKeepAuthentication() {
		return
	}
	if isEnabled {
		j.Out.Warn(v1alpha1.EventAuthentication, fmt.Sprintf("EtcdOperation %s restores data that has authentication enabled. "+
			"Clients will have to log in as its users.", j.operation.Name))
		return
	}
	verb := "may have"
	if isKnown {
		verb = "has"
	}
	j.Out.Warn(v1alpha1.EventRestoreDisablesAuthentication, fmt.Sprintf("EtcdOperation %s restores data that %s authentication disabled. "+
		"Until you enable it again, any client that can connect can read and write every key.", j.operation.Name, verb))
}
