//go:build linux

package realnode

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
)

// Obstacle is something in the Kubernetes cluster that gets in the way of an Etcd's new pods.
type Obstacle struct {
	// Words are how a status names the obstacle. They are empty if it only causes a delay.
	Words string
	// Pod is set if only that pod could not start again.
	Pod string
	// Remove takes the obstacle away. Call it once.
	Remove func(context.Context) error
}

const limitsQuota = `apiVersion: v1
kind: ResourceQuota
metadata: {name: late, namespace: %s}
spec: {hard: {limits.memory: 64Gi}}`

// AddQuota creates a ResourceQuota that refuses the pods without a memory limit.
func (e Etcd) AddQuota(ctx context.Context) (Obstacle, error) {
	o, err := e.applyObstacle(ctx, limitsQuota, "quota: late")
	if err != nil {
		return o, err
	}
	return o, e.awaitRefusal(ctx, "must specify limits.memory")
}

const refusingPolicy = `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: no-pods-in-%[1]s}
spec: {policyName: no-pods-in-%[1]s, validationActions: [Deny]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: no-pods-in-%[1]s}
spec:
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: %[1]s}}
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  validations: [{expression: "false"}]`

// AddPolicy creates a ValidatingAdmissionPolicy that refuses all pods in the Etcd's namespace.
func (e Etcd) AddPolicy(ctx context.Context) (Obstacle, error) {
	o, err := e.applyObstacle(ctx, refusingPolicy, "no-pods-in-"+e.Namespace)
	if err != nil {
		return o, err
	}
	return o, e.awaitRefusal(ctx, o.Words)
}

const slowWebhook = `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: slow-in-%[1]s}
webhooks:
- name: slow.example.com
  clientConfig: {url: "https://ADDRESS"}
  namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: %[1]s}}
  rules:
  - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods, pods/eviction]}
  - {apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [statefulsets]}
  failurePolicy: Ignore
  sideEffects: None
  admissionReviewVersions: [v1]`

// AddSlowWebhook registers a webhook for pods and StatefulSets that never responds, and fails open
// after the default timeout of ten seconds.
func (e Etcd) AddSlowWebhook(ctx context.Context) (Obstacle, error) {
	silent, err := e.Cluster.plane.listen("127.0.0.1:0") // Nothing accepts its connections.
	if err != nil {
		return Obstacle{}, err
	}
	webhook, err := e.applyObstacle(ctx, strings.Replace(slowWebhook, "ADDRESS", silent.Addr().String(), 1), "")
	o := Obstacle{Remove: func(ctx context.Context) error { return errors.Join(webhook.Remove(ctx), silent.Close()) }}
	if err != nil {
		return o, errors.Join(err, silent.Close())
	}
	return o, cluster.Until(ctx, "the API server to call the webhook", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 4*time.Second)
		defer cancel()
		if err := e.dryRunPod(ctx); ctx.Err() == nil {
			return errors.Join(errNotYet, err)
		}
		return nil
	})
}

// CordonLocalVolume ties a member's volume to its node, and cordons the node.
func (e Etcd) CordonLocalVolume(ctx context.Context, member string) (Obstacle, error) {
	c, pod := e.Cluster, &corev1.Pod{}
	volume, err := e.Volume(ctx, member)
	if err := errors.Join(err, c.Client.Get(ctx, client.ObjectKey{Namespace: e.Namespace, Name: member}, pod)); err != nil {
		return Obstacle{}, err
	}
	node := pod.Spec.NodeName
	o := Obstacle{Words: "node " + node + " is cordoned", Pod: member, Remove: func(ctx context.Context) error {
		return errors.Join(c.Run(ctx, "", "uncordon", node), c.Run(ctx, "", "label", "nodes", "--all", volume+tieLabel+"-"))
	}}
	return o, errors.Join(c.TieVolume(ctx, volume, node), c.Run(ctx, "", "cordon", node))
}

// PeerSecret is the name of the Secret that CreatePeerSecret creates.
const PeerSecret = "peer-certificate"

// CreatePeerSecret creates a certificate for spec.etcd.peerTLS.secretRef.
func (e Etcd) CreatePeerSecret(ctx context.Context) error {
	authority, err := NewAuthority(e.Name)
	if err != nil {
		return err
	}
	peers := "*." + e.Name + "-peer." + e.Namespace + ".svc"
	pair, err := authority.Issue(Subject{Name: e.Name, DNS: []string{peers, peers + ".cluster.local"}})
	if err != nil {
		return err
	}
	return e.Cluster.Client.Create(ctx, e.peerSecret(map[string][]byte{
		corev1.TLSCertKey: pair.Certificate, corev1.TLSPrivateKeyKey: pair.Key, corev1.ServiceAccountRootCAKey: authority.PEM,
	}))
}

func (e Etcd) peerSecret(data map[string][]byte) *corev1.Secret {
	return &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: e.Namespace, Name: PeerSecret}, Type: corev1.SecretTypeTLS, Data: data}
}

// DeletePeerSecret deletes the Secret of CreatePeerSecret. The pods that run keep their copies.
func (e Etcd) DeletePeerSecret(ctx context.Context) (Obstacle, error) {
	c, secret := e.Cluster.Client, e.peerSecret(nil)
	if err := c.Get(ctx, client.ObjectKeyFromObject(secret), secret); err != nil {
		return Obstacle{}, err
	}
	return Obstacle{Words: PeerSecret, Remove: func(ctx context.Context) error { return c.Create(ctx, e.peerSecret(secret.Data)) }}, c.Delete(ctx, secret)
}

// applyObstacle applies manifests that take the Etcd's namespace as their format argument.
func (e Etcd) applyObstacle(ctx context.Context, format, words string) (Obstacle, error) {
	manifests := fmt.Sprintf(format, e.Namespace)
	remove := func(ctx context.Context) error { return e.Cluster.Run(ctx, manifests, "delete", "-f", "-") }
	return Obstacle{Words: words, Remove: remove}, e.Cluster.Apply(ctx, manifests)
}

func (e Etcd) dryRunPod(ctx context.Context) error {
	return e.Cluster.Client.Create(ctx, &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: e.Namespace, Name: "probe"},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "probe", Image: pauseImage}}},
	}, client.DryRunAll)
}

func (e Etcd) awaitRefusal(ctx context.Context, words string) error {
	return cluster.Until(ctx, "the API server to refuse pods", func(ctx context.Context) error {
		if err := e.dryRunPod(ctx); err == nil || !strings.Contains(err.Error(), words) {
			return errors.Join(errNotYet, err)
		}
		return nil
	})
}

// Mentions returns an error unless the status of the Etcd, or of an EtcdOperation in its namespace, has these words.
func (e Etcd) Mentions(ctx context.Context, words string) error {
	got, err := e.Get(ctx)
	operations := &v1alpha1.EtcdOperationList{}
	if err := errors.Join(err, e.Cluster.Client.List(ctx, operations, client.InNamespace(e.Namespace))); err != nil {
		return err
	}
	text := Describe(got)
	if last := got.Status.LastOperation; last != nil {
		text += "; " + last.Description
	}
	for _, o := range operations.Items {
		text += fmt.Sprintf("; %s is %s: %s", o.Name, o.Status.Phase, o.Status.Message)
	}
	if !strings.Contains(text, words) {
		return fmt.Errorf("%w: %q is not in: %s", errNotYet, words, text)
	}
	return nil
}
