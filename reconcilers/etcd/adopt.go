package etcd

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/api/v1alpha1"
)

// adopt records the cluster whose volumes a person vouches for, before any member
// starts: those whose disk has that cluster go on with it, the others wait and join, and
// nobody forms a new one. Its creation is recorded by then.
func (c *etcdCycle) adopt(ctx context.Context) error {
	if c.etcd.Spec.Storage.AdoptClusterID == "" || c.etcd.Status.ClusterID != "" {
		return nil
	}
	c.etcd.Status.ClusterID = c.etcd.Spec.Storage.AdoptClusterID
	return c.WriteStatus(ctx)
}

// diskCluster finds whose disk it is in the agent's reason of ErrOtherCluster.
var diskCluster = regexp.MustCompile(`the disk is of cluster 0*([1-9a-f][0-9a-f]*)`)

// kept says whose volumes the members have found where no cluster answers: mostly those
// of a deleted Etcd of the same name, and then there is a way to take them over.
func (c *etcdCycle) kept(context.Context) error {
	if c.view != nil || c.replicas() == 0 {
		return nil
	}
	var found, claims []string
	for i := range c.recorded().StatefulSet {
		pod := c.podOf(i)
		if pod == nil || !is(lastWords(pod), "ErrOtherCluster") {
			continue
		}
		words := diskCluster.FindStringSubmatch(lastWords(pod))
		if words == nil {
			continue
		}
		claims = append(claims, c.names.claim(dataVolume, i))
		if !slices.Contains(found, words[1]) {
			found = append(found, words[1])
		}
	}
	if len(found) == 0 {
		return nil
	}
	own := "this Etcd would form a new one"
	if id := c.etcd.Status.ClusterID; id != "" {
		own = fmt.Sprintf("this Etcd's is %s", id)
	}
	text := fmt.Sprintf(
		"the volumes that the members found belong to cluster %s, and %s; nothing is changed on them. To take them over, delete this Etcd, which keeps its volumes, and create it anew with spec.storage.adoptClusterID: %s. If nobody needs them, delete the PersistentVolumeClaims %s and the pods",
		strings.Join(found, " and "), own, found[0], strings.Join(claims, ", "))
	c.failures = slices.Insert(c.failures, 0, failure{v1alpha1.ErrKeptVolumes, text}) // that nobody answers follows from it
	c.AgainWithin(busy)
	return nil
}
