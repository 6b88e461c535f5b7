package webhooks

import (
	"reflect"
	"testing"

	"github.com/quorate/quorate/cel"
)

func TestVersionAdvice(t *testing.T) {
	asks := func(version, image string, members ...any) map[string]any {
		etcd := map[string]any{}
		if version != "" {
			etcd["version"] = version
		}
		if image != "" {
			etcd["image"] = image
		}
		return map[string]any{"spec": map[string]any{"replicas": int64(3), "etcd": etcd}, "status": map[string]any{"members": members}}
	}
	runs := func(version string) any { return map[string]any{"name": "main-0", "version": version} }
	const (
		guide   = "spec.etcd.version: a member runs 3.5.31; etcd's upgrade guide recommends 3.5.32 or later before 3.6"
		unnamed = "spec.etcd.version: the image tag has no etcd version; set this field so that unsafe upgrades can be refused"
		wins    = "spec.etcd.version: spec.etcd.image takes precedence, and its tag is for version 3.6.16"
	)
	for _, tt := range []struct {
		name     string
		old, new map[string]any
		want     []string
	}{
		{"to 3.6 below the guide's patch", asks("3.5.31", "", runs("3.5.35"), runs("3.5.31")), asks("3.6.16", ""), []string{guide}},
		{"to 3.6 by an image", asks("3.5.31", "", runs("3.5.31")), asks("", "etcd:v3.6.16"), []string{guide}},
		{"to 3.6 from the guide's patch", asks("3.5.32", "", runs("3.5.32")), asks("3.6.16", ""), nil},
		{"a patch up", asks("3.5.31", "", runs("3.5.31")), asks("3.5.35", ""), nil},
		{"on the way to 3.6", asks("3.6.16", "", runs("3.5.31")), asks("3.6.16", ""), nil},
		{"nothing known of the members", asks("3.5.31", "", runs("")), asks("3.6.16", ""), nil},
		{"created", nil, asks("3.6.16", ""), nil},
		{"created with an image that names no release", nil, asks("", "etcd:latest"), []string{unnamed}},
		{"created with an image and its release", nil, asks("3.6.16", "etcd:latest"), nil},
		{"created with an image and another release", nil, asks("3.6.14", "etcd:v3.6.16"), []string{wins}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := advice(advisedKind, &cel.Request{Object: tt.new, OldObject: tt.old})
			if !reflect.DeepEqual(got, tt.want) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
			for _, text := range got {
				if len(text) > 120 {
					t.Errorf("%d characters are too many for a header: %s", len(text), text)
				}
			}
		})
	}
}
