package webhooks

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
)

func TestStorageClassAdvice(t *testing.T) {
	withClass := func(name string) string {
		return strings.Replace(etcd(3), `"spec":{`, `"spec":{"storage":{"class":"`+name+`"},`, 1)
	}
	for name, c := range map[string]struct {
		old, new string
		want     []string
	}{
		"a mistyped class":            {etcd(3), withClass("standrad"), []string{"spec.storage.class: StorageClass standrad does not exist, so new members may get no volume"}},
		"a class that exists":         {etcd(3), withClass("standard"), nil},
		"the same class as before":    {withClass("standrad"), withClass("standrad"), nil},
		"the default class":           {withClass("standard"), etcd(3), nil},
		"a class that cannot be read": {etcd(3), withClass("forbidden"), nil},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.world.get = func(_ context.Context, resource, namespace, name string) (map[string]any, bool, error) {
				if name == "forbidden" {
					return nil, false, errors.New("forbidden")
				}
				return map[string]any{}, resource == "storage.k8s.io/v1/storageclasses" && namespace == "" && name == "standard", nil
			}
			if got := f.ask(t, reviewOf(fields{"object": c.new, "oldObject": c.old})); !got.Allowed || !slices.Equal(got.Warnings, c.want) {
				t.Errorf("allowed: %t, with the warnings %q, want %q", got.Allowed, got.Warnings, c.want)
			}
		})
	}
}
