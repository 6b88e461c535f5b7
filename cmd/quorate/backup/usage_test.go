package backup

import (
	"fmt"
	"testing"

	"go.etcd.io/etcd/server/v3/storage/mvcc"
)

func TestUsage(t *testing.T) {
	w := newReadWorld(t, map[string]func(mvcc.KV){"a.db": afterAccident, "many.db": func(kv mvcc.KV) {
		for i := range 20_001 {
			putKey(kv, fmt.Sprintf("/kubernetes.io/configmaps/n%05d/a", i), "")
		}
		putKey(kv, "/openshift.io/routes/shop/web", string(make([]byte, 1<<20)))
	}})
	w.says(0, "usage --file a.db", "At revision 8: 23 B in 2 keys, and 331 KiB in 20003 old versions.", `
NAMESPACE  KIND  SIZE  KEYS  OLD SIZE  OLD VERSIONS
shop       pods  0 B   0     49 B      2

PREFIX    SIZE  KEYS  OLD SIZE  OLD VERSIONS
/orders/  0 B   0     331 KiB   20000
/         23 B  2     8 B       1
`)
	w.says(0, "usage --file a.db --revision 5 --prefix /orders/ -o yaml", "- prefix: \"/orders/\"\n  bytes: 218890\n  keys: 10000\n  oldBytes: 0\n")
	// The largest group comes after more groups than are counted.
	w.says(0, "usage --file many.db", "VERSIONS\n*          routes      1.0 MiB", "Elsewhere: 330 KiB in 9952 keys")
	w.says(0, "usage --file many.db --by-kind", "*          configmaps  664 KiB  20001")
}
