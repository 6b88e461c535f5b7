package report

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/managedfields"
	"github.com/quorate/quorate/internal/operate"
)

// Override is an annotation that skips a check. It is not a Problem, because it may be meant to stay.
type Override struct {
	// Object names the annotated object, such as pod/orders-1.
	Object       string    `json:"object"`
	Annotation   string    `json:"annotation"`
	FieldManager string    `json:"fieldManager,omitempty"`
	Since        time.Time `json:"since,omitzero"`
	// Remove is the command that removes the annotation.
	Remove string `json:"remove"`
}

// Title names the annotation and its object.
func (o Override) Title() string { return o.Annotation + " on " + o.Object }

// Details says who has set the annotation, and when. It quotes the field manager, which is a client's text.
func (o Override) Details() string {
	text := "Set by an unknown field manager"
	if o.FieldManager != "" {
		text = fmt.Sprintf("Set by field manager %q", o.FieldManager)
	}
	if !o.Since.IsZero() {
		text += ", at least " + FormatDuration(Now().Sub(o.Since)) + " ago"
	}
	return text + "."
}

// addOverrides lists each annotation once, because several backups can have one key.
func (c *Summary) addOverrides(reported []v1alpha1.Override) {
	for _, o := range reported {
		listed := Override{
			Object: strings.ToLower(o.Kind) + "/" + o.Name, Annotation: o.Annotation, FieldManager: o.FieldManager, Since: o.Since.Time,
			Remove: guard.RemoveOverrideCommand(c.Namespace, o),
		}
		if !slices.ContainsFunc(c.Overrides, func(earlier Override) bool { return earlier.Remove == listed.Remove }) {
			c.Overrides = append(c.Overrides, listed)
		}
	}
}

// addKeyOverrides lists the overrides that the backups report on their keys. An Etcd and an ExternalEtcd report those themselves, and
// sooner.
func (c *Summary) addKeyOverrides() {
	for _, b := range c.Backups {
		c.addOverrides(b.Object.BackupStatus().Overrides)
	}
}

// addAnnotation lists an annotation that is in force, and that no controller reports.
func (c *Summary) addAnnotation(on client.Object, annotation string) {
	o := v1alpha1.Override{Kind: operate.KindOf(on), Name: on.GetName(), Annotation: annotation}
	o.FieldManager, o.Since.Time = managedfields.Owner(on, annotation)
	c.addOverrides([]v1alpha1.Override{o})
}

// Exception is an exception of an AdmissionRule that has not expired.
type Exception struct {
	Rule string `json:"rule"`
	v1alpha1.RuleException
	// Remove is the command that removes the exception from the rule.
	Remove string `json:"remove"`
}

// Title names the exception and its rule.
func (e Exception) Title() string { return e.Name + " of AdmissionRule " + e.Rule }

// Details says to what the exception applies, for how long, and why.
func (e Exception) Details() string {
	text := fmt.Sprintf("Expires in %s (%s).", FormatDuration(e.Expires.Sub(Now())), e.Expires.UTC().Format(time.RFC3339))
	for i, values := range [][]string{e.Users, e.Groups, e.Namespaces, e.Names} {
		if len(values) > 0 {
			text += fmt.Sprintf(" %s: %s.", []string{"Users", "Groups", "Namespaces", "Names"}[i], strings.Join(values, ", "))
		}
	}
	return fmt.Sprintf("%s Reason: %q.", text, e.Reason)
}

// ReadExceptions returns the exceptions that can apply in a namespace, or in any if it is empty.
// It returns none if the user may not list AdmissionRules, as most users of a namespace may not.
func ReadExceptions(ctx context.Context, kube client.Reader, namespace string) (out []Exception, _ error) {
	var rules v1alpha1.AdmissionRuleList
	if err := readPages(ctx, kube, &rules, client.ListOptions{Limit: pageSize}); operate.IsKindUnavailable(err) {
		return nil, nil
	} else if err != nil {
		return nil, fmt.Errorf("list the exceptions of AdmissionRules: %w", err)
	}
	slices.SortFunc(rules.Items, func(a, b v1alpha1.AdmissionRule) int { return cmp.Compare(a.Name, b.Name) })
	for i := range rules.Items {
		out = append(out, exceptionsOf(&rules.Items[i], namespace, Now())...)
	}
	return out, nil
}

// exceptionsOf reads the spec, which the commands change, and which is current without a manager. The last
// exception comes first, so that running the commands in their order leaves the index in each of them valid.
func exceptionsOf(rule *v1alpha1.AdmissionRule, namespace string, now time.Time) (out []Exception) {
	for i, e := range slices.Backward(rule.Spec.Exceptions) {
		if e.IsInForce(now) && (namespace == "" || len(e.Namespaces) == 0 || slices.Contains(e.Namespaces, namespace)) {
			path := fmt.Sprint("/spec/exceptions/", i)
			patch := fmt.Sprintf(`[{"op":"test","path":"%s/name","value":%q},{"op":"remove","path":%q}]`, path, e.Name, path)
			out = append(out, Exception{rule.Name, e, shell.Command("kubectl", "patch", "admissionrule", rule.Name, "--type=json", "-p", patch)})
		}
	}
	return out
}
