package etcd

import (
	"testing"

	"github.com/quorate/quorate/test/harness/azurite"
)

// The manager writes to Azure with a key, the CLI verifies with it, and the seed pod reads by a SAS.
func TestBackupAndRestoreWithAzure(t *testing.T) {
	t.Parallel()
	server, err := azurite.Start(t.Context(), t.TempDir())
	must(t, err)
	t.Cleanup(func() { must(t, server.Stop()) })
	restoreInPlace(t, func(p *plant) *vault {
		v := p.backUpTo(server.ObjectStore("of/main"))
		v.take()
		p.quorate("backup verify etcdbackup/yearly", 0, "yes")
		return v
	})
}
