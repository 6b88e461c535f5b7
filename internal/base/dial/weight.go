package dial

import (
	"context"
	"fmt"
	"sync/atomic"
)

// What the parts of a text in JSON may take once they are decoded, in bytes.
const (
	// itemWeight is for an element of the outermost list, such as a Pod.
	itemWeight = 1200
	// elementWeight is for an element of any other list, such as a Container.
	elementWeight = 400
	// fieldWeight is for an entry of a map.
	fieldWeight = 50
)

// Weight estimates the memory that a text in JSON takes once it is decoded, in bytes. Its
// length alone bounds nothing: the three bytes "{}," in a list become a struct of a thousand.
func Weight(text []byte) int64 {
	weight, lists := int64(len(text)), 0
	var open []byte
	for i := 0; i < len(text); i++ {
		switch c := text[i]; c {
		case '"':
			i = endOfString(text, i)
		case '{':
			open = append(open, c)
		case '[':
			open, lists = append(open, c), lists+1
			weight += elementWeight
		case '}', ']':
			if len(open) == 0 {
				return weight // no decoder gets further
			}
			if open[len(open)-1] == '[' {
				lists--
			}
			open = open[:len(open)-1]
		case ',':
			switch {
			case len(open) == 0 || open[len(open)-1] == '{':
				weight += fieldWeight
			case lists == 1:
				weight += itemWeight
			default:
				weight += elementWeight
			}
		}
	}
	return weight
}

// endOfString returns the index of the quote that closes the one at i.
func endOfString(text []byte, i int) int {
	for i++; i < len(text) && text[i] != '"'; i++ {
		if text[i] == '\\' {
			i++
		}
	}
	return i
}

// MaxWeight bounds the [Weight] of an answer: it is that of some 250 large pods.
const MaxWeight = 16 << 20

type togetherKey struct{}

// Together has all answers under a context count as one, for a caller that keeps the pages of
// a list.
func Together(ctx context.Context) context.Context {
	return context.WithValue(ctx, togetherKey{}, new(atomic.Int64))
}

// CheckWeight fails with ErrTooLong for an answer in JSON that must not be decoded.
func CheckWeight(ctx context.Context, text []byte) error {
	weight := Weight(text)
	if sum, ok := ctx.Value(togetherKey{}).(*atomic.Int64); ok {
		weight = sum.Add(weight)
	}
	if weight > MaxWeight {
		return fmt.Errorf("%w: decoding it would need more than %d MiB of memory", ErrTooLong, MaxWeight>>20)
	}
	return nil
}
