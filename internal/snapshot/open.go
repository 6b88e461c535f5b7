package snapshot

import (
	"fmt"
	"io"

	"filippo.io/age"
)

// Open reads the header and gives the plaintext. Its reader ends with io.EOF only if the
// snapshot is whole; with ErrDamaged, ErrTruncated or ErrChecksum if it is not; with
// what r failed with. Open itself fails with these and ErrKey.
func Open(r io.Reader, k *Key) (io.Reader, error) {
	opened, _, err := k.Unpack(r, MaxUnpacked)
	if err != nil {
		return nil, err
	}
	return &checked{r: opened, trailer: newTrailer()}, nil
}

// Decrypt returns what age -d would.
func (k *Key) Decrypt(r io.Reader) (io.Reader, error) {
	if k == nil {
		return nil, fmt.Errorf("%w: no key was given", ErrKey)
	}
	source := &sourced{r: r}
	var identities []age.Identity
	for key := k; key != nil; key = key.earlier {
		identities = append(identities, key.identity)
	}
	// age reads no header that is larger than 2 MiB.
	plain, err := age.Decrypt(source, identities...)
	if err != nil {
		return nil, source.explainHeader(err)
	}
	return &decrypted{r: plain, source: source}, nil
}

// checked is a plaintext that ends well only if its sum is right.
type checked struct {
	r       io.Reader
	trailer *trailer
}

func (c *checked) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	_, _ = c.trailer.Write(p[:n])
	if err == io.EOF {
		if broken := c.trailer.check(); broken != nil {
			return n, fmt.Errorf("read the snapshot: %w", broken)
		}
	}
	return n, err
}

// Verify reads an encrypted snapshot to its end, decrypts it, checks its sum and keeps
// nothing. It fails as Open and its reader do.
func Verify(r io.Reader, k *Key) (Sealed, error) {
	cipher, plain := newSummed(), newTrailer()
	ciphered, plainly := newAside(cipher), newAside(plain)
	defer plainly.Close()
	defer ciphered.Close()
	opened, _, err := k.Unpack(io.TeeReader(r, ciphered), MaxUnpacked)
	if err != nil {
		return Sealed{}, err
	}
	if _, err := io.CopyBuffer(onlyWriter{plainly}, onlyReader{opened}, make([]byte, blockSize)); err != nil {
		return Sealed{}, err
	}
	plainly.Close()
	ciphered.Close()
	if err := plain.check(); err != nil {
		return Sealed{}, fmt.Errorf("read the snapshot: %w", err)
	}
	return Sealed{PlainSize: plain.size, Size: cipher.size, PlainSum: plain.whole(), Sum: cipher.text()}, nil
}

// onlyWriter hides what else a writer can do.
type onlyWriter struct{ io.Writer }

// Check reads a snapshot in plain to its end and checks its sum: ErrTruncated,
// ErrChecksum, or what r failed with. It gives the size and the sum of the whole.
func Check(r io.Reader) (size int64, sum string, err error) {
	plain := newTrailer()
	summing := newAside(plain) // r may decrypt and write a file, which takes about as long as the sum.
	_, err = io.CopyBuffer(summing, onlyReader{r}, make([]byte, blockSize))
	summing.Close()
	if err != nil {
		return 0, "", fmt.Errorf("read the snapshot: %w", err)
	}
	if err := plain.check(); err != nil {
		return plain.size, "", fmt.Errorf("read the snapshot: %w", err)
	}
	return plain.size, plain.whole(), nil
}
