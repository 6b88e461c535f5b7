//go:build linux

package realnodes

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/disrupt"
	"github.com/quorate/quorate/test/harness/manual"
	"github.com/quorate/quorate/test/harness/realnode"
)

// manners are the values files of testdata/chart, except plain, which is certified without the certificates.
var manners = []string{"hooked", "certified", "minimal", "pruning"}

var chartImage = sync.OnceValue(func() error {
	ctx, cancel := context.WithTimeout(context.Background(), buildTimeout)
	defer cancel()
	folder, err := shared.EtcdPrograms(ctx, "3.6")
	if err != nil {
		return err
	}
	etcd := filepath.Join(folder, "etcd")
	return errors.Join(
		shared.LoadImage(ctx, realnode.Image{Name: "example.com/etcd-with-shell:1", Files: []string{
			etcd + "=/bin/etcd", shared.Etcdctl() + "=/bin/etcdctl", "/bin/busybox=/bin/sh",
		}}),
		shared.LoadImage(ctx, realnode.Image{Name: "example.com/etcd:1", Files: []string{
			etcd + "=/usr/local/bin/etcd", shared.Etcdctl() + "=/usr/local/bin/etcdctl",
			filepath.Join(folder, "etcdutl") + "=/usr/local/bin/etcdutl",
		}}),
	)
})

// chart is a release called main of testdata/chart.
type chart struct {
	realnode.Etcd
	t      *testing.T
	manner string
	values []string
}

// Load makes a writer reconnect after a failure. The Service also leads to pods whose members have not started, and one client
// would wait longer and longer between its attempts.
func (c *chart) Load(context.Context) (realnode.Etcd, error) { return c.Etcd, nil }

// installChart returns once the chart's members serve.
func installChart(t *testing.T, namespace, manner string, settings ...string) *chart {
	t.Helper()
	installed(t)
	must(t, chartImage())
	namespace = "chart-" + namespace
	newNamespace(t, namespace, nil)
	t.Cleanup(func() { kubectlLater(t, "-n", namespace, "delete", "externaletcds", "--all") })
	t.Cleanup(func() {
		if t.Failed() {
			for _, line := range []string{
				"get pods,pvc -o wide", "get externaletcds -o jsonpath={..status}", "logs --prefix --tail=8 -l app.kubernetes.io/name=etcd",
			} {
				result, _ := shared.Kubectl(context.Background(), "", append(strings.Fields(line), "-n", namespace)...)
				t.Log(result.Stdout, result.Stderr)
			}
		}
	})
	c := &chart{t: t, manner: manner, values: []string{"--values", filepath.Join(chartFolder(), manner+".yaml")}}
	c.Etcd = realnode.Etcd{Cluster: shared, Namespace: namespace, Name: "main", WritesEvery: 100 * time.Millisecond, Reload: c}
	if manner == "certified" {
		c.issueCertificates()
	}
	c.helm("install", settings...)
	replicas := int(*c.statefulSet().Spec.Replicas)
	must(t, cluster.UntilStable(within(t, limit), "the chart's members", func(ctx context.Context) error {
		return c.checkMembers(ctx, replicas)
	}))
	admitted(t, c.Etcd, "rollout status statefulset/main --timeout=2m")
	switch manner {
	case "hooked", "pruning":
		c.Password = enableByHand(t, c.Etcd)
	case "certified":
		enableByHand(t, c.Etcd) // Only the client certificate is root's. The pods' own may not change the members.
	}
	return c
}

func (c *chart) statefulSet() *appsv1.StatefulSet {
	set := &appsv1.StatefulSet{}
	must(c.t, shared.Client.Get(c.t.Context(), client.ObjectKey{Namespace: c.Namespace, Name: c.Name}, set))
	return set
}

// hasScripts reports whether a new pod adds its member to the cluster by itself.
func (c *chart) hasScripts() bool { return c.manner != "plain" && c.manner != "certified" }

// withClient calls etcd through the Service until the call succeeds.
func (c *chart) withClient(what string, call func(context.Context, *clientv3.Client) error) {
	c.t.Helper()
	must(c.t, cluster.UntilStable(within(c.t, time.Minute), what, func(ctx context.Context) error {
		etcd, err := c.Connect(ctx)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		return errors.Join(call(ctx, etcd), etcd.Close())
	}))
}

func (c *chart) addMember(ordinal int) {
	c.t.Helper()
	c.withClient("a new member", func(ctx context.Context, etcd *clientv3.Client) error {
		_, err := etcd.MemberAdd(ctx, []string{fmt.Sprintf("http://main-%d.main-headless.%s.svc.cluster.local:2380", ordinal, c.Namespace)})
		return err
	})
}

func chartFolder() string {
	return filepath.Join(shared.Root(), "test", "suites", "realnodes", "testdata", "chart")
}

func (c *chart) issueCertificates() {
	authority, err := realnode.NewAuthority("chart")
	must(c.t, err)
	pair, err := authority.Issue(realnode.Subject{Name: "root"})
	must(c.t, err)
	server, err := authority.Issue(realnode.Subject{
		Name: "etcd", DNS: []string{"main." + c.Namespace + ".svc", "*.main-headless." + c.Namespace + ".svc.cluster.local"},
	})
	must(c.t, err)
	for key, content := range map[string][]byte{
		"ca": authority.PEM, "serverCrt": server.Certificate, "serverKey": server.Key, "clientCrt": pair.Certificate, "clientKey": pair.Key,
	} {
		file := filepath.Join(c.t.TempDir(), key)
		must(c.t, os.WriteFile(file, content, 0o600))
		c.values = append(c.values, "--set-file", "tls."+key+"="+file)
	}
	certificate, err := tls.X509KeyPair(pair.Certificate, pair.Key)
	must(c.t, err)
	c.TLS = &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{certificate}, MinVersion: tls.VersionTLS12}
	c.TLS.RootCAs.AppendCertsFromPEM(authority.PEM)
}

// helmArguments keeps the settings for later commands.
func (c *chart) helmArguments(verb string, settings ...string) []string {
	for _, setting := range settings {
		c.values = append(c.values, "--set", setting)
	}
	return append([]string{verb, c.Name, chartFolder(), "--namespace", c.Namespace}, c.values...)
}

func (c *chart) helm(verb string, settings ...string) {
	c.t.Helper()
	helm(c.t, c.helmArguments(verb, settings...)...)
}

// checkMembers asks etcd itself.
func (c *chart) checkMembers(ctx context.Context, want int) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	etcd, err := c.Connect(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = etcd.Close() }() // Nothing is written.
	list, err := etcd.MemberList(ctx)
	if err != nil {
		return err
	}
	started := 0
	for _, m := range list.Members {
		if len(m.ClientURLs) > 0 {
			started++
		}
	}
	if started != want || len(list.Members) != want {
		return fmt.Errorf("%d of %d members have started: %w", started, len(list.Members), errNotYet)
	}
	return nil
}

func externalPage(t *testing.T) *manual.Page {
	page, err := manual.Read(shared.Root(), "docs/gate/external.md")
	must(t, err)
	return &page
}

// protect applies the manifest of the manual.
func (c *chart) protect() *chart {
	c.t.Helper()
	text, err := externalPage(c.t).Example("start-the-protection", "yaml")
	must(c.t, err)
	switch c.manner {
	case "hooked", "pruning":
		text += "  credentialsRef: {name: main-credentials}"
	case "certified":
		text += "  credentialsRef: {name: main-client-certs}\n  caRef: {name: main-certs}"
	}
	kubectlInput(c.t, strings.ReplaceAll(text, "milvus-etcd", c.Name), "-n", c.Namespace, "apply", "-f", "-")
	c.settle()
	return c
}

func (c *chart) external(ctx context.Context) (*v1alpha1.ExternalEtcd, error) {
	e := &v1alpha1.ExternalEtcd{}
	return e, shared.Client.Get(ctx, client.ObjectKey{Namespace: c.Namespace, Name: c.Name}, e)
}

func (c *chart) settle() {
	c.t.Helper()
	must(c.t, c.awaitCalm(within(c.t, limit)))
}

func (c *chart) awaitCalm(ctx context.Context) error {
	return cluster.UntilStable(ctx, "a Ready ExternalEtcd in "+c.Namespace, c.checkCalm)
}

// checkCalm fails unless the ExternalEtcd is Ready, and its status is about the pods that stay.
func (c *chart) checkCalm(ctx context.Context) error {
	set, list := &appsv1.StatefulSet{}, &corev1.PodList{}
	e, err := c.external(ctx)
	if err = errors.Join(err, shared.Client.Get(ctx, client.ObjectKeyFromObject(e), set),
		shared.Client.List(ctx, list, client.InNamespace(c.Namespace), client.HasLabels{appsv1.PodIndexLabel})); err != nil {
		return err
	}
	isCalm := meta.IsStatusConditionTrue(e.Status.Conditions, v1alpha1.ConditionReady) && e.Status.ObservedGeneration == e.Generation &&
		set.Status.ObservedGeneration == set.Generation && len(list.Items) == int(*set.Spec.Replicas) &&
		len(e.Status.Members) == len(list.Items)
	for _, pod := range list.Items {
		isCalm = isCalm && podReady(&pod) && pod.DeletionTimestamp == nil &&
			pod.Labels[appsv1.StatefulSetRevisionLabel] == set.Status.UpdateRevision &&
			slices.ContainsFunc(e.Status.Members, func(m v1alpha1.ExternalEtcdMember) bool { return m.PodUID == pod.UID })
	}
	if !isCalm {
		return fmt.Errorf("%w: %+v; %+v", errNotYet, e.Status.Problems, e.Status.Members)
	}
	return nil
}

// follow runs the commands of a section of the manual.
func (c *chart) follow(lines ...string) {
	c.t.Helper()
	for _, line := range lines {
		words := strings.Fields(strings.NewReplacer("milvus-etcd", c.Name, "'", "").Replace(line))
		if words = append(words, "-n", c.Namespace); words[0] == "helm" {
			helm(c.t, words[1:]...)
		} else {
			kubectl(c.t, words[1:]...)
		}
	}
}

// eachManner runs a subtest for each chart. They mostly wait, so they run at once.
func eachManner(t *testing.T, name string, play func(*chart)) {
	installed(t)
	var charts sync.WaitGroup
	defer charts.Wait()
	for _, manner := range manners {
		charts.Go(func() { t.Run(manner, func(t *testing.T) { play(installChart(t, name+"-"+manner, manner)) }) })
	}
}

func TestChartIsProtectedWithOneManifest(t *testing.T) {
	c := installChart(t, "first", "minimal")
	versions := func() string {
		return kubectl(t, "-n", c.Namespace, "get", "statefulsets,pvc,services,configmaps,pdb", "-o", "jsonpath={..metadata.resourceVersion}")
	}
	admitted(t, c.Etcd, "scale statefulset main --replicas=1 --dry-run=server")
	before := versions()
	c.protect()
	for line, rule := range map[string]string{
		"scale statefulset main --replicas=1": "scale-down-keeps-quorum", "delete statefulset main": "statefulset-kept",
		"delete service main-headless": "dependency-kept", "delete service main": "dependency-kept",
		"delete namespace " + c.Namespace: "dependency-kept",
	} {
		refused(t, c.Etcd, line, rule)
	}
	if after := versions(); after != before {
		t.Errorf("the chart's objects have changed from the versions %s to %s", before, after)
	}

	admitted(t, c.Etcd, `patch externaletcd main --type=merge -p {"spec":{"action":"Warn"}}`)
	c.settle()
	for line, rule := range map[string]string{
		"scale statefulset main --replicas=1": "scale-down-keeps-quorum", "delete service main-headless": "dependency-kept",
	} {
		if result := try(t, c.Etcd, line+" --dry-run=server"); result.Code != 0 || !strings.Contains(result.Stderr, "("+rule+")") {
			t.Errorf("kubectl %s must be admitted with a warning of %s: %s", line, rule, result.Stderr)
		}
	}
	admitted(t, c.Etcd, `patch externaletcd main --type=merge -p {"spec":{"action":"Deny"}}`)
	c.settle()

	w := written(t, c.Etcd)
	refused(t, c.Etcd, "delete pod --all --wait=false", "member-needed")
	c.settle()
	wantNoOutage(t, w)
}

// The pods are ready at once, and their members start 15 seconds later.
func TestChartRollingUpdate(t *testing.T) {
	installed(t)
	var both sync.WaitGroup
	defer both.Wait()
	for name, isProtected := range map[string]bool{"protected": true, "unprotected": false} {
		both.Go(func() {
			t.Run(name, func(t *testing.T) {
				c := installChart(t, "update-"+name, "minimal")
				if isProtected {
					c.protect()
				}
				w, pods := written(t, c.Etcd), watchChart(c, 15*time.Second)
				c.helm("upgrade", "startDelay=15")
				admitted(t, c.Etcd, "rollout status statefulset/main --timeout=4m")
				c.protect()
				goesOn(t, w, 5)
				pause, overlaps := w.LongestPause(), pods.overlaps()
				t.Logf("writes paused for at most %s; overlapping disruptions: %q", pause, overlaps)
				if isProtected != (pause < longestOutage) || isProtected != (len(overlaps) == 0) {
					t.Error("the quorum must be lost without an ExternalEtcd, and only then")
				}
			})
		})
	}
}

func TestChartsWithHelm(t *testing.T) {
	commands := externalPage(t).Commands("upgrade-scale-and-uninstall-with-helm")
	eachManner(t, "helm", func(c *chart) {
		t := c.t
		w, err := c.protect().Write(t.Context())
		must(t, err)
		stop := sync.OnceValue(w.Stop)
		defer func() { must(t, stop()) }()
		objects := func() string {
			return kubectl(t, "-n", c.Namespace, "get", "sts,services,configmaps,serviceaccounts,pdb,networkpolicies", "-o", "name")
		}
		before := objects()
		if result := tryHelm(t, "uninstall", c.Name, "-n", c.Namespace); result.Code == 0 {
			t.Fatalf("helm uninstall has succeeded: %s", result.Stdout)
		}
		if after := objects(); after != before {
			t.Errorf("a refused uninstallation has left\n%sof\n%s", after, before)
		}
		wantNoOutage(t, w)
		c.follow(commands[2:]...)

		c.helm("upgrade", "hasExtraConfig=true")
		c.settle()
		refused(t, c.Etcd, "delete configmap main-extra --dry-run=server", "dependency-kept")
		c.helm("upgrade", "hasExtraConfig=false")
		if after := objects(); after != before {
			t.Errorf("an upgrade that drops a ConfigMap has left\n%sinstead of\n%s", after, before)
		}
		c.settle()

		if !c.hasScripts() {
			c.addMember(3)
		}
		c.helm("upgrade", "replicas=4", "clusterState=existing")
		c.settle()
		// The Job of that manner would remove the members first.
		if c.manner != "pruning" {
			result := tryHelm(t, c.helmArguments("upgrade", "replicas=2")...)
			if result.Code == 0 || !strings.Contains(result.Stderr, "(scale-down-keeps-quorum)") {
				t.Errorf("a scale-down from four to two gives %+v", result)
			}
		}
		must(t, c.checkMembers(t.Context(), 4))
		goesOn(t, w, 5)
		must(t, errors.Join(stop(), w.Check(within(t, time.Minute))))
		c.follow(commands[:2]...)
		admitted(t, c.Etcd, "wait --for=delete pod --all --timeout=2m", "delete pvc --all")
	})
}

func TestChartSweep(t *testing.T) {
	for _, manner := range manners {
		t.Run(manner, func(t *testing.T) {
			c := installChart(t, "sweep-"+manner, manner).protect()
			for _, pod := range members(t, c.Etcd) {
				volume, err := c.Volume(t.Context(), pod.Name)
				must(t, errors.Join(err, shared.TieVolume(t.Context(), volume, pod.Spec.NodeName)))
			}
			rows := readSweepTable(t, "testdata/sweep-chart.yaml")
			rows = append(rowsForOtherResources(readSweepTable(t, sweepTable), rows), rows...)
			w := written(t, c.Etcd)
			sweep(t, swept{c.Etcd, w, c.awaitCalm, "externaletcd"}, rowsWithObjects(rows, objectsOf(t, c.Etcd)))
			// No earlier request may keep a member from starting.
			admitted(t, c.Etcd, "rollout restart statefulset/main")
			c.settle()
			wantNoOutage(t, w)
		})
	}
}

func rowsForOtherResources(rows, replacing []sweepRow) []sweepRow {
	for i := range rows {
		rows[i].Resources = slices.DeleteFunc(rows[i].Resources, func(resource string) bool {
			return slices.ContainsFunc(replacing, func(r sweepRow) bool { return slices.Contains(r.Resources, resource) })
		})
	}
	return rows
}

func rowsWithObjects(rows []sweepRow, objects []apiObject) []sweepRow {
	for i, row := range rows {
		targets := row.targets(objects)
		rows[i].Resources = slices.DeleteFunc(slices.Clone(row.Resources), func(resource string) bool {
			return !slices.ContainsFunc(targets, func(s sweepTarget) bool { return s.tableName() == resource })
		})
	}
	return slices.DeleteFunc(rows, func(r sweepRow) bool { return len(r.Resources) == 0 })
}

func TestChartWithoutQuorumOrWebhook(t *testing.T) {
	c := installChart(t, "broken", "minimal").protect()
	w := written(t, c.Etcd)

	// Two members stop behind pods that stay ready.
	for _, pod := range members(t, c.Etcd)[1:] {
		must(t, shared.FreezeProcess(t.Context(), pod.Spec.NodeName, pod.Status.ContainerStatuses[0].ContainerID))
	}
	// To the manager, that looks like a partition from two members that serve.
	admitted(t, c.Etcd, "wait externaletcd/main --for=condition=Quorate=Unknown --timeout=2m")
	c.awaitAdmitted("delete pod main-0 --dry-run=server")
	refused(t, c.Etcd, "delete pod main-1 --dry-run=server", "member-needed")
	refused(t, c.Etcd, "scale statefulset main --replicas=0 --dry-run=server", "scale-down-keeps-quorum")

	// Once one of them is known to be down, so is the quorum.
	t.Cleanup(func() { kubectlLater(t, "uncordon", "-l", "kubernetes.io/hostname") })
	skipProtection(t, c.Etcd, "pod/main-1")
	admitted(t, c.Etcd, "cordon -l kubernetes.io/hostname", "delete pod main-1",
		"wait externaletcd/main --for=condition=Quorate=False --timeout=2m")
	refused(t, c.Etcd, "delete pvc data-main-0", "member-needed")
	refused(t, c.Etcd, "scale statefulset main --replicas=1", "scale-down-keeps-quorum")
	admitted(t, c.Etcd, "delete pod --all --dry-run=server", "scale statefulset main --replicas=0", "wait --for=delete pod --all --timeout=2m")
	refused(t, c.Etcd, "delete pvc --all", "member-needed")
	admitted(t, c.Etcd, "uncordon -l kubernetes.io/hostname", "scale statefulset main --replicas=3")
	c.settle()
	goesOn(t, w, 5)

	refused(t, c.Etcd, "scale statefulset main --replicas=0", "scale-down-keeps-quorum")
	admitted(t, c.Etcd, "delete statefulset main --cascade=orphan")
	if result := tryHelm(t, c.helmArguments("upgrade", "replicas=1")...); !strings.Contains(result.Stderr, "(scale-down-keeps-quorum)") {
		t.Errorf("recreating the StatefulSet with one replica gives %+v", result)
	}
	c.helm("upgrade", "replicas=3")
	c.settle()

	t.Cleanup(func() {
		kubectlLater(t, "-n", "quorate-system", "scale", "deployment/quorate-webhook", "--replicas=2")
		kubectlLater(t, "-n", "quorate-system", "rollout", "status", "deployment/quorate-webhook")
	})
	kubectl(t, "-n", "quorate-system", "scale", "deployment/quorate-webhook", "--replicas=0")
	kubectl(t, "-n", "quorate-system", "wait", "--for=delete", "--timeout=2m", "pod", "-l", "app.kubernetes.io/component=webhook")
	for _, line := range []string{"delete pod main-0", "delete pvc data-main-0", "scale statefulset main --replicas=2"} {
		if result := try(t, c.Etcd, line); !strings.Contains(result.Stderr, "failed calling webhook") {
			t.Errorf("kubectl %s gives %+v while the webhook is down", line, result)
		}
	}
	override := externalPage(t).Commands("restart-or-restore-a-broken-cluster")
	c.follow(override[0], override[1]+" --dry-run=server", "kubectl annotate statefulset main quorate.dev/skip-protection-")
	must(t, disrupt.Send(t.Context(), clientset(t), disrupt.Request{Action: disrupt.Evict, Namespace: c.Namespace, Member: "main-0"}).Err)
	c.settle()
	admitted(t, c.Etcd, "label pod/main-1 pvc/data-main-1 statefulset/main team=shop", "scale statefulset main --replicas=4 --dry-run=server",
		"run main-client --image=missing", "delete pod main-client", "rollout restart statefulset/main")
	c.settle()
}
