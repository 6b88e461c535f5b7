package kube

import (
	"fmt"

	coordinationv1 "k8s.io/api/coordination/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// ReservationsSuffix follows an Etcd's name in the name of the Lease that has its reserved disruptions.
const ReservationsSuffix = "-quorate-disruptions"

// NewReservationClient returns the webhook's client for Leases and PodDisruptionBudgets. It needs no discovery,
// so a verdict never waits for that.
func NewReservationClient(config *rest.Config) (client.Client, error) {
	mapper := meta.NewDefaultRESTMapper(nil)
	mapper.Add(coordinationv1.SchemeGroupVersion.WithKind("Lease"), meta.RESTScopeNamespace)
	mapper.Add(policyv1.SchemeGroupVersion.WithKind("PodDisruptionBudget"), meta.RESTScopeNamespace)
	c, err := client.New(unthrottled(config), client.Options{Mapper: mapper})
	if err != nil {
		return nil, fmt.Errorf("create the client for reservations: %w", err)
	}
	return c, nil
}
