package snapshot

// Access identifies a state of a cluster's users, roles and authentication.
type Access struct {
	// Revision rises with each change of a user or a role, and when authentication is disabled.
	Revision uint64
	// Enabled is set if etcd requires authentication. Enabling it does not raise Revision.
	Enabled bool
}

// Before reports whether a is an earlier state of the same cluster than b.
func (a Access) Before(b Access) bool {
	if a.Revision != b.Revision {
		return a.Revision < b.Revision
	}
	return !a.Enabled && b.Enabled
}

// Access returns that of the snapshot. It is zero if the metadata does not say.
func (m Meta) Access() Access { return Access{Revision: m.AuthRevision, Enabled: m.AuthEnabled} }

// Authentication reports whether the snapshot requires authentication. If that is not known, an Inspection tells.
// Every release that writes OldestRevision also writes AuthEnabled.
func (m Meta) Authentication() (enabled, known bool) {
	return m.AuthEnabled, m.AuthEnabled || m.OldestRevision > 0
}
