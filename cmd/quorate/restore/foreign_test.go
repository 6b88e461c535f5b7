package restore

import (
	"fmt"
	"testing"
)

func TestForeignIDsAreReadAsPeopleTypeThem(t *testing.T) {
	const hint = " is not a member ID; the Etcd's status.foreignMembers lists the IDs"
	for typed, want := range map[string]string{
		"a1,b2":    "[a1 b2] <nil>",
		"00A1, b2": "[a1 b2] <nil>",
		"orders-0": `[] "orders-0"` + hint,
		"0":        `[] "0"` + hint,
	} {
		var o options
		err := o.addForeignIDs(typed)
		if got := fmt.Sprint(o.withoutForeign, " ", err); got != want {
			t.Errorf("%q: got %s, want %s", typed, got, want)
		}
	}
}
