package webhooks

import (
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/guard"
)

// advisedKind is the kind whose size and release earn advice.
var advisedKind = schema.GroupKind{Group: "quorate.dev", Kind: "Etcd"}

// largestAdvised is the largest size that etcd's own documentation recommends.
const largestAdvised = 7

// advice is what an allowed request for an etcd cluster should know about the
// size and the release it asks for. Each text says what, why, and the remedy. A
// request that leaves them as they are earns none: it would be noise on every
// status write.
func advice(kind schema.GroupKind, r *cel.Request) []string {
	if kind != advisedKind || r.Object == nil {
		return nil
	}
	return append(sizeAdvice(r), versionAdvice(r)...)
}

func sizeAdvice(r *cel.Request) []string {
	size, ok := sizeOf(r.Object)
	old, had := sizeOf(r.OldObject)
	if !ok || size <= 0 || had && old == size {
		return nil
	}
	var texts []string
	if size%2 == 0 {
		texts = append(texts, fmt.Sprintf("spec.replicas: %d members have a failure tolerance of %d, the same as %d: use %d or %d", size, tolerated(size), size-1, size-1, size+1))
	}
	if size > largestAdvised {
		texts = append(texts, fmt.Sprintf("spec.replicas: with %d members each write waits for %d of them: use %d or fewer", size, quorum(size), largestAdvised))
	}
	return texts
}

func quorum(size int64) int64 { return size/2 + 1 }

func tolerated(size int64) int64 { return size - quorum(size) }

func sizeOf(object map[string]any) (int64, bool) {
	size, found, err := unstructured.NestedInt64(object, "spec", "replicas")
	return size, found && err == nil
}

// advisedFloor is the patch that etcd's own guide wants every member to have run before
// 3.6. The rule version-below-floor refuses only what is known to do harm.
var advisedFloor = guard.Release{Major: 3, Minor: 5, Patch: 32}

// versionAdvice is what an allowed request should know about the release of etcd that it
// asks for, if it asks for another one.
func versionAdvice(r *cel.Request) []string {
	version, image := releaseAsked(r.Object)
	oldVersion, oldImage := releaseAsked(r.OldObject)
	if version == oldVersion && image == oldImage {
		return nil
	}
	tagged := guard.ReleaseInImage(image)
	var texts []string
	switch {
	case image != "" && version == "" && !tagged.Known():
		texts = append(texts, "spec.etcd.version: the image tag has no etcd version; set this field so that unsafe upgrades can be refused")
	case version != "" && tagged.Known() && tagged != guard.ReleaseOf(version):
		texts = append(texts, fmt.Sprintf("spec.etcd.version: spec.etcd.image takes precedence, and its tag is for version %s", tagged))
	}
	next := guard.ReleaseOf(version)
	if !next.Known() {
		next = tagged
	}
	if oldest := oldestMember(r.OldObject); next.Minor == advisedFloor.Minor+1 && oldest.Known() && oldest.Compare(advisedFloor) < 0 {
		texts = append(texts, fmt.Sprintf("spec.etcd.version: a member runs %s; etcd's upgrade guide recommends %s or later before 3.%d", oldest, advisedFloor, next.Minor))
	}
	return texts
}

func releaseAsked(object map[string]any) (version, image string) {
	version, _, _ = unstructured.NestedString(object, "spec", "etcd", "version")
	image, _, _ = unstructured.NestedString(object, "spec", "etcd", "image")
	return strings.TrimPrefix(version, "v"), image
}

// oldestMember is the oldest release that status has of a member.
func oldestMember(object map[string]any) (oldest guard.Release) {
	members, _, _ := unstructured.NestedSlice(object, "status", "members")
	for _, m := range members {
		fields, _ := m.(map[string]any)
		text, _ := fields["version"].(string)
		if r := guard.ReleaseOf(text); r.Known() && (!oldest.Known() || r.Compare(oldest) < 0) {
			oldest = r
		}
	}
	return oldest
}
