package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/quorate/quorate/release/image"
)

// platform is what a release is built for.
type platform struct{ os, arch string }

func (p platform) String() string { return p.os + "/" + p.arch }

// programs returns the folders in cmd that are built for the platform.
func (p platform) programs() []string {
	if p.os == "linux" {
		return []string{"quorate", "quorate-guard", "quorate-guard-reader"}
	}
	return []string{"quorate"}
}

// platforms have an archive of the command line each; those of Linux have an image, too.
var platforms = []platform{{"linux", "amd64"}, {"linux", "arm64"}, {"darwin", "amd64"}, {"darwin", "arm64"}, {"windows", "amd64"}}

// choose gives the platforms of a list such as linux/amd64,darwin/arm64; all for an
// empty one. Without one of Linux there is no image.
func choose(list string) ([]platform, error) {
	if list == "" {
		return platforms, nil
	}
	var chosen []platform
	for name := range strings.SplitSeq(list, ",") {
		i := slices.IndexFunc(platforms, func(p platform) bool { return p.String() == name })
		if i < 0 || slices.Contains(chosen, platforms[i]) {
			return nil, fmt.Errorf("--platforms: %q is given twice or is none of %v", name, platforms)
		}
		chosen = append(chosen, platforms[i])
	}
	if !slices.ContainsFunc(chosen, func(p platform) bool { return p.os == "linux" }) {
		return nil, fmt.Errorf("--platforms: the image needs one of Linux, such as %s", platforms[0])
	}
	return chosen, nil
}

// runRelease makes everything that people install.
func runRelease(ctx context.Context, args []string, stderr io.Writer) error {
	flags := flag.NewFlagSet("release", flag.ContinueOnError)
	flags.SetOutput(stderr)
	out := flags.String("out", "", "the `folder` to write to")
	version := flags.String("version", "", "the `version` that everything carries, such as v1.2.3")
	list := flags.String("platforms", "", "comma-separated `list`, such as linux/amd64,darwin/arm64 (default: all)")
	if err := flags.Parse(args); err != nil {
		return errUsage
	}
	if *out == "" || *version == "" || flags.NArg() > 0 {
		fmt.Fprintln(stderr, "--out and --version are needed, and nothing else")
		flags.Usage()
		return errUsage
	}
	published, err := parseSettings(settingsFile)
	if err != nil {
		return err
	}
	made, err := newRelease(*version, published)
	if err != nil {
		return err
	}
	if made.platforms, err = choose(*list); err != nil {
		return err
	}
	root, err := findRoot()
	if err != nil {
		return err
	}
	made.licensed = exists(filepath.Join(root, licenseFile))
	if err := os.MkdirAll(*out, 0o755); err != nil {
		return fmt.Errorf("make the folder of the release: %w", err)
	}
	began := time.Now()
	if err := made.make(ctx, root, *out, &progress{out: stderr, steps: len(made.platforms) + 2}); err != nil {
		return err
	}
	fmt.Fprintf(stderr, "%s is in %s after %s\n", made.version, *out, time.Since(began).Round(time.Second))
	return nil
}

// findRoot gives the folder of the repository, in or above the current one.
func findRoot() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", fmt.Errorf("find the repository: %w", err)
	}
	for ; ; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "manifests", "default")); err == nil {
			return dir, nil
		}
		if dir == filepath.Dir(dir) {
			return "", errors.New("find the repository: run this in its folder release")
		}
	}
}

// make builds for one platform after the other, and keeps no program longer than needed.
func (r release) make(ctx context.Context, root, out string, show *progress) error {
	var files []string
	var images []v1.Image
	archives := map[platform]string{}
	for _, p := range r.platforms {
		err := show.step(p.String(), func(s *step) error {
			built, err := r.makePlatform(ctx, root, out, p, s)
			if err != nil {
				return err
			}
			archives[p], files = built.archive, append(files, built.archive)
			if built.image != nil {
				files, images = append(files, imageFile(p.arch)), append(images, built.image)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	err := show.step("the image for all processors", func(*step) error {
		files = append(files, imageFile(""))
		return image.WriteArchive(filepath.Join(out, imageFile("")), []string{r.image()}, images...)
	})
	if err != nil {
		return err
	}
	return show.step("manifests, chart and checksums", func(*step) error {
		for name, write := range map[string]func() ([]byte, error){
			"install.yaml":      func() ([]byte, error) { return r.manifests(os.DirFS(root)) },
			"quorate-chart.tgz": func() ([]byte, error) { return r.chart(filepath.Join(root, "manifests", "chart")) },
			"quorate.yaml":      func() ([]byte, error) { return r.krew(out, archives) },
		} {
			content, err := write()
			if err != nil {
				return err
			}
			if err := os.WriteFile(filepath.Join(out, name), content, 0o644); err != nil {
				return fmt.Errorf("write %s: %w", name, err)
			}
			files = append(files, name)
		}
		return writeSums(out, files)
	})
}

// imageFile names the archive of an image; that for all processors names none.
func imageFile(arch string) string {
	if arch == "" {
		return "quorate-image.tar"
	}
	return "quorate-image-linux-" + arch + ".tar"
}

// built is what there is for one platform.
type built struct {
	archive string // the file's name
	image   v1.Image
}

func (r release) makePlatform(ctx context.Context, root, out string, p platform, s *step) (made built, err error) {
	programs, err := os.MkdirTemp("", "quorate-release-")
	if err != nil {
		return made, fmt.Errorf("make a folder for the programs: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(programs)) }()
	names := p.programs()
	if err := build(ctx, root, programs, r.version, p, names, s); err != nil {
		return made, err
	}
	s.doing("packing")
	if made.archive, err = packCommandLine(root, programs, out, p); err != nil || p.os != "linux" {
		return made, err
	}
	if made.image, err = r.newImage(programs, p.arch, names); err != nil {
		return made, err
	}
	// The second name is that of manifests/default and of the chart in the repository.
	return made, image.WriteArchive(filepath.Join(out, imageFile(p.arch)), []string{r.image(), "quorate:latest"}, made.image)
}

// newImage makes the manager's image; members' pods run its quorate-guard.
func (r release) newImage(programs, arch string, names []string) (v1.Image, error) {
	spec := image.Spec{Arch: arch, User: "65532:65532", Labels: map[string]string{
		"org.opencontainers.image.title":       "quorate",
		"org.opencontainers.image.description": "Keeps etcd clusters quorate while people change them",
		"org.opencontainers.image.version":     r.version,
	}}
	for _, name := range append(names, noticesFile) {
		spec.Files = append(spec.Files, image.File{Source: filepath.Join(programs, name), Path: "/" + name})
	}
	return image.New(spec)
}
