package etcd

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestMemberWithADamagedWALRecordIsReplaced(t *testing.T) {
	t.Parallel()
	p := newPlant(t, 3, withShortDeadline)
	p.put("before")
	p.repaired(p.editDatabase(2, func(database string) error {
		segment := filepath.Join(filepath.Dir(database), "..", "wal", "0000000000000000-0000000000000000.wal")
		content, err := os.ReadFile(segment)
		if err != nil || !bytes.Contains(content, []byte("before")) {
			return errors.Join(errors.New("the WAL does not have the key"), err)
		}
		return os.WriteFile(segment, bytes.Replace(content, []byte("before"), []byte("befare"), 1), 0o600)
	}))
	p.told("MemberReplaced: Replacing member main-2 and its volume: its volume is damaged")
}
