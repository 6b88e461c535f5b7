package etcd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/test/harness/cluster"
)

// obstacle is something in the Kubernetes cluster that can get in the way of an action.
type obstacle struct {
	name string
	// put sets it up. It returns a word by which the status names it, and what removes it.
	put func(*plant) (word string, remove func())
}

var (
	refusingQuota = &obstacle{"quota", func(p *plant) (string, func()) {
		quota := &corev1.ResourceQuota{
			ObjectMeta: metav1.ObjectMeta{Namespace: p.ns, Name: "late"},
			Spec:       corev1.ResourceQuotaSpec{Hard: corev1.ResourceList{corev1.ResourceLimitsMemory: resource.MustParse("64Gi")}},
		}
		return "quota: late", p.refusePods("must specify limits.memory", quota)
	}}
	// fullQuota has room for a pod only once another one is gone.
	fullQuota = &obstacle{"full quota", func(p *plant) (string, func()) {
		quota := p.quota(int64(len(p.get().Status.Members)))
		return "quota: small", func() { must(p.t, admin.Delete(p.t.Context(), quota)) }
	}}
	refusingPolicy = &obstacle{"policy", func(p *plant) (string, func()) {
		name := metav1.ObjectMeta{Name: "no-pods-in-" + p.ns}
		return name.Name, p.refusePods(name.Name,
			&admissionv1.ValidatingAdmissionPolicyBinding{ObjectMeta: name, Spec: admissionv1.ValidatingAdmissionPolicyBindingSpec{
				PolicyName: name.Name, ValidationActions: []admissionv1.ValidationAction{admissionv1.Deny},
			}},
			&admissionv1.ValidatingAdmissionPolicy{ObjectMeta: name, Spec: admissionv1.ValidatingAdmissionPolicySpec{
				Validations: []admissionv1.Validation{{Expression: "false"}},
				MatchConstraints: &admissionv1.MatchResources{NamespaceSelector: p.namespaceSelector(), ResourceRules: []admissionv1.NamedRuleWithOperations{{
					RuleWithOperations: ruleFor(admissionv1.Create, "pods"),
				}}},
			}})
	}}
	cordonedNode  = &obstacle{"cordon", (*plant).cordonLocalVolume}
	missingSecret = &obstacle{"Secret", func(p *plant) (string, func()) {
		secret := &corev1.Secret{}
		must(p.t, admin.Get(p.t.Context(), client.ObjectKey{Namespace: p.ns, Name: peerSecret}, secret))
		must(p.t, admin.Delete(p.t.Context(), secret))
		return peerSecret, func() { p.secret(peerSecret, secret.Data) }
	}}
	slowWebhook = &obstacle{"slow webhook", (*plant).slowDownWrites}

	// A refusal hides the obstacles before it in this list, so each can be seen to take effect.
	obstacles = []*obstacle{slowWebhook, refusingQuota, fullQuota, refusingPolicy, missingSecret, cordonedNode}
)

const peerSecret = "member-certificate"

func (p *plant) namespaceSelector() *metav1.LabelSelector {
	return &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: p.ns}}
}

func ruleFor(operation admissionv1.OperationType, resources ...string) admissionv1.RuleWithOperations {
	return admissionv1.RuleWithOperations{
		Operations: []admissionv1.OperationType{operation},
		Rule:       admissionv1.Rule{APIGroups: []string{"", "apps"}, APIVersions: []string{"v1"}, Resources: resources},
	}
}

// createAll creates objects, and returns what deletes them.
func (p *plant) createAll(objects ...client.Object) (remove func()) {
	for _, o := range objects {
		must(p.t, admin.Create(p.t.Context(), o))
	}
	remove = sync.OnceFunc(func() {
		for _, o := range objects {
			must(p.t, admin.Delete(context.Background(), o))
		}
	})
	p.t.Cleanup(remove)
	return remove
}

func (p *plant) dryRunPod(ctx context.Context) error {
	return admin.Create(ctx, p.probePod(), client.DryRunAll)
}

func (p *plant) probePod() *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: p.ns, Name: "probe"},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "probe", Image: "probe"}}},
	}
}

// refusePods creates objects, and waits until the API server refuses a pod with these words.
func (p *plant) refusePods(words string, objects ...client.Object) (remove func()) {
	remove = p.createAll(objects...)
	must(p.t, cluster.Until(p.t.Context(), "pods to be refused", func(ctx context.Context) error {
		err := p.dryRunPod(ctx)
		if err != nil && strings.Contains(err.Error(), words) {
			return nil
		}
		return errors.Join(errNotYet, err)
	}))
	return remove
}

// slowDownWrites registers a webhook that fails open and never answers.
func (p *plant) slowDownWrites() (string, func()) {
	listener, err := net.Listen("tcp", "127.0.0.1:0") // Nothing accepts its connections.
	must(p.t, err)
	p.t.Cleanup(func() { _ = listener.Close() })
	const seconds = 6 // That is more than any ordinary call takes, and less than the default of 10.
	remove := p.createAll(&admissionv1.ValidatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: "slow-in-" + p.ns},
		Webhooks: []admissionv1.ValidatingWebhook{{
			Name: "slow.example.com", AdmissionReviewVersions: []string{"v1"}, NamespaceSelector: p.namespaceSelector(),
			FailurePolicy: new(admissionv1.Ignore), SideEffects: new(admissionv1.SideEffectClassNone), TimeoutSeconds: new(int32(seconds)),
			ClientConfig: admissionv1.WebhookClientConfig{URL: new("https://" + listener.Addr().String())},
			Rules:        []admissionv1.RuleWithOperations{ruleFor(admissionv1.Create, "pods", "pods/eviction"), ruleFor(admissionv1.OperationAll, "statefulsets")},
		}},
	})
	must(p.t, cluster.Until(p.t.Context(), "the webhook to be called", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, seconds*time.Second/2)
		defer cancel()
		return expect(errors.Is(p.dryRunPod(ctx), context.DeadlineExceeded))
	}))
	return "", remove
}

// cordons counts the tests that want each node cordoned.
var cordons = struct {
	sync.Mutex
	of map[string]int
}{of: map[string]int{}}

// cordonLocalVolume ties the middle member's volume to its node, and cordons that node. The other
// members can move, so the cordons of parallel tests do not hold them up. They cannot move to that
// node, where the anti-affinity would keep the middle member from coming back after a restore.
func (p *plant) cordonLocalVolume() (word string, remove func()) {
	ctx := p.t.Context()
	middle, pod := int(*p.get().Spec.Replicas)/2, &corev1.Pod{}
	must(p.t, admin.Get(ctx, client.ObjectKey{Namespace: p.ns, Name: p.pod(middle)}, pod))
	node := pod.Spec.NodeName
	for i := range int(*p.get().Spec.Replicas) {
		operator, claim := corev1.NodeSelectorOpNotIn, &corev1.PersistentVolumeClaim{}
		err := admin.Get(ctx, client.ObjectKey{Namespace: p.ns, Name: p.claim(i)}, claim)
		if i == middle {
			operator = corev1.NodeSelectorOpIn
		} else if apierrors.IsNotFound(err) || err == nil && claim.Spec.VolumeName == "" { // The action creates or replaces this volume.
			continue
		}
		must(p.t, err)
		must(p.t, admin.Patch(ctx, &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: claim.Spec.VolumeName}}, client.RawPatch(types.MergePatchType, fmt.Appendf(nil,
			`{"spec":{"nodeAffinity":{"required":{"nodeSelectorTerms":[{"matchExpressions":[{"key":%q,"operator":%q,"values":[%q]}]}]}}}}`, corev1.LabelHostname, operator, node))))
	}
	count := func(change int) {
		cordons.Lock()
		defer cordons.Unlock()
		if cordons.of[node] += change; cordons.of[node] > 0 {
			must(p.t, shared.Nodes.Cordon(context.Background(), node))
		} else {
			must(p.t, shared.Nodes.Uncordon(context.Background(), node))
		}
	}
	count(1)
	remove = sync.OnceFunc(func() { count(-1) })
	p.t.Cleanup(remove)
	return "node " + node + " is cordoned", remove
}
