//go:build linux

package realnodes

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

// secured is an Etcd in the namespace default with a root password and Quorate's own certificates.
type secured struct {
	t *testing.T
	realnode.Etcd
}

func newSecured(t *testing.T, name, version, more string) secured {
	t.Helper()
	s := secured{t, realnode.Etcd{Cluster: shared, Namespace: "default", Name: name}}
	t.Cleanup(func() {
		kubectlLater(t, "delete", "--ignore-not-found", "--wait=false", "etcd/"+name, "secret/"+name+"-root")
	})
	s.setPassword("first")
	kubectlInput(t, fmt.Sprintf(`{apiVersion: quorate.dev/v1alpha1, kind: Etcd, metadata: {name: %[1]s}, spec: {replicas: 3, storage: {size: 1Gi},
  etcd: {version: %s, tls: {overlapSeconds: 120}, auth: {rootPasswordSecretRef: {name: %[1]s-root}}, %[3]s}}}`, name, version, more), "apply", "-f", "-")
	s.settle(3)
	return s
}

func (s secured) settle(members int) {
	s.t.Helper()
	must(s.t, s.WaitSettled(within(s.t, limit), members))
}

func (s secured) setPassword(password string) {
	kubectlInput(s.t, fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: %s-root}, stringData: {etcd-root-password: %s}}", s.Name, password), "apply", "-f", "-")
}

func (s secured) change(spec string) {
	kubectl(s.t, "patch", "etcd", s.Name, "--type=merge", "-p", `{"spec": `+spec+`}`)
}

// Load reads the Secrets as a client does.
func (s secured) Load(ctx context.Context) (realnode.Etcd, error) {
	var certificate, password corev1.Secret
	err := errors.Join(shared.Client.Get(ctx, client.ObjectKey{Namespace: s.Namespace, Name: s.Name + "-client-tls"}, &certificate),
		shared.Client.Get(ctx, client.ObjectKey{Namespace: s.Namespace, Name: s.Name + "-root"}, &password))
	pair, invalid := tls.X509KeyPair(certificate.Data["tls.crt"], certificate.Data["tls.key"])
	e, roots := s.Etcd, x509.NewCertPool()
	roots.AppendCertsFromPEM(certificate.Data["ca.crt"])
	e.TLS, e.Password = &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: roots, MinVersion: tls.VersionTLS12}, string(password.Data[v1alpha1.KeyRootPassword])
	e.Reload = s
	return e, errors.Join(err, invalid)
}

func (s secured) client() realnode.Etcd {
	e, err := s.Load(s.t.Context())
	must(s.t, err)
	return e
}

// tryWrite connects anew, and returns the error of the connection or of a write.
func tryWrite(ctx context.Context, e realnode.Etcd, ops ...clientv3.Op) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	c, err := e.Connect(ctx)
	if err != nil {
		return err
	}
	_, err = c.Txn(ctx).Then(append(ops, clientv3.OpPut("tried", "yes"))...).Commit()
	return errors.Join(err, c.Close())
}

func (s secured) await(what string, done func(*v1alpha1.Etcd) bool) {
	s.t.Helper()
	must(s.t, cluster.Until(within(s.t, 2*limit), what, func(ctx context.Context) error {
		e, err := s.Get(ctx)
		if err == nil && !done(e) {
			err = fmt.Errorf("%w: %s", errNotYet, realnode.Describe(e))
		}
		return err
	}))
}

func (s secured) operate(name, spec string) {
	s.t.Helper()
	kubectlInput(s.t, fmt.Sprintf("{apiVersion: quorate.dev/v1alpha1, kind: EtcdOperation, metadata: {name: %s}, "+
		"spec: {etcdRef: {name: %s}, confirm: %[2]s, clusterID: %q, %s}}", name, s.Name, clusterIDOf(s.t, s.Etcd), spec), "apply", "-f", "-")
	s.t.Cleanup(func() { kubectlLater(s.t, "delete", "--wait=false", "etcdoperation/"+name) })
	kubectl(s.t, "wait", "--for=jsonpath={.status.phase}=Completed", "--timeout=4m", "etcdoperation/"+name)
	s.settle(3)
}

func killManagers(t *testing.T) {
	t.Helper()
	kubectl(t, "-n", "quorate-system", "delete", "pods", "--grace-period=1", "-l", "app.kubernetes.io/component=manager")
}

// startStore returns once the store of the constant store serves.
func startStore(t *testing.T) {
	t.Helper()
	identity, err := age.GenerateX25519Identity()
	must(t, err)
	t.Cleanup(func() { kubectlLater(t, "delete", "--ignore-not-found", "pod/store", "service/store", "secret/vault") })
	_, err = shared.StartStore(t.Context(), identity.String())
	must(t, err)
}

func TestSecuredEtcdIsUpgradedScaledRestoredAndRecovered(t *testing.T) {
	installed(t)
	older, err := shared.LoadEtcd(t.Context(), "3.5")
	must(t, err)
	newer, err := shared.LoadEtcd(t.Context(), "3.6")
	must(t, err)
	s := newSecured(t, "ledger", older, "options: {max-txn-ops: 512, max-request-bytes: 6291456, watch-progress-notify-interval: 5s}")
	w, err := s.client().Write(t.Context())
	must(t, err)

	anonymous := s.client()
	if anonymous.Password = ""; !errors.Is(tryWrite(t.Context(), anonymous), rpctypes.ErrPermissionDenied) {
		t.Errorf("a client with only the certificate gets %v", tryWrite(t.Context(), anonymous))
	}
	ops := []clientv3.Op{clientv3.OpPut("large", strings.Repeat("x", 5<<20))}
	for i := range 498 {
		ops = append(ops, clientv3.OpPut(fmt.Sprint("many/", i), ""))
	}
	must(t, tryWrite(t.Context(), s.client(), ops...))

	s.change(`{"replicas": 4}`)
	s.settle(4)
	s.change(`{"replicas": 3}`)
	s.settle(3)
	s.change(`{"etcd": {"version": "` + newer + `"}}`)
	s.settle(3)
	goesOn(t, w, 20)
	must(t, w.Stop())
	for _, pod := range members(t, s.Etcd) { // An agent that cannot check with TLS and authentication would only be slow.
		if log := kubectl(t, "logs", pod.Name, "-c", "guard"); !strings.Contains(log, "the member is connected") {
			t.Errorf("the agent of %s has not verified its connections:\n%s", pod.Name, log)
		}
	}
	t.Logf("the longest pause in scaling and upgrading was %s", w.LongestPause())

	startStore(t)
	kubectlInput(t, `{apiVersion: quorate.dev/v1alpha1, kind: EtcdBackup, metadata: {name: ledger, annotations: {quorate.dev/backup-requested: first}},
  spec: {etcdRef: {name: ledger}, schedule: "@weekly", `+store+`}}`, "apply", "-f", "-")
	t.Cleanup(func() { kubectlLater(t, "delete", "etcdbackup/ledger") })
	kubectl(t, "wait", "--for=condition=Ready", "--timeout=3m", "etcdbackup/ledger")
	s.setPassword("second") // The snapshot has the first one.
	s.operate("rewind", "kind: restore, restore: {backupRef: {name: ledger}, snapshot: "+kubectl(t, "get", "etcdbackup/ledger", "-o", "jsonpath={.status.snapshots[0].name}")+"}")
	must(t, w.Check(within(t, limit)))

	must(t, s.DestroyVolumes(t.Context(), "ledger-0", "ledger-2"))
	s.await("the lost volumes", func(e *v1alpha1.Etcd) bool {
		d := e.Status.Disks
		return len(d) == 3 && d[0].State == v1alpha1.DiskEmpty && d[1].State == v1alpha1.DiskLog && d[2].State == v1alpha1.DiskEmpty
	})
	must(t, shared.WaitAfterPowerCut(within(t, limit)))
	s.operate("recover", "kind: "+v1alpha1.OperationRecoverQuorum)
	must(t, w.Check(within(t, limit)))
}

func TestPasswordAndCAAreRotated(t *testing.T) {
	installed(t)
	with, err := images()
	must(t, err)
	s := newSecured(t, "rotated", with.etcd, "")
	before := s.client()
	before.Reload = nil
	w := written(t, s.client())

	s.setPassword("second")
	killManagers(t)
	must(t, cluster.UntilStable(within(t, limit), "the new password", func(ctx context.Context) error { return tryWrite(ctx, s.client()) }))
	if err := tryWrite(t.Context(), before); !errors.Is(err, rpctypes.ErrAuthFailed) {
		t.Errorf("the old password gets %v", err)
	}
	goesOn(t, w, 50)
	t.Logf("the longest pause in the rotation of the password was %s", w.LongestPause())

	old := strings.Split(kubectl(t, "get", "etcd", s.Name, "-o", "jsonpath={.status.trusted}"), "; ")
	kubectl(t, "annotate", "secret", "rotated-quorate-client-ca", "rotated-quorate-peer-ca", "quorate.dev/rotate=now")
	kubectl(t, "annotate", "etcd", s.Name, "example.com/reconcile=now")
	s.await("both CAs", func(e *v1alpha1.Etcd) bool { return strings.Count(e.Status.Trusted, ", ") == 2 })
	killManagers(t)
	s.await("only the new CAs", func(e *v1alpha1.Etcd) bool {
		return !strings.Contains(e.Status.Trusted, ", ") && !strings.Contains(e.Status.Trusted, old[0]) && !strings.Contains(e.Status.Trusted, old[1])
	})
	s.settle(3)
	goesOn(t, w, 50)
	t.Logf("the longest pause in the rotation of the CAs was %s", w.LongestPause())
	if before.Password = "second"; tryWrite(t.Context(), before) == nil {
		t.Error("the old certificate still works")
	}

	pods := members(t, s.Etcd)
	kubectl(t, "delete", "secret", "rotated-quorate-token-key")
	s.awaitRestart(pods)
	goesOn(t, w, 50)
}

// awaitRestart waits until each of the pods has been replaced.
func (s secured) awaitRestart(pods []corev1.Pod) {
	s.t.Helper()
	s.await("the members to restart", func(*v1alpha1.Etcd) bool {
		serving, err := s.ServingPods(s.t.Context())
		return err == nil && len(serving) == len(pods) && !slices.ContainsFunc(pods, func(p corev1.Pod) bool { return serving[p.Name] == p.UID })
	})
	s.settle(len(pods))
}

// etcd itself finds out that the cipher suite does not exist.
func TestBadOptionTakesOneMemberDown(t *testing.T) {
	installed(t)
	with, err := images()
	must(t, err)
	s := newSecured(t, "tuned", with.etcd, "clientCertificates: Ignored, metricsPort: 2381")
	e := s.client()
	e.TLS.Certificates, e.Reload = nil, nil
	w, before := written(t, e), members(t, s.Etcd)

	s.change(`{"etcd": {"options": {"cipher-suites": "TLS_NO_SUCH_SUITE"}}}`)
	s.await("the rollback", func(e *v1alpha1.Etcd) bool {
		return strings.Contains(realnode.Describe(e), "TLS_NO_SUCH_SUITE") && e.Status.Options.Rejected != "" && !strings.Contains(realnode.Describe(e), "healthy=false")
	})
	s.change(`{"etcd": {"options": null}}`)
	s.settle(3)
	replaced := 0
	for i, pod := range members(t, s.Etcd) {
		if pod.UID != before[i].UID {
			replaced++
		}
	}
	if goesOn(t, w, 20); replaced != 1 {
		t.Errorf("%d pods were replaced, want 1", replaced)
	}
	checkEtcdQueries(t, s.Etcd)
}

// enableByHand enables authentication as a person does with etcdctl, and returns the root password.
func enableByHand(t *testing.T, e realnode.Etcd) string {
	t.Helper()
	c, err := e.Connect(t.Context())
	must(t, err)
	_, added := c.UserAdd(within(t, limit), "root", "kept")
	_, granted := c.UserGrantRole(within(t, limit), "root", "root")
	_, enabled := c.AuthEnable(within(t, limit))
	must(t, errors.Join(added, granted, enabled, c.Close()))
	return "kept"
}

// With TLS, Quorate would log in with its certificate, and need no password.
func TestAuthenticationEnabledByHand(t *testing.T) {
	installed(t)
	s := secured{t, realnode.Etcd{Cluster: shared, Namespace: "default", Name: "manual"}}
	t.Cleanup(func() { kubectlLater(t, "delete", "--wait=false", "etcd/manual", "secret/manual-root") })
	kubectlInput(t, manifest(t, s.Name, 3, insecure), "apply", "-f", "-")
	s.settle(3)
	s.setPassword(enableByHand(t, s.Etcd))
	kubectl(t, "delete", "pod", "manual-1")
	kubectl(t, "wait", "--for=create", "--for=condition=Ready", "--timeout=2m", "pod/manual-1")
	s.await("the diagnosis", func(e *v1alpha1.Etcd) bool {
		return strings.Contains(realnode.Describe(e), "Quorate=True") && strings.Contains(realnode.Describe(e), "Set spec.etcd.auth.rootPasswordSecretRef")
	})
	s.change(`{"etcd": {"auth": {"rootPasswordSecretRef": {"name": "manual-root"}}}}`)
	s.settle(3)
	s.change(`{"etcd": {"auth": {"disabled": true}}}`)
	s.settle(3)
	must(t, tryWrite(t.Context(), s.Etcd))
}

// Most of the members that a learner may ask for its promotion are followers.
func TestScaleOutWithAuthenticationByCertificate(t *testing.T) {
	installed(t)
	s := secured{t, realnode.Etcd{Cluster: shared, Namespace: "default", Name: "certified"}}
	t.Cleanup(func() { kubectlLater(t, "delete", "--wait=false", "etcd/certified", "secret/certified-root") })
	kubectlInput(t, manifest(t, s.Name, 3, "    tls: {}"), "apply", "-f", "-")
	s.settle(3)
	s.setPassword(`""`)
	enableByHand(t, s.client())
	s.change(`{"replicas": 5}`)
	s.settle(5)
}
