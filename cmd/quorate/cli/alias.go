package cli

import (
	"cmp"
	"fmt"

	"github.com/spf13/pflag"
)

// AddAlias keeps an earlier spelling of a flag working, without showing it in the help. The flag must have a single
// value, and counts as changed when the alias is used. The shorthand may be empty.
func AddAlias(flags *pflag.FlagSet, name, alias, shorthand string) {
	flag := flags.Lookup(name)
	current, earlier := &spelling{Value: flag.Value, flag: flag, name: name}, &spelling{Value: flag.Value, flag: flag, name: alias}
	current.other, earlier.other = earlier, current
	flag.Value = current
	hidden := flags.VarPF(earlier, alias, shorthand, "The same as --"+name+".")
	hidden.Hidden, hidden.NoOptDefVal = true, flag.NoOptDefVal
}

// spelling is one of two names for a value. With pflag's own normalization of names, the last one would win silently.
type spelling struct {
	pflag.Value
	flag  *pflag.Flag
	name  string
	isSet bool
	other *spelling
}

func (s *spelling) Set(text string) error {
	before := s.String()
	if err := s.Value.Set(text); err != nil {
		return err
	}
	if s.other.isSet && s.String() != before {
		return fmt.Errorf("--%s means the same and is %q; use only --%s", s.other.name, before, s.flag.Name)
	}
	s.isSet, s.flag.Changed = true, true
	return nil
}

// FlagOrArgument returns a name that can be given as a flag's value or as an argument, or a usage error if the two differ.
func FlagOrArgument(flag, value, argument string) (string, error) {
	if value != "" && argument != "" && value != argument {
		return "", UsageError(fmt.Errorf("%s %q and the argument %q differ; use only one of them", flag, value, argument))
	}
	return cmp.Or(value, argument), nil
}
