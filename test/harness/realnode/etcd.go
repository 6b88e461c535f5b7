//go:build linux

package realnode

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/test/harness/cluster"
)

// Etcd is one of the cluster's Etcds as a person sees it.
type Etcd struct {
	Cluster         *Cluster
	Namespace, Name string
	TLS             *tls.Config // nil for the certificates that the status names, if any
	// User logs in with Password, if that is set. Empty means root.
	User, Password string
	// Reload, if it is set, gives a Writer the current credentials after a failure, and for its Check.
	Reload interface {
		Load(context.Context) (Etcd, error)
	}
	// WritesEvery is the pace of a Writer; 0 is a hundred writes a second.
	WritesEvery time.Duration

	direct *clientv3.Config // set for an etcd that has no Service
}

// Get reads the object.
func (e Etcd) Get(ctx context.Context) (*v1alpha1.Etcd, error) {
	got := &v1alpha1.Etcd{}
	return got, e.Cluster.Client.Get(ctx, client.ObjectKey{Namespace: e.Namespace, Name: e.Name}, got)
}

// WaitSettled waits until so many members are healthy voters and nothing is on its way.
func (e Etcd) WaitSettled(ctx context.Context, replicas int) error {
	return cluster.UntilStable(ctx, fmt.Sprintf("%d healthy members of %s", replicas, e.Name), func(ctx context.Context) error {
		got, err := e.Get(ctx)
		if err == nil && !settled(got, replicas) {
			err = fmt.Errorf("%w: %s", errNotYet, Describe(got))
		}
		return err
	})
}

func settled(e *v1alpha1.Etcd, replicas int) bool {
	s := e.Status
	healthy := 0
	for _, m := range s.Members {
		if m.Healthy && m.Role == v1alpha1.RoleVoter {
			healthy++
		}
	}
	return s.ObservedGeneration == e.Generation && healthy == replicas && len(s.Members) == replicas &&
		meta.IsStatusConditionTrue(s.Conditions, v1alpha1.ConditionReady) &&
		meta.IsStatusConditionFalse(s.Conditions, v1alpha1.ConditionScaleOperationInProgress)
}

// Describe is what the status says, in one line.
func Describe(e *v1alpha1.Etcd) string {
	text := fmt.Sprintf("generation %d of %d", e.Status.ObservedGeneration, e.Generation)
	for _, c := range e.Status.Conditions {
		text += fmt.Sprintf("; %s=%s %s: %s", c.Type, c.Status, c.Reason, c.Message)
	}
	for _, m := range e.Status.Members {
		text += fmt.Sprintf("; %s %s healthy=%t", m.Name, m.Role, m.Healthy)
	}
	for _, l := range e.Status.LastErrors {
		text += fmt.Sprintf("; %s: %s", l.Code, l.Description)
	}
	return text
}

// Steps returns the steps of all problems in an Etcd's status.
func Steps(e *v1alpha1.Etcd) (steps []v1alpha1.ProblemStep) {
	for _, p := range e.Status.Problems {
		steps = append(steps, p.Steps...)
	}
	return steps
}

// keepAlive is what docs/etcd/connect.md advises. Without it, a client stays with a member whose node has vanished.
const keepAlive = 10 * time.Second

// Connect makes a client that goes through the Etcd's Service, as an application does.
func (e Etcd) Connect(ctx context.Context) (*clientv3.Client, error) {
	if e.direct != nil {
		return clientv3.New(*e.direct)
	}
	service := &corev1.Service{}
	if err := e.Cluster.Client.Get(ctx, client.ObjectKey{Namespace: e.Namespace, Name: e.Name}, service); err != nil {
		return nil, fmt.Errorf("find the Service of %s: %w", e.Name, err)
	}
	port := strconv.Itoa(int(service.Spec.Ports[0].Port))
	dial := func(ctx context.Context, _ string) (net.Conn, error) { // this machine does not know the Service's name
		// The Service leads to a dead node's member until Kubernetes has given up on the node.
		ctx, cancel := context.WithTimeout(ctx, putTimeout)
		defer cancel()
		return e.Cluster.Dial(ctx, net.JoinHostPort(service.Spec.ClusterIP, port))
	}
	if e.TLS == nil {
		var err error
		if e.TLS, err = cluster.ClientTLS(ctx, e.Cluster.Client, client.ObjectKeyFromObject(service)); err != nil {
			return nil, err
		}
	}
	user := ""
	if e.Password != "" {
		user = cmp.Or(e.User, "root")
	}
	c, err := clientv3.New(clientv3.Config{
		Username: user, Password: e.Password, DialTimeout: e.loginTimeout(), MaxCallSendMsgSize: 16 << 20,
		Endpoints: []string{net.JoinHostPort(e.Name+"."+e.Namespace+".svc", port)}, TLS: e.TLS, Logger: zap.NewNop(),
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(dial)}, DialKeepAliveTime: keepAlive, DialKeepAliveTimeout: keepAlive,
	})
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", e.Name, err)
	}
	return c, nil
}

// loginTimeout is 0 without a password, because a client then connects lazily.
func (e Etcd) loginTimeout() time.Duration {
	if e.Password == "" {
		return 0
	}
	return putTimeout
}

// Volume returns the name of a member's PersistentVolume.
func (e Etcd) Volume(ctx context.Context, member string) (string, error) {
	claim := &corev1.PersistentVolumeClaim{}
	err := e.Cluster.Client.Get(ctx, client.ObjectKey{Namespace: e.Namespace, Name: "data-" + member}, claim)
	return claim.Spec.VolumeName, err
}

// ServingPods returns the UIDs of the members' pods that are ready and not terminating, by name.
func (e Etcd) ServingPods(ctx context.Context) (map[string]types.UID, error) {
	pods, serving := &corev1.PodList{}, map[string]types.UID{}
	err := e.Cluster.Client.List(ctx, pods, client.InNamespace(e.Namespace), client.MatchingLabels{"app.kubernetes.io/instance": e.Name}, client.HasLabels{appsv1.PodIndexLabel})
	for _, pod := range pods.Items {
		if conditions.IsPodReady(&pod) && pod.DeletionTimestamp == nil {
			serving[pod.Name] = pod.UID
		}
	}
	return serving, err
}

// OverwriteValue changes a value in the database on a volume while its member runs, as a faulty disk
// does. Both values must have the same length.
func (c *Cluster) OverwriteValue(volume, from, to string) error {
	file, err := os.OpenFile(filepath.Join(c.claim.dir, "volumes", volume, "data", "member", "snap", "db"), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	content, err := io.ReadAll(file)
	for at := 0; err == nil && at < len(content); at++ {
		if !bytes.HasPrefix(content[at:], []byte(from)) {
			continue
		}
		// This may be an old copy in a free page, which etcd may have used again since the file was read.
		now := make([]byte, len(from))
		if _, err = file.ReadAt(now, int64(at)); err == nil && string(now) == from {
			_, err = file.WriteAt([]byte(to), int64(at))
		}
	}
	return errors.Join(err, file.Close())
}

// DestroyVolumes cuts the power of some members' nodes, erases their volumes, and turns the nodes on again.
func (e Etcd) DestroyVolumes(ctx context.Context, members ...string) error {
	return e.HarmVolumes(ctx, os.RemoveAll, members...)
}

// HarmVolumes cuts the power of some members' nodes, passes their data directories to harm, and turns
// the nodes on again.
func (e Etcd) HarmVolumes(ctx context.Context, harm func(dataDir string) error, members ...string) error {
	var off []string
	for _, name := range members {
		pod, claim := &corev1.Pod{}, &corev1.PersistentVolumeClaim{}
		if err := errors.Join(e.Cluster.Client.Get(ctx, client.ObjectKey{Namespace: e.Namespace, Name: name}, pod),
			e.Cluster.Client.Get(ctx, client.ObjectKey{Namespace: e.Namespace, Name: "data-" + name}, claim)); err != nil {
			return err
		}
		if err := e.Cluster.Kill(ctx, pod.Spec.NodeName); err != nil {
			return err
		}
		off = append(off, pod.Spec.NodeName)
		if err := harm(filepath.Join(e.Cluster.claim.dir, "volumes", claim.Spec.VolumeName, "data")); err != nil {
			return err
		}
	}
	for _, node := range off {
		if err := e.Cluster.PowerOn(node); err != nil {
			return err
		}
	}
	return nil
}
