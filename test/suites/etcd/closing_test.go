package etcd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/dial"
)

// isClosed waits until every member listens with TLS, and advertises only that.
func (p *plant) isClosed(size int) {
	p.t.Helper()
	p.until("TLS between members", func(e *v1alpha1.Etcd) error {
		return errors.Join(expect(e.Status.PeerTLS == v1alpha1.PeerTLSEnabled), settledAt(e, size))
	})
	for _, m := range p.view().Members {
		url := fmt.Sprintf("https://%s.%s-peer.%s.svc:2380", m.Name, p.name, p.ns)
		if !slices.Equal(m.PeerURLs, []string{url}) {
			p.t.Errorf("member %s advertises %v", m.Name, m.PeerURLs)
		}
		if answers(p.t.Context(), strings.Replace(url, "https", "http", 1)+"/members") {
			p.t.Errorf("member %s lists the members without TLS", m.Name)
		}
	}
}

func answers(ctx context.Context, url string) bool {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return false
	}
	response, err := dial.NewHTTPClient(dial.HTTPOptions{ConnectTimeout: putTimeout}).Do(request)
	return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
}

func (p *plant) keptQuorum() {
	p.t.Helper()
	for _, event := range p.story("PodRestarted") {
		if strings.HasPrefix(event, v1alpha1.EventQuorumLost) {
			p.t.Error(event)
		}
	}
}

// openSteps waits for the condition Open, and returns the commands that it gives.
func (p *plant) openSteps() (commands []string) {
	p.t.Helper()
	p.until("the condition Open", func(e *v1alpha1.Etcd) error {
		return expect(meta.IsStatusConditionTrue(e.Status.Conditions, v1alpha1.ConditionOpen))
	})
	return p.commands()
}

// commands returns the merge patches of the commands in status.problems, without the enclosing spec.
func (p *plant) commands() (patches []string) {
	for _, problem := range p.get().Status.Problems {
		for _, step := range problem.Steps {
			if _, patch, found := strings.Cut(step.Command, `-p '{"spec":`); found {
				patches = append(patches, strings.TrimSuffix(patch, `}'`))
			}
		}
	}
	return patches
}

func TestOpenEtcdIsClosed(t *testing.T) {
	t.Parallel()
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			t.Parallel()
			p := newPlant(t, size, open)
			p.put("open")
			ids := p.statusIDs()
			p.change(`{"etcd":{"insecure":null}}`)
			if commands := p.openSteps(); len(commands) != 2 || p.scheme() != "http" {
				t.Fatalf("the Etcd uses %s, and the remedies are %q", p.scheme(), commands)
			}

			w := p.write()
			p.change(`{"etcd":{"tls":{"clients":false}}}`)
			p.isClosed(size)
			w.kept()

			p.change(p.openSteps()[0])
			p.isClosed(size)
			p.kept()
			e := p.get()
			if p.scheme() != "https" || meta.FindStatusCondition(e.Status.Conditions, v1alpha1.ConditionOpen) != nil {
				t.Errorf("the client port is still open: %s", describe(e))
			}
			if !slices.Equal(p.statusIDs(), ids) {
				t.Errorf("the members were %v and are %v", ids, p.statusIDs())
			}
			if size > 1 {
				p.keptQuorum()
			}
		})
	}
}

func TestMembersSwitchOnlyWithAUsableCertificate(t *testing.T) {
	t.Parallel()
	p, ca := newPlant(t, 3, open), newAuthority(t)
	p.secret("peer", ca.pairFor("other.example.com"))
	w := p.write()
	p.change(`{"etcd":{"peerTLS":{"secretRef":{"name":"peer"}}}}`)
	p.blockedBy(v1alpha1.ErrReadTLS, "do not switch to TLS yet", "lacks the DNS names")
	// Quorate cannot rule out that an IP address is a pod's, but etcd rejects this certificate.
	p.secret("peer", ca.pairAt(net.IPv4(192, 0, 2, 1), fmt.Sprintf("*.main-peer.%s.svc", p.ns)))
	p.shows("the peer port rejects the members' certificate")
	if p.passes(1); len(p.readyPods()) != 2 {
		t.Errorf("the ready pods are %v, want all but the first that has switched", p.readyPods())
	}
	p.secret("peer", ca.pair(p))
	p.isClosed(3)
	w.kept()
	p.keptQuorum()
}

func TestAdoptedVolumesKeepTheirProtocol(t *testing.T) {
	t.Parallel()
	asIs := func(*v1alpha1.Etcd) {}
	for name, c := range map[string]struct {
		before, after func(*v1alpha1.Etcd)
		want          v1alpha1.PeerTLSState
	}{
		"open volumes, the shortest manifest":  {open, asIs, v1alpha1.PeerTLSDisabled},
		"closed volumes, an insecure manifest": {asIs, open, v1alpha1.PeerTLSEnabled},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPlant(t, 3, c.before)
			p.put("before")
			id := p.get().Status.ClusterID
			p.clear()
			p.create(3, c.after, func(e *v1alpha1.Etcd) { e.Spec.Storage.AdoptClusterID = id })
			p.settled(3)
			p.kept()
			if got := p.get().Status.PeerTLS; got != c.want || (p.scheme() == "https") != c.want.ListensWithTLS() {
				t.Errorf("status.peerTLS is %s, and clients use %s", got, p.scheme())
			}
		})
	}
}

func TestAdoptedVolumesWithMixedProtocolsWait(t *testing.T) {
	t.Parallel()
	for detail, hasClientTLS := range map[string]bool{"only for their clients": true, "only between each other": false} {
		t.Run(detail, func(t *testing.T) {
			t.Parallel()
			p := newPlant(t, 1, func(e *v1alpha1.Etcd) {
				e.Spec.Etcd.Insecure, e.Spec.Etcd.TLS = true, &v1alpha1.ManagedTLS{Clients: new(hasClientTLS), Peers: new(!hasClientTLS)}
			})
			p.put("before")
			id := p.get().Status.ClusterID
			p.clear()
			p.create(1, func(e *v1alpha1.Etcd) { e.Spec.Storage.AdoptClusterID = id })
			p.blockedBy(v1alpha1.ErrTLSUndecided, detail)
			p.change(p.commands()[1])
			p.settled(1)
			p.kept()
			if got := p.get().Status.PeerTLS; got.ListensWithTLS() == hasClientTLS || (p.scheme() == "https") != hasClientTLS {
				t.Errorf("status.peerTLS is %s, and clients use %s", got, p.scheme())
			}
		})
	}
}

func TestRebuiltEtcdKeepsItsProtocol(t *testing.T) {
	t.Parallel()
	for want, change := range map[v1alpha1.PeerTLSState]func(*v1alpha1.Etcd){
		v1alpha1.PeerTLSDisabled: open,
		v1alpha1.PeerTLSEnabled:  func(*v1alpha1.Etcd) {},
		"": func(e *v1alpha1.Etcd) {
			e.Spec.Etcd.Insecure, e.Spec.Etcd.TLS = true, &v1alpha1.ManagedTLS{Peers: new(false)}
		},
	} {
		t.Run(string(want), func(t *testing.T) {
			t.Parallel()
			source := newPlant(t, 1, change)
			source.put("before")
			v := source.backUp()
			name := v.take()
			p := &plant{t: t, ns: newNamespace(t), name: "copy", written: source.written}
			p.create(1, func(e *v1alpha1.Etcd) { e.Spec.Etcd.RestoreFrom = v.openTo(p, name) })
			if want == "" {
				p.blockedBy(v1alpha1.ErrTLSUndecided, "used TLS only for their clients")
				p.change(p.commands()[0])
				want = v1alpha1.PeerTLSEnabled
			}
			p.settled(1)
			p.kept()
			if got := p.get().Status.PeerTLS; got != want || (p.scheme() == "https") != want.ListensWithTLS() {
				t.Errorf("status.peerTLS is %s, and clients use %s", got, p.scheme())
			}
		})
	}
}
