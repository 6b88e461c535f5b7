package etcd

import (
	"context"
	"errors"
	"regexp"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/testing/edits"
)

// Two members have no majority, and the one with the wrong data leads.
func TestScaleOutWaitsForTheChoiceOfData(t *testing.T) {
	t.Parallel()
	p := newPlant(t, 2)
	p.put("before")
	wrong := p.editDatabase(1, alterValue)
	p.shows("keep the data of main-0")
	p.lead(1)
	p.scale(3)
	p.hears(2, "prepare", "no member may join now")
	if members := p.view().Members; len(members) != 2 {
		t.Fatalf("a member has joined: %+v", members)
	}
	value := regexp.MustCompile(`the data of main-0 \([^)]+=([^)]+)\)`).FindStringSubmatch(edits.Says(p.get().Status))[1]
	patch := `{"metadata":{"annotations":{"` + v1alpha1.AnnotationTrustMember + `":"` + value + `"}}}`
	must(t, admin.Patch(t.Context(), p.get(), client.RawPatch(types.MergePatchType, []byte(patch))))
	p.repaired(wrong)
	if kept := p.get().Status.Repair.KeptVolumes; len(kept) != 1 || kept[0].Member != "main-1" {
		t.Errorf("the kept volumes are %+v, want that of main-1", kept)
	}
}

// The members that stayed up have a hash of the compacted revision in memory, and the restarted one does not.
func TestAlteredValueInAnIdleCompactedCluster(t *testing.T) {
	t.Parallel()
	for _, release := range append([]string{version}, older...) {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			p := newPlant(t, 3, ofRelease(release))
			p.put("before")
			c, err := etcd.New(t.Context(), etcd.Options{Endpoints: []string{p.member(0)}, TLS: p.credentials()})
			must(t, err)
			defer func() { must(t, c.Close()) }()
			revision, err := c.Revision(t.Context())
			must(t, err)
			first, firstErr := c.HasKeys(t.Context(), 1)
			last, lastErr := c.HasKeys(t.Context(), revision)
			if must(t, errors.Join(firstErr, lastErr)); first || !last {
				t.Errorf("keys before the first write: %t, and after the last: %t", first, last)
			}
			p.answered(func(ctx context.Context) error {
				_, err := p.client(p.member(0)).Compact(ctx, revision, clientv3.WithCompactPhysical())
				return err
			})
			p.repaired(p.editDatabase(1, alterValue))
		})
	}
}
