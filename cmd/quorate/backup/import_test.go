package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/sample"
)

func TestImportWaitsForTheListing(t *testing.T) {
	for want, c := range map[string]struct {
		refusal error
		lists   bool
	}{
		"<nil>":                           {lists: true},
		"request a listing: forbidden":    {refusal: errors.New("forbidden")},
		"the controller has not answered": {},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, o := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "hourly"}}, newOptions()
			o.client = fake.NewClientBuilder().WithScheme(operate.Scheme()).WithObjects(b).WithInterceptorFuncs(interceptor.Funcs{
				Patch: func(ctx context.Context, kube client.WithWatch, changed client.Object, _ client.Patch, _ ...client.PatchOption) error {
					if c.lists && changed.GetAnnotations()[v1alpha1.AnnotationReconcileRequested] != "" {
						changed.(*v1alpha1.EtcdBackup).Status.OtherSnapshots = []v1alpha1.Snapshot{{Name: twoOClock}}
						return kube.Update(ctx, changed)
					}
					return c.refusal
				},
			}).Build()
			if got := fmt.Sprint(o.awaitListing(t.Context(), b, twoOClock)); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

func TestImportIsVerifiedOnlyByName(t *testing.T) {
	s, err := store.NewFolder(t.TempDir())
	check(t, err)
	keys := backup.Keys{Key: sample.Key("orders")}
	b := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "shop"}, Spec: v1alpha1.EtcdBackupSpec{EtcdRef: v1alpha1.LocalRef{Name: "orders"}}}
	w := &workspace{stderr: io.Discard, backup: b, repository: backup.OpenFor(b, s, keys)}
	gives := func(want string, all bool, names ...string) {
		t.Helper()
		entries, err := w.snapshotsToVerify(t.Context(), cmp.Or(names...), all)
		var got []string
		for _, e := range entries {
			got = append(got, e.Name)
		}
		if err != nil || strings.Join(got, " ") != want {
			t.Errorf("%q: got %q, %v; want %q", names, got, err, want)
		}
	}
	sample.Put(t, s, keys.Key, snapshot.Meta{Name: threeOClock, Namespace: "shop", Cluster: "orders"})
	if _, err := w.snapshotsToVerify(t.Context(), "", false); !errors.Is(err, backup.ErrNoSnapshot) {
		t.Errorf("without a name: got %v", err)
	}
	gives(threeOClock, false, threeOClock)
	sample.Put(t, s, keys.Key, snapshot.Meta{Name: twoOClock, Namespace: "shop", Cluster: "orders", EtcdUID: "1"})
	gives(twoOClock, false)
	gives(twoOClock+" "+threeOClock, true)
}
