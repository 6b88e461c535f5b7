package etcd

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"
)

func TestLockGivesUpOnSilentMember(t *testing.T) {
	t.Parallel()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = silent.Close() }()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	c, err := New(ctx, Options{Endpoints: []string{"http://" + silent.Addr().String()}, CallTimeout: 50 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	if _, err := c.Lock(ctx); !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
		t.Errorf("Lock returned %v, and the caller's context has %v; want only the timeout of one call", err, ctx.Err())
	}
}
