package manager

import (
	"errors"
	"slices"
	"testing"
	"time"
)

func TestOptionsValidate(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*Options)
		want   string
	}{
		{"defaults", func(*Options) {}, ""},
		{"namespace", func(o *Options) { o.Namespace = "" }, "invalid manager options: --namespace must not be empty"},
		{"service account", func(o *Options) { o.ServiceAccount = "" }, "invalid manager options: --service-account must not be empty"},
		{"service", func(o *Options) { o.Service = "" }, "invalid manager options: --service-name must not be empty"},
		{"configuration", func(o *Options) { o.Configuration = "" }, "invalid manager options: --webhook-config-name must not be empty"},
		{"secret", func(o *Options) { o.Secret = "" }, "invalid manager options: --certificate-secret must not be empty"},
		{"webhook", func(o *Options) { o.WebhookAddress = "" }, "invalid manager options: --webhook-bind-address must not be empty"},
		{"health", func(o *Options) { o.HealthAddress = "" }, "invalid manager options: --health-bind-address must not be empty"},
		{"metrics", func(o *Options) { o.MetricsAddress = "" }, "invalid manager options: --metrics-bind-address must not be empty"},
		{"learner", func(o *Options) { o.LearnerGrace = 0 }, "invalid manager options: --learner-grace must be positive, got 0s"},
		{"unknown member", func(o *Options) { o.UnknownMemberGrace = 0 }, "invalid manager options: --unknown-member-grace must be positive, got 0s"},
		{"restore hold", func(o *Options) { o.RestoreHold = time.Second }, "invalid manager options: --restore-hold must be at least 30s, got 1s"},
		{"drain", func(o *Options) { o.DrainDelay = -time.Second }, "invalid manager options: --drain-delay must not be negative, got -1s"},
		{"allowed addresses", func(o *Options) { o.AllowAddresses = []string{"169.254.20.10/32", "fe80::/10"} }, ""},
		{"an allowed address that is no CIDR", func(o *Options) { o.AllowAddresses = []string{"127.0.0.1"} }, `invalid manager options: --allow-addresses: netip.ParsePrefix("127.0.0.1"): no '/'`},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := Defaults()
			c.change(&o)
			err := o.Validate()
			switch {
			case c.want == "" && err != nil:
				t.Errorf("error = %v, want none", err)
			case c.want != "" && (!errors.Is(err, ErrOptions) || err.Error() != c.want):
				t.Errorf("error = %v, want %s", err, c.want)
			}
		})
	}
}

func TestNames(t *testing.T) {
	o := Defaults()
	o.DNSNames = []string{"gate.example.com"}
	if got, want := o.Identity(), "system:serviceaccount:quorate-system:quorate-controller"; got != want {
		t.Errorf("identity = %s, want %s", got, want)
	}
	want := []string{"quorate-webhook.quorate-system.svc", "quorate-webhook.quorate-system.svc.cluster.local", "gate.example.com"}
	if got := o.names().DNS; !slices.Equal(got, want) {
		t.Errorf("names = %v, want %v", got, want)
	}
}
