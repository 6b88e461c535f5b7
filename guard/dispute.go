package guard

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/api/v1alpha1"
)

// undecidedSafetySnapshot returns why a restore has to wait for a choice of the data, or is empty. A safety
// snapshot has the data of one member, and an undo deletes that of the others.
func undecidedSafetySnapshot(e *v1alpha1.Etcd, order v1alpha1.EtcdOperationSpec) string {
	if order.Restore == nil || order.Restore.WithoutUndo || !e.Status.Repair.DataDisputed || len(TrustedMembers(e)) > 0 {
		return ""
	}
	text := "The members have different data, and a safety snapshot can save only one version. " +
		"Choose that version and try again, or pass --without-undo (spec.restore.withoutUndo) to save none."
	for _, group := range e.Status.Repair.DataGroups {
		var names []string
		for _, id := range group.Members {
			name := ""
			if i := slices.IndexFunc(e.Status.Members, func(m v1alpha1.EtcdMember) bool { return m.ID == id }); i >= 0 {
				name = e.Status.Members[i].Name
			}
			names = append(names, cmp.Or(name, string(id)))
		}
		slices.Sort(names)
		text += fmt.Sprintf(" To keep the data of %s, run %q.", strings.Join(names, " and "), TrustCommand(e, group.Members[0]))
	}
	return text
}
