package dial

import (
	"errors"
	"strings"
	"testing"
)

func TestWeight(t *testing.T) {
	for text, parts := range map[string]int64{
		`{"a":"[,,\",,"}`:       0,
		`{"a":1,"b":2}`:         fieldWeight,
		`{"items":[{},null,0]}`: elementWeight + 2*itemWeight,
		`[{"a":[{},{}]},{}]`:    3*elementWeight + itemWeight,
		`]]["`:                  0,
		`"\`:                    0,
	} {
		if got, want := Weight([]byte(text)), int64(len(text))+parts; got != want {
			t.Errorf("%s weighs %d, want %d", text, got, want)
		}
	}
}

func TestPagesCountTogether(t *testing.T) {
	page := []byte("[" + strings.Repeat("{},", 10_000) + "{}]")
	together := Together(t.Context())
	if err := errors.Join(CheckWeight(t.Context(), page), CheckWeight(t.Context(), page), CheckWeight(together, page)); err != nil {
		t.Fatal(err)
	}
	if err := CheckWeight(together, page); !errors.Is(err, ErrTooLong) {
		t.Errorf("the second page: got %v, want ErrTooLong", err)
	}
}
