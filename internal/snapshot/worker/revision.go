package worker

import (
	"encoding/binary"
	"fmt"

	bolt "go.etcd.io/bbolt"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/quorate/quorate/internal/snapshot"
)

// A key of the bucket "key" is a revision: main, '_', sub, and a 't' behind it if it
// deletes (server/storage/mvcc/revision.go).
const (
	revisionSize  = 8 + 1 + 8
	tombstoneSize = revisionSize + 1
)

// change is what one revision did to one key.
type change struct {
	main    int64
	deletes bool
	// The fields live as long as the transaction. An empty name is the mark that a reseal leaves.
	fields
}

func changeOf(k, v []byte) (change, error) {
	if (len(k) != revisionSize && len(k) != tombstoneSize) || k[8] != '_' || (len(k) == tombstoneSize && k[revisionSize] != 't') {
		return change{}, fmt.Errorf("%w: %x is not a valid revision", snapshot.ErrDamaged, k)
	}
	c := change{main: int64(binary.BigEndian.Uint64(k)), deletes: len(k) == tombstoneSize}
	if c.main < 0 {
		return change{}, fmt.Errorf("%w: %x is not a valid revision", snapshot.ErrDamaged, k)
	}
	fields, err := fieldsOf(v)
	if err != nil {
		return change{}, fmt.Errorf("%w: revision %d: %w", snapshot.ErrDamaged, c.main, err)
	}
	if len(v) > 0 && !c.deletes && fields.revision != uint64(c.main) {
		return change{}, fmt.Errorf("%w: the record at revision %d claims revision %d", snapshot.ErrDamaged, c.main, fields.revision)
	}
	c.fields = fields
	return c, nil
}

// Fields of etcd's KeyValue (api/mvccpb/kv.proto).
const (
	nameField     = 1
	createdField  = 2
	revisionField = 3
	versionField  = 4
	valueField    = 5
	leaseField    = 6
)

type fields struct {
	name, value                       []byte
	created, revision, version, lease uint64
}

// fieldsOf reads a KeyValue without a copy: values are not looked at, so their pages
// are not read.
func fieldsOf(v []byte) (f fields, err error) {
	for len(v) > 0 {
		number, kind, n := protowire.ConsumeTag(v)
		if n < 0 {
			return fields{}, protowire.ParseError(n)
		}
		v = v[n:]
		n = protowire.ConsumeFieldValue(number, kind, v)
		if n < 0 {
			return fields{}, protowire.ParseError(n)
		}
		switch {
		case number == nameField && kind == protowire.BytesType:
			f.name, _ = protowire.ConsumeBytes(v)
		case number == valueField && kind == protowire.BytesType:
			f.value, _ = protowire.ConsumeBytes(v)
		case number == revisionField && kind == protowire.VarintType:
			f.revision, _ = protowire.ConsumeVarint(v)
		case number == createdField && kind == protowire.VarintType:
			f.created, _ = protowire.ConsumeVarint(v)
		case number == versionField && kind == protowire.VarintType:
			f.version, _ = protowire.ConsumeVarint(v)
		case number == leaseField && kind == protowire.VarintType:
			f.lease, _ = protowire.ConsumeVarint(v)
		}
		v = v[n:]
	}
	if len(f.name) > snapshot.MaxFrame {
		return fields{}, fmt.Errorf("invalid key length of %d bytes", len(f.name))
	}
	return f, nil
}

// lastChange returns the revision of the last entry in the bucket of keys, or 0.
func lastChange(keys *bolt.Bucket) (int64, error) {
	k, _ := keys.Cursor().Last()
	if k == nil {
		return 0, nil
	}
	last, err := changeOf(k, nil)
	return last.main, err
}
