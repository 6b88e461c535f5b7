package stored

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/cespare/xxhash/v2"

	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/base/stream"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

// packAhead is one part of an upload, in bytes. The next part is compressed and encrypted while the store receives the previous one.
const packAhead = 8 << 20

// localFile is a plain snapshot whose checksum was verified.
type localFile struct {
	path string
	size int64
	sum  string
	// quickSum covers the same bytes as sum, and is much cheaper. It shows whether the disk, the compression and the store
	// have kept them. It would not stop a forger, but every restore checks sum, which is signed.
	quickSum uint64
}

// check verifies the file's content, and notes its size and its sums. It is the only pass of SHA-256 over a new snapshot.
func (f *localFile) check(content io.Reader) (err error) {
	quick := xxhash.New()
	f.size, f.sum, err = snapshot.Check(io.TeeReader(content, quick))
	f.quickSum = quick.Sum64()
	return err
}

// read passes the file to use, and reports the progress of that step.
func (f *localFile) read(ctx context.Context, step string, use func(io.Reader) error) error {
	file, err := os.Open(f.path)
	if err != nil {
		return fmt.Errorf("%w: %w", snapshot.ErrWorker, err)
	}
	defer func() { _ = file.Close() }() // It is only read.
	info, err := file.Stat()
	if err != nil {
		return fmt.Errorf("%w: %w", snapshot.ErrWorker, err)
	}
	return use(progress.Reader(ctx, step, info.Size(), file))
}

func (f *localFile) upload(ctx context.Context, to Putter, key *snapshot.Key, meta snapshot.Meta) (sealed snapshot.Sealed, err error) {
	var info store.Info
	err = f.read(ctx, "uploading the snapshot", func(plain io.Reader) (err error) {
		pack := func(w io.Writer) (snapshot.Sealed, error) { return f.pack(w, plain, key, meta.Compressed) }
		sealed, info, err = putSealed(ctx, to, meta.Name, io.NopCloser(plain), pack)
		return err
	})
	if err == nil && info.Size != sealed.Size {
		err = fmt.Errorf("%w: %d of %d bytes were stored", snapshot.ErrDamaged, info.Size, sealed.Size)
	}
	sealed.PlainSize, sealed.PlainSum = f.size, f.sum
	return sealed, err
}

// pack writes the object. It fails before the object's end if the file has changed, because a store that deletes nothing
// would keep a damaged object.
func (f *localFile) pack(w io.Writer, plain io.Reader, key *snapshot.Key, compress bool) (snapshot.Sealed, error) {
	var sizeToCompress int64
	if compress {
		sizeToCompress = f.size
	}
	quick := xxhash.New()
	unchanged := stream.CheckAtEnd(io.TeeReader(plain, quick), func() error {
		if quick.Sum64() != f.quickSum {
			return fmt.Errorf("%w: its temporary file has changed; check the disk", snapshot.ErrWorker)
		}
		return nil
	})
	ahead := bufio.NewWriterSize(w, int(min(f.size, packAhead)))
	sealed, err := snapshot.Pack(ahead, unchanged, key, sizeToCompress)
	if err != nil {
		return sealed, err
	}
	return sealed, ahead.Flush()
}

// compare downloads, decrypts and decompresses a snapshot, and fails unless that gives the bytes that check has verified.
func (f *localFile) compare(ctx context.Context, s store.Store, key *snapshot.Key, name string) error {
	return Download(ctx, s, key, name, f.size, func(plain io.Reader, _ int64) error {
		quick := xxhash.New()
		size, err := io.Copy(quick, io.LimitReader(plain, f.size+1))
		if err == nil && (size != f.size || quick.Sum64() != f.quickSum) {
			err = fmt.Errorf("%w: the content differs from the upload", snapshot.ErrDamaged)
		}
		return err
	})
}

// Putter is what is needed of a store.
type Putter interface {
	Put(ctx context.Context, name string, r io.Reader) (store.Info, error)
}

// errFull ends the sealing when the store has given up.
var errFull = errors.New("the object store stopped accepting data")

// Put encrypts a snapshot in plain to a key and stores it. If either end fails, the other
// one is let go, and nothing is stored. It closes plain, so that a stream from which
// nothing comes is let go too.
func Put(ctx context.Context, s Putter, name string, plain io.ReadCloser, k *snapshot.Key) (snapshot.Sealed, store.Info, error) {
	return putSealed(ctx, s, name, plain, func(w io.Writer) (snapshot.Sealed, error) { return snapshot.Seal(w, plain, k) })
}

// sealFunc writes an encrypted snapshot.
type sealFunc func(io.Writer) (snapshot.Sealed, error)

func putSealed(ctx context.Context, s Putter, name string, plain io.Closer, seal sealFunc) (snapshot.Sealed, store.Info, error) {
	var sealed snapshot.Sealed
	r, w := io.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		var err error
		sealed, err = seal(w)
		_ = w.CloseWithError(err) // never fails
	}()
	info, err := s.Put(ctx, name, r)
	_ = r.CloseWithError(errors.Join(errFull, err))
	_ = plain.Close() // it was read to its end, or given up
	<-done
	return sealed, info, err
}
