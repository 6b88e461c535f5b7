package backup

import (
	"bytes"
	"encoding/json"
	"reflect"
	"testing"

	"go.etcd.io/etcd/server/v3/storage/mvcc"
)

func TestDiff(t *testing.T) {
	w := newReadWorld(t, map[string]func(mvcc.KV){"a.db": beforeAccident, "b.db": afterAccident})
	w.gives(0, `From a.db to b.db: 10001 deleted, 0 changed, 1 added.

NAMESPACE  KIND  DELETED  CHANGED  ADDED
shop       pods  1        0        0

PREFIX    DELETED  CHANGED  ADDED
/orders/  10000    0        0
/         0        0        1
`, "", "diff", "--file", "a.db", "--file", "b.db", "--summary")
	w.gives(0, `From b.db at revision 4 to b.db at revision 5: 0 deleted, 1 changed, 0 added.

PREFIX  DELETED  CHANGED  ADDED
/       0        1        0

CHANGE   KEY
changed  /config
`, "", "diff", "--file", "b.db", "--revision", "4", "--to-revision", "5")
	w.gives(0, "From a.db to a.db: 0 deleted, 0 changed, 0 added.\n", "", "diff", "--file", "a.db", "--file", "a.db")
	w.gives(2, "", "pass a second --file, or an earlier revision of this one with --revision\n", "diff", "--file", "a.db")
	for _, output := range []string{"json", "yaml"} {
		for prefix, want := range map[string]string{
			"/r": `"total":{"deleted":1,"changed":0,"added":0},"groups":[{"namespace":"shop","kind":"pods","deleted":1,"changed":0,"added":0}],
				"changes":[{"key":"/registry/pods/shop/web","change":"deleted","fromModRevision":4}]`,
			"/c": `"total":{"deleted":0,"changed":0,"added":0},"groups":[],"changes":[]`,
		} {
			var got, wanted any
			check(t, json.Unmarshal([]byte(`{"from":{"snapshot":"b.db","revision":5},"to":{"snapshot":"b.db"},"other":{"deleted":0,"changed":0,"added":0},`+want+"}"), &wanted))
			cmd, out := NewCommand(), &bytes.Buffer{}
			cmd.SetOut(out)
			cmd.SetArgs([]string{"diff", "--file", "b.db", "--revision", "5", "--prefix", prefix, "-o", output})
			check(t, cmd.ExecuteContext(t.Context()))
			if decode(t, output, out.Bytes(), &got); !reflect.DeepEqual(got, wanted) {
				t.Errorf("%s under %s:\n%s", output, prefix, out)
			}
		}
	}
}
