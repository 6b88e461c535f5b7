// Package parallel asks several nodes at once, so that those which do not respond cost their timeout only once.
package parallel

import (
	"cmp"
	"sync"
)

// For runs f for each index in parallel, and passes a panic on to the caller.
func For(n int, f func(i int)) {
	var running sync.WaitGroup
	panics := make([]any, n)
	for i := range n {
		running.Go(func() {
			defer func() { panics[i] = recover() }()
			f(i)
		})
	}
	running.Wait()
	if p := cmp.Or(panics...); p != nil {
		panic(p)
	}
}

// Map is For with a result for each item, in the order of the items.
func Map[T, R any](items []T, f func(T) R) []R {
	results := make([]R, len(items))
	For(len(items), func(i int) { results[i] = f(items[i]) })
	return results
}
