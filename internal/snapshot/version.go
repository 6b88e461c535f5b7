package snapshot

import (
	"fmt"
	"strings"
	"time"
)

// versionFormat begins Meta.Request of a snapshot that saves one version of disputed data. It is part of the stored format.
const versionFormat = "version in dispute %d of "

func versionRequest(dispute time.Time) string {
	return fmt.Sprintf(versionFormat, dispute.Unix())
}

// MarkVersion records that the snapshot has the data of these members, by their IDs, in the dispute that began at a time.
func (m *Meta) MarkVersion(dispute time.Time, members []string) {
	m.Request = versionRequest(dispute) + strings.Join(members, ",")
}

// Dispute returns the time that MarkVersion has recorded, if any.
func (m Meta) Dispute() (_ time.Time, isVersion bool) {
	var seconds int64
	_, err := fmt.Sscanf(m.Request, versionFormat, &seconds)
	dispute := time.Unix(seconds, 0)
	return dispute, err == nil && m.VersionOf(dispute) != nil
}

// VersionOf returns the members that MarkVersion has recorded for a dispute, or nil.
func (m Meta) VersionOf(dispute time.Time) []string {
	if members, ok := strings.CutPrefix(m.Request, versionRequest(dispute)); ok && m.DataDisputed {
		return strings.Split(members, ",")
	}
	return nil
}
