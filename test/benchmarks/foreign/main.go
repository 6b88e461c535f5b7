// Command foreign measures what Quorate's admission costs objects that are not its own. It deletes pods, scales a StatefulSet,
// sends a kubelet's heartbeats and labels a Node, at two API servers in turn, one with Quorate and one without. It then deletes and
// evicts pods beside 100 ExternalEtcds.
//
// For pods and StatefulSets, most of the cost is the API server matching each request against the policies and the webhooks. It
// parses a policy's selectors for every request, so the bindings have them. Neither matchPolicy: Exact nor a single match
// condition for the scale webhook changes the ratios.
//
// It prints every latency as JSON, and `make bench` makes ratios of them.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"github.com/quorate/quorate/test/benchmarks/measure"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/disrupt"
	"github.com/quorate/quorate/test/harness/world"
)

const (
	warmUp    = 100
	requests  = 2_000
	namespace = "default"
	objects   = `apiVersion: v1
kind: ServiceAccount
metadata: {name: default, namespace: default}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: web, namespace: default, labels: {app: web}}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: web}]}
`
)

type operation struct {
	name string
	goal float64
	// do returns how long its nth request took.
	do func(ctx context.Context, s *side, n int) (time.Duration, error)
}

var operations = []operation{
	{"delete a foreign pod", 1.1, stopPod(disrupt.DeletePod, namespace, false)},
	{"scale a foreign StatefulSet", 1.03, scale},
	{"renew a Node's Lease", 1.1, renewLease},
	{"patch a Node's status", 1.1, patchNodeStatus},
	{"change a Node's label", 1.1, labelNode},
}

// side is one of the two API servers.
type side struct {
	admin, kubelet kubernetes.Interface
	// lease is the Node's, as the kubelet has last written it.
	lease *coordinationv1.Lease
}

func newSide(ctx context.Context, c *cluster.Cluster) (*side, error) {
	// These API servers have no Node authorizer, so the kubelet gets its rights from the second group.
	kubelet, err := c.AddUser("system:node:"+nodeName, "system:nodes", "system:masters")
	if err != nil {
		return nil, err
	}
	s := &side{admin: c.Client()}
	if s.kubelet, err = kubernetes.NewForConfig(kubelet.Config); err != nil {
		return nil, err
	}
	return s, errors.Join(c.Apply(ctx, objects), s.registerNode(ctx))
}

// result has the latencies of one operation in microseconds: with Quorate, then without.
type result struct {
	Name   string       `json:"name"`
	Goal   float64      `json:"goal"`
	Micros [2][]float64 `json:"micros"`
}

func main() { measure.Main(run) }

func run(ctx context.Context) (err error) {
	with, err := world.Start(ctx, world.Options{Controllers: true})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, with.Stop()) }()
	without, err := cluster.Start(ctx, cluster.Options{Progress: os.Stderr})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, without.Stop()) }()
	var sides [2]*side
	for i, c := range []*cluster.Cluster{with.Cluster, without} {
		if sides[i], err = newSide(ctx, c); err != nil {
			return err
		}
	}
	results, err := measureAll(ctx, sides, operations)
	if err != nil {
		return err
	}
	if err := createExternalEtcds(ctx, with.Cluster, without); err != nil {
		return err
	}
	more, err := measureAll(ctx, sides, besideExternalEtcds)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(append(results, more...))
}

func measureAll(ctx context.Context, sides [2]*side, operations []operation) (results []result, _ error) {
	for _, operation := range operations {
		fmt.Fprintf(os.Stderr, "measuring: %s …\n", operation.name)
		r := result{Name: operation.name, Goal: operation.goal}
		for n := range warmUp + requests {
			for _, i := range rand.Perm(len(sides)) {
				took, err := operation.do(ctx, sides[i], n)
				if err != nil {
					return nil, fmt.Errorf("%s: %w", operation.name, err)
				}
				if n >= warmUp {
					r.Micros[i] = append(r.Micros[i], float64(took.Nanoseconds())/1e3)
				}
			}
		}
		results = append(results, r)
	}
	return results, nil
}

// stopPod creates a pod, and times its deletion or its eviction.
func stopPod(action disrupt.Action, namespace string, ofStatefulSet bool) func(context.Context, *side, int) (time.Duration, error) {
	return func(ctx context.Context, s *side, n int) (time.Duration, error) {
		pod := &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("web-", n), Labels: map[string]string{"app": "web"}},
			Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "web", Image: "web"}}},
		}
		if ofStatefulSet {
			pod.Labels[appsv1.StatefulSetPodNameLabel] = pod.Name
		}
		if _, err := s.admin.CoreV1().Pods(namespace).Create(ctx, pod, metav1.CreateOptions{}); err != nil {
			return 0, err
		}
		answer := disrupt.Send(ctx, s.admin, disrupt.Request{Action: action, Namespace: namespace, Member: pod.Name})
		return answer.Took, answer.Err
	}
}

// scale sends the request that kubectl scale sends.
func scale(ctx context.Context, s *side, n int) (time.Duration, error) {
	request := s.admin.AppsV1().RESTClient().Patch(types.MergePatchType).Namespace(namespace).Resource("statefulsets").Name("web").
		SubResource("scale").Body(fmt.Appendf(nil, `{"spec":{"replicas":%d}}`, 2+n%2))
	began := time.Now()
	err := request.Do(ctx).Error()
	return time.Since(began), err
}
