package manager

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/rest"

	"github.com/quorate/quorate/certs"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/cluster"
	"github.com/quorate/quorate/reconcilers/etcd"
	"github.com/quorate/quorate/webhooks"
)

// Names of the objects that the manager keeps, unless it is told others.
const (
	DefaultNamespace      = "quorate-system"
	DefaultServiceAccount = "quorate-controller"
	DefaultService        = "quorate-webhook"
	DefaultConfiguration  = "quorate-gate"
	DefaultSecret         = "quorate-webhook-ca"
)

// The values of Options.Role.
const (
	RoleAll         = "all"
	RoleControllers = "controllers"
	// RoleWebhook writes nothing to the API server. A process with another role maintains its CA.
	RoleWebhook = "webhook"
	// RoleExternalBackups runs only the controller for ExternalEtcdBackups, in an installation without a webhook.
	RoleExternalBackups = "external-backups"
)

// Options are what one replica is started with.
type Options struct {
	// Config reaches the API server, as the controller's own ServiceAccount.
	Config *rest.Config
	// Namespace and ServiceAccount are the controller's; together they give the
	// user name that the gate leaves out.
	Namespace, ServiceAccount string
	// Service, Configuration and Secret name the webhook's objects.
	Service, Configuration, Secret string
	// WebhookClientCA is a file with the authorities that sign the API servers' client
	// certificates; empty where the webhook answers everybody.
	WebhookClientCA string
	// WebhookAddress, HealthAddress and MetricsAddress are host:port.
	WebhookAddress, HealthAddress, MetricsAddress string
	// DNSNames and IPs are served for besides the Service's own names.
	DNSNames []string
	IPs      []net.IP
	// DrainDelay is how long the webhook is served after the order to stop; 0 stops
	// at once, which loses requests unless nobody calls any more.
	DrainDelay time.Duration
	// AgentImage is the image with quorate-guard in it that members' pods run; empty for
	// that of the manager's own pod. EtcdImage is the one with etcd, where {version} stands
	// for the release.
	AgentImage, EtcdImage string
	// LearnerGrace is how long a learner whose pod cannot run may hold up the others
	// that are to join; it is removed after that. Above 0.
	LearnerGrace time.Duration
	// UnknownMemberGrace is how long an etcd member that no TalosMachine explains may be
	// listed before it is told of, or removed once more. Above 0.
	UnknownMemberGrace time.Duration
	// Version is this program's, for what is stored beside a snapshot.
	Version string
	// RestoreDir is where live restores keep their journal and the snapshot in plain: it
	// must outlive the container, and needs not outlive the pod. RestoreKeysDir is for
	// their keys: in memory.
	RestoreDir, RestoreKeysDir string
	// RestoreHold is how long a process may go on with a restore without renewing its hold
	// of it, and so how long another one waits for a process that is gone. At least
	// MinRestoreHold.
	RestoreHold time.Duration
	// PodName and NodeName are this replica's pod and the Node that it runs on; empty
	// outside of the cluster.
	PodName, NodeName string
	// AllowAddresses are exceptions, as CIDRs, from the rule that the controllers connect to no
	// loopback, link-local or metadata address that a user names.
	AllowAddresses []string
	// CloudIdentity lists the namespaces and buckets whose backups may use the manager's own
	// credentials, as NAMESPACE=s3://BUCKET/PREFIX or NAMESPACE=azure+https://HOST/CONTAINER/PREFIX.
	CloudIdentity []string
	// RestoreHTTPProxy, RestoreHTTPSProxy and RestoreNoProxy stand for HTTP_PROXY, HTTPS_PROXY and NO_PROXY when
	// a pod downloads a snapshot for an Etcd. The users of the Etcd's namespace can read the proxy's URL.
	RestoreHTTPProxy, RestoreHTTPSProxy, RestoreNoProxy string
	// RestoreRouteConfirmed says that such a pod reaches the stores even if the three settings above are empty.
	RestoreRouteConfirmed bool
	// GateOnly leaves the controllers out.
	GateOnly bool
	// Role is RoleWebhook or RoleControllers for a process that runs only that part. RoleAll, or
	// an empty string, runs both. RoleExternalBackups implies DisableEtcd and DisableTalos.
	Role string
	// WatchNamespaces confines the controllers. If it is empty, they serve all namespaces.
	WatchNamespaces []string
	// DisableEtcd and DisableTalos leave out the controllers of those kinds.
	DisableEtcd, DisableTalos bool
	// DisableReservations keeps the Etcd controller from reserving its restarts and removals.
	DisableReservations bool
	// HideKeyPrefixes keeps the largest key prefixes of a full database out of the status.
	HideKeyPrefixes bool
	// ScratchSize is the size of the volume for temporary files, in bytes. 0 is no limit.
	ScratchSize int64
	// KeepFreePercent is how much of the node's disk the backups of large databases leave free.
	KeepFreePercent int
	// Certificates holds the lifetimes.
	Certificates certs.Policy
	Log          logr.Logger
}

// MinRestoreHold leaves the owner of a restore time for a store that is slow.
const MinRestoreHold = 30 * time.Second

// ErrOptions marks options that a manager cannot run with.
var ErrOptions = errors.New("invalid manager options")

// Defaults are the options of a replica in its own Deployment.
func Defaults() Options {
	return Options{
		Namespace: DefaultNamespace, ServiceAccount: DefaultServiceAccount,
		Service: DefaultService, Configuration: DefaultConfiguration, Secret: DefaultSecret,
		WebhookAddress: webhooks.DefaultAddress, HealthAddress: ":8081", MetricsAddress: ":8080",
		EtcdImage: DefaultEtcdImage, LearnerGrace: etcd.DefaultLearnerGrace,
		UnknownMemberGrace: cluster.DefaultGrace,
		RestoreDir:         filepath.Join(ownFolder(), "restores"), RestoreKeysDir: filepath.Join(ownFolder(), "restore-keys"),
		RestoreHold: restore.DefaultHold, ScratchSize: 120 << 30, KeepFreePercent: 15,
		DrainDelay: webhooks.DefaultDrainDelay, Certificates: certs.DefaultPolicy(),
	}
}

// ownFolder is this user's, where there is one: everybody can make folders in the one for
// temporary files.
func ownFolder() string {
	dir, err := os.UserCacheDir()
	if err != nil {
		dir = os.TempDir()
	}
	return filepath.Join(dir, "quorate")
}

// Validate names the first option that is missing.
func (o Options) Validate() error {
	for _, required := range []struct{ name, value string }{
		{"--namespace", o.Namespace}, {"--service-account", o.ServiceAccount}, {"--service-name", o.Service},
		{"--webhook-config-name", o.Configuration}, {"--certificate-secret", o.Secret},
		{"--webhook-bind-address", o.WebhookAddress}, {"--health-bind-address", o.HealthAddress}, {"--metrics-bind-address", o.MetricsAddress},
		{"--etcd-image", o.EtcdImage},
		{"--restore-dir", o.RestoreDir}, {"--restore-keys-dir", o.RestoreKeysDir},
	} {
		if required.value == "" {
			return fmt.Errorf("%w: %s must not be empty", ErrOptions, required.name)
		}
	}
	if !slices.Contains([]string{"", RoleAll, RoleControllers, RoleWebhook, RoleExternalBackups}, o.Role) {
		return fmt.Errorf("%w: --role must be %s, %s, %s or %s, got %q",
			ErrOptions, RoleAll, RoleControllers, RoleWebhook, RoleExternalBackups, o.Role)
	}
	if err := store.CheckLinkProxy(o.RestoreHTTPProxy); err != nil {
		return fmt.Errorf("%w: --restore-http-proxy: %w", ErrOptions, err)
	}
	if err := store.CheckLinkProxy(o.RestoreHTTPSProxy); err != nil {
		return fmt.Errorf("%w: --restore-https-proxy: %w", ErrOptions, err)
	}
	for _, namespace := range o.WatchNamespaces {
		if len(validation.IsDNS1123Label(namespace)) > 0 {
			return fmt.Errorf("%w: --watch-namespaces: %q is not the name of a namespace", ErrOptions, namespace)
		}
	}
	if o.LearnerGrace <= 0 {
		return fmt.Errorf("%w: --learner-grace must be positive, got %s", ErrOptions, o.LearnerGrace)
	}
	if o.UnknownMemberGrace <= 0 {
		return fmt.Errorf("%w: --unknown-member-grace must be positive, got %s", ErrOptions, o.UnknownMemberGrace)
	}
	if o.RestoreHold < MinRestoreHold {
		return fmt.Errorf("%w: --restore-hold must be at least %s, got %s", ErrOptions, MinRestoreHold, o.RestoreHold)
	}
	if o.ScratchSize < 0 {
		return fmt.Errorf("%w: --scratch-size must not be negative, got %d", ErrOptions, o.ScratchSize)
	}
	if o.KeepFreePercent < 0 || o.KeepFreePercent > 99 {
		return fmt.Errorf("%w: --keep-free-percent must be between 0 and 99, got %d", ErrOptions, o.KeepFreePercent)
	}
	if o.DrainDelay < 0 {
		return fmt.Errorf("%w: --drain-delay must not be negative, got %s", ErrOptions, o.DrainDelay)
	}
	_, err := o.allowed()
	return err
}

func (o Options) allowed() (out []netip.Prefix, _ error) {
	for _, text := range o.AllowAddresses {
		prefix, err := netip.ParsePrefix(text)
		if err != nil {
			return nil, fmt.Errorf("%w: --allow-addresses: %w", ErrOptions, err)
		}
		out = append(out, prefix)
	}
	return out, nil
}

// Identity is the controller's exact user name.
func (o Options) Identity() string {
	return "system:serviceaccount:" + o.Namespace + ":" + o.ServiceAccount
}

// names are what the serving certificate is for; the first is the one that the
// API server calls a Service by.
func (o Options) names() certs.Names {
	service := o.Service + "." + o.Namespace + ".svc"
	return certs.Names{DNS: append([]string{service, service + ".cluster.local"}, o.DNSNames...), IPs: o.IPs}
}
