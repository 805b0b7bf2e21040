package crypt

import (
	"bufio"
	"bytes"
	"fmt"
	"io"

	"filippo.io/age"
	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/backup"
)

// An encrypted file is an age file followed by a BLAKE3 checksum of the recipients' id, the file name and the
// ciphertext. The checksum is in the same file so that one Put writes both. It covers the name and recipients
// so that an intact file in the wrong place is detected as corrupt.
const (
	sumBytes = 32
	// age divides the plaintext into chunks, and adds a tag to each.
	chunkBytes, tagBytes = 64 << 10, 16
	// readBytes is how much of a file is read at once.
	readBytes = 128 << 10
)

// storedSize returns the encrypted size for a plaintext size. A negative size means unknown.
func (r *Recipients) storedSize(plain int64) int64 {
	if plain < 0 {
		return plain
	}
	return r.overhead + plain + max(plain-1, 0)/chunkBytes*tagBytes
}

// plainSize is the inverse of storedSize. It returns 0 if stored is not a valid encrypted size.
func (r *Recipients) plainSize(stored int64) int64 {
	n := stored - r.overhead
	n -= max(n-1, 0) / (chunkBytes + tagBytes) * tagBytes
	if n < 0 || r.storedSize(n) != stored {
		return 0
	}
	return n
}

func (r *Recipients) hasher(name string) *blake3.Hasher {
	h := blake3.New()
	_, _ = h.Write(r.id[:]) // A hash never returns an error.
	_, _ = h.WriteString(name + "\n")
	return h
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(b []byte) (int, error) { return f(b) }

// withSum returns ciphertext followed by its checksum. It calls sound at the end of the ciphertext, and any
// error is returned instead of the checksum, so that the store never receives a complete file.
func (r *Recipients) withSum(name string, ciphertext io.Reader, sound func() error) io.Reader {
	h := r.hasher(name)
	var sum io.Reader
	return io.MultiReader(io.TeeReader(ciphertext, h), readerFunc(func(b []byte) (int, error) {
		if err := sound(); err != nil {
			return 0, err
		}
		if sum == nil {
			sum = bytes.NewReader(h.Sum(nil))
		}
		return sum.Read(b)
	}))
}

// encrypt returns the encrypted file for size bytes read from plain.
func (r *Recipients) encrypt(name string, plain io.Reader, size int64) (io.Reader, error) {
	// The error is kept here, because io.ReadFull drops one that comes with the last bytes, and a broken connection
	// gives io.ErrUnexpectedEOF, which age may take for the end.
	var read int64
	var failed error
	ciphertext, err := age.EncryptReader(readerFunc(func(b []byte) (int, error) {
		n, err := plain.Read(b)
		read += int64(n)
		if err != nil && err != io.EOF {
			failed = err
		}
		return n, err
	}), r.keys...)
	if err != nil {
		return nil, err
	}
	return r.withSum(name, ciphertext, func() error {
		if failed == nil && size >= 0 && read != size {
			return fmt.Errorf("received %d bytes, expected %d", read, size)
		}
		return failed
	}), nil
}

// ciphertext reads an encrypted file, excluding its trailing checksum.
type ciphertext struct {
	name string
	from *bufio.Reader
	hash *blake3.Hasher
	read int64
	err  error // last read error, including io.EOF
}

func (r *Recipients) ciphertext(name string, file io.Reader) *ciphertext {
	return &ciphertext{name: name, from: bufio.NewReaderSize(file, readBytes), hash: r.hasher(name)}
}

func (c *ciphertext) Read(b []byte) (int, error) {
	if c.err == nil && c.from.Buffered() <= sumBytes {
		_, c.err = c.from.Peek(readBytes)
	}
	n := min(len(b), c.from.Buffered()-sumBytes)
	if n <= 0 && len(b) > 0 {
		return 0, c.err
	}
	n, _ = c.from.Read(b[:max(n, 0)]) // They are in the buffer.
	_, _ = c.hash.Write(b[:n])
	c.read += int64(n)
	return n, nil
}

// finish reads the rest of the file, and returns a *backup.DamagedError unless its size and checksum are
// correct.
func (c *ciphertext) finish(size int64) error {
	if _, err := io.Copy(io.Discard, c); err != nil {
		return err
	}
	stated, _ := c.from.Peek(c.from.Buffered())
	if n := c.read + int64(len(stated)); n != size {
		return &backup.DamagedError{Name: c.name, Detail: fmt.Sprintf("its ciphertext has %d bytes, not %d", n, size)}
	}
	if sum := c.hash.Sum(nil); !bytes.Equal(sum, stated) {
		return &backup.DamagedError{Name: c.name, Detail: fmt.Sprintf("the BLAKE3 of its ciphertext is %.8x…, not %.8x…", sum, stated)}
	}
	return nil
}

// decrypt returns the plaintext. Errors from age are reported as corruption, unless they were caused by a
// store error.
func (c *ciphertext) decrypt(ids *Identities) (io.Reader, error) {
	explain := func(err error) error {
		switch {
		case err == nil || err == io.EOF:
			return err
		case c.err != nil && c.err != io.EOF:
			return fmt.Errorf("read %s: %w", c.name, c.err)
		}
		return &backup.DamagedError{Name: c.name, Detail: fmt.Sprintf("it cannot be decrypted: %.200q", err)}
	}
	plain, err := age.Decrypt(c, ids.keys...)
	if err != nil {
		return nil, explain(err)
	}
	return readerFunc(func(b []byte) (int, error) {
		n, err := plain.Read(b)
		return n, explain(err)
	}), nil
}
