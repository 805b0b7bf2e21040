package backup

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/backup"
)

// metered wraps store to print periodic progress for files that are slow to read or write. A backup's overall
// progress counts only completed files.
func metered(store backup.Store, note func(string)) backup.Store {
	if s, ok := store.(backup.Encrypting); ok { // true for every store that a command opens
		return meteredStore{s, note}
	}
	return store
}

type meteredStore struct {
	backup.Encrypting
	note func(string)
}

func (s meteredStore) Put(ctx context.Context, name string, r io.Reader, size int64) error {
	return s.Encrypting.Put(ctx, name, &fileMeter{r: r, name: name, end: " of " + words.Bytes(size), note: s.note, shown: time.Now()}, size)
}

func (s meteredStore) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	r, err := s.Encrypting.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	return struct {
		io.Reader
		io.Closer
	}{&fileMeter{r: r, name: name, end: " read", note: s.note, shown: time.Now()}, r}, nil
}

type fileMeter struct {
	r         io.Reader
	name, end string
	note      func(string)
	shown     time.Time
	bytes     int64
}

func (m *fileMeter) Read(b []byte) (int, error) {
	n, err := m.r.Read(b)
	m.bytes += int64(n)
	if err == nil && time.Since(m.shown) >= showEvery {
		m.shown = time.Now()
		m.note(fmt.Sprintf("%.19s: %s%s", m.name, words.Bytes(m.bytes), m.end))
	}
	return n, err
}
