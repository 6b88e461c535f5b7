// Package azurite runs Microsoft's emulator of Azure Blob Storage on loopback. Its tests hold the
// product's Azure client to the contract of a store.
package azurite

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/etcdcluster"
	"github.com/quorate/quorate/test/harness/process"
)

const (
	// Account is the only storage account, and Container is there from the start.
	Account   = "testaccount"
	Container = "backups"

	port         = "10000"
	startTimeout = 3 * time.Minute
)

// Key is the account's.
var Key = base64.StdEncoding.EncodeToString([]byte("test-secret"))

// Server keeps its blobs in memory.
type Server struct {
	// Origin is its URL, and Endpoint that of the account.
	Origin, Endpoint string
	// Client reaches the container past the product.
	Client *container.Client

	running *process.Process
}

// Start installs Azurite if it is missing, starts it with its log in dir, and creates the container.
func Start(ctx context.Context, dir string) (*Server, error) {
	script, err := install(ctx)
	if err != nil {
		return nil, err
	}
	network, err := etcdcluster.FreeNetwork()
	if err != nil {
		return nil, err
	}
	address := network.Address(0, port)
	s := &Server{Origin: "http://" + address, Endpoint: "http://" + address + "/" + Account}
	key, err := container.NewSharedKeyCredential(Account, Key)
	if err != nil {
		return nil, err
	}
	once := &container.ClientOptions{ClientOptions: policy.ClientOptions{Retry: policy.RetryOptions{MaxRetries: -1}}}
	if s.Client, err = container.NewClientWithSharedKeyCredential(s.Endpoint+"/"+Container, key, once); err != nil {
		return nil, err
	}
	log := filepath.Join(dir, "azurite.log")
	// The SDK asks for a newer version of the API than this Azurite knows.
	s.running, err = process.Start(log, "env", "AZURITE_ACCOUNTS="+Account+":"+Key, "node", script, "--disableTelemetry", "--skipApiVersionCheck",
		"--inMemoryPersistence", "--silent", "--blobHost", strings.TrimSuffix(address, ":"+port), "--blobPort", port)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	go func() {
		select {
		case <-s.running.Ended():
			cancel()
		case <-ctx.Done():
		}
	}()
	err = cluster.Until(ctx, "Azurite (log "+log+")", func(ctx context.Context) error {
		_, err := s.Client.Create(ctx, nil)
		return err
	})
	if err != nil {
		return nil, errors.Join(err, s.running.Alive(), s.Stop())
	}
	return s, nil
}

func install(ctx context.Context) (script string, _ error) {
	module, err := cluster.GoCommand(ctx, io.Discard, "env", "GOMOD")
	if err != nil {
		return "", fmt.Errorf("find Azurite: %w", err)
	}
	dir, err := cluster.GoCommand(ctx, os.Stderr, "-C", filepath.Join(filepath.Dir(module), "tools", "build"), "run", ".", "--azurite")
	if err != nil {
		return "", fmt.Errorf("find or install Azurite (make tools-azurite does it alone): %w", err)
	}
	return filepath.Join(strings.TrimSpace(dir), "node_modules", ".bin", "azurite-blob"), nil
}

// Stop kills the server.
func (s *Server) Stop() error { return s.running.Stop(syscall.SIGKILL) }

// Options are those of a client, in a folder of the container.
func (s *Server) Options(prefix string) store.Options {
	return store.Options{Provider: v1alpha1.ProviderAzure, Endpoint: s.Endpoint, Bucket: Container, Prefix: prefix, AccountName: Account, AccountKey: Key}
}

// ObjectStore returns the spec of a folder of the container, and the content of its Secret.
func (s *Server) ObjectStore(prefix string) (v1alpha1.ObjectStore, map[string]string) {
	return v1alpha1.ObjectStore{Provider: v1alpha1.ProviderAzure, Endpoint: s.Endpoint, Bucket: Container, Prefix: prefix},
		map[string]string{"accountName": Account, "accountKey": Key}
}
