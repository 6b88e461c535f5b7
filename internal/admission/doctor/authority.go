package doctor

import (
	"context"
	"crypto/x509"
	"fmt"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/certs"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/base/pemcerts"
)

const day = 24 * time.Hour

func checkAuthority(ctx context.Context, c Config) []Finding {
	configuration, problem := c.installed(ctx)
	if problem != nil {
		return []Finding{*problem}
	}
	findings := judgeBundles(configuration, c.Now())
	name := c.Names.Namespace + "/" + c.Names.CASecret
	missing := Finding{Failed, fmt.Sprintf("Secret %s is missing, so no certificate can be signed", name),
		"A running manager creates the Secret. See the manager check."}
	secret, problem := one(ctx, c, "the Secret "+name, fmt.Sprintf("get secrets %s in %s", c.Names.CASecret, c.Names.Namespace), missing,
		func(ctx context.Context) (*corev1.Secret, error) {
			return c.Kube.CoreV1().Secrets(c.Names.Namespace).Get(ctx, c.Names.CASecret, metav1.GetOptions{})
		})
	if problem != nil {
		return append(findings, *problem)
	}
	return append(findings, JudgeAuthority(secret, configuration, c.Now())...)
}

// judgeBundles looks at what every entry trusts, which needs no right to read the
// Secret.
func judgeBundles(w *admissionregistrationv1.ValidatingWebhookConfiguration, now time.Time) []Finding {
	var findings []Finding
	for _, e := range w.Webhooks {
		var last time.Time
		for _, c := range pemcerts.Parse(e.ClientConfig.CABundle) {
			if c.NotAfter.After(last) {
				last = c.NotAfter
			}
		}
		if now.Before(last) {
			continue
		}
		seen := fmt.Sprintf("%s has no CA in its caBundle", e.Name)
		if !last.IsZero() {
			seen = fmt.Sprintf("%s has no valid CA in its caBundle; the last one expired %s", e.Name, date(last))
		}
		findings = append(findings, Finding{Failed, seen, "A running manager sets the caBundle. See the manager check."})
	}
	return findings
}

// JudgeAuthority holds the Secret's authority against what the configuration
// trusts. A lifetime is judged by its share that is left: two thirds are when the
// manager renews.
func JudgeAuthority(s *corev1.Secret, w *admissionregistrationv1.ValidatingWebhookConfiguration, now time.Time) []Finding {
	authority := certs.AuthorityOf(s, now)
	if authority.Current == nil {
		return []Finding{{Failed, fmt.Sprintf("Secret %s/%s contains no CA that can currently sign certificates", s.Namespace, s.Name),
			"A running manager replaces the CA. See the manager check."}}
	}
	findings := judgeTrust(authority, certs.LiveOf(w).Trusted())
	findings = append(findings, judgeLife("the CA", authority.Current.Cert, authority.Next != nil, now))
	return findings
}

func judgeTrust(a certs.Authority, trusted []*x509.Certificate) []Finding {
	const waits = "A running manager adds the CA to the caBundle. See the manager check."
	switch {
	case !has(trusted, a.Current.Cert):
		return []Finding{{Failed, "the webhook configuration does not trust the current CA, so the API server rejects the webhook's certificates", waits}}
	case a.Next != nil && !has(trusted, a.Next.Cert):
		return []Finding{{Warning, "the next CA is not in the webhook configuration yet", waits}}
	}
	for _, previous := range a.Previous {
		if !has(trusted, previous) {
			return []Finding{{Warning, "the webhook configuration no longer trusts the previous CA, whose certificates may still be in use", waits}}
		}
	}
	return []Finding{{State: OK, Seen: "the webhook configuration trusts the current CA"}}
}

// overdue is the share of a lifetime that may be left before a renewal is late.
// Renewal is due at a third; the rest is for a manager that was just restarted.
const overdue = 4

// judgeLife gives the days that are left.
func judgeLife(what string, c *x509.Certificate, succeeded bool, now time.Time) Finding {
	left, life := c.NotAfter.Sub(now), c.NotAfter.Sub(c.NotBefore)
	seen := fmt.Sprintf("%s is valid until %s (%s left)", what, date(c.NotAfter), days(left))
	switch {
	case left <= 0:
		return Finding{Failed, fmt.Sprintf("%s expired %s", what, date(c.NotAfter)), "A running manager renews the certificate. See the manager check."}
	case now.Before(c.NotBefore):
		return Finding{Failed, fmt.Sprintf("%s is not valid before %s", what, date(c.NotBefore)), "Compare the clocks of this machine and of the manager's nodes."}
	case left < life/overdue && !succeeded:
		return Finding{Warning, seen + ", and its renewal is overdue", "A running manager renews the certificate. See the manager check and the manager's logs."}
	}
	return Finding{State: OK, Seen: seen}
}

func days(d time.Duration) string {
	if n := int(d / day); n != 0 {
		return format.Count(n, "day", "days")
	}
	return fmt.Sprintf("%d hours", int(d/time.Hour))
}

func date(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 MST") }

func has(set []*x509.Certificate, c *x509.Certificate) bool {
	for _, other := range set {
		if other.Equal(c) {
			return true
		}
	}
	return false
}
