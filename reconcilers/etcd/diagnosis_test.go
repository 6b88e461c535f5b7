package etcd

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"math/big"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/dial"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/operate/report"
	"github.com/quorate/quorate/internal/testing/edits"
	"github.com/quorate/quorate/internal/testing/statusscreen"
)

// The Ready condition of a broken cluster names the cause and the remedy. Raw errors stay out of the
// status and the events, and the status is not written again while nothing changes.
func TestBrokenClustersAreDiagnosed(t *testing.T) {
	const oneMore = "Writes stop after the failure of 1 more voter. "
	const unhealthy = "Not all members are healthy voters. " + oneMore
	unanswered := fmt.Errorf("%w: connect to 10.244.1.7: %w", etcdclient.ErrUnreached, dial.ErrSilent)
	handshake := func(problem string) error {
		return fmt.Errorf("%w: %w", etcdclient.ErrUnreached, status.Errorf(codes.DeadlineExceeded, "latest balancer error: connection error: desc = %q", problem))
	}
	for _, c := range []struct {
		name            string
		harm            func(*life)
		reason, message string
	}{
		{"no quorum: nodes are not ready", func(l *life) {
			l.setUnready("main-0", "main-1", "main-2")
			for _, name := range []string{"main-1", "main-2"} { // Their kubelets report nothing any more.
				one[*corev1.Pod](l.apiStore, name).Status.Conditions[1].Status = corev1.ConditionTrue
			}
			l.failCalls(errSilent)
		}, v1alpha1.ReasonBlocked,
			"No quorum: 1 of 3 members is running. All writes fail. " +
				"main-1: node node-1 is not ready; main-2: node node-2 is not ready. Bring the nodes back, and their members rejoin automatically."},

		{"no quorum: members crash", func(l *life) {
			l.diskOf(1).stale, l.diskOf(2).stale = true, true
			l.passUntilSettled()
		}, v1alpha1.ReasonBlocked,
			"No quorum: 1 of 3 members is running. All writes fail. " +
				"main-1, main-2: container etcd keeps crashing (exit code 2): panic: tocommit(9) is out of range [lastIndex(5)]. " +
				"(1) Check the logs of container etcd. (2) If a majority of the members have lost their data, " +
				"recover the quorum from a member that still has it, and restore a backup only if there is none."},

		{"no quorum: the CA was replaced in one step", func(l *life) {
			l.issueCertificates("new", destroyedAt.AddDate(1, 0, 0))
			l.setUnready("main-0", "main-1", "main-2")
			l.failCalls(handshake("error reading server preface: remote error: tls: unknown certificate authority"))
		}, v1alpha1.ReasonBlocked,
			"No quorum: etcd is running in 3 of 3 pods, but serves no requests. All writes fail. " +
				"The CA in the TLS Secrets was replaced after main-0, main-1, main-2 started, and a running member does not trust a new CA. " +
				"Quorate restarts only unready pods, and waits for the first one to become ready. " +
				"If it does not, issue the server and client certificates from the same CA, or put the previous ones back."},

		{"no quorum: the members cannot reach each other", func(l *life) {
			l.setUnready("main-0", "main-1", "main-2")
			l.failCalls(errSilent)
		}, v1alpha1.ReasonBlocked,
			"No quorum: etcd is running in 3 of 3 pods, but serves no requests. All writes fail. " +
				"The members most likely cannot reach each other. " +
				"(1) Check that their nodes are up and that no NetworkPolicy blocks port 2380. (2) Check the logs of container etcd."},

		{"the manager cannot reach the members", func(l *life) { l.failCalls(unanswered) }, v1alpha1.ReasonBlocked,
			"Cannot confirm the quorum: no member responds, although 3 of 3 pods are ready. Quorate cannot repair members. " +
				"The manager cannot connect to the members. " +
				"Check that their nodes are up and that no NetworkPolicy blocks port 2379."},

		{"a full disk", func(l *life) {
			l.diskOf(1).full = true
			l.passUntilSettled()
		}, v1alpha1.ReasonBlocked,
			"Member main-1 does not start: container etcd keeps crashing (exit code 1): failed to save Raft hard state and entries: write /var/lib/etcd/data/member/wal/0.tmp: no space left on device. " +
				oneMore + "The volume is full; increase spec.storage.size."},

		{"an unschedulable pod", func(l *life) {
			l.nodes = 2
			l.mustDelete(one[*corev1.Pod](l.apiStore, "main-2"))
			l.passUntilSettled()
		}, v1alpha1.ReasonMemberUnhealthy,
			unhealthy + "main-2 is unhealthy: pod cannot be scheduled: 0/2 nodes are available. " +
				"Each member needs its own node that matches spec.pod and can provide its volume; add nodes, or change spec.pod or spec.storage."},

		{"an expired certificate", func(l *life) {
			l.clock.SetTime(destroyedAt.AddDate(0, 3, 1))
			l.setUnready("main-0", "main-1", "main-2")
			l.failCalls(handshake("transport: authentication handshake failed: tls: failed to verify certificate: x509: certificate has expired or is not yet valid: " +
				"current time 2030-04-03T15:04:05Z is after 2030-04-02T15:04:05Z"))
		}, v1alpha1.ReasonBlocked,
			"No quorum: etcd is running in 3 of 3 pods, but serves no requests. All writes fail. " +
				"The certificate in Secret server (spec.etcd.clientTLS.serverSecretRef) expired at 2030-04-02T15:04:05Z. Renew it."},

		{"a wrong image", func(l *life) {
			l.mustChange(newGate(l.t), edits.Image(edits.MissingImage))
			l.passUntilSettled()
		}, v1alpha1.ReasonMemberUnhealthy,
			unhealthy + "main-1 is unhealthy: cannot pull image " + edits.MissingImage + " (ImagePullBackOff). " +
				"Check spec.etcd.image and spec.pod.imagePullSecrets; the pod's events have the registry's error."},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := healthyLifeWithTLS(t)
			c.harm(l)
			l.reconcileOnly(3)
			e := l.etcd().DeepCopy()
			if ready := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.ConditionReady); ready.Status != metav1.ConditionFalse || ready.Reason != c.reason || ready.Message != c.message {
				t.Errorf("Ready is %s\n got %s: %s\nwant %s: %s", ready.Status, ready.Reason, ready.Message, c.reason, c.message)
			}
			if len(e.Status.Problems) == 0 {
				t.Error("status.problems is empty")
			}
			checkProblems(t, e, "kubectl ")
			if meta.FindStatusCondition(e.Status.Conditions, v1alpha1.ConditionVotersAtRisk) != nil {
				t.Errorf("the status blames the voters or the version: %s", edits.Says(e.Status))
			}
			pinDiagnosis(t, e)
			whole, err := json.Marshal(e.Status)
			noError(t, err)
			shown := string(whole) + "\n" + strings.Join(l.story, "\n")
			for _, raw := range []string{"rpc error", "desc =", "list the members", "x509:"} {
				if strings.Contains(shown, raw) {
					t.Errorf("the status or an event contains %q:\n%s", raw, shown)
				}
			}
			if l.reconcileOnly(3); l.etcd().ResourceVersion != e.ResourceVersion {
				t.Errorf("the status was written again:\n%s\nwas\n%s", edits.Says(l.etcd().Status), edits.Says(e.Status))
			}
		})
	}
}

func TestOtherFailuresReachTheirFirstStep(t *testing.T) {
	for says, harm := range map[string]func(*life){
		`"missing" not found`: func(l *life) {
			l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.ClientTLS.ServerSecretRef.Name = "missing" })
			l.setUnready("main-0", "main-1", "main-2")
			l.failCalls(errSilent)
		},
		"Do not delete those pods": func(l *life) { l.mustDelete(l.claim(1)) },
		"rename the Etcd": func(l *life) {
			l.mustDelete(one[*corev1.Service](l.apiStore, "main"))
			put(l.apiStore, &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: "main"}})
		},
	} {
		t.Run(says, func(t *testing.T) {
			l := healthyLifeWithTLS(t)
			harm(l)
			l.reconcileOnly(1)
			checkProblems(t, l.etcd(), "kubectl ", says)
			pinDiagnosis(t, l.etcd())
		})
	}
}

// pinDiagnosis compares what an Etcd reports with a file, from which the console's tests build their pages.
func pinDiagnosis(t *testing.T, e *v1alpha1.Etcd) {
	t.Helper()
	s := e.Status.DeepCopy()
	s.LastOperation.RunID = ""
	got, err := yaml.Marshal(v1alpha1.EtcdStatus{
		ClusterID: s.ClusterID, Conditions: s.Conditions, Problems: s.Problems, LastErrors: s.LastErrors, LastOperation: s.LastOperation,
	})
	noError(t, err)
	name := strings.Join(regexp.MustCompile(`[a-z]+`).FindAllString(strings.ToLower(path.Base(t.Name())), -1), "-")
	file := filepath.Join("testdata", "diagnoses", name+".yaml")
	if *update {
		noError(t, os.WriteFile(file, got, 0o644))
	}
	if want, err := os.ReadFile(file); err != nil || string(got) != string(want) {
		t.Errorf("the status differs from %s (%v). If you intend that, run this test with -update:\n%s", file, err, got)
	}
}

func TestRequestedWorkIsNoProblem(t *testing.T) {
	l := healthyLifeWithTLS(t)
	l.nodes = 5
	for _, replicas := range []int32{5, 3, 0, 3} {
		l.edit(func(s *v1alpha1.EtcdSpec) { s.Replicas = &replicas })
		for range waits {
			l.pass()
			for _, p := range report.SummarizeEtcd(l.etcd(), &report.Inventory{}).Problems {
				t.Fatalf("on the way to %d members, %s is a problem: %s", replicas, p.ID, p.Message)
			}
		}
		if got := l.etcd().Status; got.Replicas != replicas || got.LastOperation.State != v1alpha1.StateSucceeded {
			t.Fatalf("the Etcd has not reached %d members: %s", replicas, edits.Says(got))
		}
	}
}

// statusScreen returns what quorate status prints for an Etcd.
func statusScreen(e *v1alpha1.Etcd) string {
	return statusscreen.Of(report.Inventory{Etcds: v1alpha1.EtcdList{Items: []v1alpha1.Etcd{*e}}})
}

// Other programs quote gRPC errors too, in texts that the status passes on.
func TestQuotedRPCErrorsAreUnwrapped(t *testing.T) {
	l := healthyLifeWithTLS(t)
	l.setUnready("main-0", "main-1", "main-2")
	one[*corev1.Pod](l.apiStore, "main-1").Status.ContainerStatuses[0].State = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{
		Reason: "CreateContainerError", Message: "rpc error: code = Unknown desc = failed to reserve container name",
	}}
	l.failCalls(errSilent)
	l.reconcileOnly(1)
	for _, shown := range []string{edits.Says(l.etcd().Status), strings.Join(l.story, "\n")} {
		if strings.Contains(shown, "rpc error") || !strings.Contains(shown, "main-1: container etcd: CreateContainerError: failed to reserve container name.") {
			t.Errorf("want the kubelet's cause without gRPC's wrapping:\n%s", shown)
		}
	}
}

// healthyLifeWithTLS returns three members on three nodes, whose certificates last for three months.
func healthyLifeWithTLS(t *testing.T) *life {
	l := newLife(t, 1, v1alpha1.EtcdSpec{Replicas: new(int32(3)), Storage: v1alpha1.StorageSpec{Size: new(resource.MustParse("1Gi"))}, Etcd: &v1alpha1.EtcdConfig{
		Insecure:   true,
		ClientPort: 2379, PeerPort: 2380,
		ClientTLS: &v1alpha1.ClientTLS{ServerSecretRef: v1alpha1.LocalRef{Name: "server"}, ClientSecretRef: v1alpha1.LocalRef{Name: "client"}},
	}})
	l.nodes = 3
	l.issueCertificates("old", destroyedAt.AddDate(0, 3, 0))
	if l.passUntilSettled(); !meta.IsStatusConditionTrue(l.etcd().Status.Conditions, v1alpha1.ConditionReady) {
		l.fatal("the Etcd is not Ready")
	}
	return l
}

func (l *life) passUntilSettled() {
	for range waits {
		l.pass()
	}
}

// reconcileOnly reconciles once a second, and leaves the pods as they are.
func (l *life) reconcileOnly(n int) {
	for range n {
		_, err := l.r.Reconcile(l.t.Context(), reconcile.Request{NamespacedName: client.ObjectKeyFromObject(l.etcd())})
		noError(l.t, err)
		l.clock.SetTime(l.clock.Now().Add(time.Second))
	}
}

// setUnready reports pods as their kubelets do when the readiness probe fails.
func (l *life) setUnready(pods ...string) {
	for _, name := range pods {
		one[*corev1.Pod](l.apiStore, name).Status.Conditions = []corev1.PodCondition{
			{Type: corev1.PodReady, Status: corev1.ConditionFalse, LastTransitionTime: metav1.NewTime(l.clock.Now())},
			{Type: corev1.ContainersReady, Status: corev1.ConditionFalse},
		}
	}
}

// failCalls makes every request for the member list fail with an error chain like the real client's.
func (l *life) failCalls(cause error) {
	l.r.Dial = func(_ context.Context, o etcdclient.Options) (Cluster, error) {
		err := cause
		if slices.Contains(o.Endpoints, l.now().ServiceURL()) { // It has no endpoints.
			err = fmt.Errorf("%w: dial tcp 10.96.0.12:2379: connect: connection refused", etcdclient.ErrUnreached)
		}
		return nil, fmt.Errorf("list the members of etcd at %v: %w", o.Endpoints, err)
	}
}

// issueCertificates replaces the TLS Secrets with those of a new CA.
func (l *life) issueCertificates(caName string, notAfter time.Time) {
	public, key, err := ed25519.GenerateKey(rand.Reader)
	noError(l.t, err)
	encode := func(kind string) func([]byte, error) []byte {
		return func(der []byte, err error) []byte {
			noError(l.t, err)
			return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
		}
	}
	ca := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: caName}, NotBefore: destroyedAt, NotAfter: destroyedAt.AddDate(10, 0, 0),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	leaf := &x509.Certificate{
		SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: "main"}, NotBefore: destroyedAt, NotAfter: notAfter,
		DNSNames: []string{"*.main-peer.plant.svc", "main.plant.svc"},
	}
	data := map[string][]byte{
		corev1.ServiceAccountRootCAKey: encode("CERTIFICATE")(x509.CreateCertificate(rand.Reader, ca, ca, public, key)),
		corev1.TLSCertKey:              encode("CERTIFICATE")(x509.CreateCertificate(rand.Reader, leaf, ca, public, key)),
		corev1.TLSPrivateKeyKey:        encode("PRIVATE KEY")(x509.MarshalPKCS8PrivateKey(key)),
	}
	for _, name := range []string{"server", "client"} {
		put(l.apiStore, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: name}, Data: data})
	}
}
