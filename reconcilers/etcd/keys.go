package etcd

import (
	"cmp"
	"context"
	"errors"

	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/feature/keyrestore"
)

// setupKeyRestores lets the manager run the EtcdOperations of kind restore-keys.
func (r *Reconciler) setupKeyRestores(m ctrl.Manager) error {
	restoresKeys := predicate.NewPredicateFuncs(func(o client.Object) bool {
		return o.(*v1alpha1.EtcdOperation).Spec.Kind == v1alpha1.OperationRestoreKeys
	})
	changes := predicate.Or(cycle.Edited(), cycle.SetBack())
	b := ctrl.NewControllerManagedBy(m).Named("keyrestore").For(&v1alpha1.EtcdOperation{}, builder.WithPredicates(restoresKeys, changes))
	return keyrestore.Workers.Complete(b, &keyrestore.Reconciler{
		Client: r.Client, Cache: r.cache(), Live: r.Live, Clock: r.Clock, Operations: r.newOperations(), Metrics: r.collectors(), Interlock: r.Gate,
		Options: r.voterOptions, OpenStore: r.Store, Worker: cmp.Or(r.Worker, &snapshot.Worker{}),
	}, "key restores")
}

// voterOptions returns the options of a connection to an Etcd's own healthy voters.
func (r *Reconciler) voterOptions(ctx context.Context, e *v1alpha1.Etcd) (etcdclient.Options, error) {
	s, err := r.observeForConnection(ctx, e)
	if err != nil {
		return etcdclient.Options{}, err
	}
	var urls []string
	for _, m := range guard.MembersWithoutForeign(e) {
		if ordinal, own := s.Names.Ordinal(m.Name); own && m.Healthy && m.Role == v1alpha1.RoleVoter && s.Pod(ordinal) != nil {
			urls = append(urls, s.ClientURL(ordinal))
		}
	}
	if len(urls) == 0 {
		return etcdclient.Options{}, errors.New("the Etcd has no healthy voter")
	}
	o, err := r.newRemote(s, nil).Options(ctx, urls...)
	o.ClusterVersion = false
	return o, err
}
