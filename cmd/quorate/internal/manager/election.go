package manager

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/client-go/kubernetes"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/client-go/tools/record"

	"github.com/quorate/quorate/internal/lease"
)

// electionTimeout bounds each call for the lease: half of the time within which its holder
// must renew it. It cannot wait for a slow admission webhook, or every failover would take as long.
const electionTimeout = 5 * time.Second

// leaderLock is the controllers' lease for one term of one replica. The library would release the
// lease as soon as a renewal fails, while the last reconciles are still running, and another replica
// would act beside them. So the lease is released here, after they have ended.
type leaderLock struct {
	resourcelock.Interface
	events record.EventBroadcaster
}

func newLeaderLock(config *rest.Config, namespace string) (*leaderLock, error) {
	host, err := os.Hostname()
	if err != nil {
		return nil, fmt.Errorf("get the hostname for leader election: %w", err)
	}
	config = rest.AddUserAgent(rest.CopyConfig(config), "leader-election") // It changes its argument.
	config.Timeout = electionTimeout
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("create the leader election client: %w", err)
	}
	return leaderLockOf(client, namespace, host+"_"+string(uuid.NewUUID()))
}

func leaderLockOf(client kubernetes.Interface, namespace, identity string) (*leaderLock, error) {
	events := record.NewBroadcaster()
	events.StartRecordingToSink(&typedcorev1.EventSinkImpl{Interface: client.CoreV1().Events(namespace)})
	lock, err := resourcelock.New(resourcelock.LeasesResourceLock, namespace, lease.Election, client.CoreV1(), client.CoordinationV1(), resourcelock.ResourceLockConfig{
		Identity: identity, EventRecorder: events.NewRecorder(clientgoscheme.Scheme, corev1.EventSource{Component: identity}),
	})
	if err != nil {
		return nil, fmt.Errorf("create the leader election lock: %w", err)
	}
	return &leaderLock{lock, events}, nil
}

// hold runs a term, and gives the lease back if it ends without an error: then every
// reconcile has ended. Else the lease expires by itself.
func (s *leaderLock) hold(ctx context.Context, log logr.Logger, term func(context.Context) error) error {
	if err := term(ctx); err != nil {
		return err
	}
	if err := s.release(ctx); err != nil {
		log.Info("could not release the leader lease; the next leader must wait until it expires", "why", err.Error())
	}
	return nil
}

// release lets the next replica begin at once. The context may have ended.
func (s *leaderLock) release(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), electionTimeout)
	defer cancel()
	held, _, err := s.Get(ctx)
	if err != nil {
		return fmt.Errorf("read the leader lease: %w", err)
	}
	if held.HolderIdentity != s.Identity() {
		return nil
	}
	now := metav1.Now()
	free := resourcelock.LeaderElectionRecord{LeaderTransitions: held.LeaderTransitions, LeaseDurationSeconds: 1, AcquireTime: now, RenewTime: now}
	if err := s.Update(ctx, free); err != nil {
		return fmt.Errorf("release the leader lease: %w", err)
	}
	return nil
}
