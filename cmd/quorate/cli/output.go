package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/internal/base/screen"
)

// ListFormats are the values of -o for most commands.
var ListFormats = []string{"table", "json", "yaml"}

// PrintData writes a value as JSON or YAML.
func PrintData(w io.Writer, value any, output string) error {
	var buffer bytes.Buffer
	encoder := json.NewEncoder(&buffer)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	err := encoder.Encode(value)
	data := screen.JSON(buffer.Bytes())
	if err == nil && output == "yaml" {
		data, err = toYAML(data)
	}
	if err != nil {
		return fmt.Errorf("encode the output: %w", err)
	}
	_, err = screen.Bare(w).Write(data)
	return err
}

// toYAML keeps the JSON, which is also YAML, if the YAML encoder would undo the escape of a character that a terminal obeys.
func toYAML(escapedJSON []byte) ([]byte, error) {
	data, err := yaml.JSONToYAML(escapedJSON)
	if !bytes.Equal(screen.JSON(data), data) {
		data = escapedJSON
	}
	return data, err
}

// AddOutputFlag adds the flag -o. The first format is the default.
func AddOutputFlag(cmd *cobra.Command, output *string, formats []string) {
	cmd.Flags().StringVarP(output, "output", "o", formats[0], "Output format. One of: "+strings.Join(formats, ", ")+".")
	_ = cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(formats, cobra.ShellCompDirectiveNoFileComp))
}

// CheckOutput returns a usage error if the value of -o is not one of the formats.
func CheckOutput(output string, formats []string) error {
	if slices.Contains(formats, output) {
		return nil
	}
	return UsageError(fmt.Errorf("unknown output format %q; must be one of %s", output, strings.Join(formats, ", ")))
}

// IsTerminal reports whether w writes to a terminal.
func IsTerminal(w io.Writer) bool {
	file := screen.File(w)
	return file != nil && term.IsTerminal(int(file.Fd()))
}
