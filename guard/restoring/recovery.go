package restoring

import (
	"cmp"

	"github.com/quorate/quorate/guard/shell"
)

// Recovery is what finishes a restore from any machine that reaches the nodes and the
// store, without Kubernetes. What is not known is shown in capitals.
type Recovery struct {
	// Store is s3://bucket/prefix or a folder; Endpoint and Region are the store's,
	// where they are not AWS's own.
	Store, Endpoint, Region string
	Snapshot                string
	// Nodes are addresses of the machine API of the control planes.
	Nodes []string
	// HostStyle has the bucket named in the host.
	HostStyle bool
}

// Command is the command line.
func (r Recovery) Command() string {
	args := []string{"quorate", "restore", "--recover-cluster", "--bundle", "BUNDLE.yaml", "--store", cmp.Or(r.Store, "s3://BUCKET/PREFIX")}
	if r.Endpoint != "" {
		args = append(args, "--s3-endpoint", r.Endpoint)
	}
	if r.HostStyle {
		args = append(args, "--s3-host-style")
	}
	if r.Region != "" {
		args = append(args, "--s3-region", r.Region)
	}
	args = append(args, "--snapshot", cmp.Or(r.Snapshot, "SNAPSHOT"))
	if len(r.Nodes) == 0 {
		args = append(args, "--node-endpoint", "ADDRESS")
	}
	for _, n := range r.Nodes {
		args = append(args, "--node-endpoint", n)
	}
	return shell.Command(args...)
}
