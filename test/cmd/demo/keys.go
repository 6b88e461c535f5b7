package main

import (
	"context"
	"errors"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/test/harness/cluster"
)

// keys are what was written through the client Service and acknowledged.
type keys struct {
	acknowledged int
	api          client.Reader
}

const (
	service = "https://main.plant.svc:2379"
	prefix  = "/demo/"
)

var errLost = errors.New("acknowledged keys are missing")

func (k *keys) connected(ctx context.Context, do func(*clientv3.Client) error) error {
	config, err := cluster.ClientTLS(ctx, k.api, client.ObjectKey{Namespace: "plant", Name: "main"})
	if err != nil {
		return err
	}
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{service}, TLS: config, Logger: zap.NewNop()})
	if err != nil {
		return fmt.Errorf("connect to etcd: %w", err)
	}
	return errors.Join(do(c), c.Close())
}

func (k *keys) write(ctx context.Context, n int) error {
	return k.connected(ctx, func(c *clientv3.Client) error {
		for range n {
			if _, err := c.Put(ctx, fmt.Sprintf("%s%05d", prefix, k.acknowledged), "there"); err != nil {
				return fmt.Errorf("write: %w", err)
			}
			k.acknowledged++
		}
		return nil
	})
}

func (k *keys) check(ctx context.Context) error {
	return k.connected(ctx, func(c *clientv3.Client) error {
		r, err := c.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithCountOnly())
		if err != nil {
			return fmt.Errorf("read: %w", err)
		}
		if r.Count != int64(k.acknowledged) {
			return fmt.Errorf("%w: found %d of %d", errLost, r.Count, k.acknowledged)
		}
		return nil
	})
}
