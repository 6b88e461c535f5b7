package etcd

import (
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
)

// change edits spec by a merge patch.
func (p *plant) change(spec string) {
	p.t.Helper()
	must(p.t, admin.Patch(p.t.Context(), p.get(), client.RawPatch("application/merge-patch+json", fmt.Appendf(nil, `{"spec":%s}`, spec))))
}

// Other volumes hold no change of size up, and members run on while their StatefulSet is
// made anew. New volumes are as spec asks; an old one that cannot grow is named, and replaced on request.
func TestOtherVolumes(t *testing.T) {
	t.Parallel()
	p := newPlant(t, 1, func(e *v1alpha1.Etcd) { e.Spec.Storage.Class = new("standard") })
	p.put("one")
	p.change(`{"replicas":3,"storage":{"size":"2Gi"}}`)
	p.settled(3)
	p.until("the small volume to be named", func(e *v1alpha1.Etcd) error {
		if text := e.Status.LastOperation.Description; !strings.Contains(text, "data-main-0 (1Gi)") || strings.Contains(text, "data-main-1") {
			return errNotYet
		}
		return nil
	})
	p.change(`{"storage":{"onResize":"Replace"}}`)
	p.until("a new volume in its place", func(e *v1alpha1.Etcd) error {
		if v := e.Status.Space.Volume; v == nil || v.String() != "2Gi" {
			return errNotYet
		}
		return settledAt(e, 3)
	})

	p.change(`{"storage":{"class":null}}`)
	p.scale(1)
	p.settled(1)
	set := &appsv1.StatefulSet{}
	must(t, admin.Get(t.Context(), p.key(), set))
	if class := set.Spec.VolumeClaimTemplates[0].Spec.StorageClassName; class != nil {
		t.Errorf("new volumes would be of class %s", *class)
	}
	for _, event := range p.story("ScaleOperationEnded: ScalingIn from 3 to 1 members is complete.") {
		if strings.HasPrefix(event, v1alpha1.EventQuorumLost) {
			t.Error(event)
		}
	}
	p.kept()
}
