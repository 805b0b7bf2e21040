package state_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/testenv"
)

const bulky = 3 // a table

func bulkyKey(n uint64) []byte { return append([]byte{bulky}, number(n)...) }

// commitAround commits an entry that changes tables below and above the bulky one, and writes so many values of 16 KB into it.
func commitAround(s *state.Store, index, values uint64) error {
	b := s.NewBatch()
	apply(b, index)
	b.Set([]byte{bulky + 1}, number(index))
	random, value := rand.NewChaCha8([32]byte{}), make([]byte, 16<<10)
	for n := range values {
		_, _ = random.Read(value[:len(value)*3/4]) // it never fails; the rest can be compressed
		b.Set(bulkyKey(index<<32|n), value)
	}
	err := errors.Join(b.Commit(at(index)), b.Close())
	if err == nil {
		_, err = s.Flush()
	}
	return err
}

func openBulky(t *testing.T, fs vfs.FS) *state.Store {
	t.Helper()
	s, err := state.Open(state.Options{FS: fs, Dir: dir, Bulky: []byte{bulky}, Foreground: true})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// A large store writes its tables through a buffer, and several of them in one flush. Whichever call on a table fails, and
// although the power is lost then, the store has whole commits, among them all that Flush has confirmed.
func TestStore_LargeOneKeepsWhatWasFlushed(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	base := vfs.NewCrashableMem()
	if err := create(base); err != nil {
		t.Fatal(err)
	}
	s := openBulky(t, base)
	if err := errors.Join(commitAround(s, 2, 640), s.Close()); err != nil {
		t.Fatal(err)
	}
	for failing, failed := int64(1), true; failed; failing++ {
		disk := base.CrashClone(vfs.CrashCloneCfg{})
		var calls, tables atomic.Int64
		s := openBulky(t, errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if !strings.HasSuffix(op.Path, state.TableSuffix) || op.Kind.ReadOrWrite() != errorfs.OpIsWrite {
				return nil
			}
			if op.Kind == errorfs.OpCreate {
				tables.Add(1)
			}
			if calls.Add(1) == failing {
				return errorfs.ErrInjected
			}
			return nil
		})))
		failed = commitAround(s, 3, 10) != nil
		after := openBulky(t, disk.CrashClone(vfs.CrashCloneCfg{}))
		_ = s.Close() // it repeats the error
		v := after.NewView()
		_, has, err := v.Get(bulkyKey(3<<32 | 9))
		if index := v.Position().Applied.Index; has != (index == 3) || !failed && !has {
			t.Errorf("call %d: the store is at %d, the flush failed: %t, its last value exists: %t", failing, index, failed, has)
		}
		if err := errors.Join(err, verify(v), v.VerifyTables(nil), v.Close(), after.Close()); err != nil {
			t.Errorf("call %d: %v", failing, err)
		}
		if !failed && (calls.Load() >= failing || tables.Load() != 2) {
			t.Errorf("the flush made %d calls on %d tables; want fewer than %d, and a table that ends before the bulky one", calls.Load(), tables.Load(), failing)
		}
	}
}

// Iter.Get finds what View.Get finds, in any order of keys, in memory and on disk.
func TestIter_GetsExactlyTheKey(t *testing.T) {
	t.Parallel()
	s := mustCreate(t, vfs.NewMem())
	r := rand.New(rand.NewPCG(1, 2))
	draw := func() []byte { return []byte{bulky, byte(r.IntN(20)), 0, byte(r.IntN(3))}[:1+r.IntN(4)] }
	for index := uint64(2); index < 20; index++ {
		b := s.NewBatch()
		for range 4 {
			b.Set(draw(), number(index))
			b.Delete(draw())
		}
		err := errors.Join(b.Commit(at(index)), b.Close())
		if err == nil && index%3 == 0 {
			_, err = s.Flush()
		}
		v := s.NewView()
		it := v.Iter(nil, nil)
		for range 200 {
			k := draw()
			got, found, errIter := it.Get(k)
			want, exists, errView := v.Get(k)
			if err = errors.Join(err, errIter, errView); found != exists || !bytes.Equal(got, want) {
				t.Errorf("at %d, key %x has %x (%t), want %x (%t)", index, k, got, found, want, exists)
			}
		}
		if err := errors.Join(err, it.Close(), v.Close()); err != nil {
			t.Fatal(err)
		}
	}
}
