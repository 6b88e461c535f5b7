package cel_test

import (
	"errors"
	"strings"
	"testing"
	"testing/fstest"

	"k8s.io/apimachinery/pkg/util/diff"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/lint"
	"github.com/quorate/quorate/cel/yamlfile"
	"github.com/quorate/quorate/internal/testing/ruletest"
)

const goodRule = `id: b-rule
doc: Refuses what is tested.
resource: etcds
path: spec
expression: self.replicas > 0
message: spec.replicas must be above 0; set it (b-rule)
reason: FieldValueForbidden
fieldPath: .replicas
layers: [crd, webhook, vap]
binds: everyone
`

func rulesIn(files map[string]string) fstest.MapFS {
	fsys := fstest.MapFS{}
	for name, text := range files {
		fsys["rules/"+name] = &fstest.MapFile{Data: []byte(text)}
	}
	return fsys
}

func TestLoadReadsOnlyTheListedSubdirectories(t *testing.T) {
	files := rulesIn(map[string]string{"policy.yaml": "folders: [listed]", "listed/b-rule.yaml": goodRule, "apart/c-rule.yaml": goodRule})
	c, err := cel.Load(files, "rules")
	if err != nil || len(c.Rules) != 1 || c.Rules[0].File != "rules/listed/b-rule.yaml" {
		t.Fatalf("got %+v and the error %v, want only the listed rule", c, err)
	}
	files["rules/policy.yaml"].Data = []byte("folders: [listed, misspelt]")
	_, err = cel.Load(files, "rules")
	ruletest.WantText(t, ruletest.ErrorText(err), "list rule directory rules: open rules/misspelt: file does not exist")
	files["rules/policy.yaml"].Data = []byte("folders: [listed/deep]")
	files["rules/listed/deep/d-rule.yaml"] = files["rules/apart/c-rule.yaml"]
	_, err = cel.Load(files, "rules")
	ruletest.WantText(t, ruletest.ErrorText(err), "rules/policy.yaml: folders: rules/listed/deep is not a direct subdirectory")
}

func TestLoadSortsRulesAndLeavesOtherFilesOut(t *testing.T) {
	c, err := cel.Load(rulesIn(map[string]string{
		"b-rule.yaml":      goodRule,
		"a-rule.yaml":      strings.ReplaceAll(strings.ReplaceAll(goodRule, "b-rule", "a-rule"), "etcds", "talosclusters"),
		"c-rule.yaml":      strings.ReplaceAll(goodRule, "b-rule", "c-rule"),
		"b-rule_test.yaml": "not: a rule",
		"policy.yaml":      "group: example.com\ncrds: [x]\n",
		"embed.go":         "package rules",
	}), "rules")
	if err != nil {
		t.Fatal(err)
	}
	var ids []string
	for _, r := range c.Rules {
		ids = append(ids, r.Resource+"/"+r.ID)
	}
	ruletest.WantText(t, strings.Join(ids, " "), "etcds/b-rule etcds/c-rule talosclusters/a-rule")
	ruletest.WantText(t, c.Group, "example.com")
	r, ok := c.Rule("b-rule")
	if !ok || r.File != "rules/b-rule.yaml" || r.FieldPath != ".replicas" || !r.In(cel.LayerVAP) || r.Binds != cel.BindsEveryone {
		t.Errorf("b-rule was read as %+v", r)
	}
	if _, ok := c.Rule("missing"); ok {
		t.Error("a rule that is not there was found")
	}
	if err := lint.Validate(c); err != nil {
		t.Error(err)
	}
}

func TestLoadRefusesWithPositions(t *testing.T) {
	for name, tc := range map[string]struct {
		files map[string]string
		want  string
	}{
		"unknown, repeated and mistyped fields, all at once": {
			files: map[string]string{"b-rule.yaml": "id: b-rule\nmesage: x\nid: again\nlayers: crd\nfieldPath: 5\n" +
				"live:\n  peers: {resource: etcds, nam: x}\nbinds: {}\n"},
			want: ruletest.Lines(
				`rules/b-rule.yaml:2:1: unknown field "mesage"`,
				`rules/b-rule.yaml:3:1: duplicate field "id"`,
				`rules/b-rule.yaml:4:9: layers: must be a list, got a string`,
				`rules/b-rule.yaml:5:12: fieldPath: must be a string, got an integer`,
				`rules/b-rule.yaml:7:28: unknown field "live.peers.nam"`,
				`rules/b-rule.yaml:8:8: binds: must be a string, got a mapping`),
		},
		"problems of several files": {
			files: map[string]string{"a.yaml": "x: 1", "b.yaml": "- 1"},
			want: ruletest.Lines(
				`rules/a.yaml:1:1: unknown field "x"`,
				`rules/b.yaml:1:1: the document: must be a mapping, got a list`),
		},
		"a key that is no string": {
			files: map[string]string{"a.yaml": "id: a\n? [1]\n: x\n"},
			want:  `rules/a.yaml:2:3: the document: field names must be strings`,
		},
		"a null list entry": {
			files: map[string]string{"a.yaml": "layers:\n- crd\n-\n"},
			want:  `rules/a.yaml:3:2: layers[1]: must be a string, got null`,
		},
		"empty file":         {map[string]string{"a.yaml": ""}, "rules/a.yaml:1:1: the file is empty"},
		"comments alone":     {map[string]string{"a.yaml": "# nothing\n"}, "rules/a.yaml:1:1: the file is empty"},
		"empty document":     {map[string]string{"a.yaml": "---\n"}, "rules/a.yaml:1:1: the file is empty"},
		"two documents":      {map[string]string{"a.yaml": "id: a\n---\nid: b\n"}, "rules/a.yaml:3:1: found a second YAML document; the file must contain only one"},
		"broken second":      {map[string]string{"a.yaml": "id: a\n---\n  x: [\n"}, "rules/a.yaml:3:3: did not find expected node content"},
		"broken first line":  {map[string]string{"a.yaml": "\tid: a"}, "rules/a.yaml:1:2: found character that cannot start any token"},
		"broken later line":  {map[string]string{"a.yaml": "id: a\ndoc: x\n  y: z: u\n"}, "rules/a.yaml:3:3: mapping values are not allowed in this context"},
		"group of no name":   {map[string]string{"a.yaml": goodRule, "policy.yaml": "group: 1"}, "rules/policy.yaml: group: must be the name of an API group"},
		"broken policy file": {map[string]string{"a.yaml": goodRule, "policy.yaml": "a: 1\na: 2\n"}, `rules/policy.yaml:2:1: duplicate field "a"`},
		"no rules":           {map[string]string{"a_test.yaml": "x"}, "load rules from rules: no rule files"},
	} {
		t.Run(name, func(t *testing.T) {
			c, err := cel.Load(rulesIn(tc.files), "rules")
			if c != nil {
				t.Error("a catalogue came with the error")
			}
			ruletest.WantText(t, ruletest.ErrorText(err), tc.want)
		})
	}
}

func TestLoadNamesTheMissingFolder(t *testing.T) {
	_, err := cel.Load(fstest.MapFS{}, "rules")
	ruletest.WantText(t, ruletest.ErrorText(err), "list rule directory rules: open rules: file does not exist")
}

func TestLoadErrorsCarryTheirPlace(t *testing.T) {
	_, err := cel.Load(rulesIn(map[string]string{"a.yaml": "id: a\nx: 1"}), "rules")
	var place *yamlfile.SourceError
	if !errors.As(err, &place) || place.Line != 2 || place.Column != 1 || place.File != "rules/a.yaml" {
		t.Errorf("no place in %v", err)
	}
}

func TestDecodeStrictGivesWhatJSONWould(t *testing.T) {
	var out struct {
		Any   map[string]any `json:"any"`
		Flag  *bool          `json:"flag"`
		Share float64        `json:"share"`
		None  *int           `json:"none"`
	}
	err := yamlfile.DecodeStrict("f.yaml", []byte(ruletest.Lines("any:", "  when: 2026-01-02", "  n: 3", "  f: 1.5", "  l: &l [true, null]",
		"  again: *l", "flag: true", "share: 2", "none: null")), &out)
	if err != nil {
		t.Fatal(err)
	}
	ruletest.WantText(t, diff.Diff(out.Any, map[string]any{
		"when": "2026-01-02", "n": int64(3), "f": 1.5, "l": []any{true, nil}, "again": []any{true, nil},
	}), "")
	if out.Flag == nil || !*out.Flag || out.Share != 2 || out.None != nil {
		t.Errorf("decoded %+v", out)
	}
	err = yamlfile.DecodeStrict("f.yaml", []byte("any: {b: !!binary aGk=, []: {}}\nshare: x\nflag: 99\n"), &out)
	ruletest.WantText(t, ruletest.ErrorText(err), ruletest.Lines(
		`f.yaml:1:10: any.b: binary data cannot be represented in JSON`,
		`f.yaml:1:25: any: field names must be strings`,
		`f.yaml:2:8: share: must be a number, got a string`,
		`f.yaml:3:7: flag: must be a boolean, got an integer`))
}
