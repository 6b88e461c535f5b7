package report

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/parallel"
)

// pageSize is the number of objects in one response, as in kubectl.
const pageSize = 500

// Inventory holds the objects of one namespace or of all namespaces. A caller reads only the lists that it needs.
type Inventory struct {
	// Name, if set, restricts the clusters to those with that name.
	Name string
	// Installation is the manager's namespace.
	Installation string

	Etcds          v1alpha1.EtcdList
	EtcdBackups    v1alpha1.EtcdBackupList
	EtcdOperations v1alpha1.EtcdOperationList

	Clusters   v1alpha1.TalosClusterList
	Machines   v1alpha1.TalosMachineList
	Backups    v1alpha1.TalosEtcdBackupList
	Operations v1alpha1.TalosOperationList

	ExternalEtcds v1alpha1.ExternalEtcdList
	External      v1alpha1.ExternalEtcdBackupList
	// denied has the API server's error for each list that the user may not read.
	denied map[client.ObjectList]error
}

func (in *Inventory) clusterLists() []client.ObjectList {
	return []client.ObjectList{&in.Etcds, &in.Clusters, &in.ExternalEtcds, &in.External}
}

// ReadAll fills every list. It returns a Forbidden error if the user may not list any kind of cluster.
func (in *Inventory) ReadAll(ctx context.Context, kube client.Reader, namespace string) error {
	lists := append(in.clusterLists(), &in.EtcdBackups, &in.EtcdOperations, &in.Machines, &in.Backups, &in.Operations)
	if err := in.Read(ctx, kube, namespace, lists...); err != nil {
		return err
	}
	if len(in.deniedKinds(in.clusterLists()...)) == len(in.clusterLists()) {
		return in.denied[&in.Etcds]
	}
	return nil
}

// Read fills the given lists of the inventory in parallel. A list that the user may not read stays empty.
func (in *Inventory) Read(ctx context.Context, kube client.Reader, namespace string, lists ...client.ObjectList) error {
	errs := parallel.Map(lists, func(list client.ObjectList) error {
		options := client.ListOptions{Namespace: namespace, Limit: pageSize}
		// The backup of an ExternalEtcd can have any name.
		if in.Name != "" && list != &in.External && slices.Contains(in.clusterLists(), list) {
			options.FieldSelector = fields.OneTermEqualSelector("metadata.name", in.Name)
		}
		return readPages(ctx, kube, list, options)
	})
	in.denied = map[client.ObjectList]error{}
	external := slices.Index(lists, client.ObjectList(&in.External))
	newerKinds := []client.ObjectList{&in.EtcdBackups, &in.EtcdOperations, &in.ExternalEtcds, &in.External}
	for i, err := range errs {
		switch {
		case apierrors.IsForbidden(err):
			in.denied[lists[i]] = err
		case apierrors.IsNotFound(err) && slices.Contains(newerKinds, lists[i]):
		// An older installation lacks these kinds.
		case apierrors.IsNotFound(err) && external >= 0 && errs[external] == nil:
		// An installation may have no other kind than ExternalEtcdBackup.
		case apierrors.IsNotFound(err):
			return fmt.Errorf("%w. Run quorate doctor to check whether Quorate is installed in this cluster", err)
		case err != nil:
			return err
		}
	}
	return nil
}

func readPages(ctx context.Context, kube client.Reader, list client.ObjectList, options client.ListOptions) error {
	var all []runtime.Object
	for {
		page := reflect.New(reflect.TypeOf(list).Elem()).Interface().(client.ObjectList)
		if err := kube.List(ctx, page, &options); err != nil {
			return err
		}
		items, err := meta.ExtractList(page)
		if err != nil {
			return err
		}
		all = append(all, items...)
		if options.Continue = page.GetContinue(); options.Continue == "" {
			return meta.SetList(list, all)
		}
	}
}

// Unknown returns a message for each list that the user may not read.
func (in *Inventory) Unknown() (out []string) {
	for _, err := range in.denied {
		out = append(out, err.Error()+". The ClusterRole quorate-viewer grants this permission.")
	}
	slices.Sort(out)
	return out
}

// deniedKinds returns the kinds of those lists that the user may not read.
func (in *Inventory) deniedKinds(lists ...client.ObjectList) (kinds []string) {
	for _, list := range lists {
		if in.denied[list] != nil {
			kinds = append(kinds, strings.TrimSuffix(reflect.TypeOf(list).Elem().Name(), "List"))
		}
	}
	return kinds
}

// Summaries returns a summary of each cluster, the most urgent first.
func (in *Inventory) Summaries() (all []*Summary) {
	for i := range in.Etcds.Items {
		all = append(all, SummarizeEtcd(&in.Etcds.Items[i], in))
	}
	isListed := map[client.ObjectKey]bool{}
	for _, e := range in.Etcds.Items {
		isListed[client.ObjectKeyFromObject(&e)] = true
	}
	for _, b := range in.EtcdBackups.Items {
		key := client.ObjectKey{Namespace: b.Namespace, Name: b.Spec.EtcdRef.Name}
		if !isListed[key] && in.denied[&in.Etcds] == nil && cmp.Or(in.Name, key.Name) == key.Name {
			all, isListed[key] = append(all, in.SummarizeAbsent(key)), true
		}
	}
	for _, f := range in.ByCluster() {
		all = append(all, SummarizeTalos(f))
	}
	all = append(all, in.externalSummaries()...)
	slices.SortFunc(all, func(a, b *Summary) int {
		return cmp.Or(compareUrgency(a, b), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Kind, b.Kind))
	})
	return all
}

func (in *Inventory) backupsOf(e *v1alpha1.Etcd) (out []v1alpha1.Backup) {
	for i := range in.EtcdBackups.Items {
		if b := &in.EtcdBackups.Items[i]; b.Spec.EtcdRef.Name == e.Name && b.Namespace == e.Namespace {
			out = append(out, b)
		}
	}
	return out
}

// OperationsOf returns an Etcd's operations, newest first.
func (in *Inventory) OperationsOf(e *v1alpha1.Etcd) (out []*v1alpha1.EtcdOperation) {
	for i := range in.EtcdOperations.Items {
		if op := &in.EtcdOperations.Items[i]; op.Spec.EtcdRef.Name == e.Name && op.Namespace == e.Namespace {
			out = append(out, op)
		}
	}
	slices.SortFunc(out, func(a, b *v1alpha1.EtcdOperation) int { return b.CreationTimestamp.Compare(a.CreationTimestamp.Time) })
	return out
}

// TalosObjects are a TalosCluster and the objects that refer to it.
type TalosObjects struct {
	Cluster    *v1alpha1.TalosCluster
	Machines   []v1alpha1.TalosMachine
	Backups    []v1alpha1.TalosEtcdBackup
	Operations []v1alpha1.TalosOperation
	// backupsDenied is set if the user may not list backups, so some may exist although Backups is empty.
	backupsDenied bool
	deniedKinds   []string
	installation  string
}

// ByCluster returns each TalosCluster with its objects.
func (in *Inventory) ByCluster() []TalosObjects {
	out, byName := make([]TalosObjects, len(in.Clusters.Items)), map[client.ObjectKey]*TalosObjects{}
	for i := range out {
		out[i] = TalosObjects{Cluster: &in.Clusters.Items[i], backupsDenied: in.denied[&in.Backups] != nil, installation: in.Installation}
		out[i].deniedKinds = in.deniedKinds(&in.Machines, &in.Backups, &in.Operations)
		byName[client.ObjectKeyFromObject(out[i].Cluster)] = &out[i]
	}
	for _, m := range in.Machines.Items {
		if f := byName[client.ObjectKey{Namespace: m.Namespace, Name: m.Spec.ClusterRef.Name}]; f != nil {
			f.Machines = append(f.Machines, m)
		}
	}
	for _, b := range in.Backups.Items {
		if f := byName[client.ObjectKey{Namespace: b.Namespace, Name: b.Spec.ClusterRef.Name}]; f != nil {
			f.Backups = append(f.Backups, b)
		}
	}
	for _, o := range in.Operations.Items {
		if f := byName[client.ObjectKey{Namespace: o.Namespace, Name: o.Spec.ClusterRef.Name}]; f != nil {
			f.Operations = append(f.Operations, o)
		}
	}
	return out
}
