package preflight

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/snapshot"
)

// volumeKinds are the objects that can name a directory of a node, with the prefixes under which Talos' API servers keep them. They are
// read from etcd or a snapshot, because the Kubernetes API may be down or belong to another cluster. A workload may have no pod just now.
var volumeKinds = []volumeKind{
	kindOf("PersistentVolume", placesOfVolume),
	kindOf("Deployment", func(d *appsv1.Deployment) []restoring.Place { return hostPaths("Deployment", d, &d.Spec.Template.Spec) }),
	kindOf("StatefulSet", func(s *appsv1.StatefulSet) []restoring.Place {
		return hostPaths("StatefulSet", s, &s.Spec.Template.Spec)
	}),
	kindOf("CronJob", func(c *batchv1.CronJob) []restoring.Place {
		return hostPaths("CronJob", c, &c.Spec.JobTemplate.Spec.Template.Spec)
	}),
	kindOf("Pod", func(p *corev1.Pod) []restoring.Place { return hostPaths("pod", p, &p.Spec) }),
}

type volumeKind struct {
	name, prefix string
	places       func(value []byte) ([]restoring.Place, error)
}

// protobufOf is a pointer to a built-in kind.
type protobufOf[T any] interface {
	*T
	Unmarshal([]byte) error
}

func kindOf[T any, P protobufOf[T]](name string, placesOf func(P) []restoring.Place) volumeKind {
	return volumeKind{name, "/registry/" + strings.ToLower(name) + "s/", func(value []byte) ([]restoring.Place, error) {
		object := P(new(T))
		if err := decode(value, object); err != nil {
			return nil, err
		}
		return placesOf(object), nil
	}}
}

func decode(value []byte, into interface{ Unmarshal([]byte) error }) error {
	message, isProtobuf := bytes.CutPrefix(value, []byte("k8s\x00"))
	if !isProtobuf {
		return json.Unmarshal(value, into)
	}
	var envelope runtime.Unknown
	if err := envelope.Unmarshal(message); err != nil {
		return err
	}
	return into.Unmarshal(envelope.Raw)
}

func placesOfVolume(pv *corev1.PersistentVolume) []restoring.Place {
	owner := "PersistentVolume " + pv.Name
	if claim := pv.Spec.ClaimRef; claim != nil {
		owner = "PVC " + claim.Namespace + "/" + claim.Name
	}
	switch {
	case pv.Spec.Local != nil:
		return []restoring.Place{{Path: pv.Spec.Local.Path, Owner: owner}}
	case pv.Spec.HostPath != nil:
		return []restoring.Place{{Path: pv.Spec.HostPath.Path, Owner: owner}}
	}
	return nil
}

func hostPaths(kind string, o metav1.Object, pod *corev1.PodSpec) (places []restoring.Place) {
	// Some operators have a DaemonSet of their own kind.
	controller := metav1.GetControllerOfNoCopy(o)
	for _, at := range restoring.HostPathsOf(pod, controller != nil && strings.Contains(controller.Kind, "DaemonSet")) {
		places = append(places, restoring.Place{Path: at, Owner: "hostPath of " + kind + " " + o.GetNamespace() + "/" + o.GetName()})
	}
	return places
}

// maxVolumes bounds the memory for a cluster that somebody else controls.
const maxVolumes = 50_000

// localVolumes are the volumes that are directories of a node.
type localVolumes struct {
	places []restoring.Place
	// isListed has the paths of the places, which many pods may share.
	isListed map[string]bool
	// err says why some may be missing, and currentErr why only those of the snapshot are known.
	err, currentErr error
}

func (v *localVolumes) add(kind volumeKind, key string, value []byte) {
	places, err := kind.places(value)
	if err != nil {
		name := strings.TrimPrefix(key, kind.prefix)
		v.err = cmp.Or(v.err, fmt.Errorf("%s %.317s cannot be read, possibly because it is encrypted at rest", kind.name, name))
	}
	for _, place := range places {
		switch {
		case v.isListed[place.Path]:
		case len(v.places) == maxVolumes || len(place.Path)+len(place.Owner) > 1024:
			v.err = cmp.Or(v.err, fmt.Errorf("there are more than %d local volumes, or one has a very long path", maxVolumes))
		default:
			v.places, v.isListed[place.Path] = append(v.places, place), true
		}
	}
}

// readVolumes reads the current volumes, if etcd has a quorum. Without one, only a snapshot or a member's disk has them.
func (f *Facts) readVolumes(ctx context.Context, s Sources) {
	if s.EachValue == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, disksTimeout)
	defer cancel()
	err := errors.New("no etcd member responds")
	if i := slices.IndexFunc(f.Nodes, func(n Node) bool { return n.Etcd.MemberID != 0 }); i >= 0 {
		for _, kind := range volumeKinds {
			add := func(key string, value []byte) { f.volumes.add(kind, key, value) }
			if err = s.EachValue(ctx, f.Nodes[i].Address, kind.prefix, add); err != nil {
				break
			}
		}
	}
	if f.isOffline() { // A broken etcd is the reason for this restore, so the snapshot has to be enough.
		f.volumes.currentErr = err
	} else {
		f.volumes.err = cmp.Or(err, f.volumes.err)
	}
}

// RecordReader reads the keys of a decrypted snapshot. A snapshot.Worker is one.
type RecordReader interface {
	Records(ctx context.Context, path string, q snapshot.Query) iter.Seq2[snapshot.Record, error]
}

// AddVolumesOf also searches the disks for the volumes in an inspected snapshot, if the restore is offline. A live
// restore has read the current ones.
func (f *Facts) AddVolumesOf(ctx context.Context, reader RecordReader, file string) {
	if !f.isOffline() || f.Found == nil {
		return
	}
	known := len(f.volumes.places)
	for _, kind := range volumeKinds {
		for record, err := range reader.Records(ctx, file, snapshot.Query{Prefix: kind.prefix}) {
			if err != nil {
				f.volumes.err = cmp.Or(f.volumes.err, fmt.Errorf("read the snapshot's %ss: %w", kind.name, err))
				break
			}
			f.volumes.add(kind, string(record.Key), record.Value)
		}
	}
	if len(f.volumes.places) > known {
		f.readDisks(ctx, false)
	}
}

// AddCurrentVolumesOf does the same for the copy of a member's disk, which stands in for an etcd that does not respond.
func (f *Facts) AddCurrentVolumesOf(ctx context.Context, reader RecordReader, file string) {
	f.volumes.currentErr = nil
	f.AddVolumesOf(ctx, reader, file)
}
