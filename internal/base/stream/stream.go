// Package stream has readers that snapshots and object stores share.
package stream

import (
	"cmp"
	"io"
)

// CheckAtEnd returns a reader that fails at the end of r if check does. That is the last moment at which an upload can be abandoned.
func CheckAtEnd(r io.Reader, check func() error) io.Reader {
	return io.MultiReader(r, checkingReader(check))
}

// checkingReader is an empty reader that fails if its function does.
type checkingReader func() error

func (check checkingReader) Read([]byte) (int, error) { return 0, cmp.Or(check(), io.EOF) }
