// Package v1alpha1 contains Quorate's API: etcd clusters that run as a StatefulSet
// (Etcd, EtcdBackup, EtcdOperation), and the etcd of Talos Linux control planes
// (TalosCluster, TalosMachine, TalosEtcdBackup, TalosOperation). An ExternalEtcd protects
// any other etcd, and an ExternalEtcdBackup backs it up. An AdmissionRule adds a rule of your own to those kinds.
//
// The comments on kinds and fields are also shown by `kubectl explain`.
// Validation that compares fields, or the old and new versions of an object, is
// defined by the admission rules and generated into the CRDs.
//
// +kubebuilder:object:generate=true
// +groupName=quorate.dev
// +versionName=v1alpha1
package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// Group is the API group of every kind here.
const Group = "quorate.dev"

// GroupVersion is this package's group and version.
var GroupVersion = schema.GroupVersion{Group: Group, Version: "v1alpha1"}

// Plural resource names, as they appear in paths, rules and RBAC.
const (
	ResourceEtcds               = "etcds"
	ResourceEtcdBackups         = "etcdbackups"
	ResourceEtcdOperations      = "etcdoperations"
	ResourceTalosClusters       = "talosclusters"
	ResourceTalosMachines       = "talosmachines"
	ResourceTalosEtcdBackups    = "talosetcdbackups"
	ResourceTalosOperations     = "talosoperations"
	ResourceExternalEtcds       = "externaletcds"
	ResourceExternalEtcdBackups = "externaletcdbackups"
	ResourceAdmissionRules      = "admissionrules"
)

var schemeBuilder = runtime.NewSchemeBuilder(addKnownTypes)

// AddToScheme adds the kinds and their lists to a scheme.
var AddToScheme = schemeBuilder.AddToScheme

func addKnownTypes(s *runtime.Scheme) error {
	s.AddKnownTypes(GroupVersion,
		&Etcd{}, &EtcdList{},
		&EtcdBackup{}, &EtcdBackupList{},
		&EtcdOperation{}, &EtcdOperationList{},
		&TalosCluster{}, &TalosClusterList{},
		&TalosMachine{}, &TalosMachineList{},
		&TalosEtcdBackup{}, &TalosEtcdBackupList{},
		&TalosOperation{}, &TalosOperationList{},
		&ExternalEtcd{}, &ExternalEtcdList{},
		&ExternalEtcdBackup{}, &ExternalEtcdBackupList{},
		&AdmissionRule{}, &AdmissionRuleList{},
	)
	metav1.AddToGroupVersion(s, GroupVersion)
	return nil
}
