package agent

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/etcd/login"
)

// connect makes a client that gives up early: whoever calls it asks again, and
// elsewhere.
func (c *Config) connect(ctx context.Context, endpoint string) (*clientv3.Client, error) {
	return c.connectBy(ctx, endpoint, (&dial.Dialer{}).Dial, c.credentials())
}

// connectToOwn connects to the member in this pod, without DNS if possible.
func (c *Config) connectToOwn(ctx context.Context, id Identity, beside string, as *login.Credentials) (*clientv3.Client, error) {
	return c.connectBy(ctx, id.ClientURLs[0], func(ctx context.Context, advertised string) (net.Conn, error) {
		return (&dial.Dialer{}).Dial(ctx, cmp.Or(c.ownAddress(id, beside), advertised))
	}, as)
}

// credentials reads the files for each connection, because the password changes. The password's file is
// missing while its Secret is, and the token key is then usually enough.
func (c *Config) credentials() *login.Credentials {
	if c.loginDir == "" {
		return nil
	}
	password, _ := os.ReadFile(filepath.Join(c.loginDir, login.PasswordFile))
	key, _ := os.ReadFile(filepath.Join(c.loginDir, login.TokenKeyFile))
	return &login.Credentials{Password: string(password), TokenKey: key}
}

// connectBy verifies the certificate by the endpoint's host, wherever the connection leads.
func (c *Config) connectBy(ctx context.Context, endpoint string, dial func(context.Context, string) (net.Conn, error), as *login.Credentials) (*clientv3.Client, error) {
	t, err := c.TLS.config()
	if err != nil {
		return nil, err
	}
	client, err := clientv3.New(clientv3.Config{
		Context: ctx, Endpoints: []string{endpoint}, TLS: t, MaxUnaryRetries: 1, Logger: zap.NewNop(),
		DialOptions: append(as.DialOptions(), grpc.WithContextDialer(dial)),
	})
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", endpoint, err)
	}
	return client, nil
}

// questions are asked without the client's own call options, which wait for a
// connection until the deadline and hide why there is none.
type questions struct {
	clientv3.Cluster
	clientv3.KV
}

func direct(client *clientv3.Client) questions {
	connection := client.ActiveConnection()
	return questions{
		clientv3.NewClusterFromClusterClient(etcdserverpb.NewClusterClient(connection), nil),
		clientv3.NewKVFromKVClient(etcdserverpb.NewKVClient(connection), nil),
	}
}

// through makes a call that changes the cluster: first at the endpoint that gave the
// list, which is reachable, then at the voters' own. It stops at the first answer.
func (c *Config) through(ctx context.Context, live rejoin.Live, timeout time.Duration, call func(context.Context, clientv3.Cluster) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var errs []error
	for _, endpoint := range append([]string{live.Endpoint}, live.Voters()...) {
		err := c.callAt(ctx, endpoint, call)
		if err == nil {
			return nil
		}
		errs = append(errs, fmt.Errorf("%s: %w", endpoint, err))
		if status.Code(err) == codes.Unknown { // etcd's own word, or none of the connection
			break
		}
	}
	return errors.Join(errs...)
}

func (c *Config) callAt(ctx context.Context, endpoint string, call func(context.Context, clientv3.Cluster) error) error {
	client, err := c.connect(ctx, endpoint)
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }()
	return call(ctx, direct(client))
}

// why is what went wrong in a call, without its code.
func why(err error) string { return status.Convert(err).Message() }

// config reads the files; nil for none. It is called for every new client, so
// that replaced files are used from then on.
func (t *TLS) config() (*tls.Config, error) {
	if t == nil {
		return nil, nil
	}
	cert, err := tls.LoadX509KeyPair(t.CertFile, t.KeyFile)
	if err != nil {
		return nil, fmt.Errorf("%w: tls.certFile and tls.keyFile: %w", ErrConfig, err)
	}
	pem, err := os.ReadFile(t.CAFile)
	if err != nil {
		return nil, fmt.Errorf("%w: tls.caFile: %w", ErrConfig, err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("%w: tls.caFile: no certificate in %s", ErrConfig, t.CAFile)
	}
	return &tls.Config{Certificates: []tls.Certificate{cert}, RootCAs: roots, MinVersion: tls.VersionTLS12}, nil
}
