package parity

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"testing"
	"testing/fstest"
	"time"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/rules"
	"github.com/quorate/quorate/cel/suite"
)

// releasedRules has two rules of release 190346d4, and their cases. Do not edit the files.
const releasedRules = "testdata/190346d4"

var rewrittenRules = []string{"member-needed", "only-good-copy"}

func TestRewrittenRulesPassTheReleasedCases(t *testing.T) {
	files := fstest.MapFS{"components/policy.yaml": {Data: []byte("{crds: [../crd/*.yaml], shared: members.yaml}")}}
	add := func(name string, from fs.FS, source string) {
		data, err := fs.ReadFile(from, source)
		if err != nil {
			t.Fatal(err)
		}
		files[name] = &fstest.MapFile{Data: data}
	}
	add("crd/etcds.yaml", os.DirFS("../../manifests/crd"), "quorate.dev_etcds.yaml")
	add("components/members.yaml", rules.FS, "components/members.yaml")
	for _, id := range rewrittenRules {
		add("components/"+id+".yaml", rules.FS, "components/"+id+".yaml")
		add("components/"+id+"_test.yaml", os.DirFS(releasedRules), id+"_test.yaml")
	}
	report, err := suite.Run(t.Context(), files, []suite.Target{{Dir: "components"}}, suite.Options{})
	if err != nil || len(report.Problems) > 0 || len(report.Cases) != 77 {
		t.Fatalf("got the error %v and the report %+v, want 77 cases", err, report)
	}
	for _, c := range report.Cases {
		if !c.Passed {
			t.Errorf("%s: %s: %+v", c.Rule, c.Name, c.Layers)
		}
	}
}

func TestRewrittenRulesGiveTheReleasedVerdicts(t *testing.T) {
	count := pairCount(t) / 2
	if testing.Short() {
		count /= 5
	}
	released, current := engineOf(t, os.DirFS(releasedRules), "."), engineOf(t, rules.FS, rules.Components)
	random, seen := rand.New(rand.NewPCG(seed, seed)), map[string]int{}
	for range count {
		deletion := randomDeletion(random)
		want, got := released.Judge(t.Context(), deletion.request), current.Judge(t.Context(), deletion.request)
		if deletion.isOfDeadPod {
			before := len(want.Findings)
			want = cel.VerdictOf(slices.DeleteFunc(want.Findings, func(f cel.Finding) bool { return f.Rule == "member-needed" }))
			seen["newly allowed"] += before - len(want.Findings)
		}
		if want.Outcome != got.Outcome || len(want.Findings)+len(got.Findings) > 0 && !reflect.DeepEqual(want.Findings, got.Findings) {
			t.Fatalf("got  %+v\nwant %+v\nfor %+v", got, want, *deletion.request)
		}
		seen[string(got.Outcome)]++
		for _, f := range got.Findings {
			seen[f.Rule]++
		}
	}
	t.Logf("%d states: %v", count, seen)
	for _, kind := range slices.Concat(rewrittenRules, []string{"allow", "newly allowed"}) {
		if seen[kind] < count/1000 {
			t.Errorf("only %d of %d states have the result %q", seen[kind], count, kind)
		}
	}
}

func engineOf(t *testing.T, files fs.FS, dir string) *cel.Engine {
	t.Helper()
	catalogue, err := cel.Load(files, dir)
	if err != nil {
		t.Fatal(err)
	}
	catalogue.Rules = slices.DeleteFunc(catalogue.Rules, func(r *cel.Rule) bool { return !slices.Contains(rewrittenRules, r.ID) })
	engine, err := cel.New(catalogue, nil)
	if err != nil {
		t.Fatal(err)
	}
	return engine
}

type fields = map[string]any

type deletion struct {
	request *cel.Request
	// isOfDeadPod is set for the one kind of request that the released rule refused, and the current one allows.
	isOfDeadPod bool
}

// memberState is what a generated Etcd has for one ordinal.
type memberState struct {
	pod, pvc                                             fields
	disk                                                 string
	isVoter, isReady, isPodDeleted, isPVCDeleted, isLate bool
	isRunning                                            bool
}

const earlier, outageBegan, later = "2030-01-02T15:00:00Z", "2030-01-02T15:04:05Z", "2030-01-02T15:09:00Z"

// etcdGenerator draws the states of an Etcd called orders.
type etcdGenerator struct {
	*rand.Rand
	// faults is the probability of each deviation from a healthy member.
	faults   float64
	isOutage bool

	ordinals                         []memberState
	members, foreign, removed, disks []any
	ids                              []any
	hasHealthyVoter                  bool
}

func (g *etcdGenerator) chance(p float64) bool { return g.Float64() < p }

func (g *etcdGenerator) addMember(name string) (id string, isVoter bool) {
	id, isVoter = fmt.Sprintf("a%d", len(g.members)), !g.chance(g.faults)
	member := fields{"id": id, "name": name, "role": map[bool]string{true: "voter", false: "learner"}[isVoter], "healthy": true}
	if g.isOutage || g.chance(g.faults) {
		member["healthy"], member["unhealthySince"] = false, outageBegan
	} else if isVoter {
		g.hasHealthyVoter = true
	}
	if g.chance(g.faults / 2) {
		g.removed = append(g.removed, fields{"id": id})
	}
	g.members, g.ids = append(g.members, member), append(g.ids, id)
	return id, isVoter
}

func (g *etcdGenerator) metadata(name string, isDeleted bool) fields {
	metadata := fields{"name": name, "namespace": "shop", "labels": fields{"app.kubernetes.io/instance": "orders"}}
	if isDeleted {
		metadata["deletionTimestamp"] = later
	}
	return metadata
}

func (g *etcdGenerator) addOrdinal() {
	name := fmt.Sprintf("orders-%d", len(g.ordinals))
	m := memberState{isReady: !g.chance(g.faults), isPodDeleted: g.chance(g.faults / 2), isPVCDeleted: g.chance(g.faults / 2)}
	m.isLate = g.chance(0.2)
	if !g.chance(g.faults / 2) {
		_, m.isVoter = g.addMember(name)
	}
	if g.isOutage {
		m.disk = []string{"Unknown", "Unknown", "Unknown", "Log", "Log", "Empty"}[g.IntN(6)]
		m.isReady = m.isReady && (m.disk == "Unknown" || g.chance(0.2))
		g.disks = append(g.disks, fields{"name": name, "state": m.disk})
	}
	status := fields{}
	if m.isReady || !g.chance(0.2) {
		status["conditions"] = []any{fields{"type": "PodScheduled", "status": "True"}, fields{
			"type": "Ready", "status": map[bool]string{true: "True", false: "False"}[m.isReady],
			"lastTransitionTime": map[bool]string{true: later, false: earlier}[m.isLate],
		}}
		m.isRunning = m.isReady || g.chance(0.8)
		state := map[bool]string{true: "running", false: "waiting"}[m.isRunning]
		status["containerStatuses"] = []any{
			fields{"name": "etcd", "ready": true, "state": fields{state: fields{}}},
			fields{"name": "guard", "ready": m.isReady || g.chance(0.3)},
		}
	}
	if !g.chance(g.faults / 2) {
		m.pod = fields{"kind": "Pod", "metadata": g.metadata(name, m.isPodDeleted), "status": status}
	}
	if phase := map[bool]string{true: "Pending", false: "Bound"}[g.chance(g.faults/2)]; !g.chance(g.faults / 2) {
		metadata := g.metadata("data-"+name, m.isPVCDeleted)
		m.pvc = fields{"kind": "PersistentVolumeClaim", "metadata": metadata, "status": fields{"phase": phase}}
	}
	g.ordinals = append(g.ordinals, m)
}

func (g *etcdGenerator) addDispute(metadata, status fields) {
	g.Shuffle(len(g.ids), func(i, j int) { g.ids[i], g.ids[j] = g.ids[j], g.ids[i] })
	split := 1 + g.IntN(len(g.ids)-1)
	repair := fields{"dataDisputed": !g.chance(0.1), "disputedSince": outageBegan}
	repair["dataGroups"] = []any{fields{"members": g.ids[:split]}, fields{"members": g.ids[split:]}}
	if g.chance(0.2) {
		repair["corruptMembers"] = g.ids[:1]
	}
	if g.chance(0.5) { // The second time is that of another dispute.
		since := []int{1893596645, 1893596645, 1893590000}[g.IntN(3)]
		metadata["annotations"] = fields{"quorate.dev/trust-member": fmt.Sprintf("%s@%d", g.ids[g.IntN(len(g.ids))], since)}
	}
	status["repair"] = repair
}

func (g *etcdGenerator) etcd() any {
	metadata, status := g.metadata("orders", g.chance(0.02)), fields{}
	lists := map[string][]any{"members": g.members, "foreignMembers": g.foreign, "removedMembers": g.removed, "disks": g.disks}
	for name, list := range lists {
		if len(list) > 0 {
			status[name] = list
		}
	}
	if !g.chance(0.02) {
		status["clusterID"] = "c1"
	}
	if len(g.ids) > 1 && g.chance(0.3) {
		g.addDispute(metadata, status)
	}
	replicas := len(g.ordinals)
	if g.chance(0.2) {
		replicas = g.IntN(8)
	}
	if g.chance(0.02) {
		return nil
	}
	return fields{"metadata": metadata, "spec": fields{"replicas": int64(replicas)}, "status": status}
}

// isDead restates in Go when member-needed takes a ready pod for dead.
func (g *etcdGenerator) isDead(m memberState) bool {
	answers := func(o memberState) bool { return o.pod != nil && o.disk != "Unknown" }
	isSilent := m.isVoter && m.isReady && !m.isLate && m.disk == "Unknown" && (m.pvc == nil || !m.isPVCDeleted)
	return g.isOutage && !g.hasHealthyVoter && isSilent &&
		!slices.ContainsFunc(g.ordinals, func(o memberState) bool { return answers(o) && o.isReady }) &&
		slices.ContainsFunc(g.ordinals, func(o memberState) bool {
			return answers(o) && o.isVoter && o.disk == "Log" && o.isRunning && !o.isPodDeleted
		})
}

func randomDeletion(random *rand.Rand) deletion {
	g := &etcdGenerator{Rand: random, faults: []float64{0.03, 0.1, 0.3}[random.IntN(3)], isOutage: random.IntN(5) == 0}
	for range 1 + g.IntN(7) {
		g.addOrdinal()
	}
	for i := range g.IntN(4) * g.IntN(2) {
		// A foreign member is known by its name, or only by status.foreignMembers.
		name := []string{"old-orders-%d", "orders-%d"}[g.IntN(2)]
		if id, _ := g.addMember(fmt.Sprintf(name, i)); name == "orders-%d" || g.chance(0.5) {
			g.foreign = append(g.foreign, fields{"id": id})
		}
	}
	pods, pvcs := []any{}, []any{}
	for _, m := range g.ordinals {
		if m.pod != nil {
			pods = append(pods, m.pod)
		}
		if m.pvc != nil {
			pvcs = append(pvcs, m.pvc)
		}
	}
	target := g.ordinals[g.IntN(len(g.ordinals))]
	request := &cel.Request{Operation: cel.Delete, Namespace: "shop", Live: fields{"etcd": g.etcd(), "pods": pods, "pvcs": pvcs}}
	request.Now = time.Date(2030, 1, 3, 0, 0, 0, 0, time.UTC) // The status is old, as every status was to the released rules.
	switch {
	case target.pod != nil && g.chance(0.65):
		request.Resource, request.OldObject = "v1/pods", target.pod
		return deletion{request, g.isDead(target)}
	case target.pvc != nil:
		request.Resource, request.OldObject = "v1/persistentvolumeclaims", target.pvc
		return deletion{request: request}
	}
	return randomDeletion(random)
}
