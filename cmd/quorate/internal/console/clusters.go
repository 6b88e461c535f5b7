package console

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/operate/report"
)

// overview is the content of the first page, which lists all clusters with the most urgent first.
type overview struct {
	Headline, Tally string
	// Down has the first maxDown clusters without quorum. Clusters has those that match the filter Find.
	Down, Clusters  []*summary
	Find, Namespace string
	Unknown         []string
	Staleness       staleness
	Exceptions      []report.Exception
}

const maxDown = 5

func (s *server) clusters(r *http.Request) (*page, error) {
	ctx, cancel := context.WithTimeout(r.Context(), readTimeout)
	defer cancel()
	in := report.Inventory{Installation: s.Installation}
	namespace := s.Namespace
	err := in.ReadAll(ctx, s.kube, namespace)
	if namespace == "" && apierrors.IsForbidden(err) {
		namespace = s.DefaultNamespace
		err = in.ReadAll(ctx, s.kube, namespace)
	}
	if apierrors.IsForbidden(err) {
		err = fmt.Errorf("%w. Start the console with -n and a namespace that you can access", err)
	}
	if err != nil {
		return nil, err
	}
	o := overviewOf(&in, strings.TrimSpace(r.FormValue("find")))
	o.Namespace, o.Staleness = namespace, s.staleness(ctx)
	if o.Exceptions, err = report.ReadExceptions(ctx, s.kube, namespace); err != nil {
		o.Unknown = append(o.Unknown, "Cannot "+err.Error()+".")
	}
	return &page{Template: "clusters", Body: o, Title: o.Headline, Live: true, data: o.Clusters}, nil
}

func overviewOf(in *report.Inventory, find string) *overview {
	var all []*summary
	for _, c := range in.Summaries() {
		all = append(all, &summary{c})
	}
	managed := slices.DeleteFunc(slices.Clone(all), func(c *summary) bool { return c.IsExternal })
	o := &overview{Clusters: []*summary{}, Find: find, Unknown: in.Unknown()}
	states, withProblems := map[string]int{}, 0
	for _, c := range all {
		word, _, _ := strings.Cut(c.State.Label, ",")
		states[strings.ToLower(word)]++
		if len(c.Problems) > 0 {
			withProblems++
		}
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
	case len(managed) == 1 && (states["quorate"] == 1 || managed[0].State == report.BeingRestored):
		o.Headline = managed[0].Name + " is " + strings.ToLower(managed[0].State.Label)
	case states["quorate"] == len(all):
		o.Headline = fmt.Sprintf("All %d clusters are quorate", len(all))
	case len(managed) < len(all):
		o.Headline = fmt.Sprintf("%d of %s quorate", states["quorate"], format.Count(len(managed), "managed cluster is", "managed clusters are"))
	default:
		o.Headline = fmt.Sprintf("%d of %s quorate", states["quorate"], format.Count(len(all), "cluster is", "clusters are"))
	}
	if withProblems > 0 && len(o.Down) == 0 {
		o.Headline += "; " + format.Count(withProblems, "cluster needs", "clusters need") + " attention"
	}
	return o
}
