// Package disrupt sends deletions and evictions for an Etcd's members, alone or at the same moment.
package disrupt

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
)

// Action is a way to disrupt a member.
type Action string

// The values are for logs.
const (
	DeletePod Action = "delete pod"
	DeletePVC Action = "delete pvc"
	Evict     Action = "evict"
)

// Request disrupts one member.
type Request struct {
	Action    Action
	Namespace string
	// Member is the name of the member's pod, also for DeletePVC.
	Member string
}

// Object returns the name of the pod or the PVC.
func (r Request) Object() string {
	if r.Action == DeletePVC {
		return "data-" + r.Member
	}
	return r.Member
}

func (r Request) String() string { return string(r.Action) + " " + r.Object() }

// Answer is the API server's first answer to a request.
type Answer struct {
	Request Request
	// Err is nil if the request was admitted.
	Err  error
	Took time.Duration
}

// IsRefused reports whether member-needed or the PDB refused the request. A failure, such as the webhook's timeout, is no refusal.
func (a Answer) IsRefused() bool {
	if a.Request.Action == Evict {
		return apierrors.IsTooManyRequests(a.Err)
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
	core := c.CoreV1().RESTClient()
	call := core.Delete().Resource("pods")
	switch r.Action {
	case DeletePVC:
		call = core.Delete().Resource("persistentvolumeclaims")
	case Evict:
		call = core.Post().Resource("pods").SubResource("eviction").Body(&policyv1.Eviction{ObjectMeta: metav1.ObjectMeta{Name: r.Member}})
	}
	began := time.Now()
	err := call.Namespace(r.Namespace).Name(r.Object()).Throttle(nil).MaxRetries(0).Do(ctx).Error()
	return Answer{Request: r, Err: err, Took: time.Since(began)}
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
