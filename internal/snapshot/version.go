package snapshot

import (
	"fmt"
	"strings"
	"time"
)

// versionRequest begins Meta.Request of a snapshot that saves one version of disputed data. It is part of the stored format.
func versionRequest(dispute time.Time) string {
	return fmt.Sprintf("version in dispute %d of ", dispute.Unix())
}

// MarkVersion records that the snapshot has the data of these members, by their IDs, in the dispute that began at a time.
func (m *Meta) MarkVersion(dispute time.Time, members []string) {
	m.Request = versionRequest(dispute) + strings.Join(members, ",")
}

// VersionOf returns the members that MarkVersion has recorded for a dispute, or nil.
func (m Meta) VersionOf(dispute time.Time) []string {
	if members, ok := strings.CutPrefix(m.Request, versionRequest(dispute)); ok && m.DataDisputed {
		return strings.Split(members, ",")
	}
	return nil
}
