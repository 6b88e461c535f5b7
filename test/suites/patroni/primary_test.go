//go:build linux

package patroni

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

var (
	errSessionEnded = errors.New("the SQL session has ended")
	replicaOf       = map[string]string{"patroni-0": "patroni-1", "patroni-1": "patroni-0"}
)

// primary identifies one uninterrupted run of a PostgreSQL primary.
type primary struct {
	pod                       string
	lockRevision              int64
	postmasterStart, timeline string
}

// awaitPrimary waits until the holder of Patroni's lock is a primary.
func (f *fixture) awaitPrimary(ctx context.Context) (found primary) {
	f.t.Helper()
	f.await(ctx, "a primary", func(ctx context.Context) error {
		lock, err := f.readKey(ctx, "leader")
		if err != nil {
			return err
		}
		found = primary{pod: string(lock.Value), lockRevision: lock.CreateRevision}
		// This fails on a replica. The name of a WAL file begins with the timeline.
		row, err := f.runSQL(ctx, found.pod, "SELECT pg_postmaster_start_time(), left(pg_walfile_name(pg_current_wal_lsn()), 8)")
		found.postmasterStart, found.timeline, _ = strings.Cut(row, "|")
		return err
	})
	return found
}

// startWriter inserts a row every second, in one session that never reconnects. The returned context ends with that session.
func (f *fixture) startWriter(pod string) context.Context {
	session, end := context.WithCancelCause(f.t.Context())
	go func() {
		ctx, cancel := context.WithTimeout(session, time.Hour)
		defer cancel()
		_, err := f.runSQL(ctx, pod, "CREATE TABLE IF NOT EXISTS orders (id serial);\nINSERT INTO orders DEFAULT VALUES \\watch 1\n")
		end(errors.Join(errSessionEnded, err))
	}()
	return session
}

// wantKept checks that the primary is still the same after some cycles of Patroni, and that new rows reach the replica.
func (f *fixture) wantKept(session context.Context, want primary, cycles int64) {
	f.t.Helper()
	f.awaitCycles(session, cycles)
	if got := f.awaitPrimary(session); got != want {
		f.t.Fatalf("the primary is %+v, want %+v", got, want)
	}
	rows, err := f.runSQL(f.bound(session), want.pod, "SELECT count(*) FROM orders")
	f.must(err)
	f.await(session, "more than "+rows+" rows on the replica", func(ctx context.Context) error {
		got, err := f.runSQL(ctx, replicaOf[want.pod], "SELECT pg_is_in_recovery(), count(*) > "+rows+" FROM orders")
		if err == nil && got != "t|t" {
			return fmt.Errorf("is a replica|has more rows: %s", got)
		}
		return err
	})
	f.t.Logf("%+v has %s rows", want, rows)
}

// awaitCycles counts the writes of the primary's WAL position, which Patroni makes after each renewal of its lock.
func (f *fixture) awaitCycles(ctx context.Context, cycles int64) {
	f.t.Helper()
	var first int64
	f.await(ctx, "Patroni to renew its lock", func(ctx context.Context) error {
		status, err := f.readKey(ctx, "status")
		if err != nil {
			return err
		}
		if first == 0 {
			first = status.Version
		}
		if done := status.Version - first; done < cycles {
			return fmt.Errorf("%d of %d renewals", done, cycles)
		}
		return nil
	})
}

func (f *fixture) runSQL(ctx context.Context, pod, script string) (string, error) {
	result, err := f.Kubectl(ctx, script, "exec", "-i", pod, "--", "psql", "--no-align", "--tuples-only", "--set=ON_ERROR_STOP=1")
	if err == nil && result.Code != 0 {
		err = fmt.Errorf("psql in %s: %s", pod, result.Stderr)
	}
	return strings.TrimSpace(result.Stdout), err
}

var errNoKey = errors.New("no such key")

// readKey reads one of Patroni's keys. It connects each time, because the previous connection may lead to a lost member.
func (f *fixture) readKey(ctx context.Context, name string) (*mvccpb.KeyValue, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	etcd, err := f.etcd.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = etcd.Close() }() // It has only read.
	response, err := etcd.Get(ctx, "/service/shop/"+name)
	if err != nil {
		return nil, err
	}
	if len(response.Kvs) == 0 {
		return nil, fmt.Errorf("%s: %w", name, errNoKey)
	}
	return response.Kvs[0], nil
}

func (f *fixture) rootCertificate() *tls.Config {
	secret := &corev1.Secret{}
	f.must(f.Client.Get(f.bound(f.t.Context()), client.ObjectKey{Namespace: "default", Name: "orders-quorate-root"}, secret))
	pair, err := tls.X509KeyPair(secret.Data["tls.crt"], secret.Data["tls.key"])
	f.must(err)
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM(secret.Data["ca.crt"])
	return &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: authorities}
}
