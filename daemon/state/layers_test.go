package state

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	pb "go.etcd.io/raft/v3/raftpb"
	"pgregory.net/rapid"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/state/layer"
)

func positionAt(index uint64) Position {
	return Position{Applied: ident.EntryID{Term: 1, Index: index}, Conf: &pb.ConfState{Voters: []uint64{1}}}
}

func emptyStore(t interface{ Fatal(...any) }, o Options) *Store {
	o.FS, o.Dir = cmp.Or[vfs.FS](o.FS, vfs.NewMem()), "/state"
	err := Create(o, positionAt(1), func(*Batch) error { return nil })
	var s *Store
	if err == nil {
		s, err = Open(o)
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// content is what a store should have.
type content map[string]string

// modelledView is a view with what it should show.
type modelledView struct {
	*View
	want content
}

// someKey draws few keys in few tables, so that writes meet.
var someKey = rapid.Custom(func(t *rapid.T) []byte {
	table := rapid.SampledFrom([]byte{1, 2, 4, 0xff}).Draw(t, "table")
	return append([]byte{table}, rapid.SliceOfN(rapid.SampledFrom([]byte{0, 'a', 0xff}), 0, 2).Draw(t, "rest")...)
})

func (c content) write(t *rapid.T, b *Batch) {
	key := someKey.Draw(t, "key")
	value := bytes.Repeat([]byte{rapid.Byte().Draw(t, "byte")}, rapid.SampledFrom([]int{0, 1, 1, 1, 200, 70_000}).Draw(t, "size"))
	_, exists := c[string(key)]
	switch op := rapid.IntRange(0, 11).Draw(t, "op"); {
	case op < 3 && !exists:
		b.Insert(key, value)
		c[string(key)] = string(value)
	case op < 5:
		b.Set(key, value)
		c[string(key)] = string(value)
	case op < 7:
		b.Append(key, value)
		c[string(key)] += string(value)
	case op < 11:
		b.Delete(key)
		delete(c, string(key))
	default:
		upper := someKey.Draw(t, "upper")
		b.DeleteRange(key, upper)
		maps.DeleteFunc(c, func(k, _ string) bool { return k >= string(key) && k < string(upper) })
	}
}

// check moves an iterator at random, and compares it with a sorted list.
func (v modelledView) check(t *rapid.T) {
	lower, upper := []byte{1}, []byte(nil)
	if a, b := someKey.Draw(t, "lower"), someKey.Draw(t, "upper"); bytes.Compare(a, b) <= 0 {
		lower, upper = a, b
	}
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(v.want)), func(k string) bool { return !layer.Within([]byte(k), lower, upper) })
	it, getter := v.Iter(lower, upper), v.Iter(nil, nil)
	defer func() { _, _ = it.Close(), getter.Close() }()
	at := 0
	for i, move := range rapid.SliceOfN(rapid.IntRange(0, 9), 1, 20).Draw(t, "moves") {
		key := someKey.Draw(t, "sought")
		place, _ := slices.BinarySearch(keys, string(key))
		var ok bool
		switch {
		case move == 0 || i == 0 && move > 3:
			ok, at = it.First(), 0
		case move == 1:
			ok, at = it.Last(), len(keys)-1
		case move == 2:
			ok, at = it.SeekGE(key), place
		case move == 3:
			ok, at = it.SeekLT(key), place-1
		case move < 7:
			ok, at = it.Next(), min(at+1, len(keys))
		default:
			ok, at = it.Prev(), max(at-1, -1)
		}
		if ok != (at >= 0 && at < len(keys)) || ok && (string(it.Key()) != keys[at] || string(it.Value()) != v.want[keys[at]]) {
			t.Fatalf("move %d: at a key: %t, want place %d of %q; %v", i, ok, at, keys, it.Error())
		}
		want, exists := v.want[string(key)]
		for _, get := range []func([]byte) ([]byte, bool, error){v.Get, getter.Get} {
			if value, ok, err := get(key); err != nil || ok != exists || string(value) != want {
				t.Fatalf("key %q: %d bytes, %t, %v; want %d bytes, %t", key, len(value), ok, err, len(want), exists)
			}
		}
	}
}

// Views of any age show their moment, wherever its writes are: in the newest layer, in one that is on its way to Pebble, or there.
func TestView_EqualsAMapWhereverTheWritesAre(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		s, want := emptyStore(t, Options{Foreground: true}), content{}
		var views []modelledView
		var frozen *layer.Layer
		var frozenAt moment
		handOver := func(*rapid.T) {
			if frozen != nil {
				s.writeOut(frozen, frozenAt)
				frozen = nil
			}
		}
		defer func() {
			for _, v := range views {
				_ = v.Close()
			}
			handOver(t)
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
		}()
		commit := func(t *rapid.T) {
			b := s.NewBatch()
			for range rapid.IntRange(1, 8).Draw(t, "writes") {
				want.write(t, b)
			}
			if err := b.Commit(positionAt(s.Position().Applied.Index + 1)); err != nil || b.Close() != nil {
				t.Fatal(err)
			}
			if s.write.flush != nil { // The layer was full.
				t.Fatal("the test has written too much")
			}
		}
		s.background.limit = layer.MaxBytes
		t.Repeat(map[string]func(*rapid.T){
			"commit": commit, "commit more": commit, "hand over": handOver,
			"freeze": func(t *rapid.T) {
				handOver(t)
				frozen, frozenAt, s.write.layer = s.write.layer, s.write.moment, layer.New()
			},
			"open": func(*rapid.T) { views = append(views, modelledView{s.NewView(), maps.Clone(want)}) },
			"close": func(*rapid.T) {
				if len(views) > 0 {
					_, views = views[0].Close(), views[1:]
				}
			},
			"": func(t *rapid.T) {
				now := modelledView{s.NewView(), want}
				defer func() { _ = now.Close() }()
				now.check(t)
				if len(views) > 0 {
					rapid.SampledFrom(views).Draw(t, "view").check(t)
				}
			},
		})
	})
}

// Each commit moves one key and appends to another, so a view that mixes two moments, or counts a layer twice, has a wrong length.
// The same holds for what a loss of power leaves while commits and a flush run side by side.
func TestView_ShowsOneMomentDuringFlushes(t *testing.T) {
	t.Parallel()
	const commits = 3000
	fs := vfs.NewCrashableMem()
	s := emptyStore(t, Options{FS: fs})
	s.background.limit = 32 << 10
	rank := func(index uint64) []byte { return fmt.Appendf([]byte{2}, "%06d", commits-index) }
	check := func(v *View, least uint64) error {
		index := v.Position().Applied.Index
		history, _, err := v.Get([]byte{1})
		it := v.Iter([]byte{2}, []byte{3})
		if index < least || index > 1 && (uint64(len(history)) != index-1 || !it.First() || !bytes.Equal(it.Key(), rank(index)) || it.Next()) {
			t.Errorf("at %d, which must be at least %d, the history has %d bytes, or the ranks are wrong", index, least, len(history))
		}
		return errors.Join(err, it.Close())
	}
	var readers sync.WaitGroup
	for _, read := range []func() error{
		func() error {
			least := s.Position().Applied.Index
			v := s.NewView()
			return errors.Join(check(v, least), v.Close())
		},
		func() error {
			least := s.FlushedIndex()
			return Inspect(fs.CrashClone(vfs.CrashCloneCfg{}), "/state", func(v *View) error { return check(v, least) })
		},
	} {
		readers.Go(func() {
			for s.Position().Applied.Index < commits && !t.Failed() {
				if err := read(); err != nil {
					t.Error(err)
				}
			}
		})
	}
	for index := uint64(2); index <= commits; index++ {
		b := s.NewBatch()
		b.Append([]byte{1}, []byte{'x'})
		b.Delete(rank(index - 1))
		b.Insert(rank(index), nil)
		if err := b.Commit(positionAt(index)); err != nil || b.Close() != nil {
			t.Error(err)
			break
		}
	}
	readers.Wait()
	if s.FlushedIndex() <= 1 {
		t.Error("no flush has run")
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestSettle_LeavesNoLayersInTheView(t *testing.T) {
	t.Parallel()
	s := emptyStore(t, Options{})
	b := s.NewBatch()
	b.Set([]byte{1}, []byte("x"))
	if err := b.Commit(positionAt(2)); err != nil || b.Close() != nil {
		t.Fatal(err)
	}
	v := s.NewView()
	revision := v.Revision()
	v.Settle()
	if value, _, err := v.Get([]byte{1}); err != nil || string(value) != "x" || len(v.head.layers) > 0 || v.Revision() != revision || v.Position().Applied.Index != 2 {
		t.Errorf("the settled view has %q, %v, and %d layers at %+v", value, err, len(v.head.layers), v.moment)
	}
	if err := v.Close(); err != nil || s.Close() != nil {
		t.Fatal(err)
	}
}
