//go:build !windows

package main

import (
	"log/slog"
	"net"
	"os"
	"runtime/debug"

	"github.com/go-logr/logr"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/klog/v2"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/quorate/quorate/certs"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/cmd/quorate/internal/manager"
	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/internal/operate"
)

const managerHelp = `Run one replica of the Quorate manager: the controllers and the admission webhook, with
the webhook's certificates, health probes and metrics.

Only the elected leader runs the controllers. The manifests use --role to run the
webhook in a Deployment of its own. On SIGTERM, the webhook drains its connections
and exits.

In a pod, the manager uses the in-cluster configuration, and reads its namespace, pod
name, ServiceAccount and Node from POD_NAMESPACE, POD_NAME, POD_SERVICE_ACCOUNT and
NODE_NAME.`

func newManagerCommand() *cobra.Command {
	o, kubeconfig, verbose := manager.Defaults(), "", false
	cmd := &cobra.Command{
		Use:   "manager",
		Short: "Run the controllers and the admission webhook",
		Long:  managerHelp,
		Args:  cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			config, err := managerConfig(kubeconfig)
			if err != nil {
				return err
			}
			// An overlay for an older release may still give the manager's pods the webhook's address and
			// port. The Service then sends reviews to them.
			if o.Role == manager.RoleControllers && os.Getenv("QUORATE_WEBHOOK_ADDRESS") != "" {
				o.Role = manager.RoleAll
			}
			o.Config, o.Log = config, managerLog(verbose)
			o.Version = buildVersion(version, debug.ReadBuildInfo)
			// Decoding large objects makes much garbage, and the controllers have CPU time to spare.
			if o.Role != manager.RoleWebhook && !o.GateOnly && os.Getenv("GOGC") == "" {
				debug.SetGCPercent(50)
			}
			return manager.Run(cmd.Context(), o)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&kubeconfig, "kubeconfig", "", "Path to a kubeconfig file. If empty, the in-cluster configuration is used.")
	flags.BoolVar(&verbose, "verbose", false, "Enable debug logging.")
	managerFlags(flags, &o)
	return cmd
}

func managerFlags(flags *pflag.FlagSet, o *manager.Options) {
	flags.StringVar(&o.Namespace, "namespace", fromEnv("POD_NAMESPACE", o.Namespace), "Namespace that the manager runs in.")
	flags.StringVar(&o.ServiceAccount, "service-account", fromEnv("POD_SERVICE_ACCOUNT", o.ServiceAccount), "The controller's ServiceAccount, which is exempt from the admission webhook.")
	flags.StringVar(&o.Service, "service-name", o.Service, "Name of the webhook's Service.")
	flags.StringVar(&o.Configuration, "webhook-config-name", o.Configuration, "Name of the ValidatingWebhookConfiguration whose CA bundle the manager maintains.")
	flags.StringVar(&o.Secret, "certificate-secret", o.Secret, "Name of the Secret that stores the webhook's CA.")
	flags.StringVar(&o.WebhookAddress, "webhook-bind-address", fromEnv("QUORATE_WEBHOOK_ADDRESS", o.WebhookAddress), "Address (host:port) that the webhook listens on.")
	flags.StringVar(&o.WebhookClientCA, "webhook-client-ca", o.WebhookClientCA, "Path to the CA bundle that signs the API servers' client certificates. If set, the webhook requires a client certificate. By default it accepts any client.")
	flags.StringVar(&o.HealthAddress, "health-bind-address", o.HealthAddress, "Address (host:port) that serves /healthz and /readyz.")
	flags.StringVar(&o.MetricsAddress, "metrics-bind-address", o.MetricsAddress, "Address (host:port) that serves /metrics.")
	flags.StringSliceVar(&o.DNSNames, "dns-names", nil, "Additional DNS names for the webhook's serving certificate.")
	flags.IPSliceVar(&o.IPs, "ip-addresses", []net.IP{}, "IP addresses for the webhook's serving certificate.")
	flags.DurationVar(&o.DrainDelay, "drain-delay", o.DrainDelay, "How long to keep serving after SIGTERM. 0 stops immediately.")
	flags.StringVar(&o.AgentImage, "agent-image", fromEnv("QUORATE_IMAGE", o.AgentImage), "Image that provides the quorate-guard agent in member pods. Defaults to the image of the manager's pod, or to "+manager.DefaultAgentImage+" outside a pod.")
	flags.StringVar(&o.EtcdImage, "etcd-image", fromEnv("QUORATE_ETCD_IMAGE", o.EtcdImage), "Image that provides etcd. {version} is replaced with the etcd version.")
	flags.DurationVar(&o.LearnerGrace, "learner-grace", o.LearnerGrace, "How long a learner whose pod cannot run may block other members from joining before it is removed.")
	flags.DurationVar(&o.UnknownMemberGrace, "unknown-member-grace", o.UnknownMemberGrace, "How long an etcd member without a matching TalosMachine is tolerated before it is reported, or removed again if Quorate removed it before.")
	flags.StringVar(&o.RestoreDir, "restore-dir", o.RestoreDir, "Directory for the journals and snapshots of Talos restores. It must survive container restarts.")
	flags.StringVar(&o.RestoreKeysDir, "restore-keys-dir", o.RestoreKeysDir, "Directory for the keys of Talos restores. It must be in memory and survive container restarts.")
	flags.DurationVar(&o.RestoreHold, "restore-hold", o.RestoreHold, "Lease duration of a running Talos restore (at least 30s). Another replica can take over when the lease expires.")
	flags.StringVar(&o.PodName, "pod-name", fromEnv("POD_NAME", o.PodName), "Name of this replica's pod, whose image is the default for --agent-image. Leave empty outside the cluster.")
	flags.StringVar(&o.NodeName, "node-name", fromEnv("NODE_NAME", o.NodeName), "Name of the Node that this replica runs on. Leave empty outside the cluster.")
	flags.StringArrayVar(&o.CloudIdentity, "cloud-identity", nil, "Allow backups without a credentials Secret to use the manager's cloud identity, for one namespace and bucket: NAMESPACE=s3://BUCKET/PREFIX, or NAMESPACE=azure+https://HOST/CONTAINER/PREFIX for Azure. Can be repeated.")
	flags.StringSliceVar(&o.AllowAddresses, "allow-addresses", nil, "CIDRs of loopback, link-local or metadata addresses that the controllers may connect to when a resource specifies them. By default all such addresses are blocked.")
	flags.StringVar(&o.RestoreHTTPSProxy, "restore-https-proxy", "",
		"Proxy through which the pods that restore an Etcd reach https stores. The users of the Etcd's namespace can read this URL.")
	flags.StringVar(&o.RestoreHTTPProxy, "restore-http-proxy", "", "The same as --restore-https-proxy, for http stores.")
	flags.Var(restoreNoProxy{o}, "restore-no-proxy", "Stores that the pods of a restore reach directly, in the format of NO_PROXY. "+
		"An empty value confirms that those pods reach the stores, so that RestoreReady can pass through the manager's own proxy.")
	flags.BoolVar(&o.GateOnly, "gate-only", false, "Run only the admission webhook, without the controllers.")
	flags.StringVar(&o.Role, "role", fromEnv("QUORATE_ROLE", manager.RoleAll),
		"What this process runs: all, controllers, webhook or external-backups. "+
			"A webhook process relies on the controllers' process to maintain its CA. "+
			"external-backups serves only ExternalEtcdBackups, and needs no webhook.")
	flags.StringSliceVar(&o.WatchNamespaces, "watch-namespaces", nil, "Namespaces whose objects the controllers reconcile. Defaults to all namespaces.")
	flags.BoolVar(&o.DisableEtcd, "disable-etcd", false, "Do not run the controllers for Etcds and their backups and operations.")
	flags.BoolVar(&o.DisableTalos, "disable-talos", false, "Do not run the controllers for Talos clusters, machines, backups and operations.")
	flags.BoolVar(&o.DisableReservations, "disable-reservations", false,
		"Do not reserve the controller's restarts and removals of members. The chart sets this unless componentProtection is Deny.")
	flags.BoolVar(&o.HideKeyPrefixes, "hide-key-prefixes", false, "Do not report the largest key prefixes of a full database in the Etcd's status.")
	flags.Var((*byteSize)(&o.ScratchSize), "scratch-size", "Size of the volume for temporary files. The largest snapshot that the manager can handle is a seventh of it.")
	flags.IntVar(&o.KeepFreePercent, "keep-free-percent", o.KeepFreePercent, "Percentage of the node's disk that backups leave free, plus 1Gi, so that the kubelet evicts no pods. 0 turns the check off.")
	certificateFlags(flags, &o.Certificates)
}

// byteSize is a flag that takes a Kubernetes quantity.
type byteSize int64

func (b *byteSize) String() string {
	return resource.NewQuantity(int64(*b), resource.BinarySI).String()
}
func (b *byteSize) Type() string { return "quantity" }

func (b *byteSize) Set(text string) error {
	q, err := resource.ParseQuantity(text)
	*b = byteSize(q.Value())
	return err
}

// restoreNoProxy is a flag whose empty value differs from its absence.
type restoreNoProxy struct{ options *manager.Options }

func (f restoreNoProxy) String() string { return f.options.RestoreNoProxy }
func (f restoreNoProxy) Type() string   { return "string" }

func (f restoreNoProxy) Set(text string) error {
	f.options.RestoreNoProxy, f.options.RestoreRouteConfirmed = text, true
	return nil
}

func certificateFlags(flags *pflag.FlagSet, p *certs.Policy) {
	flags.DurationVar(&p.CALifetime, "certificate-ca-lifetime", p.CALifetime, "Lifetime of the webhook's CA. The CA is rotated after two thirds of its lifetime.")
	flags.DurationVar(&p.LeafLifetime, "certificate-leaf-lifetime", p.LeafLifetime, "Lifetime of the webhook's serving certificate. The certificate is renewed after two thirds of its lifetime.")
	flags.DurationVar(&p.Skew, "certificate-skew", p.Skew, "Tolerated clock skew. Must be at least twice the timeout of an API call (10s).")
	flags.DurationVar(&p.Grace, "certificate-grace", p.Grace, "How long a new CA must be in the CA bundle before the webhook serves a certificate signed by it.")
	flags.DurationVar(&p.Poll, "certificate-poll", p.Poll, "How often to read the CA Secret and the webhook configuration.")
}

func fromEnv(name, otherwise string) string {
	if value := os.Getenv(name); value != "" {
		return value
	}
	return otherwise
}

// managerConfig reads the kubeconfig, or the pod's own account.
func managerConfig(kubeconfig string) (*rest.Config, error) {
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		return nil, cli.UsageError(err)
	}
	config.Timeout = operate.RequestTimeout
	kube.LeaveHanging(config)
	return config, nil
}

// managerLog is the one logger of the process, also for client-go and controller-runtime.
func managerLog(verbose bool) logr.Logger {
	level := slog.LevelInfo
	if verbose {
		level = slog.LevelDebug
	}
	log := logr.FromSlogHandler(slog.NewJSONHandler(os.Stderr, &slog.HandlerOptions{Level: level}))
	klog.SetLogger(log)
	ctrllog.SetLogger(log)
	return log
}
