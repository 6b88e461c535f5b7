package snapshots

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/test/harness/etcdcluster"
)

// readSeedVariable repeats an earlier run of TestEveryRevisionEqualsALiveRead.
const readSeedVariable = "QUORATE_READ_SEED"

func TestSomeRevisionsEqualALiveRead(t *testing.T) { compareWithLiveReads(t, 1, 2, 1) }

func TestEveryRevisionEqualsALiveRead(t *testing.T) {
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv(readSeedVariable), fmt.Sprint(time.Now().UnixNano())), 10, 64)
	must(t, err)
	t.Logf("%s=%d", readSeedVariable, seed)
	compareWithLiveReads(t, seed, 4, 1000)
}

// compareWithLiveReads writes at random, and takes a snapshot after each round. It reads each snapshot at the ends
// of its range, just outside them, and at some revisions between.
func compareWithLiveReads(t *testing.T, seed uint64, rounds, between int) {
	releases, err := etcdcluster.Releases(t.Context(), etcdcluster.All, os.Stderr)
	must(t, err)
	for i, release := range releases {
		t.Run(release.Version, func(t *testing.T) {
			// Small batches make a compaction slow, so that snapshots catch it unfinished.
			slow := "--compaction-batch-limit=2"
			if strings.HasPrefix(release.Version, "3.5.") {
				slow = "--experimental-compaction-batch-limit=2"
			}
			c, err := etcdcluster.New(etcdcluster.Options{Dir: t.TempDir(), Release: release, Token: "t", Flags: []string{"--unsafe-no-fsync", slow}})
			must(t, err)
			t.Cleanup(func() { must(t, c.Close()) })
			m := c.Member("m-0")
			must(t, c.Form(t.Context(), []*etcdcluster.Member{m}, nil))
			l := &liveEtcd{t: t, Client: client(t, m), random: rand.New(rand.NewPCG(seed, uint64(i))), file: filepath.Join(t.TempDir(), "snapshot.db"), first: 1}
			for round := range rounds {
				for range 40 {
					l.write()
				}
				l.compact(round)
				must(t, c.Snapshot(t.Context(), m, l.file))
				l.compareHistory()
				revisions := []int64{l.first - 1, l.first, l.last, l.last + 1}
				inner := l.random.Perm(int(max(0, l.last-l.first-1)))
				for _, offset := range inner[:min(len(inner), between)] {
					revisions = append(revisions, l.first+1+int64(offset))
				}
				for _, revision := range slices.Compact(revisions) {
					l.compareAt(revision)
				}
			}
		})
	}
}

// liveEtcd is a running etcd, and the file of its latest snapshot.
type liveEtcd struct {
	*clientv3.Client
	t      *testing.T
	random *rand.Rand
	file   string
	leases []clientv3.LeaseID
	// first and last are the revisions that can be read, and deletion is the latest one that deleted a key.
	first, last, deletion int64
}

func (l *liveEtcd) prefix() string {
	return []string{"/a", "/a/", "/b/", "/\xff\x1b"}[l.random.IntN(4)]
}

func (l *liveEtcd) key() string { return l.prefix() + strings.Repeat("k", l.random.IntN(5)) }

func (l *liveEtcd) put(key string) clientv3.Op {
	value := make([]byte, []int{0, 1, 10, 5000}[l.random.IntN(4)])
	for i := range value {
		value[i] = byte(l.random.Uint32())
	}
	if len(l.leases) > 0 && l.random.IntN(3) == 0 {
		return clientv3.OpPut(key, string(value), clientv3.WithLease(l.leases[l.random.IntN(len(l.leases))]))
	}
	return clientv3.OpPut(key, string(value))
}

func (l *liveEtcd) write() {
	ctx := within(l.t, time.Minute)
	var ops []clientv3.Op
	switch kind := l.random.IntN(20); {
	case kind == 0 && len(l.leases) > 0:
		_, err := l.Revoke(ctx, l.leases[0])
		must(l.t, err)
		l.leases = l.leases[1:]
	case kind <= 1:
		granted, err := l.Grant(ctx, 3600)
		must(l.t, err)
		l.leases = append(l.leases, granted.ID)
	case kind == 2:
		ops = append(ops, clientv3.OpDelete(l.prefix(), clientv3.WithPrefix()))
	case kind <= 5:
		ops = append(ops, clientv3.OpDelete(l.key()))
	case kind <= 10: // A transaction may write each key only once.
		keys := []string{l.key(), l.key(), l.key(), l.key()}
		for _, key := range slices.Compact(slices.Sorted(slices.Values(keys))) {
			ops = append(ops, []clientv3.Op{l.put(key), l.put(key), clientv3.OpDelete(key)}[l.random.IntN(3)])
		}
	default:
		ops = append(ops, l.put(l.key()))
	}
	done, err := l.Txn(ctx).Then(ops...).Commit()
	must(l.t, err)
	l.last = done.Header.Revision
	for _, r := range done.Responses {
		if r.GetResponseDeleteRange().GetDeleted() > 0 {
			l.deletion = l.last
		}
	}
}

// compact takes turns: at a random revision, at a deletion, not at all, and at the last revision.
func (l *liveEtcd) compact(round int) {
	at := []int64{l.first + l.random.Int64N(l.last-l.first+1), l.deletion, 0, l.last}[round%4]
	if at <= l.first {
		return
	}
	var options []clientv3.CompactOption
	if round%2 == 1 {
		options = append(options, clientv3.WithCompactPhysical())
	}
	_, err := l.Compact(within(l.t, time.Minute), at, options...)
	must(l.t, err)
	l.first = at
}

// run runs quorate backup on the snapshot, without a kubeconfig.
func (l *liveEtcd) run(args ...string) (stdout []byte, stderr string, _ error) {
	quorate, err := program()
	must(l.t, err)
	var errs bytes.Buffer
	cmd := exec.CommandContext(within(l.t, 2*time.Minute), quorate, append([]string{"backup", args[0], "--file", l.file}, args[1:]...)...)
	cmd.Env, cmd.Stderr = []string{"TMPDIR=" + filepath.Dir(l.file)}, &errs
	stdout, err = cmd.Output()
	return stdout, errs.String(), err
}

// printed is an item of the commands' JSON.
type printed struct {
	Key, Value, Lease, Change                            string
	KeyBase64, ValueBase64                               []byte
	Revision, CreateRevision, ModRevision, Version, Size int64
}

func (l *liveEtcd) list(args ...string) (all []printed) {
	out, stderr, err := l.run(append(args, "-o", "json")...)
	if err != nil {
		l.t.Fatalf("%q: %v: %s", args, err, stderr)
	}
	must(l.t, json.Unmarshal(out, &all))
	for i, p := range all {
		all[i].Key, all[i].Value, all[i].Lease = p.Key+string(p.KeyBase64), p.Value+string(p.ValueBase64), cmp.Or(p.Lease, "0")
	}
	return all
}

func (l *liveEtcd) compareAt(revision int64) {
	if revision == 0 {
		return
	}
	at := fmt.Sprint("--revision=", revision)
	live, err := l.Get(within(l.t, time.Minute), "", clientv3.WithPrefix(), clientv3.WithRev(revision))
	if err != nil {
		if out, stderr, failed := l.run("keys", at); failed == nil || len(out) > 0 || !strings.HasSuffix(stderr, fmt.Sprintf(" %d\n", l.last)) || !strings.Contains(stderr, fmt.Sprintf(" %d", l.first)) {
			l.t.Errorf("etcd holds %d to %d, and answers %v for revision %d; quorate prints %q and %q", l.first, l.last, err, revision, out, stderr)
		}
		return
	}
	for command, prefix := range map[string]string{"keys": l.prefix(), "get": ""} {
		var got, want []string
		for _, p := range l.list(command, at, "--prefix", prefix) {
			got = append(got, fmt.Sprintf("%q %d %d %d %s %d %x", p.Key, p.CreateRevision, p.ModRevision, p.Version, p.Lease, p.Size, p.Value))
		}
		for _, kv := range live.Kvs {
			if value := map[string][]byte{"get": kv.Value}[command]; bytes.HasPrefix(kv.Key, []byte(prefix)) {
				want = append(want, fmt.Sprintf("%q %d %d %d %x %d %x", kv.Key, kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease, len(kv.Value), value))
			}
		}
		if !slices.Equal(got, want) {
			l.t.Errorf("%s %s under %q:\ngot  %.60q\nwant %.60q", command, at, prefix, got, want)
		}
	}
	key := l.key()
	one, err := l.Get(within(l.t, time.Minute), key, clientv3.WithRev(revision))
	must(l.t, err)
	if out, stderr, err := l.run("get", key, at); (err == nil) != (one.Count == 1) || err == nil && !bytes.Equal(out, one.Kvs[0].Value) {
		l.t.Errorf("get %q %s: %d bytes, %q; etcd has %d such keys", key, at, len(out), stderr, one.Count)
	}
}

// compareHistory compares the changes since the compaction with a watch.
func (l *liveEtcd) compareHistory() {
	var got, want []string
	for _, p := range l.list("history") {
		if p.Revision > l.first {
			got = append(got, fmt.Sprintf("%d %t %q %d", p.Revision, p.Change == "deleted", p.Key, p.Version))
		}
	}
	changes := l.Watch(within(l.t, time.Minute), "", clientv3.WithPrefix(), clientv3.WithRev(l.first+1))
	for reached := l.first; reached < l.last; {
		batch, open := <-changes
		if !open {
			l.t.Fatalf("the watch ended at revision %d", reached)
		}
		for _, e := range batch.Events {
			reached = e.Kv.ModRevision
			want = append(want, fmt.Sprintf("%d %t %q %d", reached, e.Type == clientv3.EventTypeDelete, e.Kv.Key, e.Kv.Version))
		}
	}
	if !slices.Equal(got, want) {
		l.t.Errorf("history:\ngot  %q\nwant %q", got, want)
	}
}
