// Package operate has the actions and messages that the command line and the console share: starting and
// following a restore, listing and releasing the objects that it holds, requesting a backup, and scaling. Every
// action uses the user's own permissions.
package operate

import (
	"errors"
	"fmt"
	"sync"

	"github.com/go-logr/logr"
	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/kube"
)

// RequestTimeout bounds requests for which no shorter deadline is set.
const RequestTimeout = kube.WriteTimeout

// Scheme returns the scheme of Kubernetes' built-in kinds and Quorate's kinds.
var Scheme = sync.OnceValue(func() *runtime.Scheme {
	scheme := runtime.NewScheme()
	utilruntime.Must(errors.Join(clientgoscheme.AddToScheme(scheme), v1alpha1.AddToScheme(scheme)))
	return scheme
})

// NewClient returns a client for the kinds that this package uses. It does not use API discovery, because no API
// server may be available during a restore.
func NewClient(config *rest.Config) (client.Client, error) {
	log.SetLogger(logr.Discard()) // Without a logger, controller-runtime prints a warning after 30 seconds.
	mapper := meta.NewDefaultRESTMapper(nil)
	for scope, kinds := range map[meta.RESTScope][]schema.GroupVersionKind{
		meta.RESTScopeRoot: {
			corev1.SchemeGroupVersion.WithKind("Node"), v1alpha1.GroupVersion.WithKind("AdmissionRule"),
			authenticationv1.SchemeGroupVersion.WithKind("SelfSubjectReview"), authorizationv1.SchemeGroupVersion.WithKind("SelfSubjectAccessReview"),
		},
		meta.RESTScopeNamespace: {
			corev1.SchemeGroupVersion.WithKind("Pod"), corev1.SchemeGroupVersion.WithKind("Event"), corev1.SchemeGroupVersion.WithKind("Service"), corev1.SchemeGroupVersion.WithKind("ConfigMap"),
			corev1.SchemeGroupVersion.WithKind("Secret"), coordinationv1.SchemeGroupVersion.WithKind("Lease"),
			v1alpha1.GroupVersion.WithKind("TalosCluster"), v1alpha1.GroupVersion.WithKind("TalosMachine"),
			v1alpha1.GroupVersion.WithKind("TalosEtcdBackup"), v1alpha1.GroupVersion.WithKind("TalosOperation"), v1alpha1.GroupVersion.WithKind("Etcd"),
			v1alpha1.GroupVersion.WithKind("EtcdBackup"), v1alpha1.GroupVersion.WithKind("EtcdOperation"), v1alpha1.GroupVersion.WithKind("ExternalEtcdBackup"),
			v1alpha1.GroupVersion.WithKind("ExternalEtcd"),
		},
	} {
		for _, kind := range kinds {
			mapper.Add(kind, scope)
		}
	}
	kube, err := client.New(config, client.Options{Scheme: Scheme(), Mapper: mapper})
	if err != nil {
		return nil, fmt.Errorf("create the Kubernetes client: %w", err)
	}
	return kube, nil
}

// IsKindUnavailable reports whether a kind is not installed or the user may not read it. An older installation
// or role does not include EtcdBackups, EtcdOperations, ExternalEtcds and ExternalEtcdBackups.
func IsKindUnavailable(err error) bool {
	return apierrors.IsNotFound(err) || apierrors.IsForbidden(err) || meta.IsNoMatchError(err)
}
