package etcd

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
)

// setVersion does what an operator does.
func (p *plant) setVersion(version string) error {
	patch := fmt.Appendf(nil, `{"spec":{"etcd":{"version":%q}}}`, version)
	return admin.Patch(p.t.Context(), p.get(), client.RawPatch("application/merge-patch+json", patch))
}

// refuses wants an edit to be refused by a rule, with the release that is allowed instead.
func (p *plant) refuses(version, rule, instead string) {
	p.t.Helper()
	if err := p.setVersion(version); err == nil || !strings.Contains(err.Error(), "("+rule+")") || !strings.Contains(err.Error(), instead) {
		p.t.Errorf("etcd %s: got %v, want a refusal by %s that names %s", version, err, rule, instead)
	}
}

// runsEverywhere waits until all members report a release, and etcd has raised its own.
func (p *plant) runsEverywhere(version, cluster string) {
	p.t.Helper()
	p.until("etcd "+version+" in all members", func(e *v1alpha1.Etcd) error { return hasVersions(e, version, cluster) })
}

func hasVersions(e *v1alpha1.Etcd, version, cluster string) error {
	for _, m := range e.Status.Members {
		if string(m.Version) != version {
			return fmt.Errorf("%w: %s runs %q", errNotYet, m.Name, m.Version)
		}
	}
	if string(e.Status.Version) != version || string(e.Status.ClusterVersion) != cluster {
		return fmt.Errorf("%w: version %q, cluster version %q", errNotYet, e.Status.Version, e.Status.ClusterVersion)
	}
	return nil
}

// arrives waits until a change of the release has nothing left to do.
func (p *plant) arrives(release string) {
	p.t.Helper()
	p.until("the end of the change to "+release, func(e *v1alpha1.Etcd) error {
		if e.Status.Downgrade != "" {
			return errNotYet
		}
		return errors.Join(hasVersions(e, release, release[:4]+"0"), settledAt(e, int(*e.Spec.Replicas)))
	})
}

func (p *plant) statusIDs() (ids []v1alpha1.HexID) {
	for _, m := range p.get().Status.Members {
		ids = append(ids, m.ID)
	}
	return ids
}

// A minor waits for an ill member and for an alarm. A member that does not come back stops it.
func TestUpgradeWaitsAndStops(t *testing.T) {
	t.Parallel()
	p := newPlant(t, 3, ofRelease("3.6.16"), func(e *v1alpha1.Etcd) { e.Spec.AutoRepair = new(false) }) // The alarm stays.
	p.runsEverywhere("3.6.16", "3.6.0")
	p.lead(2)
	up := p.down(1)
	must(t, p.setVersion("3.7.3"))
	p.shows("Waiting to roll out etcd 3.7.3: main-1 is unhealthy")
	p.raiseCorrupt(1)
	up()
	p.shows("Waiting to roll out etcd 3.7.3: a removed member has raised CORRUPT")
	first := client.ObjectKey{Namespace: p.ns, Name: p.pod(0)}
	p.change(`{"etcd":{"version":"3.6.16"}}`)
	p.change(`{"autoRepair":true}`)
	p.settled(3)

	p.lead(2)
	hold(first, true)
	must(t, p.setVersion("3.7.3"))
	p.shows("The rolling update is waiting for pod main-0")
	p.put("with two")
	for _, m := range p.view().Members {
		if m.Name != p.pod(0) && m.Version != "3.6.16" {
			t.Errorf("%s runs %q", m.Name, m.Version)
		}
	}
	must(t, p.setVersion("3.6.16"))
	hold(first, false)
	p.arrives("3.6.16")
	p.kept()
}

// Each kind of change of the release, while keys are written: refused, or done with no
// write lost. Minors are real ones. Of each one patch is built, which reports the number
// that it is given: what a change of patch restarts is the same code.
func TestVersionsOfARunningEtcd(t *testing.T) {
	t.Parallel()
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			t.Parallel()
			p := newPlant(t, size, func(e *v1alpha1.Etcd) { e.Spec.Etcd.Version = "3.5.35" })
			p.runsEverywhere("3.5.35", "3.5.0")
			w := p.write()
			p.refuses("3.7.3", "version-skips-a-minor", "Upgrade to 3.6.11 or a later 3.6 first")
			must(t, p.setVersion("3.5.25"))
			p.runsEverywhere("3.5.25", "3.5.0")
			p.refuses("3.6.16", "version-below-floor", "Upgrade to 3.5.26 or a later 3.5 first")
			must(t, p.setVersion("3.5.35"))
			p.runsEverywhere("3.5.35", "3.5.0")
			must(t, p.setVersion("3.6.16"))
			p.runsEverywhere("3.6.16", "3.6.0")
			p.settled(size)
			w.kept()
		})
	}
}
