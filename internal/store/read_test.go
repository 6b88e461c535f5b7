package store

import (
	"errors"
	"fmt"
	"testing"
)

func TestOnlyPagesWithoutProgressEndAListing(t *testing.T) {
	for name, c := range map[string]struct {
		page func(n int) []Info
		want error
	}{
		"many pages, half of them empty": {func(n int) []Info { return []Info{{Name: fmt.Sprintf("%05d", n)}}[:n%2] }, nil},
		"two pages in a cycle":           {func(n int) []Info { return []Info{{Name: fmt.Sprint(n % 2)}} }, ErrSettings},
	} {
		pages := 0
		next := func() ([]Info, error) {
			pages++
			return c.page(pages), nil
		}
		var last error
		for _, err := range listPages(func() bool { return pages < 5_000 }, next) {
			last = err
		}
		if !errors.Is(last, c.want) {
			t.Errorf("%s: %v after %d pages", name, last, pages)
		}
	}
}
