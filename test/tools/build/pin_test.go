package main

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// pinnable adds to the small repository what --pin looks at besides.
func pinnable(t *testing.T) string {
	t.Helper()
	root := repository(t)
	for folder, module := range map[string]string{
		"containerd": "github.com/containerd/containerd/v2 v2.0.1",
		"helm":       "helm.sh/helm/v4 v4.0.7",
		"coredns":    "github.com/coredns/coredns v1.0.2",
		"etcd-3.6":   "go.etcd.io/etcd/etcdctl/v3 v3.6.3\n\tgo.etcd.io/etcd/etcdutl/v3 v3.6.3\n\tgo.etcd.io/etcd/server/v3 v3.6.3",
	} {
		write(t, filepath.Join(root, "test/tools", folder, "go.mod"), "module tools\n\nrequire (\n\t"+module+"\n)\n")
	}
	return root
}

// sums are what the publishers offer, each in its own form.
func sums(root string, t *testing.T) map[string]string {
	t.Helper()
	all, err := allReleases(root)
	if err != nil {
		t.Fatal(err)
	}
	files := make(map[string]string)
	for _, r := range all {
		if strings.HasPrefix(r.url, "https://dl.k8s.io/") {
			files[r.sums] = sha(r.url)
			continue
		}
		files[r.sums] += sha(r.url) + "  " + filepath.Base(r.url) + "\n"
	}
	return files
}

func TestPinsWhatIsPublished(t *testing.T) {
	root := pinnable(t)
	files := sums(root, t)
	const absent = "https://github.com/containerd/containerd/releases/download/v2.0.1/containerd-static-2.0.1-linux-arm64.tar.gz"
	delete(files, absent+".sha256sum")
	publish(t, files)
	stdout, stderr, err := build(t, root, "--pin")
	if err != nil || stdout != sumsFile(root)+"\n" {
		t.Fatalf("printed %q, %v", stdout, err)
	}
	if !strings.Contains(stderr, "left out: ") || strings.Count(stderr, "left out: ") != 1 {
		t.Errorf("said:\n%s", stderr)
	}
	pinned, err := readSums(root)
	if err != nil {
		t.Fatal(err)
	}
	all, err := allReleases(root)
	if err != nil {
		t.Fatal(err)
	}
	if len(pinned) != len(all)-1 || len(all) != 24 {
		t.Errorf("%d of %d are pinned", len(pinned), len(all))
	}
	for _, r := range all {
		if got := pinned[r.url]; r.url != absent && got != sha(r.url) {
			t.Errorf("%s is pinned as %q", r.url, got)
		}
	}
}

func TestPinsNothingByHalves(t *testing.T) {
	for _, c := range []struct{ name, answer, want string }{
		{"a page in place of a checksum", "<html>", "https://dl.k8s.io/release/v1.9.3/bin/linux/amd64/kubectl.sha256 has no SHA-256 of kubectl"},
		{"a server that fails", "fail", " answers 500 Internal Server Error"},
	} {
		t.Run(c.name, func(t *testing.T) {
			root := pinnable(t)
			before := sha("") + "  https://example.com/a\n"
			write(t, sumsFile(root), before)
			files := sums(root, t)
			files["https://dl.k8s.io/release/v1.9.3/bin/linux/amd64/kubectl.sha256"] = c.answer
			publish(t, files)
			if _, _, err := build(t, root, "--pin"); err == nil || !strings.HasSuffix(err.Error(), c.want) {
				t.Errorf("error is %v, want %q", err, c.want)
			}
			if after, err := os.ReadFile(sumsFile(root)); err != nil || string(after) != before {
				t.Errorf("the file has %q, %v", after, err)
			}
		})
	}
}

// noNetwork answers without a connection.
type noNetwork struct{}

func (noNetwork) RoundTrip(*http.Request) (*http.Response, error) { return nil, errors.New("asked") }

func TestPinsOverHTTPSAlone(t *testing.T) {
	d := &downloads{client: &http.Client{Transport: noNetwork{}}, mirror: "http://mirror.example.com", given: make(map[string]bool)}
	err := pin(t.Context(), d, pinnable(t), os.Stdout, os.Stderr)
	if err == nil || err.Error() != "QUORATE_DOWNLOADS_FROM=http://mirror.example.com: checksums are taken over HTTPS alone" {
		t.Errorf("error is %v", err)
	}
}

// A change of versions leaves no checksum of the old ones behind. One that nobody
// could look up may be missing: its program is built.
func TestEveryPinIsOfAReleaseInUse(t *testing.T) {
	root, err := findRoot("")
	if err != nil {
		t.Fatal(err)
	}
	all, err := allReleases(root)
	if err != nil {
		t.Fatal(err)
	}
	used := make(map[string]bool)
	for _, r := range all {
		used[r.url] = true
	}
	pinned, err := readSums(root)
	if err != nil {
		t.Fatal(err)
	}
	for url := range pinned {
		if !used[url] {
			t.Errorf("%s is no longer used: remove its line, or run --pin", url)
		}
	}
}
