package policy

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cmd/quorate/cli"
)

func newRulesCommand() *cobra.Command {
	var dir, output string
	cmd := &cobra.Command{
		Use:   "rules",
		Short: "List the rules, the layers that enforce them and the users they apply to",
		Args:  cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := cli.CheckOutput(output, cli.ListFormats); err != nil {
				return err
			}
			catalogue, err := loadListedRules(dir, "")
			if err != nil {
				return err
			}
			return printRules(cmd.OutOrStdout(), catalogue, output)
		},
	}
	addRulesFlag(cmd, &dir)
	cli.AddOutputFlag(cmd, &output, cli.ListFormats)
	return cmd
}

// ruleList is the catalogue as data, defaults filled in.
type ruleList struct {
	Group string     `json:"group"`
	Rules []cel.Rule `json:"rules"`
}

func printRules(w io.Writer, c *cel.Catalogue, output string) error {
	if output != "table" {
		list := ruleList{Group: c.Group}
		for _, r := range c.Rules {
			filled := *r
			filled.Operations, filled.Subresources, filled.Binds = r.RunsOn(), r.RunsFor(), r.EffectiveBinding()
			list.Rules = append(list.Rules, filled)
		}
		return cli.PrintData(w, list, output)
	}
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "RULE\tRESOURCE\tLAYERS\tBINDS\tON\tREFUSES")
	for _, r := range c.Rules {
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\t%s\n", r.ID, joinAs(r.AppliesTo(), ","), joinAs(r.Layers, ","), r.EffectiveBinding(),
			judgedOn(r), r.Doc)
	}
	return t.Flush()
}

// judgedOn names operations, and subresources where they differ from the object
// itself: "CREATE,UPDATE of object,status,scale".
func judgedOn(r *cel.Rule) string {
	on := joinAs(r.RunsOn(), ",")
	subresources := r.RunsFor()
	if len(subresources) == 1 && subresources[0] == cel.Main {
		return on
	}
	names := make([]string, len(subresources))
	for i, s := range subresources {
		if names[i] = s; s == cel.Main {
			names[i] = "object"
		}
	}
	return on + " of " + strings.Join(names, ",")
}

func joinAs[T ~string](list []T, separator string) string {
	parts := make([]string, len(list))
	for i, item := range list {
		parts[i] = string(item)
	}
	return strings.Join(parts, separator)
}
