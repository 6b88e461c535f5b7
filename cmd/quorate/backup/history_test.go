package backup

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
)

func TestHistory(t *testing.T) {
	w := newReadWorld(t, map[string]func(mvcc.KV){"a.db": afterAccident, "compacted.db": compactedAt(t, 6)})
	w.gives(0, `REVISION  CHANGE   UNDO WITH     KEY
2         created  -             /config
3         created  -             10000 keys, from /orders/0000 to /orders/9999
4         created  -             /registry/pods/shop/web
5         updated  --revision 4  /config
6         deleted  --revision 5  10000 keys, from /orders/0000 to /orders/9999
7         created  -             "/new\u202e\u009b"
8         deleted  --revision 7  /registry/pods/shop/web
`, `The snapshot holds revisions 1 to 8.
10001 keys were deleted in revisions 6 to 8. For the state before the first deletion, use --revision 5.
The largest deletion removed 10000 keys at revision 6. For the state before it, use --revision 5.
`, "history", "--file", "a.db")
	w.gives(0, "REVISION  CHANGE   UNDO WITH    KEY\n6         deleted  (compacted)  /orders/0017\n", `The snapshot holds revisions 6 to 8. Earlier changes were compacted, and may be missing.
1 key was deleted at revision 6. The state before the deletion was compacted; an earlier snapshot may have it.
`, "history", "--file", "compacted.db", "/orders/0017")
	w.gives(0, "- revision: 8\n  change: \"deleted\"\n  key: \"/registry/pods/shop/web\"\n  undoRevision: 7\n", "", "history", "--file", "a.db", "--prefix", "/r", "--deleted", "-o", "yaml")
	expanded := "REVISION  CHANGE   UNDO WITH  KEY\n"
	for i := range 100 {
		expanded += fmt.Sprintf("3         created  -          /orders/%04d\n", i)
	}
	w.gives(0, expanded, "The snapshot holds revisions 1 to 8.\n", "history", "--file", "a.db", "--prefix", "/orders/00", "--revision", "5", "--expand")
}

func TestHistoryOfABackup(t *testing.T) {
	w := newReadWorld(t, map[string]func(mvcc.KV){"a.db": beforeAccident, "b.db": compactedAt(t, 7)})
	w.gives(1, "", "the store has no complete snapshot of the cluster\n", "history", "hourly")
	w.storesFile(twoOClock, "a.db", 5)
	w.storesFile(threeOClock, "b.db", 8)
	const (
		older, newer = "Reading " + twoOClock + ".\n", "Reading " + threeOClock + ".\n"
		searched     = "Searched up to revision 8 (2030-01-02T15:00:00Z). To include later changes, first run: quorate backup now hourly -n factory\n"
		gap          = "Could not search revisions 6 to 7, between 2030-01-02T14:00:00Z and 2030-01-02T15:00:00Z: no snapshot or recording has all of their changes.\n"
	)
	w.gives(0, "", older+newer+"No changes found. "+searched+gap, "history", "hourly", "/orders/0017", "--deleted")
	w.gives(0, "[]\n", newer+searched+"The store also has older data, back to 2030-01-02T14:00:00Z. To search it, use --period 2h.\n"+gap,
		"history", "hourly", "/config", "--period", "30m", "-o", "json")

	at := func(minute int) time.Time { return time.Date(2030, 1, 2, 14, minute, 0, 0, time.UTC) }
	var object bytes.Buffer
	recording, err := changes.NewWriter(&object, w.key, w.owner(), changes.Source{EtcdClusterID: "c1"}, changes.Position{Revision: 5, Time: at(0)})
	check(t, err)
	deletion := func(key string, revision int64) []*mvccpb.Event {
		return []*mvccpb.Event{{Type: mvccpb.Event_DELETE, Kv: &mvccpb.KeyValue{Key: []byte(key), ModRevision: revision}}}
	}
	check(t, recording.Add(deletion("/orders/0017", 6), changes.Arrival{Time: at(10), CatchUp: true}))
	check(t, recording.Add(deletion("/orders/0018", 7), changes.Arrival{Time: at(20)}))
	segment, _, err := recording.Close(at(30))
	check(t, errors.Join(err, changes.Upload(t.Context(), w.store, segment, &object)))
	w.gives(0, `REVISION  CHANGE   UNDO WITH     KEY                      TIME
6         deleted  --revision 5  /orders/0017             -
7         deleted  --revision 6  /orders/0018             2030-01-02T14:20:00Z
8         deleted  --revision 7  /registry/pods/shop/web  -
`, older+newer+searched+"3 keys were deleted in revisions 6 to 8. For the state before the first deletion, use --revision 5.\n", "history", "hourly", "--deleted", "--show-times")
	w.gives(0, "REVISION  CHANGE   UNDO WITH     KEY\n7         deleted  --revision 6  /orders/0018\n",
		older+newer+searched+"1 key was deleted at revision 7 (2030-01-02T14:20:00Z). For the state before the deletion, use --revision 6.\n", "history", "hourly", "/orders/0018", "--deleted")
	w.gives(0, "- revision: 7\n  change: \"deleted\"\n  key: \"/orders/0018\"\n  undoRevision: 6\n  time: \"2030-01-02T14:20:00Z\"\n",
		older+"Searched up to revision 7 (2030-01-02T14:25:00Z).\n", "history", "hourly", "/orders/0018", "--deleted", "--time", "2030-01-02T14:25:00Z", "-o", "yaml")
}

func TestSuggestedRestoresOfSeveralDeletions(t *testing.T) {
	var out bytes.Buffer
	p := newHistoryPrinter(&out, "table", historyOptions{query: snapshot.Query{Prefix: "/my orders/"}})
	for _, revision := range []int64{201, 300, 300, 400} {
		check(t, p.addChange(changes.Change{Record: snapshot.Record{ModRevision: revision, Deleted: true}, CanUndo: true}))
	}
	check(t, p.end(&out))
	b := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "hourly"}}
	b.Spec.EtcdRef.Name = "orders"
	p.suggestRestore(&out, b)
	const command = " deletion, run: quorate restore keys orders -n shop --backup hourly --prefix '/my orders/' --revision "
	if !strings.Contains(out.String(), "first"+command+"200 --plan\n") || !strings.Contains(out.String(), "largest"+command+"299 --plan\n") {
		t.Errorf("got %s", &out)
	}
}

func TestHistoryKeepsOldChangesOfTheNewestSnapshot(t *testing.T) {
	w := newReadWorld(t, map[string]func(mvcc.KV){"a.db": beforeAccident, "b.db": afterAccident})
	w.storesFile("etcd-20291231T150000Z.snapshot.age", "a.db", 5)
	w.storesFile(threeOClock, "b.db", 8)
	w.gives(0, "REVISION  CHANGE   UNDO WITH     KEY\n2         created  -             /config\n5         updated  --revision 4  /config\n", "Reading "+threeOClock+`.
Searched up to revision 8 (2030-01-02T15:00:00Z). To include later changes, first run: quorate backup now hourly -n factory
The store also has older data, back to 2029-12-31T15:00:00Z. To search it, use --period 49h.
`, "history", "hourly", "/config")
}
