package diff

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/snapshot"
)

// manyNamespaces stands for all namespaces of a kind that have no group of their own.
const manyNamespaces = "*"

// Size counts the bytes of keys and values. Old versions, including deletions, are what a compaction would remove.
type Size struct{ Keys, Bytes, OldVersions, OldBytes int64 }

func (s Size) plus(t Size) Size {
	return Size{s.Keys + t.Keys, s.Bytes + t.Bytes, s.OldVersions + t.OldVersions, s.OldBytes + t.OldBytes}
}

// SizedGroup is like Group, with sizes instead of changes.
type SizedGroup struct {
	Prefix, Namespace, Kind string
	Size
}

// Usage has the largest groups of keys, and the sum of the other ones.
type Usage struct {
	Total, Other Size
	Groups       []SizedGroup
}

// UsageOf adds up the records of a query for AllVersions under a prefix, in bounded memory. byKind ignores namespaces.
func UsageOf(records iter.Seq2[snapshot.Record, error], prefix string, byKind bool) (u Usage, _ error) {
	sums, key := tally[Size]{}, ""
	var g group
	for r, err := range records {
		if err != nil {
			return Usage{}, err
		}
		isNewest := string(r.Key) != key
		if isNewest {
			key = string(r.Key)
			if g = groupOf(inRegistry(key), prefix); g.namespace != "" && (byKind || sums.isCrowded(g)) {
				g.namespace = manyNamespaces
			}
		}
		bytes := int64(len(key)) + r.Size
		one := Size{OldVersions: 1, OldBytes: bytes}
		if isNewest && !r.Deleted {
			one = Size{Keys: 1, Bytes: bytes}
		}
		sums.add(g, one)
		u.Total = u.Total.plus(one)
	}
	for g, size := range sums.folded() {
		u.Groups = append(u.Groups, SizedGroup{g.prefixAfter(prefix), g.namespace, g.kind, size})
	}
	slices.SortFunc(u.Groups, func(a, b SizedGroup) int {
		return cmp.Or(cmp.Compare(b.Bytes+b.OldBytes, a.Bytes+a.OldBytes), cmp.Compare(a.Prefix, b.Prefix), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Kind, b.Kind))
	})
	u.Groups, u.Other = u.Groups[:min(len(u.Groups), maxListed)], u.Total
	for _, g := range u.Groups {
		u.Other = u.Other.plus(Size{-g.Keys, -g.Bytes, -g.OldVersions, -g.OldBytes})
	}
	return u, nil
}

// inRegistry returns the key that an object of OpenShift would have in another cluster, and other keys unchanged.
func inRegistry(key string) string {
	for _, prefix := range OpenShiftPrefixes {
		if rest, found := strings.CutPrefix(key, prefix); found && len(key) <= maxObjectKey {
			if _, isObject := ParseKey(Registry + rest); isObject {
				return Registry + rest
			}
		}
	}
	return key
}
