// Command up runs Quorate with its controllers on a local control plane until it is
// interrupted, and prints commands to try. The pods of an Etcd run as local processes.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/fakenode/wrap"
	"github.com/quorate/quorate/test/harness/product"
	"github.com/quorate/quorate/test/harness/world"
)

// etcdctlMinor is the minor of etcd whose tool module has etcdctl.
const etcdctlMinor = "3.6"

// example is a command to try, with a part of its output.
type example struct{ comment, command, output string }

// examples run in this order, in the repository's root.
var examples = []example{
	{"Create an etcd cluster of three members.", "kubectl apply -f manifests/samples/etcd.yaml", "orders created"},
	{"Wait until it is ready.", "kubectl wait etcd/orders --for=condition=Ready --timeout=3m", "condition met"},
	{
		"Save the certificates for clients.",
		`for file in ca.crt tls.crt tls.key; do kubectl --kubeconfig "$ADMIN" get secret orders-client-tls ` +
			`-o go-template="{{index .data \"$file\" | base64decode}}" >"$CERTS/$file"; done; ls "$CERTS"`,
		"tls.key",
	},
	{"Write a key.", "etcdctl --endpoints=https://orders.default.svc:2379 put greeting hello", "OK"},
	{"Read the key.", "etcdctl --endpoints=https://orders.default.svc:2379 get greeting", "hello"},
	{
		"Try to shrink the volumes. Quorate refuses.",
		`kubectl patch etcd/orders --type=merge -p '{"spec":{"storage":{"size":"1Gi"}}}'`, "(storage-not-smaller)",
	},
	{"Add two members.", "kubectl scale etcd/orders --replicas=5", "scaled"},
	{"Show the status.", "kubectl get etcd", "orders"},
	{"Read about a field.", "kubectl explain etcd.spec.replicas", "hibernates the cluster"},
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	err := up(ctx, func(exports string, w *world.World) {
		printInstructions(os.Stdout, exports, w)
		<-ctx.Done()
		fmt.Println("\nstopping …")
	})
	if err != nil {
		fmt.Fprintln(os.Stderr, "up:", err)
		os.Exit(1)
	}
}

// up starts the cluster, calls use with the shell commands that give access to it, and stops it.
func up(ctx context.Context, use func(exports string, w *world.World)) (err error) {
	w, err := world.Start(ctx, world.Options{
		Cluster: cluster.Options{ControllerManager: true}, Nodes: true, Controllers: true,
		EtcdMinors: []string{"3.5", "3.6", "3.7"},
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, w.Stop()) }()
	etcdctl, err := product.WrappedEtcd(ctx, os.Stderr, etcdctlMinor)
	if err != nil {
		return err
	}
	admin, err := w.Access(world.Admin)
	if err != nil {
		return err
	}
	user, err := w.Access(world.Alice)
	if err != nil {
		return err
	}
	certificates, err := os.MkdirTemp(w.Dir, "certificates")
	if err != nil {
		return err
	}
	use(fmt.Sprintf(`export PATH=%s:"$PATH"
export KUBECONFIG=%s # can edit Quorate's resources
export ADMIN=%s # cluster admin: kubectl --kubeconfig "$ADMIN" get pods
export %s=%s # lets etcdctl and quorate resolve the names of Services
export CERTS=%s
export ETCDCTL_CACERT="$CERTS/ca.crt" ETCDCTL_CERT="$CERTS/tls.crt" ETCDCTL_KEY="$CERTS/tls.key"
`,
		quote(strings.Join([]string{w.Assets(), filepath.Dir(w.Binary), etcdctl}, ":")),
		quote(user.Kubeconfig), quote(admin.Kubeconfig), wrap.DNSVariable, w.Nodes.DNS(), quote(certificates)), w)
	return nil
}

// quote makes text one word for the shell.
func quote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

func printInstructions(out io.Writer, exports string, w *world.World) {
	fmt.Fprintf(out, "\nQuorate is running. Ctrl-C stops it and deletes all its data. Logs are in %s.\n", filepath.Join(w.Dir, "logs"))
	fmt.Fprintf(out, "\nIn another terminal, in this repository:\n\n%s", exports)
	for _, e := range examples {
		fmt.Fprintf(out, "\n# %s\n%s\n", e.comment, e.command)
	}
}
