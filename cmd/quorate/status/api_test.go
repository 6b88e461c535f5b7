package status

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/lease"
	"github.com/quorate/quorate/internal/operate"
)

// api serves lists in pages, and the manager's Lease.
type api struct {
	objects []client.Object
	// leaseAge is how long ago the Lease was renewed, or released if isReleased is set.
	leaseAge   time.Duration
	isReleased bool
	// refusals has the HTTP status for a resource, and under "*" for all others.
	refusals map[string]int
	requests atomic.Int32
}

func (a *api) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.requests.Add(1)
	name := path.Base(r.URL.Path)
	if code := cmp.Or(a.refusals[name], a.refusals["*"], http.StatusOK); code != http.StatusOK {
		http.Error(w, "refused", code)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	if name == lease.Election {
		spec := coordinationv1.LeaseSpec{RenewTime: new(metav1.NewMicroTime(time.Now().Add(-a.leaseAge)))}
		if !a.isReleased {
			spec.HolderIdentity = new("manager-0")
		}
		_ = json.NewEncoder(w).Encode(coordinationv1.Lease{Spec: spec})
		return
	}
	selector := fields.ParseSelectorOrDie(r.FormValue("fieldSelector"))
	items := slices.DeleteFunc(slices.Clone(a.objects), func(o client.Object) bool {
		isElsewhere := strings.Contains(r.URL.Path, "/namespaces/") && path.Base(path.Dir(r.URL.Path)) != o.GetNamespace()
		return isElsewhere || !strings.EqualFold(operate.KindOf(o)+"s", name) || !selector.Matches(fields.Set{"metadata.name": o.GetName()})
	})
	first, _ := strconv.Atoi(r.FormValue("continue"))
	limit, _ := strconv.Atoi(r.FormValue("limit"))
	var page metav1.ListMeta
	if items = items[first:]; limit > 0 && len(items) > limit {
		items, page.Continue = items[:limit], strconv.Itoa(first+limit)
	}
	_ = json.NewEncoder(w).Encode(map[string]any{"metadata": page, "items": items})
}

func serving(objects ...client.Object) *api { return &api{objects: objects} }

// run returns both streams and the error of the command as one text.
func run(t *testing.T, server string, code int, args string) string {
	t.Helper()
	var out strings.Builder
	cmd := NewCommand()
	cmd.SilenceUsage = true
	cmd.SetOut(&out)
	cmd.SetErr(&out)
	cmd.SetArgs(append(strings.Fields(args), "--kubeconfig", os.DevNull, "--server", server, "-n", "shop"))
	if err := cmd.ExecuteContext(t.Context()); cli.ExitCode(err) != code {
		t.Fatalf("got %v, want exit code %d:\n%s", err, code, &out)
	}
	return out.String()
}

func (a *api) run(t *testing.T, code int, args string) string {
	t.Helper()
	server := httptest.NewServer(a)
	defer server.Close()
	return run(t, server.URL, code, args)
}

// expect checks that the output has each text, and lacks each text that follows an exclamation mark.
func expect(t *testing.T, output string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		part, isUnwanted := strings.CutPrefix(text, "!")
		if strings.Contains(screen.Line(strings.ReplaceAll(output, "\\\n", "")), part) == isUnwanted {
			t.Errorf("want %q:\n%s", text, output)
		}
	}
}

func ago(d time.Duration) metav1.Time { return metav1.NewTime(time.Now().Add(-d)) }

func named(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: "shop", Name: name, Generation: 1, CreationTimestamp: ago(0)}
}

func set(conditions *[]metav1.Condition, kind string, is metav1.ConditionStatus, reason, message string) {
	meta.SetStatusCondition(conditions, metav1.Condition{Type: kind, Status: is, Reason: reason, Message: message, ObservedGeneration: 1})
}

func healthyEtcd(name string) *v1alpha1.Etcd {
	e := &v1alpha1.Etcd{ObjectMeta: named(name)}
	e.Status.ClusterID = "c1"
	e.Status.Space = v1alpha1.EtcdSpace{
		Size: new(resource.MustParse("512Mi")), InUse: new(resource.MustParse("300Mi")), Quota: new(resource.MustParse("2Gi")),
	}
	for i := range 3 {
		e.Status.Members = append(e.Status.Members, v1alpha1.EtcdMember{
			Name: fmt.Sprint(name, "-", i), Role: v1alpha1.RoleVoter, Started: true, Healthy: true, Leader: i == 1,
			Version: "3.6.16", DatabaseSize: 512 << 20,
		})
	}
	set(&e.Status.Conditions, "Quorate", "True", "Quorate", "3 of 3 voters are healthy.")
	return e
}

// dailyBackup has a snapshot of the Etcd orders that is 10 minutes old, and is not overdue.
func dailyBackup() *v1alpha1.EtcdBackup {
	b, at := &v1alpha1.EtcdBackup{ObjectMeta: named("daily")}, ago(10*time.Minute)
	b.Spec.EtcdRef.Name, b.Spec.Schedule = "orders", "@daily"
	b.Status.Snapshots = []v1alpha1.Snapshot{{Name: "etcd-2", Time: at, Verified: &at, Revision: 100}}
	set(&b.Status.Conditions, "Ready", "True", v1alpha1.ReasonSnapshotProved, "Snapshots: 1.")
	return b
}
