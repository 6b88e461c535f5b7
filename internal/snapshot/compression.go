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
	// maxIdleInput is how far the input may be ahead of the output. Empty blocks and skippable frames could go on forever.
	maxIdleInput = 1 << 20
)

// compressor closes the encryption after the compression.
type compressor struct {
	*zstd.Encoder
	next io.Closer
}

// Compress compresses into w, and closes w when the result is closed. A size above 0 is stated in the frame's header.
// The result starts no goroutine, and can therefore be abandoned.
func Compress(w io.WriteCloser, size int64) (io.WriteCloser, error) {
	// The frame needs no checksum, because age authenticates it. Without entropy coding of all literals, base64 would not shrink.
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(zstdWindow),
		zstd.WithEncoderConcurrency(1), zstd.WithEncoderCRC(false), zstd.WithAllLitEntropyCompression(true))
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
func (k *Key) Unpack(r io.Reader, limit int64) (plain io.Reader, size int64, _ error) {
	opened, err := k.Decrypt(r)
	if err != nil {
		return nil, 0, err
	}
	buffered := bufio.NewReader(opened)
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
	d := &decompressed{input: io.LimitedReader{R: buffered, N: maxIdleInput}, limit: limit}
	d.source.r = &d.input
	// Without concurrency, the decoder starts no goroutine, and need not be closed.
	d.decoder, err = zstd.NewReader(&d.source, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxZstdWindow))
	if err != nil {
		return nil, 0, fmt.Errorf("start the decompression: %w", err)
	}
	return d, size, nil
}

func errUnpacksToMore(limit int64) error {
	return fmt.Errorf("%w: it decompresses to more than the expected %d bytes", ErrDamaged, limit)
}

// decompressed keeps a failed download apart from damage.
type decompressed struct {
	decoder     *zstd.Decoder
	input       io.LimitedReader
	source      sourced
	size, limit int64
}

func (d *decompressed) Read(p []byte) (int, error) {
	n, err := d.decoder.Read(p[:min(len(p), blockSize)])
	d.size += int64(n)
	isExhausted := d.input.N == 0
	d.input.N += int64(n + n/128) // Each block has a header.
	switch {
	case d.size > d.limit:
		return 0, errUnpacksToMore(d.limit)
	case isExhausted:
		return 0, fmt.Errorf("%w: it is much larger than what it decompresses to", ErrDamaged)
	case d.source.err != nil:
		return n, d.source.err
	case err != nil && !errors.Is(err, io.EOF):
		return n, fmt.Errorf("%w: decompress it: %w", ErrDamaged, err)
	}
	return n, err
}
