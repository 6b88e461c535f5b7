// Package live reads what admission rules need from the API server.
package live

import (
	"context"
	"fmt"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/internal/kube"
)

// NamespaceLabels returns the labels of a namespace.
type NamespaceLabels func(ctx context.Context, name string) (map[string]string, error)

// LabelsFrom reads the labels from the API server.
func LabelsFrom(client kubernetes.Interface) NamespaceLabels {
	return func(ctx context.Context, name string) (map[string]string, error) {
		namespace, err := client.CoreV1().Namespaces().Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return nil, fmt.Errorf("get namespace %s: %w", name, err)
		}
		return namespace.Labels, nil
	}
}

// Reader is a cel.ClusterReader that reads each target once, however many rules need it.
type Reader struct {
	// Context ends the reads. The rules call without one.
	Context context.Context
	// Deadline ends them too, unless it is zero. Unlike a context, it costs nothing in a request that reads nothing.
	Deadline time.Time
	Objects  kube.Reader
	// Labels is needed only for AdmissionRules.
	Labels NamespaceLabels

	mu    sync.Mutex
	known map[cel.LiveTarget]func() (any, error)
	// inProgress counts the reads. There has been at least one since waitingSince.
	inProgress   int
	waitingSince time.Time
	waited       time.Duration
}

// Read implements cel.ClusterReader.
func (r *Reader) Read(target cel.LiveTarget) (any, error) {
	return r.once(target, func(ctx context.Context) (any, error) { return kube.Read(ctx, r.Objects, target) })
}

// NamespaceLabels implements cel.ClusterReader.
func (r *Reader) NamespaceLabels(name string) (map[string]string, error) {
	found, err := r.once(cel.LiveTarget{Namespace: name}, func(ctx context.Context) (any, error) { return r.Labels(ctx, name) })
	labels, _ := found.(map[string]string)
	return labels, err
}

// Waited returns for how long the reader has waited for the API server. Reads that overlap count once.
func (r *Reader) Waited() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.waited
}

func (r *Reader) once(target cel.LiveTarget, read func(context.Context) (any, error)) (any, error) {
	r.mu.Lock()
	if r.known == nil {
		r.known = map[cel.LiveTarget]func() (any, error){}
	}
	result := r.known[target]
	if result == nil {
		result = sync.OnceValues(func() (any, error) { return r.timed(read) })
		r.known[target] = result
	}
	r.mu.Unlock()
	return result()
}

func (r *Reader) timed(read func(context.Context) (any, error)) (any, error) {
	r.count(1)
	defer r.count(-1)
	if r.Deadline.IsZero() {
		return read(r.Context)
	}
	ctx, cancel := context.WithDeadline(r.Context, r.Deadline)
	defer cancel()
	return read(ctx)
}

func (r *Reader) count(change int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if r.inProgress > 0 {
		r.waited += now.Sub(r.waitingSince)
	}
	r.inProgress, r.waitingSince = r.inProgress+change, now
}
