//go:build linux

package realnodes

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"debug/elf"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

func (s secured) secret(name string) *corev1.Secret {
	s.t.Helper()
	secret := &corev1.Secret{}
	must(s.t, shared.Client.Get(s.t.Context(), client.ObjectKey{Namespace: s.Namespace, Name: name}, secret))
	return secret
}

func (s secured) keyPair(name string) tls.Certificate {
	s.t.Helper()
	data := s.secret(name).Data
	pair, err := tls.X509KeyPair(data[corev1.TLSCertKey], data[corev1.TLSPrivateKeyKey])
	must(s.t, err)
	return pair
}

// with connects with the certificate in a Secret.
func (s secured) with(name string) realnode.Etcd {
	e, roots := s.Etcd, x509.NewCertPool()
	roots.AppendCertsFromPEM(s.secret(name).Data[corev1.ServiceAccountRootCAKey])
	e.TLS = &tls.Config{Certificates: []tls.Certificate{s.keyPair(name)}, RootCAs: roots, MinVersion: tls.VersionTLS12}
	return e
}

// reissued returns a Secret's data with a certificate that a CA of Quorate has signed anew, and that has used five sixths of its life.
func (s secured) reissued(name, caSecret string) map[string][]byte {
	s.t.Helper()
	ca, leaf, data := s.keyPair(caSecret), s.keyPair(name).Leaf, s.secret(name).Data
	leaf.SerialNumber, leaf.NotBefore, leaf.NotAfter = big.NewInt(time.Now().UnixNano()), time.Now().Add(-5*time.Hour), time.Now().Add(time.Hour)
	der, err := x509.CreateCertificate(rand.Reader, leaf, ca.Leaf, leaf.PublicKey, ca.PrivateKey)
	must(s.t, err)
	data[corev1.TLSCertKey] = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	return data
}

// plane is a kube-apiserver, and a client that keeps creating ConfigMaps in it.
type plane struct {
	name, url, token string
	http             *http.Client

	mutex   sync.Mutex
	created int
	last    time.Time
	longest time.Duration
}

func (p *plane) request(ctx context.Context, method, path, body string) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, p.url+"/api/v1/namespaces/default/configmaps"+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header = http.Header{"Authorization": {"Bearer " + p.token}, "Content-Type": {"application/json"}}
	response, err := p.http.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	if text, _ := io.ReadAll(response.Body); response.StatusCode/100 != 2 {
		return fmt.Errorf("%s: %d %.200s", p.name, response.StatusCode, text)
	}
	return nil
}

// serve writes and lists ten times a second. A consistent list also needs the watch cache to follow etcd.
func (p *plane) serve(ctx context.Context) {
	ticker := time.NewTicker(100 * time.Millisecond)
	defer ticker.Stop()
	for ; ctx.Err() == nil; <-ticker.C {
		if p.request(ctx, http.MethodPost, "", `{"metadata": {"generateName": "load-"}}`) != nil || p.request(ctx, http.MethodGet, "?labelSelector=none", "") != nil {
			continue
		}
		p.mutex.Lock()
		if p.created++; !p.last.IsZero() {
			p.longest = max(p.longest, time.Since(p.last))
		}
		p.last = time.Now()
		p.mutex.Unlock()
	}
}

// pause waits for more writes, and returns the longest pause since its last call.
func (p *plane) pause(t *testing.T) (longest time.Duration) {
	t.Helper()
	target := -1
	must(t, cluster.Until(within(t, limit), "writes in "+p.name, func(context.Context) error {
		p.mutex.Lock()
		defer p.mutex.Unlock()
		if target < 0 {
			target = p.created + 20
		}
		if p.created < target {
			return errNotYet
		}
		longest, p.longest = p.longest, 0
		return nil
	}))
	return longest.Round(100 * time.Millisecond)
}

func startPlane(s secured, name, command, deployment string) *plane {
	t := s.t
	t.Cleanup(func() { kubectlLater(t, "delete", "--ignore-not-found", "deployment/"+name, "secret/"+name+"-keys") })
	typeLine(t, strings.ReplaceAll(command, "alpha", name))
	kubectlInput(t, strings.ReplaceAll(deployment, "alpha", name), "apply", "-f", "-")
	kubectl(t, "rollout", "status", "--timeout=4m", "deployment/"+name)
	token, _, _ := strings.Cut(string(s.secret(name + "-keys").Data["tokens.csv"]), ",")
	address := kubectl(t, "get", "pods", "-l", "app="+name, "-o", "jsonpath={.items[0].status.podIP}")
	return &plane{name: name, token: token, url: "https://" + net.JoinHostPort(address, "6443"), http: &http.Client{Transport: &http.Transport{
		DialContext:     func(ctx context.Context, _, address string) (net.Conn, error) { return shared.Dial(ctx, address) },
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, //nolint:gosec // kube-apiserver signs its own certificate.
	}}}
}

// withLinker returns the files of an image with one program. A position-independent build needs this machine's dynamic linker.
func withLinker(t *testing.T, source, target string) []string {
	program, err := elf.Open(source)
	must(t, err)
	defer func() { _ = program.Close() }()
	files := []string{source + "=" + target}
	for _, segment := range program.Progs {
		if segment.Type == elf.PT_INTERP {
			name, err := io.ReadAll(segment.Open())
			must(t, err)
			linker := strings.TrimRight(string(name), "\x00")
			files = append(files, linker+"="+linker)
		}
	}
	return files
}

func TestManualOfControlPlanes(t *testing.T) {
	installed(t)
	commands, objects := examples(t, "docs/etcd/control-plane.md")
	_, err := shared.LoadEtcd(t.Context(), "3.6")
	must(t, err)
	const program = "/usr/local/bin/kube-apiserver"
	must(t, shared.LoadImage(t.Context(), realnode.Image{
		Name: regexp.MustCompile(`image: (\S+)`).FindStringSubmatch(objects[1])[1], Entrypoint: program, User: "0",
		Files: withLinker(t, filepath.Join(shared.Assets(), "kube-apiserver"), program),
	}))
	s := secured{t, realnode.Etcd{Cluster: shared, Namespace: "default", Name: "planes"}}
	t.Cleanup(func() { kubectlLater(t, "delete", "--ignore-not-found", "--wait=false", "etcd/planes") })
	kubectlInput(t, objects[0], "apply", "-f", "-")
	s.settle(3)
	planes := []*plane{startPlane(s, "alpha", commands[0], objects[1]), startPlane(s, "beta", commands[0], objects[1])}
	var running sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	defer running.Wait()
	defer stop()
	for i, p := range planes {
		running.Go(func() { p.serve(ctx) })
		c, err := s.with("planes-quorate-user-" + p.name).Connect(t.Context())
		must(t, err)
		own, err := c.Get(within(t, limit), "/"+p.name+"/", clientv3.WithPrefix(), clientv3.WithCountOnly())
		must(t, err)
		if _, err := c.Get(within(t, limit), "/"+planes[1-i].name+"/", clientv3.WithPrefix()); own.Count == 0 || !errors.Is(err, rpctypes.ErrPermissionDenied) {
			t.Errorf("%s has %d keys, and gets %v for the other's", p.name, own.Count, err)
		}
		must(t, c.Close())
		p.pause(t)
	}
	through := func(what string, do func()) {
		do()
		t.Logf("%s: the longest pauses were %s and %s", what, planes[0].pause(t), planes[1].pause(t))
	}

	through("a certificate renewal", func() {
		for _, p := range planes {
			secret := s.secret("planes-quorate-user-" + p.name)
			secret.Data = s.reissued(secret.Name, "planes-quorate-client-ca")
			must(t, shared.Client.Update(t.Context(), secret.DeepCopy()))
			s.await("a new certificate", func(*v1alpha1.Etcd) bool {
				return !bytes.Equal(s.secret(secret.Name).Data[corev1.TLSPrivateKeyKey], secret.Data[corev1.TLSPrivateKeyKey])
			})
			kubectl(t, "annotate", "pods", "-l", "app="+p.name, "example.com/sync=now") // The kubelet then updates the files.
		}
	})
	through("a third user", func() {
		kubectl(t, "patch", "etcd", "planes", "--type=json", "-p",
			`[{"op": "add", "path": "/spec/etcd/auth/users/-", "value": {"name": "gamma", "keys": [{"prefix": "/gamma/", "access": "ReadWrite"}]}}]`)
		s.settle(3)
	})
	through("a rolling update", func() {
		s.change(`{"pod": {"annotations": {"example.com/restart": "now"}}}`)
		s.settle(3)
	})
	through("a scale-out", func() {
		s.change(`{"replicas": 4}`)
		s.settle(4)
	})
	s.change(`{"replicas": 3}`)
	s.settle(3)

	startStore(t)
	for _, p := range planes {
		must(t, cluster.Until(within(t, limit), "a ConfigMap", func(ctx context.Context) error { return p.request(ctx, http.MethodGet, "?limit=1", "") }))
		must(t, p.request(t.Context(), http.MethodPost, "", `{"metadata": {"name": "before"}}`))
	}
	kubectlInput(t, `{apiVersion: quorate.dev/v1alpha1, kind: EtcdBackup, metadata: {name: planes, annotations: {quorate.dev/backup-requested: first}},
  spec: {etcdRef: {name: planes}, schedule: "@weekly", `+store+`}}`, "apply", "-f", "-")
	t.Cleanup(func() { kubectlLater(t, "delete", "etcdbackup/planes") })
	kubectl(t, "wait", "--for=condition=Ready", "--timeout=3m", "etcdbackup/planes")
	snapshot := kubectl(t, "get", "etcdbackup/planes", "-o", "jsonpath={.status.snapshots[0].name}")
	for _, p := range planes {
		must(t, p.request(t.Context(), http.MethodDelete, "/before", ""))
		p.pause(t)
	}
	through("a restore", func() {
		s.operate("planes", "kind: restore, restore: {backupRef: {name: planes}, snapshot: "+snapshot+"}")
	})
	for _, p := range planes {
		must(t, p.request(t.Context(), http.MethodGet, "/before", ""))
		if restarts := kubectl(t, "get", "pods", "-l", "app="+p.name, "-o", "jsonpath={.items[0].status.containerStatuses[0].restartCount}"); restarts != "0" {
			t.Errorf("%s has restarted %s times", p.name, restarts)
		}
	}
}
