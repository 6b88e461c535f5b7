package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

// published is a release that people can download.
var published = release{version: "v1.2.3", platforms: platforms, settings: settings{
	Registry: "registry.example.com/team", Downloads: "https://downloads.example.com/{version}/",
}}

func write(t *testing.T, file, text string, mode os.FileMode) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), mode); err != nil {
		t.Fatal(err)
	}
}

// output runs a program in a folder and gives what it says.
func output(t *testing.T, dir string, env []string, command ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), env...)
	said, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", strings.Join(command, " "), err, said)
	}
	return string(said)
}

// TestKrew has krew itself install the plugin for every platform, from archives whose
// program is a script.
func TestKrew(t *testing.T) {
	programs, out := t.TempDir(), t.TempDir()
	for _, name := range []string{"quorate", "quorate.exe", noticesFile} {
		write(t, filepath.Join(programs, name), "#!/bin/sh\necho \"installed: $*\"\n", 0o755)
	}
	archives := map[platform]string{}
	for _, p := range platforms {
		name, err := packCommandLine(t.TempDir(), programs, out, p)
		if err != nil {
			t.Fatal(err)
		}
		archives[p] = name
	}
	manifest, err := published.krew(out, archives)
	if err != nil {
		t.Fatal(err)
	}
	if want := "uri: https://downloads.example.com/v1.2.3/quorate-darwin-arm64.tar.gz\n"; !strings.Contains(string(manifest), want) {
		t.Errorf("the manifest lacks %q:\n%s", want, manifest)
	}
	file := filepath.Join(out, "quorate.yaml")
	write(t, file, string(manifest), 0o644)

	tools := t.TempDir()
	const module = "sigs.k8s.io/krew/cmd/"
	output(t, tools, []string{"GOBIN=" + tools}, "go", "install", module+"krew@v0.4.3", module+"validate-krew-manifest@v0.4.3")
	output(t, tools, nil, filepath.Join(tools, "validate-krew-manifest"), "-manifest", file, "-skip-install")
	for _, p := range platforms {
		root := t.TempDir()
		env := []string{"KREW_ROOT=" + root, "KREW_OS=" + p.os, "KREW_ARCH=" + p.arch, "KREW_NO_UPGRADE_CHECK=1"}
		output(t, tools, env, filepath.Join(tools, "krew"), "install", "--manifest="+file, "--archive="+filepath.Join(out, archives[p]))
		if p.os == "windows" {
			continue // krew makes another kind of link there
		}
		if said := output(t, root, nil, filepath.Join(root, "bin", "kubectl-quorate"), "doctor"); said != "installed: doctor\n" {
			t.Errorf("the plugin for %s says %q", p, said)
		}
	}
}

// unpack reads a tar.gz.
func unpack(t *testing.T, archive []byte) map[string]string {
	t.Helper()
	compressed, err := gzip.NewReader(bytes.NewReader(archive))
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for reader := tar.NewReader(compressed); ; {
		header, err := reader.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		if err != nil {
			t.Fatal(err)
		}
		content, err := io.ReadAll(reader)
		if err != nil {
			t.Fatal(err)
		}
		files[header.Name] = string(content)
	}
}

// TestChart packs a small chart: links are followed, comments stay, what is not for
// Helm is left out.
func TestChart(t *testing.T) {
	root := t.TempDir()
	write(t, filepath.Join(root, "crd", "etcds.yaml"), "kind: CustomResourceDefinition\n", 0o644)
	write(t, filepath.Join(root, "crd", "kustomization.yaml"), "resources: [etcds.yaml]\n", 0o644)
	dir := filepath.Join(root, "chart")
	write(t, filepath.Join(dir, ".helmignore"), "*_test.go\nkustomization.yaml\n", 0o644)
	write(t, filepath.Join(dir, "Chart.yaml"), "name: quorate\n# Both are set.\nversion: 0.0.0\nappVersion: latest\n", 0o644)
	write(t, filepath.Join(dir, "values.yaml"), "image:\n  # Such as registry.example.com.\n  registry: \"\"\n  repository: quorate\n", 0o644)
	if err := os.Symlink("../crd", filepath.Join(dir, "files")); err != nil {
		t.Fatal(err)
	}
	archive, err := published.chart(dir)
	if err != nil {
		t.Fatal(err)
	}
	if again, err := published.chart(dir); err != nil || !bytes.Equal(archive, again) {
		t.Errorf("the same chart gave other bytes, %v", err)
	}
	files := unpack(t, archive)
	if len(files) != 3 || files["quorate/files/etcds.yaml"] == "" {
		t.Errorf("the chart holds %v", files)
	}
	var chart struct{ Version, AppVersion string }
	if err := yaml.Unmarshal([]byte(files["quorate/Chart.yaml"]), &chart); err != nil || chart.Version != "1.2.3" || chart.AppVersion != "v1.2.3" {
		t.Errorf("the chart is of %+v, %v", chart, err)
	}
	var values struct {
		Image struct{ Registry, Repository string }
	}
	text := files["quorate/values.yaml"]
	if err := yaml.Unmarshal([]byte(text), &values); err != nil || values.Image.Registry != published.Registry || values.Image.Repository != "quorate" {
		t.Errorf("the chart's image is %+v, %v", values.Image, err)
	}
	if !strings.Contains(text, "# Such as registry.example.com.") {
		t.Errorf("the values lost their comments:\n%s", text)
	}
}

func TestManifests(t *testing.T) {
	for _, each := range []struct {
		release
		image, heading string
	}{
		{published, "image: registry.example.com/team/quorate:v1.2.3\n", "# Quorate v1.2.3"},
		{release{version: "abc1234"}, "image: quorate:abc1234\n", "published nowhere yet"},
	} {
		rendered, err := each.manifests(os.DirFS(".."))
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{each.image, each.heading, "name: etcds.quorate.dev\n", "kind: ValidatingAdmissionPolicyBinding\n"} {
			if !strings.Contains(string(rendered), want) {
				t.Errorf("the manifests of %s lack %q", each.version, want)
			}
		}
		if _, after, _ := strings.Cut(string(rendered), "\nkind: Deployment\n"); strings.Contains(after, "\nkind: Validating") {
			t.Error("a Deployment precedes an admission object that the manager also writes")
		}
		if strings.Contains(string(rendered), "quorate:latest") {
			t.Errorf("the manifests of %s name the image quorate:latest somewhere", each.version)
		}
	}
}

// Whoever copies a command from the manual finds the archive that it names.
func TestManualNamesTheArchives(t *testing.T) {
	made := []string{imageFile(""), imageFile("amd64"), imageFile("arm64")}
	for _, page := range []string{"README.md", "docs/development/release.md", "docs/operate/install.md"} {
		text, err := os.ReadFile(filepath.Join("..", page))
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range regexp.MustCompile(`quorate-image[\w-]*\.tar`).FindAllString(string(text), -1) {
			if !slices.Contains(made, name) {
				t.Errorf("%s names %s, and a release has %v", page, name, made)
			}
		}
	}
}

func TestVersions(t *testing.T) {
	for version, want := range map[string]string{
		"v1.2.3": "v1.2.3", "1.2.3-rc.1": "v1.2.3-rc.1", "v1.2.3-4-gabc1234-dirty": "v1.2.3-4-gabc1234-dirty",
		"0123456": "v0.0.0-g0123456", "8b7e0f1-dirty": "v0.0.0-g8b7e0f1-dirty",
	} {
		made, err := newRelease(version, settings{})
		if err != nil {
			t.Error(err)
		} else if got := made.semantic(); got != want {
			t.Errorf("%s is %s to Helm and krew, want %s", version, got, want)
		}
	}
	for _, version := range []string{"", "v1+build", "-x", "a b"} {
		if _, err := newRelease(version, settings{}); err == nil {
			t.Errorf("%q passed for a version", version)
		}
	}
}

func TestPlatforms(t *testing.T) {
	for list, want := range map[string]int{"": 5, "linux/arm64": 1, "linux/amd64,darwin/arm64": 2, "plan9/amd64": 0, "linux/amd64,linux/amd64": 0, "windows/amd64": 0} {
		if chosen, err := choose(list); len(chosen) != want || (err == nil) != (want > 0) {
			t.Errorf("%q chooses %v, %v; want %d", list, chosen, err, want)
		}
	}
}

func TestSettings(t *testing.T) {
	if _, err := parseSettings(settingsFile); err != nil {
		t.Error(err)
	}
	for text, want := range map[string]string{
		"registy: example.com": `unknown field "registy"`, //nolint:misspell // the mistake is the test's
		"registry: https://x":  "registry: \"https://x\" is no registry",
		"registry: x.com/":     "registry: \"x.com/\" is no registry",
		"downloads: x.com":     "downloads: \"x.com\" is no address",
	} {
		if _, err := parseSettings([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: the error is %v, want %q", text, err, want)
		}
	}
}

// TestCommandLine unpacks the command line where there is no repository, and has it test rules.
func TestCommandLine(t *testing.T) {
	host := platform{runtime.GOOS, runtime.GOARCH}
	programs, out, home := t.TempDir(), t.TempDir(), t.TempDir()
	if err := build(t.Context(), "..", programs, published.version, host, []string{"quorate"}, &step{}); err != nil {
		t.Fatal(err)
	}
	name, err := packCommandLine(t.TempDir(), programs, out, host)
	if err != nil {
		t.Fatal(err)
	}
	if err := writeSums(out, []string{name}); err != nil {
		t.Fatal(err)
	}
	output(t, out, nil, "sha256sum", "-c", "SHA256SUMS")
	output(t, home, nil, "tar", "xzf", filepath.Join(out, name))

	output(t, home, nil, "grep", "-q", "k8s.io/client-go", noticesFile)
	if said := output(t, home, nil, "./quorate", "version"); said != "v1.2.3\n" {
		t.Errorf("quorate version says %q", said)
	}
	if said := output(t, home, []string{"PATH=" + home + ":" + os.Getenv("PATH")}, "sh", "-c", "kubectl-quorate version"); said != "v1.2.3\n" {
		t.Errorf("kubectl-quorate version says %q", said)
	}
	for file, text := range policy {
		write(t, filepath.Join(home, "policies", file), text, 0o644)
	}
	if said := output(t, home, nil, "./quorate", "policy", "test", "./policies"); !strings.Contains(said, "2 passed") {
		t.Errorf("quorate policy test says %q", said)
	}
}

// policy is a folder of one rule about widgets, with its cases.
var policy = map[string]string{
	"policy.yaml": "version: v1\ngroup: example.com\ncrds: [crds/*.yaml]\ncontroller: system:serviceaccount:shop:widgets\n",
	"crds/widgets.yaml": `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Widget, plural: widgets, singular: widget, listKind: WidgetList}
  versions:
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec: {type: object, properties: {replicas: {type: integer}}}
`,
	"no-shrink.yaml": `id: no-shrink
doc: Fewer replicas.
resource: widgets
expression: "!has(self.spec.replicas) || !has(oldSelf.spec.replicas) || self.spec.replicas >= oldSelf.spec.replicas"
message: replicas cannot be lowered (no-shrink)
reason: FieldValueForbidden
fieldPath: .spec.replicas
layers: [crd, webhook, vap]
binds: everyone
`,
	"no-shrink_test.yaml": `rule: no-shrink
cases:
- name: fewer
  old: {spec: {replicas: 3}}
  patch: {spec: {replicas: 1}}
  expect: deny
  message: replicas cannot be lowered (no-shrink)
- name: more
  old: {spec: {replicas: 3}}
  patch: {spec: {replicas: 5}}
  expect: allow
`,
}
