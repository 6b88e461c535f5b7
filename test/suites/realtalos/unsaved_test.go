//go:build linux

package realtalos

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/test/harness/realnode"
	"github.com/quorate/quorate/test/harness/s3"
)

// workloadsWithHostPaths has a log collector on every node, and a database that has no pod at the moment.
const workloadsWithHostPaths = `
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: collector}
spec:
  selector: {matchLabels: {app: collector}}
  template:
    metadata: {labels: {app: collector}}
    spec:
      containers:
      - name: collector
        image: example.com/collector
        volumeMounts: [{name: logs, mountPath: /logs}, {name: offsets, mountPath: /offsets}]
      volumes: [{name: logs, hostPath: {path: /var/log}}, {name: offsets, hostPath: {path: /var/lib/collector}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: ledger}
spec:
  replicas: 0
  selector: {matchLabels: {app: ledger}}
  template:
    metadata: {labels: {app: ledger}}
    spec:
      containers: [{name: ledger, image: example.com/ledger, volumeMounts: [{name: data, mountPath: /data}]}]
      volumes: [{name: data, hostPath: {path: /var/lib/ledger}}]
`

func TestRestoreErasesNothingUnsaved(t *testing.T) {
	f := start(t, realnode.TalosOptions{Endpoint: realnode.TalosHub, Discovery: true})
	f.install(t, "n4")
	t.Run("hostPath data", f.refuseToEraseHostPaths)
	t.Run("a lost quorum before the wipe", f.loseQuorumBeforeTheWipe)
}

func (f *factory) refuseToEraseHostPaths(t *testing.T) {
	const plan = "restore talos -n factory --override --plan"
	f.quorate(t, "backup now daily -n factory")
	f.kubectl(t, workloadsWithHostPaths, "-n kube-system apply -f -")
	must(t, f.Nodes[1].WriteFile("/var/lib/collector/offsets"))
	f.quorate(t, plan)
	must(t, f.Nodes[1].WriteFile("/var/lib/ledger/accounts"))
	_, err := f.command(within(t), "", site.Quorate, plan)
	for _, want := range []string{"On n2: /var/lib/ledger (hostPath of Deployment kube-system/ledger).", "--allow-application-data-loss"} {
		if err == nil || !strings.Contains(strings.Join(strings.Fields(err.Error()), " "), want) {
			t.Errorf("got %v, want a refusal that says %q", err, want)
		}
	}
}

// loseQuorumBeforeTheWipe acts while the marker is stored, which follows the first part of the safety snapshot.
func (f *factory) loseQuorumBeforeTheWipe(t *testing.T) {
	const late = "/written-after-the-first-part"
	f.moveLeader(t, f.Nodes[0]) // The leader has every acknowledged write.
	harm := sync.OnceValue(func() error {
		etcd, err := f.etcd.Connect(t.Context())
		if err != nil {
			return err
		}
		_, err = etcd.Put(within(t), late, "kept")
		err = errors.Join(err, etcd.Close())
		for _, n := range f.Nodes[1:3] {
			err = errors.Join(err, n.PowerOff(), n.Wipe(), n.PowerOn())
		}
		return err
	})
	store := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: storeHost})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, "etcd-restore.marker.json") {
			if err := harm(); err != nil {
				t.Error(err)
			}
		}
		store.ServeHTTP(w, r)
	}))
	defer proxy.Close()

	command := strings.Replace(f.offline(f.snapshots(t)[0].Name), "http://"+storeHost, proxy.URL, 1)
	said := f.quorate(t, command+" --allow-application-data-loss --yes --confirm factory")
	names := regexp.MustCompile(`etcd-\S+?\.snapshot\.age`).FindAllString(said, -1)
	if strings.Contains(said, "may lack the last writes") {
		t.Error("the restore went on with a warning")
	}
	read := "backup get " + late + " --bundle bundle.yaml --store s3://" + s3.Bucket + "/factory --s3-endpoint http://" + storeHost
	if got := f.quorate(t, read+" --snapshot "+names[len(names)-1]); !strings.Contains(got, "kept") {
		t.Errorf("the safety snapshot has %q", got)
	}
	f.awaitReady(t)
}
