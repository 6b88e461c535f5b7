package console

import (
	"html"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/operate/report"
	"github.com/quorate/quorate/internal/testing/statusscreen"
)

// report changes the status of the shop's Etcd.
func (s *shop) report(change func(*v1alpha1.Etcd)) {
	var e v1alpha1.Etcd
	must(s.t, s.kube.Get(s.t.Context(), client.ObjectKey{Namespace: "shop", Name: "orders"}, &e))
	change(&e)
	must(s.t, s.kube.Update(s.t.Context(), &e))
}

// matches returns the first group of each match, as text without markup.
func matches(text, pattern string) (found []string) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		found = append(found, screen.Line(html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(match[1], ""))))
	}
	return found
}

// The statuses are those that the Etcd controller writes for its table of diagnoses. A failing backup is added to each.
func TestListPageAndStatusHaveTheSameProblems(t *testing.T) {
	files, err := filepath.Glob("../../../../reconcilers/etcd/testdata/diagnoses/*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("found no diagnoses: %v", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			data, err := os.ReadFile(file)
			must(t, err)
			var status v1alpha1.EtcdStatus
			must(t, yaml.UnmarshalStrict(data, &status))
			current := compareViews(t, status)

			for i, p := range status.Problems { // Stored statuses may have only these fields.
				status.Problems[i] = v1alpha1.Problem{Message: p.Message, Cause: p.Cause, Detail: p.Detail, Risk: p.Risk, Steps: p.Steps}
			}
			if stored := compareViews(t, status); !slices.Equal(stored, current) {
				t.Errorf("without IDs, the problems are %q, want %q", stored, current)
			}
		})
	}
}

// compareViews returns the titles of the problems that quorate status prints.
func compareViews(t *testing.T, status v1alpha1.EtcdStatus) []string {
	s := newShop(t)
	s.report(func(e *v1alpha1.Etcd) { e.Status = status })
	s.backup.Status.Conditions = []metav1.Condition{
		{Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse, Reason: v1alpha1.ReasonStoreUnreachable, Message: "No bucket."},
	}
	s.save()
	var in report.Inventory
	must(t, in.ReadAll(t.Context(), s.kube, ""))
	printed := statusscreen.Of(in)
	titles := matches(printed, `(?m)^Problem: ([^(\n]*)`)
	if len(titles) < 2 || !slices.Contains(titles, "Backup hourly is failing") {
		t.Fatalf("want a problem of the Etcd and one of its backup:\n%s", printed)
	}

	list, _ := s.send(asHTML, "/", nil, http.StatusOK)
	if got := matches(list, `<p><span class="state \w+">(.*?)</span></p>`); !slices.Equal(got, titles) {
		t.Errorf("the list has %q, and quorate status %q", got, titles)
	}
	page, _ := s.send(asHTML, "/etcds/shop/orders", nil, http.StatusOK)
	top, _, _ := strings.Cut(page, `<div id="columns"`)
	got := matches(top, `<li>\s*<span class="state \w+">(.*?)</span>`)
	if strings.Contains(top, "<h1>orders is not quorate</h1>") {
		got = slices.Insert(got, 0, "Not quorate")
	}
	if !slices.Equal(got, titles) {
		t.Errorf("the page has %q, and quorate status %q", got, titles)
	}
	commands := matches(top, `<code class="command">(.*?)</code>`)
	if len(commands) < len(titles) {
		t.Errorf("the page has %d problems, and only the commands %q", len(titles), commands)
	}
	for _, command := range statusscreen.Commands(printed) {
		if !slices.Contains(commands, command) {
			t.Errorf("the page lacks the command %s", command)
		}
	}
	return titles
}
