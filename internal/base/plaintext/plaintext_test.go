package plaintext

import "testing"

func TestDecode(t *testing.T) {
	for _, c := range []struct {
		saved, want string
		isPlain     bool
	}{
		{"", "", true},
		{"a", "a", true},
		{"aö\r\n", "aö\r\n", true},
		{"a\xf6", "a\xf6", true},
		{"\ufeffaö", "aö", false},
		{"\xff\xfea\x00\xf6\x00", "aö", false},
		{"\xfe\xff\x00a\x00\xf6", "aö", false},
		{"\xff\xfea\x00b", "a\ufffd", false},
		{"a\x00b\x00", "a\x00b\x00", false},
	} {
		if got := Decode([]byte(c.saved)); got != c.want || IsPlain(c.saved) != c.isPlain {
			t.Errorf("%q gives %q and %t, want %q and %t", c.saved, got, IsPlain(c.saved), c.want, c.isPlain)
		}
	}
}
