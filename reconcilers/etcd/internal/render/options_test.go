package render

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
)

func TestOptionsAreWrittenAsEachReleaseReadsThem(t *testing.T) {
	options := Options{"max-txn-ops": "512", "watch-progress-notify-interval": "5s", "enable-pprof": "true", "cipher-suites": "A, B"}
	for release, prefix := range map[string]string{"3.5.35": "experimental-", "3.6.16": ""} {
		got := podOptions(Params{Names: Names{&v1alpha1.Etcd{}}, Release: guard.ReleaseOf(release), Options: options})
		want := map[string]any{"max-txn-ops": 512, prefix + "watch-progress-notify-interval": 5_000_000_000, "enable-pprof": true, "cipher-suites": []string{"A", "B"}}
		if string(mustJSON(got)) != string(mustJSON(want)) {
			t.Errorf("%s: got %v, want %v", release, got, want)
		}
	}
}

func TestInvalidOptions(t *testing.T) {
	for want, options := range map[string]Options{
		`"data-dir" is not a supported option`:                                         {"data-dir": "/tmp"},
		"max-request-bytes must be an integer from 65536 to 15728640":                  {"max-request-bytes": "99999999999"},
		"election-timeout (1000) must be at least five times heartbeat-interval (500)": {"heartbeat-interval": "500"},
		"<nil>": {"heartbeat-interval": "500", "election-timeout": "2500"},
	} {
		if got := fmt.Sprint(options.Check()); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestRulesAndManualListTheSupportedOptions(t *testing.T) {
	names := slices.Sorted(maps.Keys(supportedOptions))
	read := func(file string) string {
		content, err := os.ReadFile("../../../../" + file)
		if err != nil {
			t.Fatal(err)
		}
		return string(content)
	}
	for _, file := range []string{"cel/rules/settings/option-supported.yaml", "cel/rules/settings/option-value.yaml"} {
		var listed []string
		for _, quoted := range regexp.MustCompile(`'[a-z-]+'`).FindAllString(read(file), -1) {
			listed = append(listed, strings.Trim(quoted, "'"))
		}
		if slices.Sort(listed); !slices.Equal(listed, names) {
			t.Errorf("%s lists the options %v, want %v", file, listed, names)
		}
	}
	page := read("docs/etcd/options.md")
	for _, name := range names {
		if !strings.Contains(page, name) {
			t.Errorf("docs/etcd/options.md lacks %s", name)
		}
	}
}
