package webhooks

import (
	"context"
	"errors"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/guard/members"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/internal/reservation"
)

const (
	// maxAttempts is far more than the conflicts of one burst, which ends once the Etcd can spare no more.
	maxAttempts = 20
	// writeGrace lets the second write of a reservation follow the first at the end of the budget.
	writeGrace = 500 * time.Millisecond
)

// disruptionReview is a request that could disrupt members.
type disruptionReview struct {
	*Gate
	budget   budget
	request  *cel.Request
	resource resource
	// action is what an admitted request reserves. It is empty if the rules only warn, or do not bind the requester.
	action reservation.Action
	// mayWrite is false in the same cases.
	mayWrite bool
}

func (g *Gate) newDisruptionReview(b budget, review *reviewRequest, r *cel.Request, res resource) disruptionReview {
	d := disruptionReview{Gate: g, budget: b, request: r, resource: res, action: disruptionOf(r)}
	// The rules see the live parent of a Scale, and could not tell that the review was forged.
	isForged := metadataString(review.OldObject, "uid") != metadataString(r.OldObject, "uid")
	switch d.mayWrite = g.reservations != nil && !review.isOnlyWarned && !r.IsController && !isForged; {
	case !d.mayWrite:
		d.action = ""
	case review.wasEviction:
		d.action = reservation.EvictPod
	}
	return d
}

// claim is what a request has to reserve in one Etcd, with the Record that the rules have seen.
type claim struct {
	etcd    metav1.Object
	record  *reservation.Record
	wanted  []reservation.Entry
	present reservation.Present
	at      time.Time
}

// judgeAndReserve lets the rules decide with the reservations of others, and reserves what they admit. After a conflict they decide again.
func (d disruptionReview) judgeAndReserve(ctx context.Context) (cel.Verdict, error) {
	etcds, err := d.affectedEtcds(ctx, d.budget, d.request, d.resource)
	if err != nil {
		return cel.Verdict{}, refuseForNow(liveRead, "could not find the affected Etcds: %s; nothing was changed, %s",
			d.budget.cause(err), d.wayOut())
	}
	for attempt := 1; ; attempt++ {
		verdict, err := d.attempt(ctx, etcds)
		_, isRefusal := errors.AsType[*refusal](err)
		switch {
		case err == nil, isRefusal:
			return verdict, err
		case errors.Is(err, reservation.ErrConflict) && attempt < maxAttempts:
			continue
		}
		return verdict, refuseForNow(notReserved, "the request is refused because it could not be reserved: %s; nothing was changed, %s",
			d.budget.cause(err), d.wayOut())
	}
}

func (d disruptionReview) wayOut() string {
	return "try again later, or skip all checks of this object with: " + d.overrideCommand()
}

func (d disruptionReview) overrideCommand() string {
	words := []string{"kubectl", "annotate"}
	if d.request.Namespace != "" {
		words = append(words, "-n", d.request.Namespace)
	}
	words = append(words, strings.ToLower(d.resource.kind.Kind)+"/"+d.request.Name, v1alpha1.AnnotationSkipProtection+"=true")
	return shell.Command(words...)
}

// attempt reserves nothing until every Etcd has admitted the request, because a reservation is never taken back.
func (d disruptionReview) attempt(ctx context.Context, etcds []affected) (cel.Verdict, error) {
	var findings []cel.Finding
	var warnings []string
	var bypasses []cel.Bypass
	var claims []claim
	for _, etcd := range etcds {
		kube.DropReads(ctx)
		verdict, c, err := d.judgeFor(ctx, etcd)
		if etcd.isOnlyWarned() {
			verdict, err = onlyWarning(verdict, err), nil
		}
		if err != nil {
			return cel.Verdict{}, err
		}
		findings, warnings = append(findings, verdict.Findings...), append(warnings, verdict.Warnings...)
		bypasses = append(bypasses, verdict.Bypasses...)
		if len(c.wanted) > 0 {
			claims = append(claims, c)
		}
	}
	verdict := cel.VerdictOf(findings)
	if verdict.Outcome != cel.Allow {
		return verdict, nil
	}
	verdict.Warnings, verdict.Bypasses = warnings, bypasses
	for _, c := range claims {
		// A PDB may refuse an eviction after the webhook has admitted it, and a forged one needs no UID. The limit on unused
		// reservations exists to give drains their turn, so it must not refuse them.
		if err := c.record.Check(c.wanted, c.present, c.at); err != nil && d.action == reservation.EvictPod {
			return verdict, nil
		} else if err != nil {
			return verdict, err
		}
	}
	if d.request.DryRun {
		return verdict, nil
	}
	// A sender that hangs up between the two writes must not leave a reservation that the Lease does not count.
	writing, stop := context.WithDeadline(context.WithoutCancel(ctx), d.budget.until.Add(writeGrace))
	defer stop()
	for _, c := range claims {
		if err := d.reservations.Reserve(writing, c.etcd, c.record, c.wanted, c.present, c.at); err != nil {
			return verdict, err
		}
	}
	return verdict, nil
}

// judgeFor asks the rules about one Etcd. Package reservation explains why the Record is read first.
func (d disruptionReview) judgeFor(ctx context.Context, etcd affected) (_ cel.Verdict, c claim, err error) {
	r := new(*d.request)
	r.Namespace, r.EtcdName, r.IsExternal = etcd.Namespace, etcd.Name, etcd.external != nil
	reserves := d.action != "" && !etcd.isOnlyWarned() && len(validation.IsDNS1123Subdomain(etcd.Name)) == 0
	if c.etcd = (&metav1.ObjectMeta{Namespace: etcd.Namespace, Name: etcd.Name}); r.IsExternal {
		c.etcd = etcd.external
	}
	if reserves {
		reading, cancel := d.budget.bound(ctx)
		defer cancel()
		if c.record, err = d.reservations.Read(reading, reservation.KeyOf(c.etcd)); err != nil {
			return cel.Verdict{}, c, refuseForNow(liveRead, "could not check for other disruptions: %s; nothing was changed, %s",
				d.budget.cause(err), d.wayOut())
		}
	}
	reader := d.connect(ctx, d.budget, r)
	if r.IsExternal {
		if r.Live, err = readExternal(reader, d.budget, etcd, podsOf(r)); err != nil {
			return cel.Verdict{}, c, d.withOverride(err)
		}
		if set, _ := r.Live["statefulSet"].(map[string]any); r.Resource == statefulSetResource {
			reserves = reserves && metadataString(set, "uid") == metadataString(r.OldObject, "uid")
		}
	}
	if reserves {
		if r.Members, err = d.readMembers(r); err != nil {
			return cel.Verdict{}, c, d.withOverride(err)
		}
		c.present, r.Now = r.Members.Present(), d.now() // The reads have taken time.
		c.at, r.Reservations = r.Now, c.record.Open(c.present, r.Now)
	}
	verdict, err := d.judged(ctx, d.budget, r, reader)
	if reserves && verdict.Outcome == cel.Allow {
		d.addWanted(r, &c)
	}
	return verdict, c, d.withOverride(err)
}

// withOverride adds the way out to the refusal of a request for a Node.
func (d disruptionReview) withOverride(err error) error {
	if no, ok := errors.AsType[*refusal](err); ok && d.request.Resource == nodeResource {
		cause := strings.TrimSuffix(no.message, " ("+no.id+")")
		return refuseForNow(no.id, "%s, or skip all checks of this Node with: %s", cause, d.overrideCommand())
	}
	return err
}

func (d disruptionReview) readMembers(r *cel.Request) (*members.State, error) {
	state, err := d.judge.ReadMembers(r)
	if failed, ok := errors.AsType[*cel.UnreadError](err); ok {
		return nil, unread(d.budget, failed.Causes)
	}
	return state, err
}

// addWanted completes a claim with what the request has to reserve.
func (d disruptionReview) addWanted(r *cel.Request, c *claim) {
	for _, one := range r.MembersAt().Disruptions() {
		c.wanted = append(c.wanted, reservation.Entry{Member: one.Member, Action: d.action, UID: one.UID})
	}
	if etcd := r.Members.Etcd; etcd != nil {
		c.etcd.SetUID(etcd.UID)
	}
}
