package agent

import (
	"net/http"
	"os"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

// A member that serves is ready though its own name leads nowhere: it is asked where it
// listens.
func TestReadyWithoutName(t *testing.T) {
	s := newSet(t, 1, 1)
	s.form()
	// No DNS is asked for a name with an empty label.
	if code, body := s.pods[0].renamed("http://main-0..gone:2379"); code != http.StatusOK {
		t.Errorf("HTTP %d: %s", code, body)
	}
}

// renamed is what the pod's probe answers once etcd's configuration has another name for the
// member than that where it listens. The agent reads it anew for each probe.
func (p *pod) renamed(url string) (code int, body string) {
	p.set.t.Helper()
	content, err := os.ReadFile(p.file("etcd.yaml"))
	must(p.set.t, err)
	var config map[string]any
	must(p.set.t, yaml.Unmarshal(content, &config))
	config["listen-client-urls"], config["advertise-client-urls"] = p.ClientURL, url
	content, err = yaml.Marshal(config)
	must(p.set.t, err)
	must(p.set.t, os.WriteFile(p.file("etcd.yaml"), content, 0o600))
	code, body, err = p.probed(p.set.t.Context())
	must(p.set.t, err)
	return code, strings.TrimSpace(body)
}
