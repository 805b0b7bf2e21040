package state_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/testenv"
)

// A scan may take hours. Compactions that replace all files meanwhile must not double the disk space that the store needs,
// and what the scan reads must not change.
func TestScan_DoesNotKeepReplacedFiles(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	mem := vfs.NewMem()
	if err := create(mem); err != nil {
		t.Fatal(err)
	}
	s, err := state.Open(state.Options{FS: mem, Dir: dir, Foreground: true})
	if err != nil {
		t.Fatal(err)
	}
	const pairs = 20 // of 1 MiB
	index := s.Position().Applied.Index
	write := func(value []byte, keys ...uint64) {
		t.Helper()
		index++
		b := s.NewBatch()
		for _, k := range keys {
			b.Set(binary.BigEndian.AppendUint64([]byte{3}, k), value)
		}
		_, flushed := s.Flush() // the entry before
		if err := errors.Join(b.Commit(at(index)), b.Close(), flushed); err != nil {
			t.Fatal(err)
		}
	}
	flush := func() {
		t.Helper()
		if _, err := s.Flush(); err != nil {
			t.Fatal(err)
		}
	}
	tables := func() []string {
		t.Helper()
		names, err := mem.List(dir)
		if err != nil {
			t.Fatal(err)
		}
		return slices.DeleteFunc(names, func(name string) bool { return !bytes.HasSuffix([]byte(name), []byte(state.TableSuffix)) })
	}
	old := bytes.Repeat([]byte("old"), 1<<20/3)
	for k := range uint64(pairs) {
		write(old, k)
	}
	flush()
	v := s.NewView()
	was, n := tables(), 0
	var left []string
	err = v.Scan([]byte{3}, nil, func(key, value []byte) error {
		if !bytes.Equal(value, old) || binary.BigEndian.Uint64(key[1:]) != uint64(n) {
			return fmt.Errorf("pair %d: key %x with %d bytes", n, key, len(value))
		}
		if n == 0 { // every table is replaced
			for range 10 {
				write([]byte("new"), 0, pairs-1)
			}
		}
		if n++; n == pairs {
			flush() // removes the files that are no longer needed
			left = tables()
		}
		return nil
	})
	for _, name := range left {
		if slices.Contains(was, name) {
			t.Errorf("during the scan, the table %s is still there after it was replaced", name)
		}
	}
	if err != nil || n != pairs {
		t.Errorf("%d pairs, %v; want %d", n, err, pairs)
	}
	stop := errors.New("stop")
	if err := v.Scan(nil, nil, func(_, _ []byte) error { return stop }); !errors.Is(err, stop) {
		t.Errorf("a scan that is stopped returns %v", err)
	}
	if err := errors.Join(v.Close(), s.Close()); err != nil {
		t.Error(err)
	}
}
