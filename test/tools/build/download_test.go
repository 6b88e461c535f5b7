package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// published is a mirror on this machine that has the given files, by official URL.
type published struct {
	files map[string]string
	mu    sync.Mutex
	asked []string
}

func publish(t *testing.T, files map[string]string) *published {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("official releases are used on Linux alone")
	}
	p := &published{files: files}
	server := httptest.NewServer(p)
	t.Cleanup(server.Close)
	t.Setenv(downloadsVariable, "on")
	t.Setenv(mirrorVariable, server.URL)
	return p
}

func (p *published) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	official := "https:/" + r.URL.Path
	p.mu.Lock()
	first := !slices.Contains(p.asked, official)
	p.asked = append(p.asked, official)
	p.mu.Unlock()
	content, have := p.files[official]
	switch {
	case !have:
		http.NotFound(w, r)
	case content == "fail":
		http.Error(w, "no", http.StatusInternalServerError)
	case content == "stall", content == "break", content == "break once" && first:
		w.Header().Set("Content-Length", "100")
		_, _ = w.Write([]byte("half a bin"))
		_ = http.NewResponseController(w).Flush()
		if content == "stall" {
			<-r.Context().Done()
		}
		panic(http.ErrAbortHandler)
	default:
		_, _ = w.Write([]byte(content))
	}
}

func sha(content string) string {
	sum := sha256.Sum256([]byte(content))
	return hex.EncodeToString(sum[:])
}

// archive is a tar.gz of one file.
func archive(t *testing.T, name, content string) string {
	t.Helper()
	var out bytes.Buffer
	zipped := gzip.NewWriter(&out)
	files := tar.NewWriter(zipped)
	err := files.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(content)), Typeflag: tar.TypeReg})
	_, err2 := files.Write([]byte(content))
	if err := errors.Join(err, err2, files.Close(), zipped.Close()); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// releases are those of the small repository's control plane, for this machine.
func releases(t *testing.T) map[string]string {
	t.Helper()
	files := make(map[string]string)
	for _, name := range []string{"kube-apiserver", "kube-controller-manager", "kubectl"} {
		files["https://dl.k8s.io/release/v1.9.3/bin/linux/"+runtime.GOARCH+"/"+name] = "official " + name
	}
	top := "etcd-v3.1.4-linux-" + runtime.GOARCH
	files["https://github.com/etcd-io/etcd/releases/download/v3.1.4/"+top+".tar.gz"] = archive(t, top+"/etcd", "official etcd")
	return files
}

func pinAll(t *testing.T, root string, files map[string]string) {
	t.Helper()
	var lines strings.Builder
	for url, content := range files {
		lines.WriteString(sha(content) + "  " + url + "\n")
	}
	write(t, sumsFile(root), lines.String())
}

func TestTakesOfficialReleases(t *testing.T) {
	root, files := repository(t), releases(t)
	files["https://dl.k8s.io/release/v1.9.3/bin/linux/"+runtime.GOARCH+"/kubectl"] = "break once"
	server := publish(t, files)
	pinAll(t, root, files)
	stdout, stderr, err := build(t, root)
	dir := filepath.Join(root, "bin", "k8s-1.9")
	if err != nil || stdout != dir+"\n" {
		t.Fatalf("printed %q, %v; want %q", stdout, err, dir)
	}
	if strings.Contains(stderr, "building") || !strings.Contains(stderr, "[4/4] etcd v3.1.4: downloaded in ") {
		t.Errorf("said:\n%s", stderr)
	}
	for name, want := range map[string]string{
		"kube-apiserver": "official kube-apiserver", "kube-controller-manager": "official kube-controller-manager",
		"kubectl": "break once", "etcd": "official etcd",
	} {
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil || string(content) != want {
			t.Errorf("%s has %q, %v", name, content, err)
		}
		if info, err := os.Stat(filepath.Join(dir, name)); err != nil || info.Mode().Perm() != 0o755 {
			t.Errorf("%s: %v, %v", name, info.Mode(), err)
		}
	}
	// An official binary is that of its version, whatever the module says besides.
	write(t, filepath.Join(root, "test/tools/etcd-3.1/go.sum"), "\n")
	if _, stderr, err := build(t, root); err != nil || stderr != "" {
		t.Errorf("the second run said %q, %v", stderr, err)
	}
	if len(server.asked) != 5 { // twice for kubectl
		t.Errorf("asked for %q", server.asked)
	}
}

func TestBuildsWhatCameWithAWrongChecksum(t *testing.T) {
	root, files := repository(t), releases(t)
	publish(t, files)
	pinAll(t, root, files)
	kubectl := "https://dl.k8s.io/release/v1.9.3/bin/linux/" + runtime.GOARCH + "/kubectl"
	files[kubectl] = "something else"
	_, stderr, err := build(t, root)
	if err != nil {
		t.Fatal(err)
	}
	want := "no official release of kubectl v1.9.3: what was downloaded is WRONG and was thrown away:\n" +
		"  file              " + kubectl + "\n" +
		"  expected SHA-256  " + sha("official kubectl") + "\n" +
		"  actual SHA-256    " + sha("something else") + "\n"
	if !strings.Contains(stderr, want) {
		t.Errorf("said:\n%s\nwant in it:\n%s", stderr, want)
	}
	says(t, filepath.Join(root, "bin/k8s-1.9/kubectl"), "v1.9.3 1 9\n")
}

// Each reason not to take a release leaves its program to be built, and nothing behind.
func TestReasonsToBuild(t *testing.T) {
	const url = "https://dl.k8s.io/release/v1.9.3/bin/linux/{arch}/kubectl"
	const packed = "https://dl.k8s.io/kubectl.tar.gz"
	bare, inside := release{url: url}, release{url: packed, member: "bin/kubectl"}
	here := bare.on(runtime.GOARCH).url
	for _, c := range []struct {
		name    string
		release release
		content string // "" for a file that is not there
		sum     string
		want    string // MIRROR stands for the server's URL
	}{
		{"no checksum", bare, "official", "", "no checksum is pinned for " + here + " (--pin does it)"},
		{"not published", bare, "", sha(""), "MIRROR/" + strings.TrimPrefix(here, "https://") + " does not exist"},
		{"a server that fails", bare, "fail", sha(""), "MIRROR/" + strings.TrimPrefix(here, "https://") + " answers 500 Internal Server Error"},
		{"a server that falls silent", bare, "stall", sha(""), "download " + here + ": the server sent nothing for too long"},
		{"a connection that breaks", bare, "break", sha(""), "download " + here + ": the connection broke"},
		{"too big", bare, strings.Repeat("x", 2000), sha(""), here + " has 2000 bytes, more than the 1000 allowed"},
		{"an archive without it", inside, archive(t, "bin/kubelet", "x"), "right", "unpack kubectl.tar.gz: it has no file bin/kubectl"},
		{"no archive", inside, "this is no archive", "right", "unpack kubectl.tar.gz: gzip: invalid header"},
	} {
		t.Run(c.name, func(t *testing.T) {
			root := t.TempDir()
			official := c.release.on(runtime.GOARCH).url
			files := map[string]string{official: c.content}
			if c.content == "" {
				files = nil
			}
			publish(t, files)
			if c.sum == "right" {
				c.sum = sha(c.content)
			}
			if c.sum != "" {
				write(t, sumsFile(root), c.sum+"  "+official+"\n")
			}
			d, err := newDownloads(root)
			if err != nil {
				t.Fatal(err)
			}
			d.silence, d.biggest = 50*time.Millisecond, 1000
			p := &plan{dir: filepath.Join(root, "bin"), targets: []target{{name: "kubectl", version: "v1.9.3", release: c.release}}}
			jobs := []job{{target: p.targets[0], number: 1}}
			var said bytes.Buffer
			left, err := d.take(t.Context(), p, jobs, newProgress(&said))
			if err != nil || len(left) != 1 {
				t.Fatalf("%d jobs are left, %v", len(left), err)
			}
			want := "no official release of kubectl v1.9.3: " + strings.ReplaceAll(c.want, "MIRROR", os.Getenv(mirrorVariable)) + "\n"
			if !strings.HasSuffix(said.String(), want) {
				t.Errorf("said:\n%s\nwant at its end:\n%s", &said, want)
			}
			if found, err := os.ReadDir(p.dir); err != nil || len(found) > 0 {
				t.Errorf("left behind: %v, %v", found, err)
			}
		})
	}
}

// Who is offline waits for one refused or silent connection, not for one a program.
func TestAHostThatDoesNotAnswerIsAskedOnce(t *testing.T) {
	root, files := repository(t), releases(t)
	publish(t, nil)
	pinAll(t, root, files)
	gone := httptest.NewServer(http.NotFoundHandler())
	gone.Close()
	t.Setenv(mirrorVariable, gone.URL)
	d, err := newDownloads(root)
	if err != nil {
		t.Fatal(err)
	}
	p, err := makePlan(root, "1.9")
	if err != nil {
		t.Fatal(err)
	}
	jobs, err := p.missing()
	if err != nil {
		t.Fatal(err)
	}
	var said bytes.Buffer
	left, err := d.take(t.Context(), p, jobs, newProgress(&said))
	if err != nil || len(left) != 4 {
		t.Errorf("%d jobs are left, %v", len(left), err)
	}
	// One of dl.k8s.io, and one of github.com.
	if n := strings.Count(said.String(), ": the server does not answer: "); n != 2 {
		t.Errorf("told %d times:\n%s", n, &said)
	}
}

func TestSettingsOfDownloads(t *testing.T) {
	root := repository(t)
	server := publish(t, nil)
	t.Setenv(downloadsVariable, "off")
	if in, err := newInstaller(root, os.Stderr); err != nil || len(in.prebuilt) > 0 {
		t.Errorf("switched off: %v, %v", in, err)
	}
	bad := filepath.Join(t.TempDir(), "bad")
	write(t, sumsFile(bad), "\n"+sha("")+" https://example.com/a\nABC https://example.com/b\n")
	for _, c := range []struct{ root, downloads, mirror, want string }{
		{root, "no", "", "QUORATE_DOWNLOADS=no: give on, conda or off"},
		{root, "on", "mirror.example.com", "QUORATE_DOWNLOADS_FROM=mirror.example.com: give a URL such as https://mirror.example.com/releases"},
		{bad, "on", "", sumsFile(bad) + ", line 3: not a SHA-256 in small letters and a URL"},
	} {
		t.Setenv(downloadsVariable, c.downloads)
		t.Setenv(mirrorVariable, c.mirror)
		if _, err := newInstaller(c.root, os.Stderr); err == nil || err.Error() != c.want {
			t.Errorf("error is %v, want %q", err, c.want)
		}
	}
	if len(server.asked) > 0 {
		t.Errorf("asked for %q", server.asked)
	}
}

func TestFollowsNoRedirectionToLessThanHTTPS(t *testing.T) {
	safe, plain := httptest.NewRequest(http.MethodGet, "https://example.com/a", nil), httptest.NewRequest(http.MethodGet, "http://example.com/b", nil)
	if err := staySafe(plain, []*http.Request{safe}); err == nil {
		t.Error("from HTTPS to HTTP: followed")
	}
	if err := staySafe(safe, []*http.Request{safe}); err != nil {
		t.Error(err)
	}
}

func TestAWrappedEtcdIsNeverTheOfficialOne(t *testing.T) {
	plans, err := etcdPlans(repository(t), "3.1", true)
	if err != nil {
		t.Fatal(err)
	}
	if r := plans[0].targets[0].release; r != (release{}) {
		t.Errorf("its release is %+v", r)
	}
}
