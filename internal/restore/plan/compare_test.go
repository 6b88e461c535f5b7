package plan

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"reflect"
	"runtime"
	"slices"
	"testing"
)

func listOf(keys ...string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for _, k := range keys {
			if !yield(k, nil) {
				return
			}
		}
	}
}

func TestCompare(t *testing.T) {
	now := listOf("/registry/configmaps/shop/a", "/registry/configmaps/shop/c", "/registry/health", "/registry/pods/bank/web", "/registry/pods/shop/web")
	then := listOf("/registry/configmaps/shop/a", "/registry/configmaps/shop/b", "/registry/minions/cp-d", "/registry/pods/shop/web", "/registry/secrets/shop/s")
	got, err := compareNames(t.Context(), now, then)
	if err != nil {
		t.Fatal(err)
	}
	got.Vanish.last, got.Return.last = object{}, object{}
	want := &Differences{
		Vanish: Tally{Objects: 2, Groups: []Group{{"configmaps", "shop", 1, []string{"c"}}, {"pods", "bank", 1, []string{"web"}}}},
		Return: Tally{Objects: 3, Groups: []Group{{"configmaps", "shop", 1, []string{"b"}}, {"nodes", "", 1, []string{"cp-d"}}, {"secrets", "shop", 1, []string{"s"}}}},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

// Every pair of subsets of four keys.
func TestCompareAll(t *testing.T) {
	keys := []string{"/registry/pods/a/1", "/registry/pods/a/2", "/registry/pods/b/1", "/registry/secrets/a/1"}
	subset := func(bits int) (out []string) {
		for i, k := range keys {
			if bits&(1<<i) != 0 {
				out = append(out, k)
			}
		}
		return out
	}
	for a := range 1 << len(keys) {
		for b := range 1 << len(keys) {
			got, err := compareNames(t.Context(), listOf(subset(a)...), listOf(subset(b)...))
			if err != nil {
				t.Fatal(err)
			}
			if v, r := len(subset(a&^b)), len(subset(b&^a)); got.Vanish.Objects != v || got.Return.Objects != r {
				t.Errorf("%v against %v: %d vanish and %d return, want %d and %d", subset(a), subset(b), got.Vanish.Objects, got.Return.Objects, v, r)
			}
		}
	}
}

func TestCompareFails(t *testing.T) {
	broken := func(yield func(string, error) bool) { yield("", errors.New("the store is away")) }
	for _, tt := range []struct {
		now, then iter.Seq2[string, error]
		want      string
	}{
		{listOf("/registry/b", "/registry/a"), listOf(), "list the objects in etcd: the keys are not sorted: /registry/a after /registry/b"},
		{listOf(), listOf("/registry/a", "/registry/a"), "list the objects in the snapshot: the keys are not sorted: /registry/a after /registry/a"},
		{listOf("/registry/a"), broken, "list the objects in the snapshot: the store is away"},
	} {
		if d, err := compareNames(t.Context(), tt.now, tt.then); d != nil || err == nil || err.Error() != tt.want {
			t.Errorf("got %v, %v; want %s", d, err, tt.want)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := compareNames(ctx, listOf("/registry/a"), listOf()); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

// Many objects, two in each namespace: what is kept stays
// small, and the counts stay right.
func TestCompareIsBounded(t *testing.T) {
	const objects = 200_000
	many := func(yield func(string, error) bool) {
		for i := range objects {
			if !yield(fmt.Sprintf("/registry/configmaps/n%07d/c%07d", i/2, i), nil) {
				return
			}
		}
	}
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	d, err := compareNames(t.Context(), many, listOf())
	if err != nil {
		t.Fatal(err)
	}
	runtime.GC()
	runtime.ReadMemStats(&after)
	v := d.Vanish
	if v.Objects != objects || len(v.Groups) != maxGroups || v.MoreGroups != objects/2-maxGroups || v.MoreObjects != objects-2*maxGroups {
		t.Errorf("%d objects, %d groups, %d more with %d", v.Objects, len(v.Groups), v.MoreGroups, v.MoreObjects)
	}
	if grown := int64(after.HeapAlloc) - int64(before.HeapAlloc); grown > 1<<20 {
		t.Errorf("%d bytes are kept", grown)
	}
	one := func(yield func(string, error) bool) {
		for _, k := range slices.Sorted(func(y func(string) bool) {
			for i := range 100 {
				if !y(fmt.Sprintf("/registry/pods/shop/p%d", i)) {
					return
				}
			}
		}) {
			if !yield(k, nil) {
				return
			}
		}
	}
	d, err = compareNames(t.Context(), listOf(), one)
	if err != nil || len(d.Return.Groups) != 1 || d.Return.Groups[0].Objects != 100 || len(d.Return.Groups[0].Names) != maxNames {
		t.Errorf("%+v, %v", d, err)
	}
}

// compareNames compares lists in which nothing was written since the snapshot.
func compareNames(ctx context.Context, now, then iter.Seq2[string, error]) (*Differences, error) {
	return compare(ctx, writtenAt(7, now), then, 7)
}

func TestChangedObjectsAreCounted(t *testing.T) {
	const lease, kept, late = "/registry/leases/shop/leader", "/registry/secrets/shop/key", "/registry/secrets/shop/late"
	for written, want := range map[int64]int{7: 0, 8: 1} {
		d, err := compare(t.Context(), writtenAt(written, listOf(lease, kept, late)), listOf(lease, kept), 7)
		if err != nil || d.Changed.Objects != want || d.Vanish.Objects != 1 {
			t.Errorf("written at %d: %+v, %v", written, d, err)
		}
	}
}
