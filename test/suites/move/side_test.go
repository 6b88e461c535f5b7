//go:build linux

package move

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/manual"
	"github.com/quorate/quorate/test/harness/realnode"
)

const replicas = 3

// side is the Etcd at one end of a move.
type side struct {
	realnode.Etcd
	t       *testing.T
	context string
	version string
	// addresses are those of the members' load balancers.
	addresses []string
}

func newSides(t *testing.T, namespace string) (source, target *side) {
	return newSide(t, "old", namespace, "orders"), newSide(t, "new", namespace, "orders-moved")
}

// newSidesOf is newSides with another minor version of etcd.
func newSidesOf(t *testing.T, namespace, minor string) (source, target *side) {
	source, target = newSides(t, namespace)
	for _, s := range []*side{source, target} {
		var err error
		s.version, err = s.Cluster.LoadEtcd(within(t, buildTimeout), minor)
		must(t, err)
	}
	return source, target
}

func newSide(t *testing.T, kubeContext, namespace, name string) *side {
	s := &side{Etcd: realnode.Etcd{Cluster: clusters[kubeContext], Namespace: namespace, Name: name}, t: t, context: kubeContext}
	s.version = version
	s.kubectl("create namespace " + namespace)
	s.expose()
	var following sync.WaitGroup
	following.Go(s.logStatuses)
	t.Cleanup(func() {
		following.Wait()
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if t.Failed() {
			t.Log(s.try(ctx, `set +e; exec 2>&1; kubectl get pods -o wide; kubectl events --for etcd/`+name+`
kubectl logs -l app.kubernetes.io/name=etcd --all-containers --prefix --ignore-errors --tail=30; true`))
		}
		_, err := s.try(ctx, `for etcd in $(kubectl get etcd -o name); do kubectl patch $etcd --type=merge -p '`+cluster.Unprotect+`' || true; done
kubectl delete etcd --all --wait=false`)
		must(t, err)
	})
	return s
}

func note(t *testing.T, format string, args ...any) {
	t.Helper()
	t.Log(time.Now().Format(time.TimeOnly), t.Name(), fmt.Sprintf(format, args...))
}

// logStatuses logs what is new in the status, until the test ends.
func (s *side) logStatuses() {
	var last []string
	for ticks := time.Tick(3 * time.Second); s.t.Context().Err() == nil; <-ticks {
		e, err := s.Get(s.t.Context())
		if err != nil {
			continue
		}
		parts := strings.Split(realnode.Describe(e), "; ")
		if news := slices.DeleteFunc(slices.Clone(parts), func(part string) bool { return slices.Contains(last, part) }); len(news) > 0 {
			note(s.t, "%s: %s", s.context, strings.Join(news, "; "))
		}
		last = parts
	}
}

// try runs a script in which kubectl defaults to this side.
func (s *side) try(ctx context.Context, script string) (string, error) {
	return network.Shell(ctx, fmt.Sprintf("kubectl() { command kubectl --context %s -n %s \"$@\"; }\n%s", s.context, s.Namespace, script))
}

func (s *side) shell(script string) string {
	s.t.Helper()
	out, err := s.try(within(s.t, limit), script)
	must(s.t, err)
	return out
}

func (s *side) kubectl(args string) string {
	s.t.Helper()
	return s.shell("kubectl " + args)
}

// create applies an Etcd, fitted to the only node and its image.
func (s *side) create(manifest string) {
	s.t.Helper()
	manifest = strings.Replace(manifest, "\n  etcd:\n", "\n  pod: {antiAffinity: Preferred}\n  etcd:\n    version: "+s.version+"\n", 1)
	s.kubectl("apply -f - <<'END'\n" + manifest + "END")
}

// unprotect allows the deletion of the Etcd and its namespace.
func (s *side) unprotect() {
	s.t.Helper()
	s.kubectl("patch etcd " + s.Name + " --type=merge -p '" + cluster.Unprotect + "'")
}

func (s *side) removeField(path string) {
	s.t.Helper()
	s.kubectl("patch etcd " + s.Name + ` --type=json -p '[{"op":"remove","path":"/spec/etcd/` + path + `"}]'`)
}

// example returns the page's first code block that contains a text, with the test's namespace and DNS zone.
func (s *side) example(text string) string {
	s.t.Helper()
	page, err := manual.Read(s.Cluster.Root(), "docs/etcd/move.md")
	must(s.t, err)
	i := slices.IndexFunc(page.Blocks, func(b manual.Block) bool { return strings.Contains(b.Text, text) })
	if i < 0 {
		s.t.Fatalf("%s has no example with %q", page.Path, text)
	}
	return strings.NewReplacer("namespace default", "namespace "+s.Namespace, "example.com", s.Namespace+".example.com").Replace(page.Blocks[i].Text)
}

// host returns the name that example gives to a member's address in a context.
func (s *side) host(kubeContext string, ordinal int) string {
	return fmt.Sprintf("orders-%d.%s.%s.example.com", ordinal, kubeContext, s.Namespace)
}

// expose gives each member a load balancer and a public name.
func (s *side) expose() {
	s.t.Helper()
	for i := range replicas {
		member := s.Name + "-" + strconv.Itoa(i)
		manifest := strings.ReplaceAll(s.example("kind: Service"), "orders-0", member)
		if s.context == "new" {
			manifest, _, _ = strings.Cut(manifest, "  - {name: client") // The page says that only the source needs this port.
		}
		service := &corev1.Service{}
		must(s.t, yaml.UnmarshalStrict([]byte(manifest), service))
		service.Namespace = s.Namespace
		must(s.t, s.Cluster.Client.Create(within(s.t, limit), service))
		must(s.t, cluster.UntilStable(within(s.t, limit), "the address of "+member, func(ctx context.Context) error {
			err := s.Cluster.Client.Get(ctx, client.ObjectKeyFromObject(service), service)
			if err == nil && len(service.Status.LoadBalancer.Ingress) == 0 {
				return errNotYet
			}
			return err
		}))
		s.addresses = append(s.addresses, service.Status.LoadBalancer.Ingress[0].IP)
		network.Publish(s.host(s.context, i), s.addresses[i])
	}
}

func (s *side) until(limit time.Duration, what string, isReached func(*v1alpha1.Etcd) bool) error {
	return cluster.UntilStable(within(s.t, limit), what+" in "+s.context, func(ctx context.Context) error {
		e, err := s.Get(ctx)
		if err != nil {
			return err
		}
		if !isReached(e) {
			return fmt.Errorf("%w: %s", errNotYet, realnode.Describe(e))
		}
		note(s.t, "== %s has %s", s.context, what)
		return nil
	})
}

func (s *side) await(what string, isReached func(*v1alpha1.Etcd) bool) {
	s.t.Helper()
	must(s.t, s.until(limit, what, isReached))
}

func reports(text string) func(*v1alpha1.Etcd) bool {
	return func(e *v1alpha1.Etcd) bool { return strings.Contains(realnode.Describe(e), text) }
}

// wantReport expects the conditions or the errors to name a cause soon.
func (s *side) wantReport(text string) {
	s.t.Helper()
	if err := s.until(2*time.Minute, strconv.Quote(text), reports(text)); err != nil {
		s.t.Error(err)
	}
}

// awaitReady waits until the Etcd is ready and without errors, and so many members advertise additional URLs.
func (s *side) awaitReady(advertising int) {
	s.t.Helper()
	s.await(fmt.Sprintf("Ready with %d additional URLs", advertising), func(e *v1alpha1.Etcd) bool {
		return e.Status.ObservedGeneration == e.Generation && meta.IsStatusConditionTrue(e.Status.Conditions, v1alpha1.ConditionReady) &&
			len(e.Status.AdditionalPeerURLs) == advertising && len(e.Status.LastErrors) == 0
	})
}

// credentials returns the certificate in one of the Etcd's Secrets.
func (s *side) credentials(suffix string) *tls.Config {
	s.t.Helper()
	secret, roots := &corev1.Secret{}, x509.NewCertPool()
	must(s.t, s.Cluster.Client.Get(within(s.t, limit), client.ObjectKey{Namespace: s.Namespace, Name: s.Name + "-" + suffix}, secret))
	pair, err := tls.X509KeyPair(secret.Data[corev1.TLSCertKey], secret.Data[corev1.TLSPrivateKeyKey])
	must(s.t, err)
	roots.AppendCertsFromPEM(secret.Data[corev1.ServiceAccountRootCAKey])
	return &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: roots, MinVersion: tls.VersionTLS12}
}

func (s *side) with(credentials *tls.Config) realnode.Etcd {
	e := s.Etcd
	e.TLS = credentials
	return e
}

// killManager kills every replica of the manager, so the leader cannot release its lease.
func (s *side) killManager() {
	s.t.Helper()
	ids := strings.Fields(s.kubectl("-n quorate-system get pods -l app.kubernetes.io/component=manager -o 'jsonpath={.items[*].status.containerStatuses[0].containerID}'"))
	if len(ids) == 0 {
		s.t.Fatal("no manager runs in", s.context)
	}
	for _, id := range ids {
		must(s.t, s.Cluster.KillProcess(within(s.t, limit), "n1", id))
	}
	note(s.t, "== killed the manager in %s", s.context)
}

// cut keeps the other cluster from calling each of the sides.
func cut(t *testing.T, sides ...*side) (heal func()) {
	t.Helper()
	var addresses, names []string
	for _, s := range sides {
		addresses, names = append(addresses, s.addresses...), append(names, s.context)
	}
	undo, err := network.Cut(within(t, limit), addresses...)
	must(t, err)
	note(t, "== cut the link to %v", names)
	return func() {
		t.Helper()
		must(t, undo(within(t, limit)))
		note(t, "== healed the link to %v", names)
	}
}
