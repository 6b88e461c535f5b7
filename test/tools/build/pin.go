package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// pin writes down the checksums that are published for the official releases of all
// that is built here. It is for maintainers, after a change of versions. Nothing is
// written unless each answer was understood. The file's path goes to stdout.
func pin(ctx context.Context, d *downloads, root string, stdout, stderr io.Writer) error {
	if d == nil {
		return fmt.Errorf("pin checksums: downloads are switched off by %s", downloadsVariable)
	}
	if from, err := url.Parse(d.mirror); err != nil || from.Scheme == "http" && !loopback(from.Hostname()) {
		return fmt.Errorf("%s=%s: checksums are taken over HTTPS alone", mirrorVariable, d.mirror)
	}
	releases, err := allReleases(root)
	if err != nil {
		return err
	}
	published := make(map[string]string) // what is at each URL of checksums
	var lines []string
	for _, r := range releases {
		text, have := published[r.sums]
		if !have {
			fmt.Fprintln(stderr, "reading", r.sums)
			if text, err = d.text(ctx, r.sums); errors.Is(err, errNotFound) {
				fmt.Fprintln(stderr, "left out:", err)
			} else if err != nil {
				return err
			}
			published[r.sums] = text
		}
		if text == "" {
			continue
		}
		sum, found := sumOf(text, path.Base(r.url))
		if !found {
			return fmt.Errorf("%s has no SHA-256 of %s", r.sums, path.Base(r.url))
		}
		lines = append(lines, sum+"  "+r.url+"\n")
	}
	if len(lines) == 0 {
		return errors.New("no checksum was found: nothing is changed")
	}
	fresh := sumsFile(root) + ".new"
	defer os.Remove(fresh)
	if err := writeFile(fresh, strings.NewReader(strings.Join(lines, ""))); err != nil {
		return err
	}
	if err := os.Rename(fresh, sumsFile(root)); err != nil {
		return fmt.Errorf("replace the pinned checksums: %w", err)
	}
	if _, err := fmt.Fprintln(stdout, sumsFile(root)); err != nil {
		return fmt.Errorf("print the file: %w", err)
	}
	return nil
}

func loopback(host string) bool {
	address, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && address.IsLoopback()
}

// allReleases are those of every plan, for both architectures, each once, in the
// order of their URLs.
func allReleases(root string) ([]release, error) {
	plans, err := etcdPlans(root, allMinors, false)
	if err != nil {
		return nil, err
	}
	minors, err := kubeMinors(filepath.Join(root, "test", "tools"))
	if err != nil {
		return nil, err
	}
	for _, minor := range minors {
		controlPlane, err := makePlan(root, minor)
		if err != nil {
			return nil, err
		}
		nodes, err := nodesPlan(root, minor)
		if err != nil {
			return nil, err
		}
		plans = append(plans, controlPlane, nodes)
	}
	helm, err := helmPlan(root)
	if err != nil {
		return nil, err
	}
	var out []release
	for _, p := range append(plans, helm) {
		for _, t := range p.targets {
			if t.release.url != "" {
				out = append(out, t.release.on("amd64"), t.release.on("arm64"))
			}
		}
	}
	slices.SortFunc(out, func(a, b release) int { return strings.Compare(a.url, b.url) })
	return slices.CompactFunc(out, func(a, b release) bool { return a.url == b.url }), nil
}

// text answers a small file that was published at official.
func (d *downloads) text(ctx context.Context, official string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	response, err := d.get(ctx, official)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	content, err := io.ReadAll(io.LimitReader(response.Body, 1<<20))
	if err != nil {
		return "", fmt.Errorf("read %s: %w", official, err)
	}
	return string(content), nil
}

// sumOf finds a file's SHA-256 in what sha256sum writes, or takes the text for it if
// that is all there is.
func sumOf(text, name string) (string, bool) {
	if only := strings.TrimSpace(text); sumForm.MatchString(only) {
		return only, true
	}
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) == 2 && sumForm.MatchString(fields[0]) && path.Base(strings.TrimPrefix(fields[1], "*")) == name {
			return fields[0], true
		}
	}
	return "", false
}
