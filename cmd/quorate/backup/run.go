package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/backup/health"
	"github.com/quorate/quorate/internal/backup/standalone"
	"github.com/quorate/quorate/internal/base/disk"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

const runHelp = `Back up one etcd into a directory or a bucket until the command is stopped. It takes verified,
encrypted snapshots, records every change between them, and prunes, as an ExternalEtcdBackup does.
It needs no Kubernetes, and keeps no state outside the store. Failures are logged and retried.
It prunes only the snapshots that the same --writer has taken with the same schedule and retention.

The connection flags are those of etcdctl, and default to its variables, such as ETCDCTL_ENDPOINTS.
Renewed certificates are loaded automatically. The signal SIGUSR1 requests a snapshot.
SRV discovery is not supported. A snapshot that was missed is taken at the start. Under a new
--name, a new backup begins, and the old one is not pruned.

If root runs the command in another user's directory, the new files belong to that user. In root's
own directory, a group other than root's that may write there gets them, with the mode 0660.

` + cli.CredentialSourcesHelp + `

Exit codes:

  0  the command was stopped, and has uploaded all that it had; or --once has succeeded
  1  the command could not start, or its last changes cannot be restored; or --once has failed
  2  usage error`

// NewRunCommand returns quorate backup run. version is Quorate's.
func NewRunCommand(version string) *cobra.Command {
	var o runOptions
	cmd := &cobra.Command{
		Use:   "run --name NAME --store STORE --identity FILE",
		Short: "Back up an etcd continuously, without Kubernetes",
		Long:  runHelp,
		Example: `  quorate backup run --name node-1 --store /mnt/backup/etcd --identity identity.txt
  quorate backup run --name node-1 --store s3://backups/prod/node-1 --identity identity.txt --once \
    --endpoints https://etcd.example.com:2379 --cacert ca.crt --cert client.crt --key client.key`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			config, err := o.config(cmd.Flags())
			if err != nil {
				return cli.UsageError(err)
			}
			for _, name := range ignoredFlags {
				if cmd.Flags().Changed(name) {
					fmt.Fprintf(cmd.ErrOrStderr(), "Warning: --%s has no effect, because the command has its own timeouts.\n", name)
				}
			}
			config.Version, config.Log = version, cmd.ErrOrStderr()
			ctx, stop := withHangups(cmd.Context())
			defer stop()
			return o.run(ctx, config)
		},
	}
	o.addFlags(cmd.Flags())
	return cmd
}

func (o *runOptions) run(ctx context.Context, config standalone.Config) (err error) {
	objects, release, err := o.openStore()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, release()) }()
	config.Store, config.Scratch = objects, cmp.Or(o.scratch, os.TempDir())
	minFree, err := o.minFree.bytesIn(config.Scratch)
	if err != nil {
		return cli.UsageError(fmt.Errorf("--scratch: %w", err))
	}
	snapshot.LimitScratch(snapshot.Scratch{MinFree: minFree})
	_ = disk.Sweep(config.Scratch, snapshot.SpillPrefix) // A killed command leaves an unencrypted file. Each snapshot sweeps again.
	if o.once {
		return standalone.RunOnce(ctx, config)
	}
	if o.metricsAddress != "" {
		metrics, server, err := serveMetrics(o.metricsAddress)
		if err != nil {
			return fmt.Errorf("--metrics-address: %w", err)
		}
		defer func() { _ = server.Close() }() // A scrape may be lost.
		config.Metrics = metrics.Of(standalone.Namespace, o.name)
	}
	return standalone.Run(ctx, config)
}

func (o *runOptions) openStore() (_ store.Store, release func() error, _ error) {
	if o.store.Settings() != nil {
		bucket, err := o.store.Open()
		return bucket, func() error { return nil }, err
	}
	dir := o.store.Location
	minFree, err := o.minFree.bytesIn(dir)
	if err != nil {
		return nil, nil, cli.UsageError(fmt.Errorf(
			"--store: %w; mount its disk, create it, or pass s3://bucket/prefix or azure://container/prefix", err))
	}
	folder, release, err := store.ClaimFolder(dir, o.name, minFree)
	if errors.Is(err, store.ErrClaimed) {
		err = fmt.Errorf("%w; send that process SIGUSR1 for a snapshot, or choose another --name or --store", err)
	}
	return folder, release, err
}

// scrapeTimeout bounds the request and the response of a scrape.
const scrapeTimeout = 30 * time.Second

func serveMetrics(address string) (*health.Metrics, io.Closer, error) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	metrics, err := health.NewMetrics(registry, health.ExternalKind)
	if err != nil {
		return nil, nil, err
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, nil, err
	}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{MaxRequestsInFlight: 4}))
	server := &http.Server{Handler: mux, ReadTimeout: scrapeTimeout, WriteTimeout: scrapeTimeout}
	go func() { _ = server.Serve(listener) }() // The backup goes on without its metrics, whose absence has an alert.
	return metrics, server, nil
}
