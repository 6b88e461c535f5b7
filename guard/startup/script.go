package startup

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

var (
	// scriptOption is the option of a shell that is followed by the script.
	scriptOption = regexp.MustCompile(`^-[a-z]*c[a-z]*$`)
	// token is a comment, a separator of commands, or a word.
	token         = regexp.MustCompile(`#.*|[\n;&|]|(?:"[^"]*"|'[^']*'|\$\([^)]*\)|[^\s;&|"'])+`)
	shellVariable = regexp.MustCompile(`\$\(hostname\)|\$\{\w+\}|\$\w+`)
	assignment    = regexp.MustCompile(`^(\w+)=(.*)$`)
	unquote       = strings.NewReplacer(`"`, "", `'`, "")

	// harmless are the programs that decide nothing about how etcd starts.
	harmless = []string{"set", "echo", "mkdir", "chmod", "chown", "sleep", "ulimit", "umask"}
	// prefixes can stand before a program or an assignment.
	prefixes = []string{"exec", "export", "then", "else", "do"}
)

// readScript reads the flags of etcd from a shell script. A script that does more than assign variables and run etcd may decide anything.
func (s *Start) readScript(script string) {
	starts, decides := 0, false
	for _, words := range commandsOf(script) {
		for ; len(words) > 0; words = words[1:] {
			if found := assignment.FindStringSubmatch(words[0]); found != nil {
				s.setVariable(found[1], s.expandInShell(found[2]), InScript)
			} else if !slices.Contains(prefixes, words[0]) {
				break
			}
		}
		switch {
		case len(words) == 0 || slices.Contains(harmless, words[0]):
		case path.Base(unquote.Replace(words[0])) == "etcd":
			starts++
			var flags []Setting
			for word := range strings.FieldsSeq(s.expandInShell(strings.Join(words[1:], " "))) {
				flags = append(flags, Setting{Value: word, Source: InScript})
			}
			s.readFlags(flags)
		default:
			decides = true
		}
	}
	if starts == 1 && !decides {
		s.Launcher = Direct
	}
}

// commandsOf splits a script into commands, and those into words.
func commandsOf(script string) [][]string {
	commands := [][]string{nil}
	for _, word := range token.FindAllString(strings.ReplaceAll(script, "\\\n", ""), -1) {
		if strings.ContainsAny(word[:1], "#\n;&|") {
			commands = append(commands, nil)
		} else {
			commands[len(commands)-1] = append(commands[len(commands)-1], word)
		}
	}
	return commands
}

func (s Start) expandInShell(text string) string {
	return s.replace(shellVariable, unquote.Replace(text), func(found string) (string, bool) {
		if found == "$(hostname)" {
			found = "HOSTNAME"
		}
		value, ok := s.Variables[strings.Trim(found, "${}")]
		return value, ok
	})
}
