package cli

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/spf13/cobra"
)

func TestCompletionGivesUpOnACallThatIgnoresItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cmd, answer := &cobra.Command{}, make(chan []string)
		defer close(answer)
		cmd.SetContext(t.Context())
		names, directive := Complete(func(context.Context, []string) ([]string, error) { return <-answer, nil })(cmd, nil, "")
		if names != nil || directive&cobra.ShellCompDirectiveNoFileComp == 0 {
			t.Errorf("got %q and directive %d, want no names and no files", names, directive)
		}
	})
}
