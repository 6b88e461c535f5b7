package etcd

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/testing/statusscreen"
	"github.com/quorate/quorate/test/harness/cluster"
)

// breakage is something that goes wrong with an Etcd in ordinary use.
type breakage struct {
	name string
	// cause creates the Etcd and breaks it. It returns what a person does about it, unless the status has a command for that.
	cause func(*plant) (cure func())
	// words must all be in the status within a minute.
	words []string
	// command is the beginning of the command in the status that cures the breakage.
	command string
	// losesData allows the status to advise a recovery or a restore.
	losesData bool
}

var breakages = []breakage{
	{name: "etcd keeps running out of memory", cause: func(p *plant) func() {
		p.start(3, func(e *v1alpha1.Etcd) {
			e.Spec.Pod = &v1alpha1.PodSettings{Resources: &v1alpha1.PodResources{Limits: &v1alpha1.ComputeResources{Memory: new(resource.MustParse("512Mi"))}}}
		})
		p.needMemory("etcd", "600Mi")
		return nil
	}, words: []string{"No quorum", "container etcd ran out of memory (OOMKilled)", "spec.pod.resources.limits.memory, which is 512Mi", "snapshot-count"}, command: "kubectl patch"},

	{name: "the agent keeps running out of memory", cause: func(p *plant) func() {
		p.start(1)
		p.needMemory("guard", "300Mi")
		return nil
	}, words: []string{"container guard ran out of memory (OOMKilled)", "spec.pod.agentResources.limits.memory, which is 256Mi"}, command: "kubectl patch"},

	{name: "etcd runs out of memory once", cause: func(p *plant) func() {
		p.start(1)
		var killed atomic.Bool
		shared.Nodes.ExhaustMemory(p.ns, func(_ *corev1.Pod, c corev1.Container) bool { return c.Name == "etcd" && !killed.Swap(true) })
		return func() { p.told("MemberDisrupted: main-0 at ") }
	}, words: []string{"Ready=True", "MemberDisrupted=True OutOfMemory", "no memory limit",
		"spec.pod.resources.requests.memory, which is 256Mi"}},

	{name: "evicted", cause: func(p *plant) func() {
		return p.displace("Evicted", "The node was low on resource: memory. ")
	}, words: []string{"MemberDisrupted=True Evicted", "evicted by its kubelet: The node was low on resource: memory.",
		"requests.memory, which is 256Mi"}},

	{name: "preempted", cause: func(p *plant) func() {
		return p.displace("Preempted", "Preempted by pod 1234 on node node-1")
	}, words: []string{"MemberDisrupted=True Preempted", "on node node-1", "spec.pod.priorityClassName, which is quorate-etcd"}},

	{name: "a volume cannot be mounted", cause: func(p *plant) func() {
		p.start(1)
		shared.Nodes.FailMount(p.ns, p.pod(0), "the driver is not registered")
		p.deletePod(0)
		return func() { shared.Nodes.FailMount(p.ns, p.pod(0), "") }
	}, words: []string{"main-0: a volume cannot be mounted", "the driver is not registered", "Do not delete the PVC"}},

	{name: "a TLS Secret does not exist", cause: func(p *plant) func() {
		ca := newAuthority(p.t)
		p.tls = ca.client(p)
		p.secret("client", ca.pair(p))
		p.secret("peer", ca.pair(p))
		p.create(1, overTLS)
		return func() { p.secret("server", ca.pair(p)) }
	}, words: []string{"ERR_READ_TLS", "clientTLS.serverSecretRef", `"server" not found`}},

	{name: "the StorageClass does not exist", cause: func(p *plant) func() {
		p.create(1, func(e *v1alpha1.Etcd) { e.Spec.Storage.Class = new("late") })
		return func() {
			p.createAll(&storagev1.StorageClass{ObjectMeta: metav1.ObjectMeta{Name: "late"}, Provisioner: "kubernetes.io/host-path"})
		}
	}, words: []string{`"late" not found`, "spec.storage.class, which is late"}},

	{name: "the source's peer URL cannot be reached", cause: func(p *plant) func() {
		source := newPlant(p.t, 1, open)
		source.change(`{"paused":true}`)
		advertise := func(url string) {
			source.answered(func(ctx context.Context) error {
				_, err := source.client().MemberUpdate(ctx, source.leader().ID, []string{url})
				return err
			})
		}
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		must(p.t, err)
		must(p.t, listener.Close())
		advertise("http://" + listener.Addr().String())
		p.name = "moved"
		p.create(1, sourced(source, 0), open)
		return func() {
			advertise(source.peer(0))
			source.change(`{"paused":false}`)
		}
	}, words: []string{"moved-0 is not a member: the agent is waiting: this pod cannot reach the peer URL of member main-0: http://127.0.0.1:", "etcdctl member update"}},

	{name: "the image does not exist", cause: func(p *plant) func() {
		p.create(1, func(e *v1alpha1.Etcd) { e.Spec.Etcd.Image = "registry.example.com/etcd:typo" })
		return func() { p.change(`{"etcd":{"image":null}}`) }
	}, words: []string{"cannot pull image registry.example.com/etcd:typo", "Check spec.etcd.image"}},

	{name: "no node has room", cause: func(p *plant) func() {
		p.start(1)
		key := types.NamespacedName{Namespace: p.ns, Name: p.pod(0)}
		setHomeless(key, "0/9 nodes are available: 9 Insufficient memory.")
		p.deletePod(0)
		return func() { setHomeless(key, "") }
	}, words: []string{"pod cannot be scheduled", "Insufficient memory", "add nodes"}},

	{name: "a ResourceQuota is used up", cause: func(p *plant) func() {
		quota := p.quota(0)
		p.create(1)
		return func() { must(p.t, admin.Delete(p.t.Context(), quota)) }
	}, words: []string{"pod does not exist", "exceeded quota: small"}},

	{name: "the Service's name is taken", cause: func(p *plant) func() {
		remove := p.createAll(&corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: p.ns, Name: p.name}, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}}})
		p.create(1)
		return remove
	}, words: []string{"ERR_FOREIGN_RESOURCE", "Service", "rename the Etcd or delete the object"}},

	{name: "etcd hangs", cause: func(p *plant) func() {
		p.start(3)
		p.lead(0)
		must(p.t, shared.Nodes.Halt(p.ns, p.pod(2), "etcd"))
		return func() { must(p.t, shared.Nodes.Resume(p.ns, p.pod(2), "etcd")) }
	}, words: []string{"main-2 is unhealthy", "Quorate will restart pod main-2"}},

	{name: "the only PVC is deleted", cause: func(p *plant) func() {
		p.start(1)
		p.deleteClaim(0)
		return nil
	}, words: []string{"ERR_VOLUME_TERMINATING", "data-main-0", "Do not delete those pods"}, command: "kubectl scale"},

	{name: "two of three volumes are lost", cause: func(p *plant) func() {
		p.start(3)
		p.destroy(1, 2)
		return nil
	}, words: []string{"The data of main-1, main-2 is lost", "--recover-quorum"}, command: "quorate restore", losesData: true},
}

func TestStatusNamesTheCause(t *testing.T) {
	t.Parallel()
	for _, b := range breakages {
		t.Run(b.name, func(t *testing.T) {
			t.Parallel()
			p := &plant{t: t, ns: newNamespace(t), name: "main"}
			p.grantViewer(p.ns)
			cure := b.cause(p)
			brokenAt, status, output := time.Now(), "", ""
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			must(t, cluster.UntilStable(ctx, "the diagnosis", func(ctx context.Context) (err error) {
				if status = describe(p.get()); !b.losesData && advisesRecovery.MatchString(status) {
					t.Fatalf("no data is lost, but the status advises a recovery or a restore: %s", status)
				}
				if i := slices.IndexFunc(b.words, func(w string) bool { return !strings.Contains(status, w) }); i >= 0 {
					return fmt.Errorf("%w: the status lacks %q: %s", errNotYet, b.words[i], status)
				}
				if output, err = p.statusScreen(ctx); err != nil {
					return fmt.Errorf("run quorate status: %w: %s", err, output)
				}
				if describe(p.get()) != status {
					return fmt.Errorf("%w: the status has changed while quorate status ran", errNotYet)
				}
				return nil
			}))
			t.Logf("after %.0f s: %s", time.Since(brokenAt).Seconds(), status)
			// quorate status has titles instead of the conditions' types and reasons.
			words := slices.DeleteFunc(slices.Clone(b.words), func(w string) bool { return strings.Contains(w, "=True") })
			command := statusscreen.Check(t, output, cmp.Or(b.command, "kubectl "), words...)
			if b.command == "" {
				cure()
			} else {
				p.runPrinted(command, b.command)
			}
			p.wait(cluster.UntilStable, "the cure", func(e *v1alpha1.Etcd) error {
				if meta.IsStatusConditionTrue(e.Status.Conditions, "VotersAtRisk") {
					return errNotYet
				}
				return sharedAt(e, int(*e.Spec.Replicas))
			})
			if len(p.written) > 0 {
				p.kept()
			}
		})
	}
}

// This is no row of breakages, because the manager waits for two minutes before it notices a cure.
func TestOversizedEtcdIsReportedAndDeleted(t *testing.T) {
	t.Parallel()
	p, labels := newPlant(t, 1), map[string]string{}
	for i := range 20_000 {
		labels[fmt.Sprintf("l%05d", i)] = strings.Repeat("x", 45)
	}
	// The API server would be slow to compute the managed fields of so many labels for each write.
	patch, err := json.Marshal(map[string]any{"metadata": map[string]any{"labels": labels, "managedFields": []struct{}{{}}}})
	must(t, err)
	e := p.get()
	must(t, admin.Patch(t.Context(), e, client.RawPatch(types.MergePatchType, patch)))
	await := func(what string, isDone func(readErr error) bool) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		must(t, cluster.UntilStable(ctx, what, func(ctx context.Context) error {
			if !isDone(admin.Get(ctx, p.key(), e)) {
				return fmt.Errorf("%w: %s", errNotYet, describe(e))
			}
			return nil
		}))
	}
	await("the diagnosis", func(error) bool { return strings.Contains(describe(e), "ERR_TOO_LARGE") })
	must(t, deleteAnyway(t.Context(), e))
	await("the deletion", apierrors.IsNotFound)
}

var advisesRecovery = regexp.MustCompile(`quorate restore|recover the quorum|restore a backup|restoreFrom`)

// runPrinted runs the first command in a status that has this beginning.
func (p *plant) runPrinted(status, beginning string) {
	p.t.Helper()
	line := regexp.MustCompile(beginning + `[^)\n]*`).FindString(status)
	if line == "" {
		p.t.Fatalf("the status has no command %s: %s", beginning, status)
	}
	program, rest, _ := strings.Cut(line, " ")
	if program == "quorate" {
		p.quorate(rest, 0)
		return
	}
	result, err := shared.Cluster.Kubectl(p.t.Context(), shared.Admin().Kubeconfig, strings.Fields(strings.ReplaceAll(rest, "'", ""))...)
	if err != nil || result.Code != 0 {
		p.t.Fatalf("%s: %v %s", line, err, result.Stderr)
	}
}

// start creates a healthy Etcd with some keys.
func (p *plant) start(replicas int, change ...func(*v1alpha1.Etcd)) {
	p.t.Helper()
	p.create(replicas, change...)
	p.settled(replicas)
	p.put("before")
}

// needMemory has a container killed wherever its limit is lower than an amount.
func (p *plant) needMemory(container, amount string) {
	shared.Nodes.ExhaustMemory(p.ns, func(_ *corev1.Pod, c corev1.Container) bool {
		return c.Name == container && c.Resources.Limits.Memory().Cmp(resource.MustParse(amount)) < 0
	})
}

// displace leaves only an event of why the pod of a new Etcd was deleted, as when the manager is busy at that moment.
func (p *plant) displace(reason, note string) (cure func()) {
	p.start(1)
	must(p.t, shared.Nodes.Warn(p.t.Context(), p.getPod(0), reason, note))
	p.deletePod(0)
	return func() { p.told("MemberDisrupted: main-0 at ") }
}

func (p *plant) getPod(ordinal int) *corev1.Pod {
	pod := &corev1.Pod{}
	must(p.t, admin.Get(p.t.Context(), client.ObjectKey{Namespace: p.ns, Name: p.pod(ordinal)}, pod))
	return pod
}
