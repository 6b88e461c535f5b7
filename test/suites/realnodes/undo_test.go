//go:build linux

package realnodes

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/manual"
)

// The commands of docs/restore/undo-deletion.md bring back a deleted prefix, and a writer hardly notices.
func TestManualOfUndoingADeletion(t *testing.T) {
	const keys, maxPause = 10_000, 500 * time.Millisecond
	e := orders(t)
	startStore(t)
	address := kubectl(t, "get", "pod/store", "-o", "jsonpath={.status.podIP}") // The commands run where no Service name resolves.
	t.Cleanup(func() { kubectlLater(t, "delete", "--ignore-not-found", "etcdbackup/orders-hourly") })
	kubectlInput(t, `apiVersion: quorate.dev/v1alpha1
kind: EtcdBackup
metadata: {name: orders-hourly, annotations: {quorate.dev/backup-requested: first}}
spec: {etcdRef: {name: orders}, schedule: "@weekly", `+strings.Replace(store, "store.default.svc", address, 1)+`}`, "apply", "-f", "-")
	kubectl(t, "wait", "--for=condition=Ready", "--timeout=3m", "etcdbackup/orders-hourly")

	c, err := e.Connect(t.Context())
	must(t, err)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		_, err := c.Delete(ctx, "/orders/", clientv3.WithPrefix())
		must(t, err)
		must(t, c.Close())
	})
	for first := 0; first < keys; first += 100 {
		puts := make([]clientv3.Op, 100)
		for i := range puts {
			value := make([]byte, 256)
			_, _ = rand.Read(value) // It never fails.
			puts[i] = clientv3.OpPut(fmt.Sprintf("/orders/%05d", first+i), string(value))
		}
		_, err := c.Txn(within(t, time.Minute)).Then(puts...).Commit()
		must(t, err)
	}
	before, err := c.Get(within(t, time.Minute), "/orders/", clientv3.WithPrefix())
	must(t, err)

	w := written(t, e) // Its cleanup checks that no acknowledged write is lost.
	deleted, err := c.Delete(within(t, time.Minute), "/orders/", clientv3.WithPrefix())
	must(t, err)
	goesOn(t, w, 20)
	deletionPause := w.LongestPause()

	page, err := manual.Read(shared.Root(), "docs/restore/undo-deletion.md")
	must(t, err)
	var commands []string
	for _, block := range page.Blocks {
		if block.Language == "sh" && strings.Contains(block.Text, " orders") {
			commands = slices.AppendSeq(commands, strings.Lines(block.Text))
		}
	}
	if len(commands) != 3 {
		t.Fatalf("the page's commands for an Etcd are %q", commands)
	}
	t.Cleanup(func() { kubectlLater(t, "delete", "etcdoperations", "--all") })
	typeLine(t, commands[0])
	undoWith := regexp.MustCompile(`--revision \d+`)
	revision := undoWith.FindString(typeLine(t, commands[1]))
	if want := fmt.Sprint("--revision ", deleted.Header.Revision-1); revision != want {
		t.Fatalf("the history suggests %q, want %q", revision, want)
	}
	typeLine(t, undoWith.ReplaceAllString(commands[2], revision))
	goesOn(t, w, 20)

	pause := w.LongestPause()
	t.Logf("in %d writes, the longest pause was %s during the deletion, and %s afterwards", w.Acknowledged(), deletionPause, pause)
	if max(deletionPause, pause) > maxPause || w.LastFailure() != "" {
		t.Errorf("want at most %s and no failure; the last failure was %q", maxPause, w.LastFailure())
	}
	after, err := c.Get(within(t, time.Minute), "/orders/", clientv3.WithPrefix())
	must(t, err)
	isSame := func(a, b *mvccpb.KeyValue) bool { return bytes.Equal(a.Key, b.Key) && bytes.Equal(a.Value, b.Value) }
	if deleted.Deleted != keys || !slices.EqualFunc(before.Kvs, after.Kvs, isSame) {
		t.Errorf("%d keys were deleted, and the %d that are there differ from them", deleted.Deleted, after.Count)
	}
}

// The command line resolves no Service name here, as on a user's machine.
func TestEmergencyPageWithAStoreInsideTheCluster(t *testing.T) {
	e := ordersIn(t, "inside")
	backUpContinuously(t, e)
	c, err := e.Connect(t.Context())
	must(t, err)
	defer func() { must(t, c.Close()) }()
	_, err = c.Put(within(t, time.Minute), "/orders/1", "paid")
	must(t, err)
	awaitRecorded := func(until time.Time) {
		must(t, cluster.Until(within(t, limit), "the recording", func(ctx context.Context) error {
			var b v1alpha1.EtcdBackup
			_, err := c.Put(ctx, "/heartbeat", "")
			err = errors.Join(err, shared.Client.Get(ctx, client.ObjectKey{Namespace: e.Namespace, Name: "weekly"}, &b))
			if err == nil && !b.Status.Continuous.RecordedUntil.After(until) {
				return errNotYet
			}
			return err
		}))
	}
	moment := time.Now().Add(3 * time.Second)
	awaitRecorded(moment.Add(10 * time.Second)) // The command needs some seconds to start.
	_, err = c.Delete(within(t, time.Minute), "/orders/", clientv3.WithPrefix())
	must(t, err)
	awaitRecorded(time.Now())

	page, err := manual.Read(shared.Root(), "docs/emergency.md")
	must(t, err)
	i := slices.IndexFunc(page.Blocks, func(b manual.Block) bool { return strings.HasPrefix(b.Text, "quorate restore keys orders") })
	ago := "--time " + time.Since(moment).Round(time.Second).String()
	typeLine(t, strings.NewReplacer("--revision 48100", ago, "orders-hourly", "weekly -n inside").Replace(page.Blocks[i].Text))
	if got, err := c.Get(within(t, time.Minute), "/orders/1"); err != nil || got.Count != 1 {
		t.Errorf("the key is not back: %v", err)
	}
}
