package worker

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	bolt "go.etcd.io/bbolt"

	"github.com/quorate/quorate/internal/snapshot"
)

// inspect reads what is in a database.
func inspect(path string, size int64, sum string, progress io.Writer) (snapshot.Inspection, error) {
	found := snapshot.Inspection{Size: size, Sum: sum}
	err := readingKeys(path, func(tx *bolt.Tx, b *bolt.Bucket) error {
		return describe(tx, b, &found, progress, func(liveKey) error { return nil })
	})
	return found, err
}

// describe fills in all but the file's size and sum, and passes each live key to use.
func describe(tx *bolt.Tx, b *bolt.Bucket, found *snapshot.Inspection, progress io.Writer, use func(liveKey) error) (err error) {
	if err := structure(tx); err != nil {
		return err
	}
	found.Compacted = compacted(tx)
	found.AuthEnabled, found.AuthRevision = authStatus(tx)
	err = eachLease(tx, func(_, ttl int64) error {
		found.LongestLease = max(found.LongestLease, ttl)
		return nil
	})
	if err != nil {
		return err
	}
	if found.Members, err = members(tx); err != nil {
		return err
	}
	if found.Revision, err = lastChange(b); err != nil {
		return err
	}
	// A compaction may have removed the last change, such as the mark that a restore leaves.
	found.Revision = max(found.Revision, found.Compacted)
	if cluster := tx.Bucket(clusterBucket); cluster != nil {
		found.ClusterVersion = fmt.Sprintf("%.16s", cluster.Get([]byte("clusterVersion")))
	}
	kept := backups{into: found, secrets: map[string][]*snapshot.BackupSpec{}}
	digest := sha256.New()
	var record []byte
	err = alive(b, "", sortMemory, progress, func(k liveKey) error {
		found.Keys++
		record = append(append(binary.AppendUvarint(record[:0], uint64(len(k.name))), k.name...), k.revision...)
		record = binary.BigEndian.AppendUint32(binary.AppendUvarint(record, uint64(k.size)), k.checksum)
		digest.Write(record)
		kept.see(b, k.name, k.revision)
		if crd, ours := crdOf(b, k.name, k.revision); ours {
			found.CRDs = append(found.CRDs, crd)
		}
		return use(k)
	})
	found.Digest = fmt.Sprintf("%s%x", snapshot.DigestPrefix, digest.Sum(nil))
	return err
}

func authStatus(tx *bolt.Tx) (enabled bool, revision uint64) {
	if b := tx.Bucket([]byte("auth")); b != nil {
		enabled = string(b.Get([]byte("authEnabled"))) == "\x01"
		if v := b.Get([]byte("authRevision")); len(v) == 8 {
			revision = binary.BigEndian.Uint64(v)
		}
	}
	return enabled, revision
}

// members are those that the database lists.
func members(tx *bolt.Tx) (all []snapshot.Member, err error) {
	b := tx.Bucket(membersBucket)
	if b == nil {
		return nil, nil
	}
	err = b.ForEach(func(id, v []byte) error {
		// etcd writes its own ID in decimals within, and in hex as the key.
		var m struct {
			Name     string   `json:"name"`
			PeerURLs []string `json:"peerURLs"`
			Learner  bool     `json:"isLearner"`
		}
		if err := json.Unmarshal(v, &m); err != nil {
			return fmt.Errorf("%w: decode a member record: %w", snapshot.ErrDamaged, err)
		}
		all = append(all, snapshot.Member{ID: string(id), Name: m.Name, PeerURLs: m.PeerURLs, Learner: m.Learner})
		return nil
	})
	slices.SortFunc(all, func(a, b snapshot.Member) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID)) })
	return all, err
}

// keys writes those that are alive as frames.
func keys(path, prefix string, out *bufio.Writer, progress io.Writer) error {
	return readingKeys(path, func(_ *bolt.Tx, b *bolt.Bucket) error {
		return alive(b, prefix, sortMemory, progress, func(k liveKey) error {
			return snapshot.WriteFrame(out, snapshot.FrameKey, []byte(k.name))
		})
	})
}

const (
	crdFolder = "/apiextensions.k8s.io/customresourcedefinitions/"
	crdGroup  = ".quorate.dev"
)

// crdOf is the CustomResourceDefinition of ours that a key holds. The API server writes
// them in JSON, as v1 or v1beta1, whose versions are the same.
func crdOf(b *bolt.Bucket, name string, revision []byte) (snapshot.CRD, bool) {
	_, object, found := strings.Cut(name, crdFolder)
	if !found || !strings.HasSuffix(object, crdGroup) || strings.Contains(object, "/") {
		return snapshot.CRD{}, false
	}
	crd := snapshot.CRD{Name: object}
	value, err := fieldsOf(b.Get(revision))
	if err != nil {
		return crd, true
	}
	var o struct {
		Spec struct {
			Versions []struct {
				Name   string `json:"name"`
				Served bool   `json:"served"`
			} `json:"versions"`
		} `json:"spec"`
	}
	if err := json.Unmarshal(value.value, &o); err != nil {
		return crd, true
	}
	for _, v := range o.Spec.Versions {
		if v.Served {
			crd.Versions = append(crd.Versions, v.Name)
		}
	}
	return crd, true
}
