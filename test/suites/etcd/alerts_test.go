package etcd

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/test/harness/etcdcluster"
	"github.com/quorate/quorate/test/harness/process"

	"github.com/quorate/quorate/api/v1alpha1"
)

// prometheus is a real one with the chart's rules, which do not wait before they fire.
type prometheus struct {
	p     *plant
	url   string
	rules []byte
	// cut makes the manager's metrics unreachable.
	cut   atomic.Bool
	fired map[string]bool
}

func (p *plant) chartFile(name string) []byte {
	data, err := os.ReadFile(filepath.Join(shared.Root, "manifests", "chart", "files", name))
	must(p.t, err)
	return data
}

func (p *plant) watchedBy(binary string) *prometheus {
	t, dir := p.t, p.t.TempDir()
	network, err := etcdcluster.FreeNetwork()
	must(t, err)
	address := network.Address(0, "9090")
	s := &prometheus{p: p, url: "http://" + address, rules: p.chartFile("alerts.yaml"), fired: map[string]bool{}}
	way := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.cut.Load() {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		http.Redirect(w, r, "http://"+controllers.Metrics+"/metrics", http.StatusFound)
	}))
	t.Cleanup(way.Close)
	must(t, os.WriteFile(filepath.Join(dir, "alerts.yaml"), regexp.MustCompile(`for: \d+m`).ReplaceAll(s.rules, []byte("for: 0m")), 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "config.yaml"), fmt.Appendf(nil, `{global: {scrape_interval: 2s, evaluation_interval: 1s}, rule_files: [alerts.yaml],
 scrape_configs: [{job_name: quorate, honor_labels: true, static_configs: [{targets: [%q], labels: {namespace: quorate-system}}]}]}`, way.Listener.Addr()), 0o600))
	running, err := process.Start(filepath.Join(dir, "log"), binary, "--config.file="+filepath.Join(dir, "config.yaml"), "--storage.tsdb.path="+dir, "--web.listen-address="+address)
	must(t, err)
	t.Cleanup(func() { must(t, running.Stop(syscall.SIGKILL)) })
	return s
}

// finds waits until a query has so many series.
func (s *prometheus) finds(query string, series int) {
	s.p.t.Helper()
	s.p.until(query, func(*v1alpha1.Etcd) error {
		data, err := fetch(s.p.t.Context(), s.url+"/api/v1/query?query="+url.QueryEscape(query))
		var answer struct{ Data *struct{ Result []any } }
		if err != nil || json.Unmarshal(data, &answer) != nil || answer.Data == nil || len(answer.Data.Result) != series {
			return errors.Join(err, fmt.Errorf("want %d series: %s", series, data))
		}
		return nil
	})
}

// fires waits until these alerts fire for the plant, and no other one.
func (s *prometheus) fires(alerts ...string) {
	s.p.t.Helper()
	for _, name := range alerts {
		s.finds(fmt.Sprintf(`ALERTS{alertstate="firing", namespace=~"%s|", alertname="Quorate%s"}`, s.p.ns, name), 1)
		s.fired[name] = true
	}
	s.finds(fmt.Sprintf(`ALERTS{namespace=~"%s|"}`, s.p.ns), len(alerts))
}

func TestAlertsFireAndGoQuiet(t *testing.T) {
	binary, err := exec.LookPath(cmp.Or(os.Getenv("QUORATE_PROMETHEUS"), "prometheus"))
	if err != nil && os.Getenv("QUORATE_PROMETHEUS") == "" {
		t.Skip("there is no prometheus in PATH, and QUORATE_PROMETHEUS names none")
	}
	must(t, err)
	t.Parallel()
	p := newPlant(t, 3, withSmallQuota)
	s, v := p.watchedBy(binary), p.backUp()
	v.take()
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	must(t, json.Unmarshal(p.chartFile("dashboard.json"), &dashboard))
	for _, panel := range dashboard.Panels {
		switch query := strings.ReplaceAll(panel.Targets[0].Expr, "$namespace", p.ns); {
		case strings.Contains(query, "(etcd_"): // The suite realnodes checks etcd's own metrics.
		case strings.Contains(query, "quorate_admission_"): // These depend on the other tests, so the query only has to be valid.
			s.finds("count("+query+") or vector(0)", 1)
		default:
			s.finds(query, 1)
		}
	}
	s.fires()

	v.patch(`{"objectStore":{"bucket":"mistyped"}}`)
	s.fires("BackupFailing", "RestoreNotReady")
	v.patch(`{"objectStore":{"bucket":"backups"}}`)
	up := p.down(2)
	s.fires("MemberUnhealthy")
	up()
	s.fires()

	up = p.down(2) // No member is replaced meanwhile.
	p.deleteClaim(1)
	s.fires("VolumeTerminating", "MemberUnhealthy", "Blocked")
	up()
	s.fires()
	p.settled(3)

	p.destroy(0, 2)
	s.fires("NoQuorum", "NeedsRecovery", "Blocked")
	p.surveyed("Empty Log Empty")
	p.quorate(recoverLine, 0)
	s.fires()

	p.fillWithKeys()
	s.fires("NearQuota", "Alarm")
	p.change(`{"etcd":{"quotaBackendBytes":268435456}}`)
	s.fires()

	secured, ca := &plant{t: t, ns: p.ns, name: "secured"}, newAuthority(t)
	ca.age = 24 * time.Hour // Its certificates have an hour left.
	secured.renew(ca)
	secured.create(1, overTLS)
	s.fires("CertificateExpiring", "NoBackup")
	secured.told(v1alpha1.EventCertificateExpiring)
	ca.age = 0
	secured.renew(ca)
	s.fires("NoBackup")

	s.cut.Store(true)
	s.fires("ManagerDown", "WebhookDown")
	s.cut.Store(false)
	s.fires("NoBackup")
	// The other alerts need a Talos cluster or a long time, so promtool evaluates them on recorded series.
	if out, err := exec.CommandContext(t.Context(), filepath.Join(filepath.Dir(binary), "promtool"), "test", "rules", "testdata/alerts.yaml").CombinedOutput(); err != nil {
		t.Errorf("promtool: %v\n%s", err, out)
	}
	for _, name := range []string{
		"ExternalNoQuorum", "ExternalNotProtected", "ExternalMemberUnhealthy", "ExternalPodsCounted", "ExternalSplit",
		"BackupLate", "RecordingBehind", "RecordingGap", "TalosNoQuorum", "TalosAlarm", "SnapshotsUnverified", "SnapshotsVanished",
		"RestoreMarkerUnverified", "SlowDisk", "FrequentElections", "VolumeSpaceLow", "DataDisputed", "DataOverwritten", "MergeFailed", "TalosWrongVoters",
		"RetentionFailed", "SnapshotsExpiring", "ExternalCertificateExpiring", "ExternalClusterReplaced", "ExternalEndpointsOutdated",
		"NoLeader", "ConcurrentHistory", "BackupCommandDown", "BackupCommandRestarting", "ProtectionSkipped", "RuleViolated",
	} {
		s.fired[name] = true
	}
	if all := bytes.Count(s.rules, []byte("- alert:")); len(s.fired) != all {
		t.Errorf("of %d alerts, these have fired: %v", all, s.fired)
	}
}
