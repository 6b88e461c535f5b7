// Package fakeapi builds fake Kubernetes clients for tests that write many times.
package fakeapi

import (
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	clienttesting "k8s.io/client-go/testing"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
)

// NewBuilder returns the builder of a client without managed fields. To track those, the default client builds a REST
// mapper of the whole scheme for every write. Apply only merges into an existing object, so a test must intercept it.
func NewBuilder(scheme *runtime.Scheme) *fake.ClientBuilder {
	tracker := clienttesting.NewObjectTracker(scheme, serializer.NewCodecFactory(scheme).UniversalDecoder())
	return fake.NewClientBuilder().WithScheme(scheme).WithObjectTracker(tracker)
}
