package main

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/cmd/quorate/cli"
)

const (
	savedRule = `id: no-shrink
doc: A widget is not shrunk.
resource: widgets
expression: self.spec.replicas >= oldSelf.spec.replicas
message: Shrinking a widget is refused. Keep its size. (no-shrink)
reason: FieldValueForbidden
fieldPath: .spec.replicas
layers: [crd, webhook, vap]
binds: everyone
`
	savedCases = `rule: no-shrink
cases:
- {name: more, old: {spec: {replicas: 3}}, patch: {spec: {replicas: 4}}, expect: allow}
`
	savedCRD = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Widget, plural: widgets}
  versions:
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            properties:
              replicas: {type: integer}
              tags: {type: array, items: {type: string}}
`
)

// Files as people and their tools save them give what the clean ones give, or name the cause.
func TestPolicyFilesAsSaved(t *testing.T) {
	const rule, cases, crd, settings = "no-shrink.yaml", "no-shrink_test.yaml", "crds/widgets.yaml", "policy.yaml"
	asJSON := func(text string) string {
		data, err := yaml.YAMLToJSON([]byte(text))
		check(t, err)
		return string(data)
	}
	utf16 := func(text string) string {
		out, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(strings.ReplaceAll(text, "\n", "\r\n"))
		check(t, err)
		return out
	}
	type files = map[string]string
	for _, tt := range []struct {
		name string
		// files stand in place of the clean ones; an empty one is not there.
		files files
		code  int
		says  string
	}{
		{"clean", nil, cli.ExitOK, ""},
		{"all in .yml", files{rule: "", cases: "", crd: "", settings: "", "no-shrink.yml": savedRule, "no-shrink_test.yml": savedCases, "crds/w.yml": savedCRD, "policy.yml": "group: example.com"}, cli.ExitOK, ""},
		{"all in JSON", files{rule: "", cases: "", crd: "", "no-shrink.json": asJSON(savedRule), "no-shrink_test.json": asJSON(savedCases), "crds/w.json": asJSON(savedCRD)}, cli.ExitOK, ""},
		{"a broken rule in .yml", files{"no-grow.yml": "expression: ["}, cli.ExitFailed, "no-grow.yml:1:"},
		{"a rule in .txt", files{"no-grow.yaml.txt": savedRule}, cli.ExitOK, "no-grow.yaml.txt was skipped"},
		{"another tool's file", files{"package.json": `{"name": "widgets"}`}, cli.ExitOK, "package.json was skipped"},
		{"a List", files{crd: "kind: List\nitems:\n- " + asJSON(savedCRD)}, cli.ExitOK, ""},
		{"rendered by Helm", files{rule: "---\n# Source: a.yaml\n---\n" + savedRule + "---\n"}, cli.ExitOK, ""},
		{"a key twice", files{crd: "apiVersion: v1\n" + savedCRD}, cli.ExitFailed, `widgets.yaml:2:1: duplicate field "apiVersion"`},
		{"merge keys", files{cases: "x-base: &base {old: {spec: {replicas: 3}}, expect: deny}\n" + strings.Replace(savedCases, "old: {spec: {replicas: 3}}", "<<: *base", 1)}, cli.ExitOK, ""},
		{"an alias within itself", files{settings: "group: &a [*a]"}, cli.ExitFailed, "policy.yaml:1:12: the alias *a"},
		{"a Helm template", files{crd: "kind: Namespace\n---\n{{- if .Values.installCRDs }}\n" + savedCRD}, cli.ExitFailed, "widgets.yaml:3:1: the file is a Helm template"},
		{"a rule in a code fence", files{rule: "```yaml\n" + savedRule + "```\n"}, cli.ExitFailed, "no-shrink.yaml:1:1: found character that cannot start any token"},
		{"a template that is YAML", files{crd: strings.Replace(savedCRD, "Namespaced", "{{ .Values.scope }}", 1)}, cli.ExitFailed, "widgets.yaml:6:10: the file is a Helm template"},
		{"too costly", files{rule: strings.Replace(savedRule, "oldSelf.spec.replicas", "oldSelf.spec.replicas || self.spec.tags.all(t, self.spec.tags.exists_one(u, u.matches(t)))", 1)}, cli.ExitFailed,
			"); simplify it, or set these limits in the CRD: maxItems of self.spec.tags, maxLength of self.spec.tags[*]"},
		{"a scope in small letters", files{crd: strings.Replace(savedCRD, "Namespaced", "namespaced", 1)}, cli.ExitFailed, "must be Namespaced or Cluster"},
		{"v1beta1", files{crd: strings.Replace(savedCRD, "/v1", "/v1beta1", 1)}, cli.ExitFailed, "widgets.yaml:1:13: the CRD uses apiextensions.k8s.io/v1beta1"},
		{"UTF-16", files{rule: utf16(savedRule), cases: utf16(savedCases), crd: utf16(savedCRD)}, cli.ExitOK, ""},
		{"UTF-16 without a mark", files{rule: utf16(savedRule)[2:]}, cli.ExitFailed, "no-shrink.yaml:1:1: the line is UTF-16"},
		{"joined files with marks", files{crd: "\ufeffkind: Namespace\n---\n\ufeff" + savedCRD}, cli.ExitFailed, "widgets.yaml:3:1: the line is UTF-16 or begins with a byte order mark"},
		{"a legacy code page", files{rule: savedRule + "# Gr\xf6\xdfe\n"}, cli.ExitFailed, "no-shrink.yaml:10:1: the line is not valid UTF-8; save the file as UTF-8"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir, all := t.TempDir(), files{rule: savedRule, cases: savedCases, crd: savedCRD, settings: "group: example.com"}
			check(t, os.Mkdir(filepath.Join(dir, "crds"), 0o700))
			maps.Copy(all, tt.files)
			for name, text := range all {
				if text != "" {
					check(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
				}
			}
			for _, args := range [][]string{
				{"policy", "test", dir + "/..."},
				{"policy", "generate", "--crds", filepath.Join(dir, "crds"), "--crd-out", t.TempDir(), "--vap-out", t.TempDir(), dir},
			} {
				var out bytes.Buffer
				code := run(t.Context(), args, &out, &out)
				if said := strings.Join(strings.Fields(out.String()), " "); code != tt.code || !strings.Contains(said, tt.says) {
					t.Errorf("%s: exit code %d, want %d and %q:\n%s", args[1], code, tt.code, tt.says, &out)
				}
			}
		})
	}
}
