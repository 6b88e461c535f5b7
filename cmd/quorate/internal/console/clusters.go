package console

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/internal/base/format"
)

// overview is the content of the first page, which lists all clusters with the most urgent first.
type overview struct {
	Headline, Tally string
	// Down has the first maxDown clusters without quorum. Clusters has those that match the filter Find.
	Down, Clusters  []*summary
	Find, Namespace string
	Unknown         []string
	Staleness       staleness
}

const maxDown = 5

func (s *server) clusters(r *http.Request) (*page, error) {
	ctx, cancel := context.WithTimeout(r.Context(), readTimeout)
	defer cancel()
	var in inventory
	namespace, lists := s.Namespace, []client.ObjectList{&in.etcds, &in.clusters, &in.machines, &in.backups, &in.operations, &in.etcdBackups, &in.external}
	err := in.read(ctx, s.kube, namespace, lists...)
	if namespace == "" && len(in.denied) == len(lists) {
		namespace = s.DefaultNamespace
		err = in.read(ctx, s.kube, namespace, lists...)
	}
	if len(in.denied) == len(lists) {
		err = fmt.Errorf("%w. Start the console with -n and a namespace that you can access", in.denied[&in.etcds])
	}
	if err != nil {
		return nil, err
	}
	o := overviewOf(&in, strings.TrimSpace(r.FormValue("find")))
	o.Namespace, o.Staleness = namespace, s.staleness(ctx)
	return &page{Template: "clusters", Body: o, Title: o.Headline, Live: true, data: o.Clusters}, nil
}

func overviewOf(in *inventory, find string) *overview {
	var all []*summary
	for i := range in.etcds.Items {
		all = append(all, summarizeEtcd(&in.etcds.Items[i], in))
	}
	for _, f := range in.byCluster() {
		all = append(all, summarizeTalos(f))
	}
	managed := slices.Clone(all)
	for i := range in.external.Items {
		all = append(all, summarizeExternal(&in.external.Items[i]))
	}
	slices.SortFunc(all, func(a, b *summary) int {
		return cmp.Or(cmp.Compare(a.urgency(), b.urgency()), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Kind, b.Kind))
	})
	o := &overview{Clusters: []*summary{}, Find: find, Unknown: in.unknown()}
	states := map[string]int{}
	for _, c := range all {
		word, _, _ := strings.Cut(c.State.Label, ",")
		states[strings.ToLower(word)]++
		if c.Down() && len(o.Down) < maxDown {
			o.Down = append(o.Down, c)
		}
		if strings.Contains(c.Namespace+"/"+c.Name, strings.ToLower(find)) {
			o.Clusters = append(o.Clusters, c)
		}
	}
	var tally []string
	for _, word := range slices.Backward(slices.Sorted(maps.Keys(states))) {
		tally = append(tally, fmt.Sprintf("%d %s", states[word], word))
	}
	o.Tally = format.Count(len(all), "cluster", "clusters") + ": " + strings.Join(tally, ", ")
	switch {
	case len(all) == 0:
		o.Headline, o.Tally = "No clusters yet", ""
	case len(o.Down) > 1:
		o.Headline = fmt.Sprintf("%d clusters are not quorate", states["not quorate"])
	case len(o.Down) == 1:
		o.Headline = o.Down[0].Name + " is not quorate"
	case len(managed) == 0:
		o.Headline = fmt.Sprintf("%d of %s backed up", states["backed up"], format.Count(len(all), "cluster is", "clusters are"))
	case len(managed) == 1 && (states["quorate"] == 1 || managed[0].State == beingRestored):
		o.Headline = managed[0].Name + " is " + strings.ToLower(managed[0].State.Label)
	case states["quorate"] == len(all):
		o.Headline = fmt.Sprintf("All %d clusters are quorate", len(all))
	case len(managed) < len(all):
		o.Headline = fmt.Sprintf("%d of %s quorate", states["quorate"], format.Count(len(managed), "managed cluster is", "managed clusters are"))
	default:
		o.Headline = fmt.Sprintf("%d of %s quorate", states["quorate"], format.Count(len(all), "cluster is", "clusters are"))
	}
	return o
}
