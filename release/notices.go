package main

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// noticesFile is in each archive and image, because most licenses require that binaries come with their text.
const noticesFile = "THIRD_PARTY_NOTICES"

var (
	licenseName = regexp.MustCompile(`(?i)^(licen[sc]e|copying)`)
	noticeName  = regexp.MustCompile(`(?i)^(licen[sc]e|copying|notice|patents)([._-].*)?$`)
)

// linkedPackages is a template of go list. It prints the module, the module's folder and the
// package's folder, for each package that is not the product's own.
const linkedPackages = `{{if .Standard}}The Go standard library	{{.Root}}	{{.Root}}` +
	`{{else if not .Module.Main}}{{.Module.Path}} {{.Module.Version}}	{{.Module.Dir}}	{{.Dir}}{{end}}`

// writeNotices writes the licenses of all code that these programs link into the folder out.
func writeNotices(ctx context.Context, root, out string, p platform, names []string) error {
	cmd := goCommand(ctx, root, p, names, "list", "-deps", "-f", linkedPackages)
	var complaints bytes.Buffer
	cmd.Stderr = &complaints
	listed, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("list the linked modules: %w\n%s", err, &complaints)
	}
	text, err := notices(string(listed))
	if err != nil {
		return fmt.Errorf("collect the licenses: %w", err)
	}
	return os.WriteFile(filepath.Join(out, noticesFile), []byte(text), 0o644)
}

// notices returns the license files in each listed package's folder and above it, up to its
// module's. A package that was copied into a module may have a license of its own.
func notices(listed string) (string, error) {
	roots, folders := map[string]string{}, map[string][]string{}
	for line := range strings.Lines(listed) {
		fields := strings.Split(strings.TrimSpace(line), "\t")
		if len(fields) != 3 {
			continue
		}
		module := fields[0]
		roots[module] = fields[1]
		dir, err := filepath.Rel(fields[1], fields[2])
		if err != nil {
			return "", err
		}
		for ; dir != "."; dir = filepath.Dir(dir) {
			folders[module] = append(folders[module], filepath.ToSlash(dir))
		}
	}
	var text strings.Builder
	text.WriteString("These programs contain the following software. The source of a Go module is available with\n`go mod download MODULE@VERSION`.\n")
	for _, module := range slices.Sorted(maps.Keys(roots)) {
		licensed := false
		for _, dir := range slices.Compact(slices.Sorted(slices.Values(append(folders[module], ".")))) {
			entries, err := os.ReadDir(filepath.Join(roots[module], dir))
			if err != nil {
				return "", err
			}
			for _, entry := range entries {
				name := entry.Name()
				if entry.IsDir() || !noticeName.MatchString(name) || path.Ext(name) == ".go" {
					continue
				}
				content, err := os.ReadFile(filepath.Join(roots[module], dir, name))
				if err != nil {
					return "", err
				}
				licensed = licensed || licenseName.MatchString(name)
				fmt.Fprintf(&text, "\n======== %s: %s\n\n%s\n", module, path.Join(dir, name), bytes.TrimRight(content, "\r\n"))
			}
		}
		if !licensed {
			return "", fmt.Errorf("%s has no license file in %s", module, roots[module])
		}
	}
	return text.String(), nil
}
