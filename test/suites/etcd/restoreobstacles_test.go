package etcd

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"

	reviewv1 "k8s.io/api/admission/v1"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/s3"
)

// encounter is an obstacle that needs an Etcd of its own, because it ends the operation or changes its course.
type encounter struct {
	name string
	// prepare runs before the Etcd of three members is created. It may be nil.
	prepare func(*plant)
	run     func(*cell)
}

var (
	deadNode = encounter{"dead node", (*plant).addNodeForLastMember, func(c *cell) {
		choice, old := choiceOf(c.backUp().take()), c.get().Status.ClusterID
		c.powerOffLastMember()
		message := c.wantPaused(choice, "--without "+c.pod(2))
		_, arguments, found := strings.Cut(message, "quorate restore etcd ")
		if !found {
			c.t.Fatalf("the message has no command: %s", message)
		}
		c.quorate("restore etcd "+arguments, 0)
		c.wantReplaced(old)
	}}
	unreachableStore = encounter{"unreachable store", nil, func(c *cell) {
		c.wantPaused(c.snapshotForManagerOnly(), " store") // Without the space, "restore" would match.
	}}
	unreachableStoreAndQuota = encounter{"unreachable store and full quota", nil, func(c *cell) {
		c.quota(3)
		unreachableStore.run(c)
	}}
	reachableStoreAndQuota = encounter{"reachable store and full quota", nil, func(c *cell) {
		c.quota(3)
		c.wantCompleted(choiceOf(c.backUp().take()))
	}}
	nearlyFullVolume = encounter{"nearly full volume", (*plant).skipUnlessRoot, func(c *cell) {
		c.shrinkLastVolume()
		c.wantPaused(choiceOf(c.backUp().take()), "spec.storage.size")
	}}
	sidecarInRestore = encounter{"sidecar", (*plant).injectSidecars, func(c *cell) {
		// Excluding a healthy member prevents the staging, and unlike a quota it leaves room for other pods.
		if c.wantCompleted(choiceOf(c.backUp().take()), c.pod(2)) {
			c.t.Error("the restore was staged")
		}
	}}
	sidecarInStagedRestore = encounter{"sidecar", (*plant).injectSidecars, func(c *cell) {
		if !c.wantCompleted(choiceOf(c.backUp().take())) {
			c.t.Error("the restore was not staged")
		}
	}}
	sidecarInRecovery = encounter{"sidecar", (*plant).injectSidecars, func(c *cell) {
		c.loseQuorum()
		c.wantCompleted(nil)
	}}
)

// untilOperation keeps an operation current until done returns true.
func (c *cell) untilOperation(op *v1alpha1.EtcdOperation, done func() bool) {
	c.t.Helper()
	c.until("the operation to end", func(*v1alpha1.Etcd) error {
		if err := admin.Get(c.t.Context(), client.ObjectKeyFromObject(op), op); err != nil || done() {
			return err
		}
		return errors.New(op.Status.Message)
	})
	c.t.Logf("the operation is %s: %s", op.Status.Phase, op.Status.Message)
}

// wantPaused starts a restore that must end without stopping a member or the writes. It returns the operation's message.
func (c *cell) wantPaused(choice *v1alpha1.SnapshotChoice, words string) string {
	c.t.Helper()
	serving, w := c.readyPods(), c.write(c.member(0))
	op, err := c.order(choice)
	must(c.t, err)
	c.untilOperation(op, func() bool { return op.Ended() || op.Status.Step != "" })
	if op.Status.Phase != v1alpha1.PhasePaused || op.Status.Step != "" || !strings.Contains(op.Status.Message, words) {
		c.t.Fatalf("the operation is %s at step %q, want it Paused before any step, with %q", op.Status.Phase, op.Status.Step, words)
	}
	acked := w.acked.Load()
	c.until("another write", func(*v1alpha1.Etcd) error { return expect(w.acked.Load() > acked) })
	w.kept()
	if rejected := w.rejected.Load(); rejected > 0 {
		c.t.Errorf("a write stop has rejected %d writes", rejected)
	}
	c.wantServing(serving, false)
	return op.Status.Message
}

// wantCompleted runs a restore, or a recovery if choice is nil.
func (c *cell) wantCompleted(choice *v1alpha1.SnapshotChoice, without ...string) (wasStaged bool) {
	c.t.Helper()
	old := c.get().Status.ClusterID
	op, err := c.order(choice, without...)
	must(c.t, err)
	c.untilOperation(op, op.Ended)
	if op.Status.Phase != v1alpha1.PhaseCompleted {
		c.t.Fatal("the operation has not completed")
	}
	c.wantReplaced(old)
	return op.Status.Staging != nil && op.Status.Staging.Skipped == ""
}

func (c *cell) wantReplaced(old v1alpha1.HexID) {
	c.t.Helper()
	c.until("a new cluster", func(e *v1alpha1.Etcd) error { return expect(e.Status.ClusterID != old) })
	c.oneLineage(c.size)
	c.kept()
}

func (p *plant) addNodeForLastMember() {
	node, err := shared.Nodes.AddDedicatedNode(p.t.Context(), p.ns, p.pod(2))
	must(p.t, err)
	p.t.Cleanup(func() { must(p.t, admin.Delete(context.Background(), node)) })
}

// powerOffLastMember returns once Kubernetes has found the member's node not ready.
func (p *plant) powerOffLastMember() {
	pod := &corev1.Pod{}
	must(p.t, admin.Get(p.t.Context(), client.ObjectKey{Namespace: p.ns, Name: p.pod(2)}, pod))
	shared.Nodes.Silence(pod.Spec.NodeName)
	p.t.Cleanup(func() { shared.Nodes.Unsilence(pod.Spec.NodeName) })
	must(p.t, shared.Nodes.KillPod(p.ns, pod.Name))
	p.shows("node " + pod.Spec.NodeName + " is not ready")
}

// snapshotForManagerOnly takes a snapshot in a store that drops the connections of pods. All connections come
// from the same address, but only pods use signed links.
func (p *plant) snapshotForManagerOnly() *v1alpha1.SnapshotChoice {
	v := p.backUp()
	proxy, err := s3.NewProxy(v.Endpoint, false)
	must(p.t, err)
	p.t.Cleanup(proxy.Close)
	proxy.Set(func(r *http.Request) s3.Fault { return s3.Fault{Away: r.URL.Query().Has("X-Amz-Signature")} })
	v.patch(`{"objectStore":{"endpoint":"` + proxy.URL + `"}}`)
	p.change(`{"progressDeadlineSeconds":30}`) // It bounds how long the store is retried.
	return choiceOf(v.take())
}

func (p *plant) skipUnlessRoot() {
	if os.Geteuid() != 0 {
		p.t.Skip("NOT TESTED: only root can mount a small volume")
	}
}

// shrinkLastVolume leaves a member that is not the founder room for its own log, but not for a second one.
func (p *plant) shrinkLastVolume() {
	up := p.down(2)
	unmount, err := shared.Nodes.LimitDisk(p.t.Context(), p.ns, p.claim(2), 160<<20)
	must(p.t, err)
	p.t.Cleanup(func() { must(p.t, unmount()) })
	up()
	p.until("the member to return", func(*v1alpha1.Etcd) error { return expect(len(p.readyPods()) == 3) })
	p.settled(3)
}

// addSidecar makes a container that never exits the first one of a pod, as some service meshes do.
func addSidecar(w http.ResponseWriter, r *http.Request) {
	var review reviewv1.AdmissionReview
	if err := json.NewDecoder(r.Body).Decode(&review); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	review.Response = &reviewv1.AdmissionResponse{
		UID: review.Request.UID, Allowed: true, PatchType: new(reviewv1.PatchTypeJSONPatch),
		Patch: []byte(`[{"op":"add","path":"/spec/containers/0","value":{"name":"mesh","image":"mesh","command":["sleep","86400"]}}]`),
	}
	_ = json.NewEncoder(w).Encode(review) // The API server reports a broken response.
}

// injectSidecars registers addSidecar for all pods of the namespace.
func (p *plant) injectSidecars() {
	server := httptest.NewTLSServer(http.HandlerFunc(addSidecar))
	p.t.Cleanup(server.Close)
	p.createAll(&admissionv1.MutatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: "mesh-in-" + p.ns},
		Webhooks: []admissionv1.MutatingWebhook{{
			Name: "mesh.example.com", AdmissionReviewVersions: []string{"v1"}, NamespaceSelector: p.namespaceSelector(),
			SideEffects:  new(admissionv1.SideEffectClassNone),
			ClientConfig: admissionv1.WebhookClientConfig{URL: &server.URL, CABundle: pemOf("CERTIFICATE", server.Certificate().Raw)},
			Rules:        []admissionv1.RuleWithOperations{ruleFor(admissionv1.Create, "pods")},
		}},
	})
	ctx, cancel := context.WithTimeout(p.t.Context(), limit)
	defer cancel()
	must(p.t, cluster.Until(ctx, "pods to get a sidecar", func(ctx context.Context) error {
		pod := p.probePod()
		if err := admin.Create(ctx, pod, client.DryRunAll); err != nil {
			return err
		}
		return expect(len(pod.Spec.Containers) == 2)
	}))
}
