//go:build linux

package realnode

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/siderolabs/discovery-api/api/v1alpha1/server/pb"
	"google.golang.org/grpc"
)

// Relay is a plain TCP load balancer: each connection goes to the first backend that accepts it.
func Relay(address string, backends ...string) (net.Listener, error) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("listen for %s: %w", backends, err)
	}
	go relay(listener, func() (conn net.Conn, err error) {
		for _, backend := range backends {
			if conn, err = net.DialTimeout("tcp", backend, 300*time.Millisecond); err == nil {
				break
			}
		}
		return conn, err
	})
	return listener, nil
}

// blob is an object of a registry. Its exported fields are an OCI descriptor.
type blob struct {
	MediaType string `json:"mediaType"`
	Digest    string `json:"digest"`
	Size      int    `json:"size"`
	content   []byte
}

// registry has blobs by their digests, and manifests also by the last part of their repository.
type registry map[string]blob

func (r registry) add(kind string, content []byte) blob {
	b := blob{"application/vnd.oci.image." + kind, fmt.Sprintf("sha256:%x", sha256.Sum256(content)), len(content), content}
	r[b.Digest] = b
	return b
}

// addImage makes a folder an image of one layer, which is not compressed because every wiped node pulls it again.
func (r registry) addImage(dir string) error {
	var layer bytes.Buffer
	archive := tar.NewWriter(&layer)
	if err := errors.Join(archive.AddFS(os.DirFS(dir)), archive.Close()); err != nil {
		return fmt.Errorf("pack %s: %w", dir, err)
	}
	name, files := filepath.Base(dir), r.add("layer.v1.tar", layer.Bytes())
	run := map[string][]string{"Env": {"PATH=/usr/local/bin:/bin"}}
	if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
		run["Entrypoint"] = []string{"/" + name}
	}
	config, err := json.Marshal(map[string]any{
		"os": "linux", "architecture": runtime.GOARCH, "config": run, "rootfs": map[string]any{"type": "layers", "diff_ids": []string{files.Digest}},
	})
	if err != nil {
		return err
	}
	manifest, err := json.Marshal(map[string]any{
		"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json", "config": r.add("config.v1+json", config), "layers": []blob{files},
	})
	r[name] = r.add("manifest.v1+json", manifest)
	return err
}

// ServeHTTP answers /v2/…/NAME/manifests/TAG with the same image for every tag.
func (r registry) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	found, ok := r[path.Base(request.URL.Path)]
	if !ok {
		found, ok = r[path.Base(path.Dir(path.Dir(request.URL.Path)))]
	}
	if !ok {
		http.NotFound(w, request)
		return
	}
	w.Header().Set("Content-Type", found.MediaType)
	w.Header().Set("Docker-Content-Digest", found.Digest)
	http.ServeContent(w, request, "", time.Time{}, bytes.NewReader(found.content))
}

func serveRegistry(address, images string) error {
	folders, _ := filepath.Glob(filepath.Join(images, "*")) // The pattern is valid.
	r := registry{}
	for _, dir := range folders {
		if err := r.addImage(dir); err != nil {
			return err
		}
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return fmt.Errorf("start the registry: %w", err)
	}
	go func() { _ = http.Serve(listener, r) }()
	return nil
}

// discovery stands in for Sidero's discovery service. It passes the nodes' encrypted records on, and never expires them.
type discovery struct {
	pb.UnimplementedClusterServer
	mu      sync.Mutex
	records map[string]map[string]*pb.Affiliate // by cluster and affiliate
	changed chan struct{}
}

func serveDiscovery(address string) error {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return fmt.Errorf("start the discovery service: %w", err)
	}
	server := grpc.NewServer()
	pb.RegisterClusterServer(server, &discovery{records: map[string]map[string]*pb.Affiliate{}, changed: make(chan struct{})})
	go func() { _ = server.Serve(listener) }()
	return nil
}

func (*discovery) Hello(context.Context, *pb.HelloRequest) (*pb.HelloResponse, error) {
	return &pb.HelloResponse{}, nil
}

func (*discovery) AffiliateDelete(context.Context, *pb.AffiliateDeleteRequest) (*pb.AffiliateDeleteResponse, error) {
	return &pb.AffiliateDeleteResponse{}, nil // The node comes back with the same identity.
}

func (d *discovery) AffiliateUpdate(_ context.Context, in *pb.AffiliateUpdateRequest) (*pb.AffiliateUpdateResponse, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.records[in.GetClusterId()] == nil {
		d.records[in.GetClusterId()] = map[string]*pb.Affiliate{}
	}
	if data := in.GetAffiliateData(); data != nil {
		d.records[in.GetClusterId()][in.GetAffiliateId()] = &pb.Affiliate{Id: in.GetAffiliateId(), Data: data}
		close(d.changed)
		d.changed = make(chan struct{})
	}
	return &pb.AffiliateUpdateResponse{}, nil
}

func (d *discovery) Watch(in *pb.WatchRequest, stream pb.Cluster_WatchServer) error {
	for {
		d.mu.Lock()
		all, changed := slices.Collect(maps.Values(d.records[in.GetClusterId()])), d.changed
		d.mu.Unlock()
		if err := stream.Send(&pb.WatchResponse{Affiliates: all}); err != nil {
			return err
		}
		select {
		case <-changed:
		case <-stream.Context().Done():
			return nil
		}
	}
}
