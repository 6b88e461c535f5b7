package etcd

import (
	"context"
	"slices"
	"strings"

	"github.com/go-logr/logr"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	client "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// Images are what members run.
type Images struct {
	// Agent has quorate-guard in it, the manager's own image.
	Agent string
	// Etcd has etcd in it; {version} stands for the release, such as 3.6.16.
	Etcd string
}

// etcdCycle is one reconcile of one Etcd: what was read, and what is to be said.
type etcdCycle struct {
	*Reconciler
	cycle.Frame[*v1alpha1.Etcd]
	log   logr.Logger
	names names
	runID string

	etcd *v1alpha1.Etcd
	set  *appsv1.StatefulSet
	pods []corev1.Pod
	// claims are the volumes' claims that carry the Etcd's labels.
	claims []corev1.PersistentVolumeClaim

	view    *client.View
	viewErr error
	// acted is set once something irreversible was asked for: what was read before is
	// old then, and nothing else is.
	acted    bool
	failures []failure
	// unmadeWhy is what the StatefulSet's controller says of pods that it cannot make.
	unmadeWhy string
	// releaseHeld is set while the cluster or its logs are not ready for the release that is asked for.
	releaseHeld bool
	// changesHeld is set while a snapshot or an operation keeps size and release as they are.
	changesHeld bool
	// ungrown has the API server's refusal for each claim that cannot grow.
	ungrown map[string]error
	// retentionErr is why a volume whose data is needed could not be retained.
	retentionErr error
	// authorities is what the members are to trust, and is part of their template.
	authorities string
	// operation is the one at work, or nil.
	operation *v1alpha1.EtcdOperation
	// rolling is set while pods of an older template are left.
	rolling bool
	// doing is the description of the last operation.
	doing string
	// waiting is what was left undone for a restore or a snapshot.
	waiting wait
}

func (r *Reconciler) newCycle(etcd *v1alpha1.Etcd) *etcdCycle {
	runID := string(uuid.NewUUID())
	log := r.Log.WithValues("etcd", etcd.Namespace+"/"+etcd.Name, "run", runID)
	frame := cycle.New(etcd, cycle.Options{Client: r.Client, Events: r.Events, Clock: r.Clock, Log: log, Soonest: soonest})
	return &etcdCycle{Reconciler: r, Frame: frame, log: log, etcd: etcd, names: names{etcd}, runID: runID}
}

// failure stands in the way and is told in lastErrors.
type failure struct {
	code v1alpha1.ErrorCode
	text string
}

// fail records what stands in the way.
func (c *etcdCycle) fail(code v1alpha1.ErrorCode, text string) {
	if !slices.Contains(c.failures, failure{code, text}) {
		c.failures = append(c.failures, failure{code, text})
	}
}

func (c *etcdCycle) replicas() int { return int(ptr.Deref(c.etcd.Spec.Replicas, 0)) }

// meta is that of an object of the Etcd, owned by it.
func (c *etcdCycle) meta(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{
		Name: name, Namespace: c.etcd.Namespace, Labels: c.names.labels(),
		OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(c.etcd, v1alpha1.GroupVersion.WithKind("Etcd"))},
	}
}

// recorded is what detection looks at, from what the cycle has read.
func (c *etcdCycle) recorded() guard.Recorded { return recordedOf(c.etcd, c.set, c.leftover()) }

func recordedOf(e *v1alpha1.Etcd, set *appsv1.StatefulSet, leftover bool) guard.Recorded {
	r := guard.Recorded{
		Spec:     int(ptr.Deref(e.Spec.Replicas, 0)),
		Exists:   set != nil,
		Formed:   e.Status.ClusterID != "",
		LastSize: int(ptr.Deref(e.Status.HibernatedReplicas, 0)),
		Leftover: leftover,
		Joining:  joiningOf(e) != nil,
	}
	if set != nil {
		r.StatefulSet = int(ptr.Deref(set.Spec.Replicas, 1))
	}
	if op := e.Status.ScaleOperation; op != nil {
		r.Operation = &guard.Operation{Type: op.Type, From: int(op.From), To: int(op.To)}
	}
	for _, m := range e.Status.BootstrapWithExistingClusterMembers {
		r.Joined = append(r.Joined, m.Name)
	}
	r.Listed = listedOf(e)
	return r
}

// listedOf are the source members that spec lists.
func listedOf(e *v1alpha1.Etcd) []string {
	if e.Spec.Etcd == nil || e.Spec.Etcd.BootstrapWithExistingCluster == nil {
		return nil
	}
	var out []string
	for _, m := range e.Spec.Etcd.BootstrapWithExistingCluster.Members {
		out = append(out, m.Name)
	}
	return out
}

// joiningOf is the source while the join is not complete; nil otherwise.
func joiningOf(e *v1alpha1.Etcd) *v1alpha1.BootstrapWithExistingCluster {
	if e.Spec.Etcd == nil || e.Spec.Etcd.BootstrapWithExistingCluster == nil || isTrue(e, v1alpha1.ConditionBootstrappedWithExistingCluster) {
		return nil
	}
	return e.Spec.Etcd.BootstrapWithExistingCluster
}

func (c *etcdCycle) joining() *v1alpha1.BootstrapWithExistingCluster { return joiningOf(c.etcd) }

// places are all that this Etcd can have.
func (c *etcdCycle) places() []guard.Own {
	return c.names.places(maxOrdinals)
}

// own finds the member of an ordinal in the live list.
func (c *etcdCycle) own(ordinal int) (guard.Member, bool) {
	if c.view == nil {
		return guard.Member{}, false
	}
	found := guard.OwnMembers(c.view.Members, c.places()[ordinal:ordinal+1])
	if len(found) == 0 {
		return guard.Member{}, false
	}
	return found[0], true
}

// beyond are the own members in the live list with ordinals of at least a number.
func (c *etcdCycle) beyond(replicas int) []guard.Member {
	if c.view == nil {
		return nil
	}
	return guard.OwnMembers(c.view.Members, c.places()[min(replicas, maxOrdinals):])
}

// strangers are live members that are none of this Etcd's: it shares the cluster.
func (c *etcdCycle) strangers() []guard.Member {
	if c.view == nil {
		return nil
	}
	own := c.beyond(0)
	return slices.DeleteFunc(slices.Clone(c.view.Members), func(m guard.Member) bool {
		return slices.ContainsFunc(own, func(o guard.Member) bool { return o.ID == m.ID })
	})
}

// podOf finds the pod of an ordinal.
func (c *etcdCycle) podOf(ordinal int) *corev1.Pod {
	for i := range c.pods {
		if c.pods[i].Name == c.names.pod(ordinal) {
			return &c.pods[i]
		}
	}
	return nil
}

// progress is what the live world says of the recorded change.
func (c *etcdCycle) progress() guard.Progress {
	n := c.replicas()
	p := guard.Progress{Seen: c.view != nil, Beyond: len(c.beyond(n)) > 0, Remains: c.remains()}
	if c.view == nil {
		return p
	}
	p.Quorate = guard.CountOf(c.view.Members).Quorate()
	for i := range min(n, c.recorded().StatefulSet) {
		m, ok := c.own(i)
		p.Missing = p.Missing || !ok || m.Learner || !m.Started
	}
	return p
}

func isTrue(e *v1alpha1.Etcd, kind string) bool {
	return meta.IsStatusConditionTrue(e.Status.Conditions, kind)
}

// oneLine is an error's text in one line.
func oneLine(err error) string { return strings.Join(strings.Fields(err.Error()), " ") }

// start says what this reconcile sets out to do. It is written with the first thing
// that is recorded, and not at all by a cycle that finds nothing to do.
func (c *etcdCycle) start(context.Context) error {
	kind := v1alpha1.OperationReconcile
	switch {
	case !c.etcd.DeletionTimestamp.IsZero():
		kind = v1alpha1.OperationDelete
	case c.etcd.Status.ClusterID == "":
		kind = v1alpha1.OperationCreate
	}
	last := c.etcd.Status.LastOperation
	if last == nil {
		last = &v1alpha1.LastOperation{State: v1alpha1.StateProcessing, RunID: c.runID, LastUpdateTime: c.now()}
		c.etcd.Status.LastOperation = last
	}
	last.Type = kind
	return nil
}

// finalizer keeps the Etcd until its members have left safely.
func (c *etcdCycle) finalizer(ctx context.Context) error {
	return c.AddFinalizer(ctx, v1alpha1.FinalizerEtcd)
}
