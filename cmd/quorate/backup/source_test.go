package backup

import (
	"os"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testing/sample"
)

func TestSnapshotFlags(t *testing.T) {
	w := newReadWorld(t, nil)
	check(t, os.WriteFile("a.db", sample.Of(t, "/a"), 0o600))
	w.storesFile(twoOClock, "a.db", 2)
	w.storesFile(threeOClock, "a.db", 2)
	expand := strings.NewReplacer("OLD", twoOClock, "NEW", threeOClock, "hourly", "hourly -n factory").Replace
	for line, want := range map[string]string{
		"keys hourly --snapshot OLD":                                "Reading OLD",
		"diff hourly --snapshot NEW --to-snapshot OLD":              "From NEW to OLD",
		"diff hourly --snapshot OLD --revision 1":                   "From OLD at revision 1 to OLD",
		"diff hourly --snapshot OLD --revision 1 --to-snapshot NEW": "From OLD at revision 1 to NEW",
	} {
		w.says(0, expand(line), expand(want))
	}
	for _, command := range []string{"keys", "get", "get --prefix /", "history", "usage", "export", "diff"} {
		w.says(2, expand(command+" hourly OLD"), expand(`unexpected argument "OLD": --snapshot selects a snapshot`))
	}
	for _, command := range []string{"save", "verify", "delete"} {
		w.says(2, expand(command+" hourly OLD"), "1 arg(s), received 2")
	}
	for line, want := range map[string]string{
		"diff hourly --to-snapshot OLD":                  "select the first state too",
		"diff --file a.db --file a.db --to-snapshot OLD": "--to-snapshot cannot be combined with --file",
		"verify hourly --snapshot OLD --all":             "cannot be combined with --all",
		"delete hourly --snapshot=":                      "name the snapshot to delete",
		"delete --snapshot OLD":                          "name a backup",
	} {
		w.says(2, expand(line), expand(want))
	}
}
