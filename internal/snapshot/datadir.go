package snapshot

import (
	"context"
	"fmt"
)

// InitialCluster has the comma-separated peer URLs of a new cluster's members, by name.
type InitialCluster map[string]string

// BuildDataDir creates the data directory out for one member of a new cluster, and returns what its database contains. The
// revision is raised by bump. Members get the same cluster ID only from the same file, InitialCluster and bump.
// The parent of out must be a private directory, which the caller removes. The directory's entries may not be on disk yet.
func (w *Worker) BuildDataDir(ctx context.Context, path, out, member string, cluster InitialCluster, bump int64) (Inspection, error) {
	var built Inspection
	job := Job{Do: JobDataDir, Path: path, Out: out, Bump: bump, Member: member, Cluster: cluster}
	if err := w.ask(ctx, job, &built); err != nil {
		return Inspection{}, fmt.Errorf("build the data directory: %w", err)
	}
	return built, nil
}
