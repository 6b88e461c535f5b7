package dial

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestBounded(t *testing.T) {
	for _, tt := range []struct {
		sent string
		want error
	}{{"", nil}, {"123", nil}, {"1234", nil}, {"12345", ErrTooLong}, {strings.Repeat("1", 100), ErrTooLong}} {
		for name, reader := range map[string]io.Reader{"at once": strings.NewReader(tt.sent), "byte by byte": iotest.OneByteReader(strings.NewReader(tt.sent))} {
			got, err := io.ReadAll(Bounded(io.NopCloser(reader), 4))
			if string(got) != tt.sent[:min(4, len(tt.sent))] || !errors.Is(err, tt.want) {
				t.Errorf("%d bytes %s: got %q, %v; want %v", len(tt.sent), name, got, err, tt.want)
			}
		}
	}
}
