package s3

import (
	"context"
	"crypto/md5"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/etcdcluster"
	"github.com/quorate/quorate/test/harness/process"
)

const (
	// storeVariable selects one of vendors in place of VersityGW.
	storeVariable = "QUORATE_TEST_STORE"
	// kmsKey is the name of MinIO's only KMS key.
	kmsKey = "test-key"

	setupTimeout   = 3 * time.Minute
	requestTimeout = 30 * time.Second

	defaultRetention = `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>` +
		`<Rule><DefaultRetention><Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>`
)

//go:embed stores.sh
var script string

// daemon names steps of stores.sh: one that keeps running, and those that configure it once it responds.
type daemon struct {
	step  string
	setup []string
}

// Vendor describes an object store. The zero value is VersityGW.
type Vendor struct {
	// IgnoresConditions is set for a store without conditional writes.
	IgnoresConditions bool

	mayIgnoreMultipartCondition bool
	hasObjectLock, hasKMS       bool
	daemons                     []daemon
}

var vendors = map[string]Vendor{
	"minio":     {daemons: []daemon{{"minio", nil}}, hasObjectLock: true, hasKMS: true},
	"garage":    {daemons: []daemon{{"garage", []string{"garage-layout", "garage-user"}}}, IgnoresConditions: true},
	"seaweedfs": {daemons: []daemon{{"seaweedfs", nil}}},
	"ceph": {
		mayIgnoreMultipartCondition: true,
		daemons:                     []daemon{{"ceph-monitor", []string{"ceph-disk"}}, {"ceph-osd", []string{"ceph-user"}}, {"ceph-gateway", nil}},
	},
}

// Selected returns the store that StartSelected starts.
func Selected() Vendor { return vendors[os.Getenv(storeVariable)] }

// StartSelected installs and starts the store that QUORATE_TEST_STORE names, with an empty bucket and its
// files under dir. The default is VersityGW, and only that store supports Buckets and Restart.
func StartSelected(ctx context.Context, dir string) (*Server, error) {
	name := os.Getenv(storeVariable)
	if name == "" {
		binary, err := Binary(ctx, os.Stderr)
		if err != nil {
			return nil, err
		}
		return Start(ctx, binary, dir)
	}
	prefix, err := install(ctx, os.Stderr, "--store="+name)
	if err != nil {
		return nil, err
	}
	network, err := etcdcluster.FreeNetwork()
	if err != nil {
		return nil, err
	}
	s := &Server{address: network.Address(0, port), log: filepath.Join(dir, name+".log")}
	s.Endpoint = "http://" + s.address
	ctx, cancel := context.WithTimeout(ctx, setupTimeout)
	defer cancel()
	if err = s.startDaemons(ctx, prefix, dir); err == nil {
		err = s.createBucket(ctx, Bucket, Selected().hasObjectLock)
	}
	if err != nil {
		log, _ := os.ReadFile(s.log) // The caller deletes dir, so the error has to quote the log.
		return nil, fmt.Errorf("start %s: %w\n%s", name, errors.Join(err, s.Stop()), log[max(0, len(log)-4096):])
	}
	return s, nil
}

func (s *Server) startDaemons(ctx context.Context, prefix, dir string) error {
	host, _, err := net.SplitHostPort(s.address)
	if err != nil {
		return err
	}
	// An empty environment keeps the developer's proxies and cloud credentials from the store.
	args := func(step string) []string {
		return []string{
			"-i", "PREFIX=" + prefix, "DIR=" + dir, "HOST=" + host, "PORT=" + port, "REGION=" + Region,
			"ACCESS_KEY=" + AccessKeyID, "SECRET_KEY=" + SecretAccessKey, "KMS_KEY=" + kmsKey, "/bin/sh", "-c", script, "stores.sh", step,
		}
	}
	for _, d := range Selected().daemons {
		if s.running != nil {
			s.backends = append(s.backends, s.running)
		}
		if s.running, err = process.Start(s.log, "env", args(d.step)...); err != nil {
			return err
		}
		for _, step := range d.setup {
			err := s.retry(ctx, step, func(ctx context.Context) error {
				cmd := exec.CommandContext(ctx, "env", args(step)...)
				cmd.WaitDelay = time.Second
				if out, err := cmd.CombinedOutput(); err != nil {
					return fmt.Errorf("%w: %s", err, out)
				}
				return nil
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// retry repeats a call until it succeeds, or until the newest process has ended.
func (s *Server) retry(ctx context.Context, what string, call func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := s.running.Ended()
	go func() {
		select {
		case <-ended:
			cancel()
		case <-ctx.Done():
		}
	}()
	return cluster.UntilStable(ctx, what, call)
}

func (s *Server) createBucket(ctx context.Context, name string, isLocked bool) error {
	header := http.Header{}
	if isLocked {
		header.Set("X-Amz-Bucket-Object-Lock-Enabled", "true")
	}
	err := s.retry(ctx, "the creation of the bucket", func(ctx context.Context) error {
		_, err := s.request(ctx, http.MethodPut, name, "", header)
		return err
	})
	if err == nil && isLocked {
		_, err = s.request(ctx, http.MethodPut, name+"?object-lock", defaultRetention, nil)
	}
	return err
}

// request sends a signed request that the product's client has no method for, and returns the response's header.
func (s *Server) request(ctx context.Context, method, path, body string, header http.Header) (http.Header, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, s.Endpoint+"/"+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	if header != nil {
		r.Header = header.Clone()
	}
	sum := md5.Sum([]byte(body))
	r.Header.Set("Content-MD5", base64.StdEncoding.EncodeToString(sum[:]))
	r.Header.Set("X-Amz-Content-Sha256", fmt.Sprintf("%x", sha256.Sum256([]byte(body))))
	if !resign(r) {
		return nil, fmt.Errorf("%s %s: the request cannot be signed", method, path)
	}
	// The default transport would read the proxy variables before a test has set them.
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusMultipleChoices {
		return nil, fmt.Errorf("%s %s: %s: %s", method, path, response.Status, text)
	}
	return response.Header, err
}
