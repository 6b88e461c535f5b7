package terminal

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
)

func TestWrappingChangesNoArgument(t *testing.T) {
	for _, arg := range []string{"2001:db8::", "https://s3.example.com.", "a,", "it's", "two words", "''"} {
		command := shell.Command("quorate", "restore", "etcd", "orders", "-n", "shop", "--endpoint", arg, "--follow")
		rows := Wrap(v1alpha1.ProblemStep{Text: "Run", Command: command}, 40)[1:]
		if len(rows) < 2 {
			t.Fatalf("the command is not wrapped: %q", rows)
		}
		for i, row := range rows {
			rows[i] = strings.TrimSuffix(strings.TrimSpace(row), ` \`)
		}
		if got := strings.Join(rows, " "); got != command {
			t.Errorf("got %q, want %q", got, command)
		}
	}
}
