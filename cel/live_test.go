package cel_test

import (
	"errors"
	"testing"

	"k8s.io/apimachinery/pkg/util/diff"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/internal/testing/ruletest"
)

func TestLiveReads(t *testing.T) {
	reads := func(id string, live map[string]cel.LiveRead, change func(*cel.Rule)) *cel.Rule {
		return ruletest.WebhookRule(id, "spec", "true", func(r *cel.Rule) {
			r.Live = live
			if change != nil {
				change(r)
			}
		})
	}
	cluster := cel.LiveRead{Resource: "clusters", Name: "self.name"}
	e := ruletest.WidgetEngine(t,
		reads("one", map[string]cel.LiveRead{"cluster": cluster, "peers": {Resource: "widgets"}}, nil),
		reads("two", map[string]cel.LiveRead{"cluster": cluster, "user": {Resource: "users", Name: "request.userInfo.username"}}, nil),
		reads("gone", map[string]cel.LiveRead{"old": {Resource: "clusters", Name: "oldSelf.name"}}, func(r *cel.Rule) { r.Operations = []cel.Operation{cel.Delete} }),
		ruletest.WebhookRule("none", "spec", "true", nil))
	update := func(spec string) *cel.Request {
		r := ruletest.WidgetRequest(t, "spec: {name: before}", "spec: "+spec)
		r.Namespace, r.User.Username = "ns", "ann"
		return r
	}
	const unnamed = `could not read the clusters in namespace "ns": `
	status := update("{name: a}")
	status.Subresource = cel.Status
	del := update("{name: a}")
	del.Operation, del.Object = cel.Delete, nil
	stranger := update("{name: a}")
	stranger.Object["apiVersion"] = "other.com/v1"
	for name, tc := range map[string]struct {
		r    *cel.Request
		want map[string]cel.LiveTarget
		err  string
	}{
		"of all rules that apply": {r: update("{name: a}"), want: map[string]cel.LiveTarget{
			"cluster": {Resource: "clusters", Namespace: "ns", Name: "a"}, "peers": {Resource: "widgets", Namespace: "ns", Name: ""}, "user": {Resource: "users", Namespace: "ns", Name: "ann"}}},
		"of a delete":          {r: del, want: map[string]cel.LiveTarget{"old": {Resource: "clusters", Namespace: "ns", Name: "before"}}},
		"none for status":      {r: status},
		"none elsewhere":       {r: &cel.Request{Resource: "gadgets"}},
		"an absent name":       {r: update("{size: 1}"), err: unnamed + "rule one: resolve live.cluster: no such key: name"},
		"an empty name":        {r: update("{name: ''}"), err: unnamed + "rule one: resolve live.cluster: the expression does not return a name: "},
		"a name that is a 1":   {r: update("{name: 1}"), err: unnamed + "rule one: resolve live.cluster: the expression does not return a name: 1"},
		"half a request":       {r: &cel.Request{Resource: "widgets", Operation: cel.Update}, err: "the request cannot be evaluated: UPDATE without object"},
		"a stranger's version": {r: stranger, err: `the request cannot be evaluated: no rules for apiVersion "other.com/v1"`},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := e.LiveReads(tc.r)
			ruletest.WantText(t, ruletest.ErrorText(err), tc.err)
			if text := diff.Diff(tc.want, got); text != "" {
				t.Errorf("reads (- want, + got):\n%s", text)
			}
		})
	}
	if _, err := e.LiveReads(update("{name: ''}")); !errors.Is(err, cel.ErrNoName) {
		t.Error("no sentinel")
	}
}
