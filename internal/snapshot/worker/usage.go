package worker

import (
	"cmp"
	"io"
	"maps"
	"regexp"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/quorate/quorate/internal/snapshot"
)

// folders finds the first one or two parts of a key that end in a slash or a colon. The last part
// of a key is never among them, since it may be a secret.
var folders = regexp.MustCompile(`^(/?[^/:]{1,64}[/:])?([^/:]{1,64}[/:])?`)

// maxPrefixes bounds the memory. Further prefixes count towards the one above them.
const maxPrefixes = 10_000

func largest(path string, progress io.Writer) ([]snapshot.Usage, error) {
	sums := map[string]snapshot.Usage{}
	err := readingKeys(path, func(_ *bolt.Tx, b *bolt.Bucket) error {
		return alive(b, "", sortMemory, progress, func(k liveKey) error {
			parts := folders.FindStringSubmatch(k.name)
			prefix := parts[0]
			for i, above := range []string{parts[1], ""} {
				if _, known := sums[prefix]; !known && len(sums) >= (i+1)*maxPrefixes {
					prefix = above
				}
			}
			sum := sums[prefix]
			sums[prefix] = snapshot.Usage{Prefix: prefix, Keys: sum.Keys + 1, Bytes: sum.Bytes + k.size}
			return nil
		})
	})
	all := slices.SortedFunc(maps.Values(sums), func(a, b snapshot.Usage) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Prefix, b.Prefix))
	})
	return all[:min(len(all), 3)], err
}
