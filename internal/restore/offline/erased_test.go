package offline

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/running"
	"github.com/quorate/quorate/internal/snapshot"
)

const lastNode = "192.0.2.13"

// diskNodes gives the last node files, mounts and an etcd image.
type diskNodes struct {
	*nodes
	files []string
	image string
	// err is that of each path with the prefix broken.
	err    error
	broken string
}

func (d *diskNodes) Node(address string) (restore.NodeClient, error) {
	if address != lastNode {
		return d.nodes.Node(address)
	}
	return diskNode{nodeAt{d.nodes, address}, d}, nil
}

type diskNode struct {
	nodeAt
	disk *diskNodes
}

func (n diskNode) EtcdImage(context.Context) (string, error) { return n.disk.image, nil }

func (diskNode) Mounts(context.Context) (map[string]string, error) {
	return map[string]string{"/": "/dev/loop0", "/var": "/dev/vda6", "/opt": "overlay", "/var/mnt/own": "/dev/vdb1"}, nil
}

func (n diskNode) Entries(_ context.Context, dir string, _ int) (names []string, _ error) {
	if n.disk.err != nil && strings.HasPrefix(dir, n.disk.broken) {
		return nil, n.disk.err
	}
	for _, file := range n.disk.files {
		if file == dir {
			return []string{"."}, nil
		}
		if rest, ok := strings.CutPrefix(file, dir+"/"); ok && rest != "" {
			name, _, _ := strings.Cut(rest, "/")
			names = append(names, name)
		}
	}
	return slices.Compact(names), nil
}

// editedWorker adds an etcd version, a PersistentVolume and a pod to each snapshot.
type editedWorker struct {
	snapshot.Worker
	volume []byte
}

func (w *editedWorker) Inspect(ctx context.Context, path string) (snapshot.Inspection, error) {
	found, err := w.Worker.Inspect(ctx, path)
	found.ClusterVersion = "3.7.0"
	return found, err
}

const podWithHostPath = `{"metadata": {"namespace": "shop", "name": "cache"}, "spec": {
	"volumes": [{"name": "data", "hostPath": {"path": "/var/lib/cache"}}], "containers": [{"volumeMounts": [{"name": "data"}]}]}}`

func (w *editedWorker) Records(_ context.Context, _ string, q snapshot.Query) iter.Seq2[snapshot.Record, error] {
	return func(yield func(snapshot.Record, error) bool) {
		for key, value := range map[string][]byte{
			"/registry/persistentvolumes/db": w.volume, "/registry/pods/shop/cache": []byte(podWithHostPath),
		} {
			if strings.HasPrefix(key, q.Prefix) && !yield(snapshot.Record{Key: []byte(key), Value: value}, nil) {
				return
			}
		}
	}
}

func worldWithDisk(t *testing.T, files ...string) (*Recovery, *diskNodes) {
	r, n := world(t)
	pv := corev1.PersistentVolume{Spec: corev1.PersistentVolumeSpec{ClaimRef: &corev1.ObjectReference{Namespace: "shop", Name: "db"}}}
	pv.Spec.Local = &corev1.LocalVolumeSource{Path: "/var/volumes/db"}
	raw, err := pv.Marshal()
	must(t, err)
	envelope, err := (&runtime.Unknown{Raw: raw}).Marshal()
	must(t, err)
	d := &diskNodes{nodes: n, files: files, image: "registry.k8s.io/etcd:v3.7.1"}
	r.Nodes, r.Worker = d, &editedWorker{volume: append([]byte("k8s\x00"), envelope...)}
	return r, d
}

func TestApplicationDataBlocksUntilItsLossIsAccepted(t *testing.T) {
	for file, want := range map[string]string{
		"/var/lib/longhorn/replicas/pvc-1/volume.img": "/var/lib/longhorn/replicas (Longhorn replicas)",
		"/var/lib/rook/mon-a/data":                    "/var/lib/rook (Rook monitors)",
		"/opt/local-path-provisioner/pvc-1/f":         "/opt/local-path-provisioner (local-path volumes)",
		"/var/mnt/directory/f":                        "/var/mnt/directory (a directory that is not on its own partition)",
		"/var/volumes/db/f":                           "/var/volumes/db (PVC shop/db)",
		"/var/lib/cache/f":                            "/var/lib/cache (hostPath of pod shop/cache)",
	} {
		r, _ := worldWithDisk(t, file)
		want = "On node-" + lastNode + ": " + want + "."
		if _, err := r.Prepare(t.Context()); !errors.Is(err, ErrBlocked) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v", file, err)
		}
		r.AllowApplicationDataLoss = true
		plan, err := r.Prepare(t.Context())
		must(t, err)
		var text bytes.Buffer
		must(t, plan.WriteText(&text))
		if !strings.Contains(text.String(), want) || len(plan.ApplicationData) != 1 {
			t.Errorf("%s: the plan has %v:\n%s", file, plan.ApplicationData, &text)
		}
	}
}

func TestOtherFilesAreNoApplicationData(t *testing.T) {
	r, _ := worldWithDisk(t, "/var/mnt/own/replicas/pvc-1", "/var/lib/longhorn/engine-binaries/longhorn", "/var/lib/rook/rook-ceph/log/x",
		"/var/lib/cilium/state", "/opt/cni/bin/loopback", "/var/lib/linstor-pools/empty-pool/")
	plan, err := r.Prepare(t.Context())
	must(t, err)
	if len(plan.ApplicationData) > 0 {
		t.Errorf("found %v", plan.ApplicationData)
	}
}

func TestUncheckedDiskBlocksUntilTheLossIsAccepted(t *testing.T) {
	for cause, spoil := range map[string]func(*Recovery, *diskNodes){
		"input/output error": func(_ *Recovery, d *diskNodes) { d.err = errors.New("input/output error") },
		"encrypted at rest":  func(r *Recovery, _ *diskNodes) { r.Worker = &editedWorker{volume: []byte("k8s:enc:kms:v2:")} },
	} {
		r, d := worldWithDisk(t)
		spoil(r, d)
		want := cause + "; to restore without this check, add --allow-application-data-loss"
		if _, err := r.Prepare(t.Context()); !errors.Is(err, ErrBlocked) || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
		r.AllowApplicationDataLoss = true
		plan, err := r.Prepare(t.Context())
		must(t, err)
		if !strings.Contains(strings.Join(plan.Warnings, " "), cause) {
			t.Errorf("%s: the warnings are %q", cause, plan.Warnings)
		}
	}
}

func TestUnreadablePlaceHidesNoOther(t *testing.T) {
	for broken, isErased := range map[string]bool{"/var/mnt/own": false, "/var/lib/longhorn": true} {
		r, d := worldWithDisk(t, "/var/lib/longhorn/x", "/var/mnt/own/x", "/var/mnt/plain/x")
		d.broken, d.err, r.AllowApplicationDataLoss = broken, errors.New("input/output error"), true
		plan, err := r.Prepare(t.Context())
		must(t, err)
		if len(plan.ApplicationData) != 1 || strings.Contains(strings.Join(plan.Warnings, " "), "input/output error") != isErased {
			t.Errorf("%s: found %v, with the warnings %q", broken, plan.ApplicationData, plan.Warnings)
		}
	}
}

// unreadableEtcd has a quorum, but returns no values.
type unreadableEtcd struct{ *nodes }

func (unreadableEtcd) EachValue(context.Context, string, string, func(string, []byte)) error {
	return errors.New("etcd is broken")
}

func TestGapsInTheSearchAreWarnings(t *testing.T) {
	for want, spoil := range map[string]func(*Recovery, *diskNodes){
		"newer than the snapshot may be erased without being listed: etcd is broken": func(r *Recovery, d *diskNodes) {
			d.up["192.0.2.11"], r.Etcd = true, unreadableEtcd{d.nodes}
		},
		"newer than the snapshot may be erased without being listed: no etcd member responds": func(r *Recovery, d *diskNodes) {
			r.Etcd = unreadableEtcd{d.nodes}
		},
		"more may be erased than is listed: node-" + lastNode + " cannot be reached": func(r *Recovery, d *diskNodes) {
			d.mute[lastNode], r.AllowApplicationDataLoss = true, true
		},
	} {
		r, d := worldWithDisk(t)
		spoil(r, d)
		plan, err := r.Prepare(t.Context())
		must(t, err)
		if !strings.Contains(strings.Join(plan.Warnings, " "), want) {
			t.Errorf("the warnings are %q, want %q", plan.Warnings, want)
		}
	}
}

func TestNodeThatReturnsAfterThePlanIsChecked(t *testing.T) {
	for want, spoil := range map[string]func(*diskNodes){
		"(Rook monitors)": func(d *diskNodes) { d.files = []string{"/var/lib/rook/mon-a/data"} },
		"has etcd 3.6.11": func(d *diskNodes) { d.image = "registry.k8s.io/etcd:v3.6.11" },
	} {
		r, d := worldWithDisk(t)
		spoil(d)
		d.mute[lastNode], r.WithoutUndo = true, true
		plan, err := r.Prepare(t.Context())
		must(t, err)
		d.mute[lastNode] = false
		if _, err := r.Run(t.Context(), plan); err == nil || !strings.Contains(err.Error(), want) || len(d.asked) > 0 {
			t.Errorf("got %v after %v, want %s", err, d.asked, want)
		}
		if _, _, err := r.markers().Load(t.Context()); !errors.Is(err, restore.ErrNoMarker) {
			t.Errorf("load the marker: %v", err)
		}
	}
}

func TestApplicationDataBlocksNoBegunRestore(t *testing.T) {
	r, d := worldWithDisk(t)
	r.WithoutUndo = true
	plan, err := r.Prepare(t.Context())
	must(t, err)
	must(t, r.begin(t.Context(), plan, "the controller that died"))
	d.files = []string{"/var/lib/rook/mon-a/data"}
	plan, err = r.Prepare(t.Context())
	must(t, err)
	if result, err := r.Run(t.Context(), plan); err != nil || result.Outcome != running.Done {
		t.Errorf("%v, %+v", err, result)
	}
}

func TestSnapshotOfANewerEtcd(t *testing.T) {
	r, d := worldWithDisk(t)
	d.image = "registry.k8s.io/etcd:v3.6.11"
	const want = "The snapshot is from etcd 3.7, and an older etcd cannot read it: node-" + lastNode + " has etcd 3.6.11."
	if _, err := r.Prepare(t.Context()); !errors.Is(err, ErrBlocked) || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v", err)
	}
}

func TestRestoreAcrossARotationOfTheTalosCA(t *testing.T) {
	r, _ := world(t)
	r.Authorities.OS = "sha256:rotated"
	plan, err := r.Prepare(t.Context())
	must(t, err)
	const want = "put the current bundle into the Secret"
	if !strings.Contains(plan.Afterwards, want) || !strings.Contains(strings.Join(plan.Warnings, " "), want) {
		t.Errorf("the warnings are %q, and afterwards %q", plan.Warnings, plan.Afterwards)
	}
	r.Authorities.Etcd = "sha256:rotated"
	if _, err := r.Prepare(t.Context()); !errors.Is(err, ErrBlocked) {
		t.Errorf("with another etcd CA: %v", err)
	}
}
