package main

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// mirrorVariable is the URL of a mirror. It has each file under the name of the
// official host: MIRROR/dl.k8s.io/release/…
const mirrorVariable = "QUORATE_DOWNLOADS_FROM"

// downloads takes official releases in place of building them.
type downloads struct {
	client  *http.Client
	mirror  string            // empty for the official hosts
	sums    map[string]string // SHA-256 by official URL
	silence time.Duration     // how long a server may send nothing
	longest time.Duration     // how long one file may take: about as long as to build it
	biggest int64             // bytes

	files map[string]string // what was downloaded and verified for this plan, by URL
	given map[string]bool   // URLs and hosts that were given up
}

func newDownloads(root string) (*downloads, error) {
	mirror := strings.TrimSuffix(os.Getenv(mirrorVariable), "/")
	if mirror != "" {
		if parsed, err := url.Parse(mirror); err != nil || parsed.Host == "" || parsed.Scheme != "https" && parsed.Scheme != "http" {
			return nil, fmt.Errorf("%s=%s: give a URL such as https://mirror.example.com/releases", mirrorVariable, mirror)
		}
	}
	sums, err := readSums(root)
	if err != nil {
		return nil, err
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.DialContext = (&net.Dialer{Timeout: 3 * time.Second}).DialContext
	transport.TLSHandshakeTimeout = 5 * time.Second
	transport.ResponseHeaderTimeout = 10 * time.Second
	return &downloads{
		client: &http.Client{Transport: transport, CheckRedirect: staySafe}, mirror: mirror, sums: sums,
		silence: 15 * time.Second, longest: 15 * time.Minute, biggest: maxBinary,
		given: make(map[string]bool),
	}, nil
}

// staySafe follows no redirection from HTTPS to less.
func staySafe(next *http.Request, before []*http.Request) error {
	if len(before) >= 10 {
		return errors.New("redirected ten times")
	}
	if before[0].URL.Scheme == "https" && next.URL.Scheme != "https" {
		return fmt.Errorf("redirected from HTTPS to %s", next.URL)
	}
	return nil
}

// take puts the official binaries of a plan in place, and answers the jobs that are
// left for other sources. Each reason is reported once.
func (d *downloads) take(ctx context.Context, p *plan, jobs []job, show *progress) ([]job, error) {
	scratch := filepath.Join(p.dir, ".download") // only one build at a time is in this folder
	defer os.RemoveAll(scratch)
	if err := errors.Join(os.RemoveAll(scratch), os.MkdirAll(scratch, 0o755)); err != nil {
		return nil, fmt.Errorf("make a folder for downloads: %w", err)
	}
	d.files = make(map[string]string)
	var left []job
	for _, j := range jobs {
		r, published := j.release.here()
		if !published || d.given[r.url] || d.given[host(r.url)] {
			left = append(left, j)
			continue
		}
		err := d.takeOne(ctx, p, j, r, scratch, show)
		if ctx.Err() != nil {
			return nil, fmt.Errorf("download %s: stopped: %w", j.name, context.Cause(ctx))
		}
		if err != nil {
			d.given[r.url] = true
			fmt.Fprintf(show.out, "no official release of %s %s: %v\n", j.name, j.version, err)
			left = append(left, j)
		}
	}
	return left, nil
}

// takeOne downloads the release of a job, if no job before it has, and puts its
// binary in place.
func (d *downloads) takeOne(ctx context.Context, p *plan, j job, r release, scratch string, show *progress) (err error) {
	sum, pinned := d.sums[r.url]
	if !pinned {
		return fmt.Errorf("no checksum is pinned for %s (--pin does it)", r.url)
	}
	step := show.start(p.title(j), "downloading", "downloaded")
	defer func() { step.end(err) }()
	file, have := d.files[r.url]
	if !have {
		file = filepath.Join(scratch, fmt.Sprint(len(d.files)))
		err := d.fetch(ctx, r.url, sum, file, step)
		if errors.Is(err, errBroken) { // once more costs less than to build it
			err = d.fetch(ctx, r.url, sum, file, step)
		}
		if err != nil {
			return err
		}
		d.files[r.url] = file
	}
	fresh := filepath.Join(p.dir, "."+j.name+".new")
	defer os.Remove(fresh)
	if err := r.unpack(file, fresh); err != nil {
		return err
	}
	if err := os.Chmod(fresh, 0o755); err != nil {
		return fmt.Errorf("make %s executable: %w", j.name, err)
	}
	return j.put(p.dir, fresh, r.origin())
}

var (
	errSilent = errors.New("the server sent nothing for too long")
	errBroken = errors.New("the connection broke")
)

// fetch downloads what was published at official into file, and verifies it.
func (d *downloads) fetch(ctx context.Context, official, sum, file string, step *step) error {
	ctx, cancel := context.WithTimeoutCause(ctx, d.longest, fmt.Errorf("it took more than %s", d.longest))
	defer cancel()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	response, err := d.get(ctx, official)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.ContentLength > d.biggest {
		return fmt.Errorf("%s has %d bytes, more than the %d allowed", official, response.ContentLength, d.biggest)
	}
	step.expected.Store(response.ContentLength)
	step.received.Store(0)
	watch := time.AfterFunc(d.silence, func() { stop(errSilent) })
	defer watch.Stop()
	hash := sha256.New()
	body := io.TeeReader(io.LimitReader(response.Body, d.biggest+1), writerFunc(func(p []byte) {
		watch.Reset(d.silence)
		step.received.Add(int64(len(p)))
		hash.Write(p)
	}))
	err = writeFile(file, body)
	switch {
	case ctx.Err() != nil:
		return fmt.Errorf("download %s: %w", official, context.Cause(ctx))
	case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, syscall.ECONNRESET):
		return fmt.Errorf("download %s: %w", official, errBroken)
	case err != nil:
		return fmt.Errorf("download %s: %w", official, err)
	case step.received.Load() > d.biggest:
		return fmt.Errorf("%s has more than the %d bytes allowed", official, d.biggest)
	}
	if actual := hex.EncodeToString(hash.Sum(nil)); actual != sum {
		return fmt.Errorf("what was downloaded is WRONG and was thrown away:\n  file              %s\n  expected SHA-256  %s\n  actual SHA-256    %s", official, sum, actual)
	}
	return nil
}

var errNotFound = errors.New("does not exist")

// get answers an open response of status 200. A host that does not answer is not
// asked again.
func (d *downloads) get(ctx context.Context, official string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, d.place(official), nil)
	if err != nil {
		return nil, fmt.Errorf("download %s: %w", official, err)
	}
	response, err := d.client.Do(request)
	if err != nil {
		d.given[host(official)] = true
		return nil, fmt.Errorf("the server does not answer: %w", err)
	}
	if response.StatusCode == http.StatusNotFound {
		response.Body.Close()
		return nil, fmt.Errorf("%s %w", request.URL, errNotFound)
	}
	if response.StatusCode != http.StatusOK {
		response.Body.Close()
		return nil, fmt.Errorf("%s answers %s", request.URL, response.Status)
	}
	return response, nil
}

// place answers where a file is taken from.
func (d *downloads) place(official string) string {
	if d.mirror == "" {
		return official
	}
	return d.mirror + "/" + strings.TrimPrefix(official, "https://")
}

func host(official string) string {
	name, _, _ := strings.Cut(strings.TrimPrefix(official, "https://"), "/")
	return name
}

// writerFunc looks at what passes through a copy.
type writerFunc func(p []byte)

func (f writerFunc) Write(p []byte) (int, error) {
	f(p)
	return len(p), nil
}
