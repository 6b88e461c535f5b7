package render

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/etcd/login"
)

// Options are etcd's options as spec.etcd.options has them.
type Options map[string]v1alpha1.OptionValue

// option describes how a value is written in etcd's configuration file.
type option struct {
	parse func(string) (any, error)
	// experimental is set if etcd 3.5 wants that prefix.
	experimental bool
}

// supportedOptions are also listed in the rules option-supported and option-value.
var supportedOptions = map[string]option{
	"backend-batch-interval":         {parse: duration},
	"backend-batch-limit":            {parse: integer(1, 1_000_000)},
	"backend-bbolt-freelist-type":    {parse: oneOf("array", "map")},
	"bcrypt-cost":                    {parse: integer(4, 14)},
	"cipher-suites":                  {parse: list},
	"compaction-batch-limit":         {parse: integer(1, 1_000_000), experimental: true},
	"compaction-sleep-interval":      {parse: duration, experimental: true},
	"election-timeout":               {parse: integer(500, 50_000)},
	"enable-grpc-gateway":            {parse: boolean},
	"enable-pprof":                   {parse: boolean},
	"grpc-keepalive-interval":        {parse: duration},
	"grpc-keepalive-min-time":        {parse: duration},
	"grpc-keepalive-timeout":         {parse: duration},
	"heartbeat-interval":             {parse: integer(10, 10_000)},
	"initial-election-tick-advance":  {parse: boolean},
	"log-level":                      {parse: oneOf("debug", "info", "warn", "error")},
	"max-concurrent-streams":         {parse: integer(100, 1<<32-1)},
	"max-request-bytes":              {parse: integer(64<<10, 15<<20)}, // The agent reads WAL records of up to 16 MiB.
	"max-txn-ops":                    {parse: integer(16, 1_000_000)},
	"metrics":                        {parse: oneOf("basic", "extensive")},
	"snapshot-count":                 {parse: integer(100, 1_000_000)},
	"tls-min-version":                {parse: oneOf("TLS1.2", "TLS1.3")},
	"warning-apply-duration":         {parse: duration, experimental: true},
	"watch-progress-notify-interval": {parse: duration, experimental: true},
}

func integer(least, most int64) func(string) (any, error) {
	return func(text string) (any, error) {
		if n, err := strconv.ParseInt(text, 10, 64); err == nil && n >= least && n <= most {
			return n, nil
		}
		return nil, fmt.Errorf("an integer from %d to %d", least, most)
	}
}

func oneOf(values ...string) func(string) (any, error) {
	return func(text string) (any, error) {
		if slices.Contains(values, text) {
			return text, nil
		}
		return nil, errors.New("one of " + strings.Join(values, ", "))
	}
}

func boolean(text string) (any, error) {
	_, err := oneOf("true", "false")(text)
	return text == "true", err
}

// duration gives nanoseconds, which is the only form that the configuration file takes.
func duration(text string) (any, error) {
	if d, err := time.ParseDuration(text); err == nil && d >= time.Millisecond && d <= 24*time.Hour {
		return d, nil
	}
	return nil, errors.New("a duration from 1ms to 24h")
}

func list(text string) (any, error) {
	if strings.Contains(text, "$") { // The kubelet would expand it.
		return nil, errors.New("a list of names, separated by commas")
	}
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ' ' }), nil
}

// Hash is empty without options.
func (o Options) Hash() string {
	if len(o) == 0 {
		return ""
	}
	return fmt.Sprintf("%.8x", sha256.Sum256(mustJSON(o)))
}

// Check returns an error for the first option that is not supported or has an invalid value.
func (o Options) Check() error {
	_, err := o.parse(false)
	return err
}

// MemorySettings returns the options with which etcd's memory use grows, with the release's defaults for unset ones.
func (o Options) MemorySettings(release guard.Release) map[string]int64 {
	out := map[string]int64{
		"backend-batch-interval": int64(100 * time.Millisecond),
		"backend-batch-limit":    10_000,
		"compaction-batch-limit": 1000,
		"max-concurrent-streams": 1<<32 - 1,
		"max-request-bytes":      1536 << 10,
		"max-txn-ops":            128,
		"snapshot-count":         10_000,
	}
	if release.Minor == 5 {
		out["snapshot-count"] = 100_000
	}
	parsed, _ := o.parse(false) // Invalid options are never applied.
	for name := range out {
		switch value := parsed[name].(type) {
		case int64:
			out[name] = value
		case time.Duration:
			out[name] = int64(value)
		}
	}
	return out
}

// NeedMoreMemory reports whether any of the MemorySettings is higher than with the earlier options.
func (o Options) NeedMoreMemory(earlier Options, release guard.Release) bool {
	before := earlier.MemorySettings(release)
	for name, value := range o.MemorySettings(release) {
		if value > before[name] {
			return true
		}
	}
	return false
}

func (o Options) parse(for35 bool) (map[string]any, error) {
	out := map[string]any{}
	for _, name := range slices.Sorted(maps.Keys(o)) {
		known, ok := supportedOptions[name]
		if !ok {
			return nil, fmt.Errorf("%.64q is not a supported option", name)
		}
		value, err := known.parse(string(o[name]))
		if err != nil {
			return nil, fmt.Errorf("%s must be %w", name, err)
		}
		if known.experimental && for35 {
			name = "experimental-" + name
		}
		out[name] = value
	}
	heartbeat, _ := out["heartbeat-interval"].(int64)
	election, _ := out["election-timeout"].(int64)
	if heartbeat, election = cmp.Or(heartbeat, 100), cmp.Or(election, 1000); election < 5*heartbeat {
		return nil, fmt.Errorf("election-timeout (%d) must be at least five times heartbeat-interval (%d)", election, heartbeat)
	}
	return out, nil
}

// podOptions returns the options that travel with the pod. In the shared ConfigMap they would reach a
// member that merely restarts, and that may lack the files or the port that they refer to.
func podOptions(p Params) map[string]any {
	out := map[string]any{}
	parsed, _ := p.Options.parse(p.Release.Minor == 5) // Params has only checked options.
	maps.Copy(out, parsed)
	if port := p.Settings().MetricsPort; port != 0 {
		out["listen-metrics-urls"] = urlOf("http", "0.0.0.0", port)
	}
	if auth := p.Settings().Auth; auth != nil {
		out["auth-token"] = login.TokenOption(tokenKeyDir, cmp.Or(time.Duration(auth.TokenLifetimeSeconds)*time.Second, login.DefaultClientLifetime))
	}
	return out
}
