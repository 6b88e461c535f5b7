package render

import (
	"fmt"
	"maps"
	"os"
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
	pattern := []string{"'^(" + strings.Join(names, "|") + ")$'"}
	for file, parts := range map[string][]string{"cel/rules/settings/option-supported.yaml": pattern, "cel/rules/settings/option-value.yaml": pattern, "docs/etcd/options.md": names} {
		content, err := os.ReadFile("../../../../" + file)
		for _, part := range parts {
			if !strings.Contains(string(content), part) {
				t.Errorf("%s lacks %s (%v)", file, part, err)
			}
		}
	}
}
