package restore

import (
	"encoding/json"
	"net/http"
	"reflect"
	"strings"
	"sync"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
)

// keysAPI is an etcdAPI whose dry runs end at once.
type keysAPI struct {
	// result is the status of a dry run, and refusal the answer to any creation.
	result  v1alpha1.EtcdOperationStatus
	refusal *apierrors.StatusError

	mutex sync.Mutex
	// dryRun exists from its creation to its deletion.
	dryRun  *v1alpha1.EtcdOperation
	created []v1alpha1.EtcdOperationSpec
}

func (a *keysAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	w.Header().Set("Content-Type", "application/json")
	op := a.dryRun
	switch {
	case !strings.Contains(r.URL.Path, "/etcdoperations"):
		etcdAPI("orders", nil)(w, r)
		return
	case a.refusal != nil:
		status := a.refusal.Status()
		status.APIVersion, status.Kind = "v1", "Status"
		w.WriteHeader(int(status.Code))
		_ = json.NewEncoder(w).Encode(status)
		return
	case r.Method == http.MethodDelete:
		a.dryRun = nil
	case r.Method == http.MethodPost:
		op = &v1alpha1.EtcdOperation{}
		if _ = json.NewDecoder(r.Body).Decode(op); op.Spec.RestoreKeys.DryRun {
			op.Name, op.Status, a.dryRun = op.GenerateName+"x", a.result, op
		} else if !r.URL.Query().Has("dryRun") {
			a.created = append(a.created, op.Spec)
		}
	}
	_ = json.NewEncoder(w).Encode(op)
}

func counted(counts v1alpha1.KeyCounts) v1alpha1.EtcdOperationStatus {
	return v1alpha1.EtcdOperationStatus{Phase: v1alpha1.PhaseCompleted, Keys: &v1alpha1.KeysStatus{Revision: 7, PlannedRevision: 9, KeyCounts: counts}}
}

func TestKeysCreatesTheOperation(t *testing.T) {
	nightly := v1alpha1.LocalRef{Name: "nightly"}
	for flags, keys := range map[string]v1alpha1.KeysRestore{
		"--revision 7 --overwrite": {Target: &v1alpha1.RestoreTarget{Revision: 7}, Overwrite: true},
		"--latest":                 {BackupRef: nightly, Target: &v1alpha1.RestoreTarget{Latest: true}},
		"--include-leased":         {BackupRef: nightly, Snapshot: lostSnapshot, IncludeLeased: true},
	} {
		keys.Prefix, keys.PlannedRevision = "/orders/", 9
		want := []v1alpha1.EtcdOperationSpec{{
			Kind: v1alpha1.OperationRestoreKeys, EtcdRef: v1alpha1.LocalRef{Name: "orders"}, Confirm: "orders", ClusterID: "c1", Without: []string{v1alpha1.RestoreKeysMarker}, RestoreKeys: &keys,
		}}
		api := &keysAPI{result: counted(v1alpha1.KeyCounts{Created: 3})}
		got := execute(t, "y\norders\n", "keys orders --prefix /orders/ --override "+flags, serve(t, api)...)
		if got.code != cli.ExitOK || !reflect.DeepEqual(api.created, want) || api.dryRun != nil || !strings.Contains(got.stdout, "3  missing, will be created") {
			t.Errorf("%s: created %+v, left %v: %+v", flags, api.created, api.dryRun, got)
		}

		got = execute(t, "", "keys orders --prefix /orders/ --manifest "+flags, serve(t, api)...)
		var printed v1alpha1.EtcdOperation
		check(t, yaml.UnmarshalStrict([]byte(got.stdout), &printed))
		if printed.Kind != "EtcdOperation" || !reflect.DeepEqual(printed.Spec, want[0]) || !strings.Contains(got.stderr, "3  missing") {
			t.Errorf("%s --manifest: %+v", flags, got)
		}
	}
}

func TestKeysCreatesNoOperation(t *testing.T) {
	some := counted(v1alpha1.KeyCounts{Created: 3})
	paused := v1alpha1.EtcdOperationStatus{Phase: v1alpha1.PhasePaused, Message: "The revision is compacted."}
	invalid := apierrors.NewInvalid(schema.GroupKind{}, "x", field.ErrorList{field.Forbidden(field.NewPath("spec"), "not now")})
	for _, test := range []struct {
		api   *keysAPI
		flags string
		code  int
		words string
	}{
		{&keysAPI{result: some}, "--prefix= --plan", cli.ExitOK, "after revision 9 is left alone"},
		{&keysAPI{result: some}, "--prefix /alpha/ --plan", cli.ExitOK, "use quorate backup export instead"},
		{&keysAPI{result: some}, "--prefix /o --plan -o yaml", cli.ExitOK, "plannedRevision: 9"},
		{&keysAPI{result: some}, "--prefix /o --override --yes --confirm other", cli.ExitFailed, "3 missing"},
		{&keysAPI{result: counted(v1alpha1.KeyCounts{Kept: 1})}, "--prefix /o --override --yes --confirm orders", cli.ExitOK, "No key would be written"},
		{&keysAPI{result: paused}, "--prefix /o --override --yes --confirm orders", cli.ExitFailed, paused.Message},
		{&keysAPI{result: some}, "--prefix /o --manifest -o json --override -y --confirm orders", cli.ExitOK, `"kind": "EtcdOperation"`},
		{&keysAPI{result: paused}, "--prefix /o --manifest", cli.ExitFailed, paused.Message},
		{&keysAPI{refusal: invalid}, "--prefix /o --override --yes --confirm orders", cli.ExitFailed, "not now"},
		{&keysAPI{}, "--prefix /o --plan --time 2020-01-02T15:04:05Z", cli.ExitFailed, "No backup can restore"},
		{&keysAPI{}, "--prefix /o", cli.ExitFailed, "requires --override"},
		{&keysAPI{}, "--plan", cli.ExitUsage, "--prefix is required"},
		{&keysAPI{}, "--plan --prefix \xff", cli.ExitUsage, "must be UTF-8"},
		{&keysAPI{}, "--plan --prefix /o --revision 0", cli.ExitUsage, "at least 1"},
		{&keysAPI{}, "--plan --prefix /o --snapshot=", cli.ExitUsage, "must not be empty"},
		{&keysAPI{}, "--plan --prefix /o --time=", cli.ExitUsage, "is neither a time"},
		{&keysAPI{}, "--plan --prefix /o --revision 7 --time 2020-01-02T15:04:05Z", cli.ExitUsage, "only one of"},
	} {
		got := execute(t, "", "keys orders "+test.flags, serve(t, test.api)...)
		said := strings.Join(strings.Fields(got.stdout+got.stderr), " ")
		if got.code != test.code || !strings.Contains(said, test.words) || len(test.api.created) > 0 || test.api.dryRun != nil {
			t.Errorf("%s: created %+v, left %v: %+v", test.flags, test.api.created, test.api.dryRun, got)
		}
	}
}
