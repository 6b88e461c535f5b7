package apiserver

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	authenticationv1 "k8s.io/api/authentication/v1"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/generate"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/testing/ruletest"
)

// releasesOfEtcd are all from 3.5.19 to the newest 3.7.
func releasesOfEtcd() (out []guard.Release) {
	for _, line := range []struct{ minor, from, to int }{{5, 19, 36}, {6, 0, 17}, {7, 0, 4}} {
		for patch := line.from; patch <= line.to; patch++ {
			out = append(out, guard.Release{Major: 3, Minor: line.minor, Patch: patch})
		}
	}
	return out
}

const (
	skips = "version-skips-a-minor"
	back  = "version-goes-back"
	floor = "version-below-floor"
)

// refusedBy is which rule refuses the way from one release to each minor; none allows it.
func refusedBy(from guard.Release, minor int) string {
	row := map[bool]map[int][3]string{
		true:  {5: {"", floor, skips}, 6: {"", "", floor}},
		false: {5: {"", "", skips}, 6: {"", "", ""}, 7: {back, "", ""}},
	}
	old := from.Minor == 5 && from.Patch < 26 || from.Minor == 6 && from.Patch < 11
	return row[old][from.Minor][minor-5]
}

// waysToWrite a release, by the field of spec.etcd.
var waysToWrite = []struct{ field, text string }{{"version", "%s"}, {"image", "example.com:5000/etcd:v%s"}, {"image", "etcd:%s-0@sha256:35"}}

// Every pair of releases is judged alike by the rules of each layer, written in one way or
// another, and by the guard that looks at the live cluster.
func TestEveryPairOfReleases(t *testing.T) {
	layers := realLayers(t)
	errs := map[string]error{skips: guard.ErrSkipsMinor, back: guard.ErrGoesBack, floor: guard.ErrBelowFloor}
	for i, from := range releasesOfEtcd() {
		cluster := guard.Release{Major: 3, Minor: from.Minor}
		status := map[string]any{"replicas": int64(1), "version": from.String(), "clusterVersion": cluster.String(), "members": []any{map[string]any{
			"name": "main-0", "id": "a1", "role": "voter", "started": true, "leader": true, "healthy": true, "version": from.String(),
		}}}
		for j, to := range releasesOfEtcd() {
			want := refusedBy(from, to.Minor)
			if err := (guard.Running{Cluster: cluster, Members: []guard.Release{from}}).Reaches(to); !errors.Is(err, errs[want]) {
				t.Errorf("%s to %s: the guard says %v, want %v", from, to, err, errs[want])
			}
			// The verdict depends only on the target's minor version.
			if testing.Short() && j > 0 && releasesOfEtcd()[j-1].Minor == to.Minor {
				continue
			}
			way := waysToWrite[(i+j)%len(waysToWrite)]
			old, next := fmt.Sprintf(way.text, from), fmt.Sprintf(way.text, to)
			r := etcdUpdate(map[string]any{way.field: old}, map[string]any{way.field: next}, status)
			for name, layer := range layers {
				wantRule(t, fmt.Sprintf("%s: %s to %s", name, old, next), layer.Judge(t.Context(), r), want)
			}
		}
	}
}

func wantRule(t *testing.T, what string, v cel.Verdict, want string) {
	t.Helper()
	if want == "" && len(v.Findings) == 0 {
		return
	}
	if len(v.Findings) != 1 || v.Findings[0].Rule != want || v.Findings[0].Outcome != cel.Deny || !strings.HasSuffix(v.Findings[0].Message, " ("+want+")") {
		t.Errorf("%s: got %+v, want a denial by %q", what, v.Findings, want)
	}
}

// realLayers are the product's rules in each layer.
func realLayers(t *testing.T) map[cel.Layer]Layered {
	t.Helper()
	c, crds := ruletest.RealRules(t)
	crd, err := NewCRDLayer(c, crds)
	if err != nil {
		t.Fatal(err)
	}
	engine, err := cel.New(c, crds)
	if err != nil {
		t.Fatal(err)
	}
	policies, _, err := generate.Policies(c, "system:serviceaccount:default:controller")
	if err != nil {
		t.Fatal(err)
	}
	vap, err := NewVAPLayer(c, policies)
	if err != nil {
		t.Fatal(err)
	}
	return map[cel.Layer]Layered{cel.LayerCRD: crd, cel.LayerWebhook: engine, cel.LayerVAP: vap}
}

func etcdUpdate(old, next, status map[string]any) *cel.Request {
	object := func(etcd map[string]any) map[string]any {
		return map[string]any{
			"apiVersion": "quorate.dev/v1alpha1", "kind": "Etcd", "metadata": map[string]any{"name": "main", "namespace": "ns", "resourceVersion": "7"},
			"spec": map[string]any{"replicas": int64(1), "etcd": etcd}, "status": status,
		}
	}
	return &cel.Request{Operation: cel.Update, Resource: "etcds", Namespace: "ns", Name: "main", Object: object(next), OldObject: object(old),
		User: authenticationv1.UserInfo{Username: "alice@example.com"}}
}
