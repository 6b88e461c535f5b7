package format

import "testing"

func TestFormats(t *testing.T) {
	for _, c := range []struct{ got, want string }{
		{Bytes(3 << 29), "1.5 GiB"},
		{Bytes(-1), "0 B"},
		{Count(0, "case", "cases"), "0 cases"},
		{Count(1, "case", "cases"), "1 case"},
		{Abbreviate("日本語", 3), "日本語"},
		{Abbreviate("日本語", 2), "日…"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
