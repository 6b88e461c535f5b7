// Command build installs the programs that the tests run into bin/ of the repository. Without
// flags it installs a control plane: kube-apiserver, kube-controller-manager, kubectl and etcd.
// Run it with --help for the other programs.
//
// Each program comes from the first of these that has it:
//
//  1. bin/, if an earlier run put the same version there
//  2. its makers' release, if test/tools/releases.sha256 has the checksum
//  3. conda-forge, if micromamba is installed
//  4. a build from the Go module in test/tools that pins it
//
// The folder's path is the only thing on stdout (one a line with --etcd all);
// progress goes to stderr. The module uses the standard library alone, so that it
// starts at once.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"syscall"
)

const (
	// assetsVariable names a folder of ready binaries, as envtest knows it.
	assetsVariable = "KUBEBUILDER_ASSETS"
	// versionVariable is the default of --version.
	versionVariable = "QUORATE_TEST_KUBERNETES"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	err := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	switch {
	case errors.Is(err, errUsage):
		os.Exit(2)
	case err != nil:
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

// errUsage says that the flags were wrong; the flag package has told why.
var errUsage = errors.New("usage")

// request is what the flags ask for.
type request struct {
	root, minor, etcd, command, vendor         string
	store, nodes, helm, linter, wrapped, proxy bool
	talos, azurite, actionlint, pin, kubeadm   bool
}

func parse(args []string, stderr io.Writer) (request, error) {
	var r request
	flags := flag.NewFlagSet("build", flag.ContinueOnError)
	flags.SetOutput(stderr)
	flags.StringVar(&r.minor, "version", "", "Kubernetes `minor`, such as 1.34 (default: $"+versionVariable+", else one that need not be compiled)")
	flags.StringVar(&r.etcd, "etcd", "", "etcd `minor`, such as 3.5, or all, in place of a control plane")
	flags.BoolVar(&r.store, "s3", false, "an object store, in place of a control plane")
	flags.StringVar(&r.vendor, "store", "", "the object store with this `name` (minio, garage, seaweedfs or ceph), in place of a control plane")
	flags.BoolVar(&r.azurite, "azurite", false, "the emulator of Azure Storage, from npm, in place of a control plane")
	flags.BoolVar(&r.proxy, "proxy", false, "Tinyproxy, from Debian, in place of a control plane")
	flags.BoolVar(&r.nodes, "nodes", false, "what a real node runs, in place of a control plane")
	flags.BoolVar(&r.kubeadm, "kubeadm", false, "kubeadm, from conda-forge, in place of a control plane")
	flags.BoolVar(&r.talos, "talos", false, "the first process of a Talos node, in place of a control plane")
	flags.BoolVar(&r.helm, "helm", false, "Helm, in place of a control plane")
	flags.BoolVar(&r.linter, "linter", false, "golangci-lint, in place of a control plane")
	flags.BoolVar(&r.actionlint, "actionlint", false, "actionlint, in place of a control plane")
	flags.StringVar(&r.command, "command", "", "the command with this `name` in test/cmd, in place of a control plane")
	flags.BoolVar(&r.wrapped, "wrapped", false, "programs that can run in the tests' pods: those of --etcd, else the product's")
	flags.BoolVar(&r.pin, "pin", false, "pin the published checksums of the official releases, in place of a control plane")
	flags.StringVar(&r.root, "root", "", "the repository's `folder` (default: searched upwards from here)")
	if err := flags.Parse(args); err != nil || flags.NArg() > 0 {
		return r, errUsage
	}
	asked := 0
	for _, one := range []bool{
		r.minor != "" || r.nodes, r.etcd != "" || r.wrapped, r.store, r.vendor != "", r.azurite,
		r.talos, r.helm, r.linter, r.actionlint, r.command != "", r.pin, r.kubeadm, r.proxy,
	} {
		if one {
			asked++
		}
	}
	if asked > 1 {
		fmt.Fprintln(stderr, "ask for one thing at a time; only --version goes with --nodes, and --wrapped with --etcd")
		return r, errUsage
	}
	r.minor = cmp.Or(r.minor, os.Getenv(versionVariable))
	return r, nil
}

// controlPlane tells whether nothing else was asked for.
func (r request) controlPlane() bool {
	return r.etcd == "" && r.command == "" && r.vendor == "" && !r.store && !r.azurite && !r.nodes && !r.talos &&
		!r.helm && !r.linter && !r.actionlint && !r.wrapped && !r.pin && !r.kubeadm && !r.proxy
}

func run(ctx context.Context, args []string, stdout, stderr io.Writer) error {
	asked, err := parse(args, stderr)
	if err != nil {
		return err
	}
	// A folder of ready binaries is a control plane's; its etcd is of one version.
	if assets := os.Getenv(assetsVariable); assets != "" && asked.controlPlane() {
		return useAssets(assets, stdout, stderr)
	}
	root, err := findRoot(asked.root)
	if err != nil {
		return err
	}
	if asked.azurite {
		return installAzurite(ctx, root, stdout, stderr)
	}
	if asked.kubeadm {
		return installKubeadm(ctx, root, stdout, stderr)
	}
	if asked.proxy {
		return installProxy(ctx, root, stdout, stderr)
	}
	if asked.vendor != "" {
		return installStore(ctx, root, asked.vendor, stdout, stderr)
	}
	in, err := newInstaller(root, stderr)
	if err != nil {
		return err
	}
	if asked.pin {
		return pin(ctx, in.official, root, stdout, stderr)
	}
	if asked.minor == "" && (asked.controlPlane() || asked.nodes) {
		if asked.minor, err = in.chooseMinor(ctx); err != nil {
			return err
		}
	}
	plans, err := asked.plans(root)
	if err != nil {
		return err
	}
	for _, p := range plans {
		if err := in.install(ctx, p); err != nil {
			return err
		}
		if _, err := fmt.Fprintln(stdout, p.dir); err != nil {
			return fmt.Errorf("print the folder: %w", err)
		}
	}
	return nil
}

// plans answers what is asked for, in the repository at root.
func (r request) plans(root string) ([]*plan, error) {
	var p *plan
	var err error
	switch {
	case r.store:
		p, err = storePlan(root)
	case r.nodes && runtime.GOOS != "linux":
		err = errors.New("build the programs of a node: they run on Linux alone")
	case r.nodes:
		p, err = nodesPlan(root, r.minor)
	case r.talos:
		p, err = talosPlan(root)
	case r.helm:
		p, err = helmPlan(root)
	case r.linter:
		p, err = linterPlan(root)
	case r.actionlint:
		p, err = actionlintPlan(root)
	case r.command != "":
		p = commandPlan(root, r.command)
	case r.etcd != "":
		return etcdPlans(root, r.etcd, r.wrapped)
	case r.wrapped:
		p = wrappedProduct(root)
	default:
		p, err = makePlan(root, r.minor)
	}
	return []*plan{p}, err
}

// useAssets answers with a folder that somebody else filled, if it holds what
// every test needs. The controller manager is not asked for: envtest's own
// bundles have none.
func useAssets(dir string, stdout, stderr io.Writer) error {
	if !filepath.IsAbs(dir) {
		return fmt.Errorf("%s=%s: give it as an absolute path: the tests run in many folders", assetsVariable, dir)
	}
	for _, name := range []string{"kube-apiserver", "etcd", "kubectl"} {
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
			return fmt.Errorf("%s=%s: %s is missing there: put it in, or unset the variable to have it built: %w",
				assetsVariable, dir, name, err)
		}
	}
	fmt.Fprintf(stderr, "control plane: using %s=%s\n", assetsVariable, dir)
	_, err := fmt.Fprintln(stdout, dir)
	return err
}
