package snapshot

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"
)

const (
	// ZstdMagic begins a zstd frame. A database begins with zeros, and a segment with a letter.
	ZstdMagic = "\x28\xb5\x2f\xfd"
	// MaxUnpacked limits decompression where no signed size is known, in bytes.
	MaxUnpacked = 64 << 30
	// zstdWindow is how far back the encoder looks. maxZstdWindow bounds the memory that a stored object can make a reader use.
	zstdWindow    = 1 << 20
	maxZstdWindow = 8 << 20
)

// compressor closes the encryption after the compression.
type compressor struct {
	*zstd.Encoder
	next io.Closer
}

// Compress compresses into w, and closes w when the result is closed. A size above 0 is stated in the frame's header.
// The result starts no goroutine, and can therefore be abandoned.
func Compress(w io.WriteCloser, size int64) (io.WriteCloser, error) {
	// The frame needs no checksum, because age authenticates it.
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(zstdWindow),
		zstd.WithEncoderConcurrency(1), zstd.WithEncoderCRC(false))
	if err != nil {
		return nil, fmt.Errorf("start the compression: %w", err)
	}
	encoder.ResetContentSize(w, size)
	return compressor{encoder, w}, nil
}

func (c compressor) Close() error {
	if err := c.Encoder.Close(); err != nil {
		return err
	}
	return c.next.Close()
}

// Unpack decrypts an object, and decompresses it if it is compressed. The content decides that, because an older version
// drops the metadata's field when it copies metadata. More than limit decompressed bytes are ErrDamaged.
// size is what a compressed snapshot states, and otherwise 0. No checksum of the content is verified.
func (k Keyring) Unpack(r io.Reader, limit int64) (plain io.Reader, size int64, _ error) {
	opened, err := k.Decrypt(r)
	if err != nil {
		return nil, 0, err
	}
	source := &sourced{r: opened}
	buffered := bufio.NewReader(source)
	head, _ := buffered.Peek(zstd.HeaderMaxSize) // age repeats its error at the next read.
	if !bytes.HasPrefix(head, []byte(ZstdMagic)) {
		return buffered, 0, nil
	}
	var header zstd.Header
	if header.Decode(head) == nil && header.HasFCS {
		if header.FrameContentSize > uint64(limit) {
			return nil, 0, errUnpacksToMore(limit)
		}
		size = int64(header.FrameContentSize)
		limit = size
	}
	// Without concurrency, the decoder starts no goroutine, and need not be closed.
	decoder, err := zstd.NewReader(buffered, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxZstdWindow))
	if err != nil {
		return nil, 0, fmt.Errorf("start the decompression: %w", err)
	}
	return &decompressed{decoder: decoder, source: source, limit: limit}, size, nil
}

func errUnpacksToMore(limit int64) error {
	return fmt.Errorf("%w: it decompresses to more than the expected %d bytes", ErrDamaged, limit)
}

// decompressed keeps a failed download apart from damage.
type decompressed struct {
	decoder     *zstd.Decoder
	source      *sourced
	size, limit int64
}

func (d *decompressed) Read(p []byte) (int, error) {
	n, err := d.decoder.Read(p)
	d.size += int64(n)
	switch {
	case d.size > d.limit:
		return 0, errUnpacksToMore(d.limit)
	case d.source.err != nil:
		return n, d.source.err
	case err != nil && !errors.Is(err, io.EOF):
		return n, fmt.Errorf("%w: decompress it: %w", ErrDamaged, err)
	}
	return n, err
}
