package main

import (
	"archive/tar"
	"bufio"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
)

// release is where the official binary of a target is published, for Linux. {arch}
// stands for the machine's architecture, as Go names it.
type release struct {
	url    string // of the binary, or of the archive that has it; empty if none is used
	member string // path of the binary in that archive
	sums   string // URL of the checksums published with it
}

// on answers the release for one architecture.
func (r release) on(arch string) release {
	place := strings.NewReplacer("{arch}", arch)
	return release{url: place.Replace(r.url), member: place.Replace(r.member), sums: place.Replace(r.sums)}
}

// here answers the release for this machine, and whether it has one.
func (r release) here() (release, bool) {
	return r.on(runtime.GOARCH), r.url != "" && runtime.GOOS == "linux"
}

// origin identifies the release beside a binary that was taken from it.
func (r release) origin() string { return "official " + r.url }

func kubeRelease(version, name string) release {
	url := "https://dl.k8s.io/release/" + version + "/bin/linux/{arch}/" + name
	return release{url: url, sums: url + ".sha256"}
}

func etcdRelease(version, name string) release {
	folder, archive := "https://github.com/etcd-io/etcd/releases/download/"+version+"/", "etcd-"+version+"-linux-{arch}"
	return release{url: folder + archive + ".tar.gz", member: archive + "/" + name, sums: folder + "SHA256SUMS"}
}

func containerdRelease(version, name string) release {
	url := "https://github.com/containerd/containerd/releases/download/" + version +
		"/containerd-static-" + strings.TrimPrefix(version, "v") + "-linux-{arch}.tar.gz"
	return release{url: url, member: "bin/" + name, sums: url + ".sha256sum"}
}

func corednsRelease(version string) release {
	url := "https://github.com/coredns/coredns/releases/download/" + version +
		"/coredns_" + strings.TrimPrefix(version, "v") + "_linux_{arch}.tgz"
	return release{url: url, member: "coredns", sums: url + ".sha256"}
}

func helmRelease(version string) release {
	url := "https://get.helm.sh/helm-" + version + "-linux-{arch}.tar.gz"
	return release{url: url, member: "linux-{arch}/helm", sums: url + ".sha256sum"}
}

// sumsFile has the SHA-256 of each official release that may be used, and its URL:
// one a line, in the form of sha256sum.
func sumsFile(root string) string {
	return filepath.Join(root, "test", "tools", "releases.sha256")
}

var sumForm = regexp.MustCompile(`^[0-9a-f]{64}$`)

// readSums answers the pinned checksums by URL. A repository without the file has none.
func readSums(root string) (map[string]string, error) {
	content, err := os.ReadFile(sumsFile(root))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("read the checksums of official releases: %w", err)
	}
	sums := make(map[string]string)
	number := 0
	for line := range strings.Lines(string(content)) {
		number++
		fields := strings.Fields(line)
		if len(fields) == 0 {
			continue
		}
		if len(fields) != 2 || !sumForm.MatchString(fields[0]) {
			return nil, fmt.Errorf("%s, line %d: not a SHA-256 in small letters and a URL", sumsFile(root), number)
		}
		sums[fields[1]] = fields[0]
	}
	return sums, nil
}

// maxBinary is more than any program here has: kube-apiserver has 120 MB.
const maxBinary = 512 << 20

// unpack writes the binary of a release to out. file is what was downloaded.
func (r release) unpack(file, out string) (err error) {
	if r.member == "" {
		if err := os.Rename(file, out); err != nil {
			return fmt.Errorf("put %s in place: %w", path.Base(r.url), err)
		}
		return nil
	}
	archive, err := os.Open(file)
	if err != nil {
		return fmt.Errorf("unpack %s: %w", path.Base(r.url), err)
	}
	defer func() { _ = archive.Close() }() // it was only read
	unzipped, err := gzip.NewReader(bufio.NewReader(archive))
	if err != nil {
		return fmt.Errorf("unpack %s: %w", path.Base(r.url), err)
	}
	members := tar.NewReader(unzipped)
	for {
		header, err := members.Next()
		if errors.Is(err, io.EOF) {
			return fmt.Errorf("unpack %s: it has no file %s", path.Base(r.url), r.member)
		}
		if err != nil {
			return fmt.Errorf("unpack %s: %w", path.Base(r.url), err)
		}
		if path.Clean(header.Name) != r.member || header.Typeflag != tar.TypeReg {
			continue
		}
		if header.Size > maxBinary {
			return fmt.Errorf("unpack %s: %s has %d bytes, more than the %d allowed", path.Base(r.url), r.member, header.Size, maxBinary)
		}
		return writeFile(out, members)
	}
}

// writeFile copies a stream into a new file, and reports also what closing it says.
func writeFile(name string, from io.Reader) error {
	file, err := os.Create(name)
	if err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	_, err = io.Copy(file, from)
	if err := errors.Join(err, file.Close()); err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return nil
}
