package cli

import (
	"bytes"
	"testing"

	"sigs.k8s.io/yaml"
)

func TestYAMLIsExactAndNotObeyed(t *testing.T) {
	for _, text := range []string{"a\u202eb", "a\n\u2066b\n", "'\\\u2028b", "a\x1b[2J"} {
		var out bytes.Buffer
		if err := PrintData(&out, map[string]string{text: text}, "yaml"); err != nil {
			t.Fatal(err)
		}
		var read map[string]string
		if err := yaml.Unmarshal(out.Bytes(), &read); err != nil || read[text] != text {
			t.Errorf("%q is read back as %q: %v", text, read, err)
		}
		if bytes.ContainsAny(out.Bytes(), "\u202e\u2066\u2028\x1b") {
			t.Errorf("%q is printed as %q", text, &out)
		}
	}
}
