// Package disrupt sends deletions, evictions and taints for an Etcd's members and their Nodes, alone or at the same moment.
package disrupt

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
)

// Action is a way to disrupt a member.
type Action string

// The values are for logs.
const (
	DeletePod  Action = "delete pod"
	DeletePVC  Action = "delete pvc"
	Evict      Action = "evict"
	DeleteNode Action = "delete node"
	// TaintNode replaces all taints of a Node with one NoExecute taint.
	TaintNode Action = "taint node"
)

// Request disrupts one member, or all members on a Node.
type Request struct {
	Action    Action
	Namespace string
	// Member is the name of the member's pod, also for DeletePVC.
	Member string
	// Node takes the place of Namespace and Member for DeleteNode and TaintNode, which also needs the key of the Taint.
	Node, Taint string
	DryRun      bool
}

// Object returns the name of the pod, the PVC or the Node.
func (r Request) Object() string {
	if r.Action == DeletePVC {
		return "data-" + r.Member
	}
	return cmp.Or(r.Node, r.Member)
}

func (r Request) String() string {
	return strings.TrimSpace(fmt.Sprint(r.Action, " ", r.Object(), " ", r.Taint))
}

// Answer is the API server's first answer to a request.
type Answer struct {
	Request Request
	// Err is nil if the request was admitted.
	Err  error
	Took time.Duration
}

// IsRefused reports whether member-needed, node-needed or the PDB refused the request. A failure, such as a timeout, is no refusal.
func (a Answer) IsRefused() bool {
	switch a.Request.Action {
	case Evict:
		return apierrors.IsTooManyRequests(a.Err)
	case DeleteNode, TaintNode:
		return a.Err != nil && strings.Contains(a.Err.Error(), "(node-needed)")
	}
	return a.Err != nil && strings.Contains(a.Err.Error(), "(member-needed)")
}

func (a Answer) String() string {
	switch {
	case a.Err == nil:
		return fmt.Sprintf("%s: admitted", a.Request)
	case a.IsRefused():
		return fmt.Sprintf("%s: refused", a.Request)
	}
	return fmt.Sprintf("%s: %v", a.Request, a.Err)
}

// Send makes one attempt, without the client's rate limit. client-go would otherwise repeat an eviction that gets Retry-After.
func Send(ctx context.Context, c kubernetes.Interface, r Request) Answer {
	call := r.call(c.CoreV1().RESTClient()).NamespaceIfScoped(r.Namespace, r.Node == "").Name(r.Object())
	if r.DryRun {
		call = call.Param("dryRun", metav1.DryRunAll)
	}
	began := time.Now()
	err := call.Throttle(nil).MaxRetries(0).Do(ctx).Error()
	return Answer{Request: r, Err: err, Took: time.Since(began)}
}

func (r Request) call(core rest.Interface) *rest.Request {
	switch r.Action {
	case DeletePVC:
		return core.Delete().Resource("persistentvolumeclaims")
	case Evict:
		return core.Post().Resource("pods").SubResource("eviction").Body(&policyv1.Eviction{ObjectMeta: metav1.ObjectMeta{Name: r.Member}})
	case DeleteNode:
		return core.Delete().Resource("nodes")
	case TaintNode:
		patch := fmt.Appendf(nil, `{"spec":{"taints":[{"key":%q,"effect":%q}]}}`, r.Taint, corev1.TaintEffectNoExecute)
		return core.Patch(types.MergePatchType).Resource("nodes").Body(patch)
	}
	return core.Delete().Resource("pods")
}

// SendTogether releases all requests from one barrier, and returns the answers in the order of the requests.
func SendTogether(ctx context.Context, c kubernetes.Interface, requests []Request) []Answer {
	answers := make([]Answer, len(requests))
	var barrier, done sync.WaitGroup
	barrier.Add(len(requests))
	for i, r := range requests {
		done.Go(func() {
			barrier.Done()
			barrier.Wait()
			answers[i] = Send(ctx, c, r)
		})
	}
	done.Wait()
	return answers
}
