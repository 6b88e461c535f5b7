//go:build linux

package move

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

const sourceManifest = `apiVersion: quorate.dev/v1alpha1
kind: Etcd
metadata: {name: orders}
spec:
  replicas: 3
  etcd:
    tls: {}
    auth:
      users:
      - {name: checkout, keys: [{prefix: /checkout/, access: ReadWrite}]}
`

// These texts identify the page's examples.
const (
	sourceURLs  = "memberName: orders-0"
	waitForURLs = "status.additionalPeerURLs"
	copySecrets = "adopt-in-namespace"
	newEtcd     = "clientEndpoints:"
	cancelMove  = "delete etcd orders-moved"
	waitForJoin = "condition=BootstrappedWithExistingCluster"
)

const (
	userSecret = "quorate-user-checkout"
	rootSecret = "quorate-root"
	brokenLink = "link between"
)

// start creates the source and starts its application. With its URLs from the start, the source needs no rolling update.
func (s *side) start(withURLs bool) *application {
	s.t.Helper()
	if withURLs {
		_, urls, _ := strings.Cut(s.example(sourceURLs), "tls: {}\n")
		s.create(sourceManifest + urls)
		s.awaitReady(replicas)
	} else {
		s.create(sourceManifest)
		s.awaitReady(0)
	}
	return startApplication(s.t, s.with(s.credentials(userSecret)))
}

func (s *side) advertise() {
	s.t.Helper()
	s.kubectl("patch etcd orders --type=merge -p '" + s.example(sourceURLs) + "'")
	s.shell(s.example(waitForURLs))
	s.awaitReady(replicas)
}

func (s *side) join() {
	s.t.Helper()
	s.shell(s.example(copySecrets))
	s.create(s.example(newEtcd))
}

func (s *side) decommission() {
	s.t.Helper()
	s.await("no members", reports("Ready=False Decommissioned"))
	s.unprotect()
	s.kubectl("delete etcd " + s.Name)
}

func (s *side) dropURLs() {
	s.t.Helper()
	s.removeField("additionalAdvertisePeerURLs")
	s.awaitReady(0)
	s.kubectl("delete service " + s.Name + "-{0,1,2}-outside")
}

// wantAlone checks that etcd itself knows only this side's voters, by their names inside the cluster.
func (s *side) wantAlone(secret string) {
	s.t.Helper()
	list, err := connect(s.t, s.with(s.credentials(secret))).MemberList(within(s.t, limit))
	must(s.t, err)
	var got, want []string
	for _, m := range list.Members {
		got = append(got, fmt.Sprintf("%s learner=%t", strings.Join(m.PeerURLs, ","), m.IsLearner))
	}
	for i := range replicas {
		want = append(want, fmt.Sprintf("https://%[1]s-%[2]d.%[1]s-peer.%[3]s.svc:2380 learner=false", s.Name, i, s.Namespace))
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		s.t.Errorf("the members are %q, want %q", got, want)
	}
}

// wantHome checks that this side alone has the application's data, and that its Secret gives access to nothing else.
func (s *side) wantHome(app *application) {
	s.t.Helper()
	s.wantAlone(rootSecret)
	user := s.with(s.credentials(userSecret))
	app.wantAllKeys(user)
	if _, err := connect(s.t, user).Get(within(s.t, limit), "/prices/"); !errors.Is(err, rpctypes.ErrPermissionDenied) {
		s.t.Errorf("the user reads another prefix with %v, want a denial", err)
	}
}

func countVoters(ctx context.Context, c *clientv3.Client, want int) error {
	list, err := c.MemberList(ctx)
	if err != nil {
		return err
	}
	voters := 0
	for _, m := range list.Members {
		if !m.IsLearner {
			voters++
		}
	}
	if voters != want {
		return fmt.Errorf("the cluster has %d voters, want %d", voters, want)
	}
	return nil
}

func awaitVoters(t *testing.T, e realnode.Etcd, want int) {
	t.Helper()
	c := connect(t, e)
	must(t, cluster.UntilStable(within(t, limit), "the voters", func(ctx context.Context) error { return countVoters(ctx, c, want) }))
}

func TestManualOfMoving(t *testing.T) {
	source, target := newSidesOf(t, "manual", "3.7")
	followManual(source, target, source.decommission)
}

// The source's namespace is deleted before its manager can know that the members were removed.
func TestMoveOfTheOldestEtcd(t *testing.T) {
	source, target := newSidesOf(t, "oldest", "3.5")
	followManual(source, target, func() {
		awaitVoters(t, target.with(target.credentials(rootSecret)), replicas)
		source.unprotect()
		source.kubectl("delete namespace " + source.Namespace)
	})
}

func followManual(source, target *side, deleteSource func()) {
	app := source.start(false)
	source.advertise()
	app.wantNoDowntime("advertising the URLs")

	target.join()
	target.shell(target.example(waitForJoin))
	app.wantNoDowntime("joining")

	app.switchTo(target.with(app.etcd.TLS))
	app.wantNoDowntime("switching the clients")

	target.removeField("bootstrapWithExistingCluster")
	deleteSource()
	target.awaitReady(replicas)
	app.wantNoDowntime("removing the source")

	target.dropURLs()
	app.wantNoDowntime("dropping the URLs")
	target.wantHome(app)
}

func TestMoveOverABreakingLink(t *testing.T) {
	source, target := newSides(t, "faults")
	healSource, healTarget := cut(t, source), cut(t, target)
	app := source.start(true)
	root := source.credentials(rootSecret)
	target.join()
	target.wantReport("Cannot reach the existing cluster")
	app.wantNoDowntime("a cut before the join")

	healSource()
	target.wantReport("no connection from")
	app.wantNoDowntime("a link that works one way")
	must(t, countVoters(within(t, limit), connect(t, source.with(root)), replicas))
	healTarget()

	awaitVoters(t, source.with(root), replicas+1)
	heal := cut(t, source, target)
	source.wantReport(brokenLink)
	target.wantReport(brokenLink)
	app.wantNoDowntime("a cut while the source has the majority")
	source.killManager()
	heal()
	target.shell(target.example(waitForJoin))
	source.awaitReady(replicas)
	target.awaitReady(replicas)
	app.wantNoDowntime("the rest of the join")

	heal = cut(t, source, target)
	source.wantReport(brokenLink)
	target.wantReport(brokenLink)
	heal()
	app.awaitWrites("a cut with three voters on each side")
	source.awaitReady(replicas)
	target.awaitReady(replicas)

	app.switchTo(target.with(app.etcd.TLS))
	target.removeField("bootstrapWithExistingCluster/members/0")
	awaitVoters(t, target.with(root), 2*replicas-1)
	heal = cut(t, source, target)
	source.wantReport(brokenLink)
	target.wantReport(brokenLink)
	app.awaitWrites("a cut while the new side has the majority")
	target.removeField("bootstrapWithExistingCluster")
	target.killManager()
	heal()
	source.decommission()
	target.awaitReady(replicas)
	app.wantNoDowntime("removing the source")

	heal = cut(t, source, target)
	target.dropURLs()
	heal()
	app.wantNoDowntime("a cut while the URLs are dropped")
	target.wantHome(app)
}

func TestManualOfCancelingAMove(t *testing.T) {
	source, target := newSides(t, "cancel")
	app := source.start(true)
	target.join()
	awaitVoters(t, source.with(source.credentials(rootSecret)), replicas+2)
	app.wantNoDowntime("half of the join")

	heal := cut(t, source, target)
	target.unprotect()
	target.kubectl("delete etcd orders-moved --wait=false")
	source.wantReport(brokenLink)
	target.wantReport(brokenLink)
	heal()
	target.shell(target.example(cancelMove))
	source.awaitReady(replicas)
	app.wantNoDowntime("canceling during a cut")

	source.dropURLs()
	app.wantNoDowntime("dropping the URLs")
	source.wantHome(app)
}
