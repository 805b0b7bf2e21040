package lifecycle

import (
	"errors"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/integrity"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/testenv"
)

// scrub reads the whole state once, as is done in the background.
func (l *lone) scrub() {
	if o := l.Sound(); o != nil {
		l.scrubber.scrub(l.t.Context(), o, 0)
	}
}

// Rot that a scrub finds puts a replica into quarantine, in which it still votes, and a start does not
// forget it: only sound data ends it.
func TestScrub_FindsRot(t *testing.T) {
	t.Parallel()
	l := newLone(t)
	l.write("i")
	l.scrub()
	if c, s := l.quarantined(), l.status().Scrub; c != "" || s.Index == 0 || s.Bytes == 0 {
		t.Fatalf("quarantine %q after the scrub %+v of a sound state", c, s)
	}
	store := l.Current().Store
	key := string(entity.AppendItemKey(nil, 1, "i"))
	sound, ok, err := store.Get([]byte(key))
	if err != nil || !ok {
		t.Fatalf("the item is not there: %v", err)
	}
	was := string(sound)
	set(t, store, key, was+" ")
	l.scrub()
	for _, when := range []string{"after the scrub", "after a start"} {
		if c := l.quarantined(); c != CauseStateError {
			t.Fatalf("%s: quarantine %q, want %q", when, c, CauseStateError)
		}
		if l.Participating() == nil {
			t.Errorf("%s: it no longer votes", when)
		}
		gauge := l.quarantineGauge(CauseStateError)
		if g := l.status(); gauge != 1 || g.Quarantine == nil || !strings.Contains(g.Quarantine.Detail, "items") {
			t.Errorf("%s: gauge %g, %+v", when, gauge, g.Quarantine)
		}
		l.Round(t.Context()) // a reseed is pending, without a source
		if g := l.status(); g.Reseed == nil || g.Reseed.Reason != string(CauseStateError) {
			t.Fatalf("%s: reseed %+v", when, g.Reseed)
		}
		if when == "after the scrub" {
			l.restart()
		}
	}
	set(t, l.Current().Store, key, was)
	l.restart()
	l.Round(t.Context())
	if c, g := l.quarantined(), l.status(); c != "" || g.Reseed != nil || l.quarantineGauge(CauseStateError) != 0 {
		t.Errorf("with sound data again: quarantine %q, reseed %+v", c, g.Reseed)
	}
	l.write("j")
}

// What arrived is judged by its pairs, not by the digest that came with them.
func TestVerifyArtifact_MakesTheDigestAnew(t *testing.T) {
	t.Parallel()
	l := newLone(t)
	l.write("i")
	store := l.Current().Store
	m := &snapshot.Manifest{Position: store.Position()}
	copied := func(name string) string {
		dir := l.fs.PathJoin("/copies", name)
		err := l.fs.MkdirAll("/copies", 0o700)
		if err := errors.Join(err, store.Checkpoint(dir, func(*state.View) error { return nil })); err != nil {
			t.Fatal(err)
		}
		return dir
	}
	if err := l.verifyArtifact(copied("sound"), m); err != nil {
		t.Fatalf("a sound state: %v", err)
	}
	set(t, store, string(entity.AppendItemKey(nil, 1, "i")), "x")
	if err := l.verifyArtifact(copied("other"), m); err == nil {
		t.Error("a state with another pair is as good as its digest says")
	}
	if err := integrity.Verify(store); err == nil {
		t.Error("prove: it is sound")
	} else if _, ok := errors.AsType[*apply.MismatchError](err); !ok {
		t.Errorf("prove: %v, want a *MismatchError", err)
	}
}

// flipped turns a bit of a file around for as long as do runs.
func (l *lone) flipped(name string, offset int, do func()) {
	l.t.Helper()
	flip := func() { // a later append may move the content of the file
		b, err := l.fs.(*vfs.MemFS).UnsafeGetFileDataBuffer(name)
		if err != nil {
			l.t.Fatal(err)
		}
		b[offset] ^= 1 << (offset % 8)
	}
	flip()
	do()
	flip()
}

// files returns the files in dir and their sizes.
func (l *lone) files(dir string) map[string]int {
	l.t.Helper()
	names, err := l.fs.List(dir)
	if err != nil {
		l.t.Fatal(err)
	}
	sizes := map[string]int{}
	for _, name := range names {
		info, err := l.fs.Stat(l.fs.PathJoin(dir, name))
		if err != nil {
			l.t.Fatal(err)
		}
		if !info.IsDir() {
			sizes[name] = int(info.Size())
		}
	}
	return sizes
}

// An artifact with damage in any table is refused. Damage elsewhere is refused if it matters: a verified artifact can
// be opened, and has the content of its manifest.
func TestVerifyArtifact_FindsRotInAnyFile(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l := newLone(t)
	store := l.Current().Store
	for _, id := range []string{"i", "j", "k"} {
		l.write(id)
		if _, err := store.Flush(); err != nil {
			t.Fatal(err)
		}
	}
	m := &snapshot.Manifest{Position: store.Position()}
	const dir = "/copies/1"
	err := l.fs.MkdirAll("/copies", 0o700)
	if err := errors.Join(err, store.Checkpoint(dir, func(*state.View) error { return nil })); err != nil {
		t.Fatal(err)
	}
	if err := l.verifyArtifact(dir, m); err != nil {
		t.Fatalf("a sound state: %v", err)
	}
	opens := func() error {
		const copied = "/copies/opened"
		if err := errors.Join(l.fs.RemoveAll(copied), l.fs.MkdirAll(copied, 0o700)); err != nil {
			return err
		}
		for name := range l.files(dir) {
			if err := vfs.Copy(l.fs, l.fs.PathJoin(dir, name), l.fs.PathJoin(copied, name)); err != nil {
				return err
			}
		}
		s, err := state.Open(state.Options{FS: l.fs, Dir: copied, Foreground: true})
		if err != nil {
			return err
		}
		return errors.Join(m.Matches(s.Position()), integrity.Verify(s), s.Close())
	}
	tables := 0
	for name, size := range l.files(dir) {
		table := strings.HasSuffix(name, state.TableSuffix)
		if table {
			tables++
		}
		refused := 0
		for i := 0; i < size; i += 5 {
			l.flipped(l.fs.PathJoin(dir, name), i, func() {
				if l.verifyArtifact(dir, m) != nil {
					refused++
				} else if table {
					t.Errorf("%s with rot at offset %d of %d: it is sound", name, i, size)
				} else if err := opens(); err != nil {
					t.Errorf("%s with rot at offset %d of %d: it was proved, and then: %v", name, i, size, err)
				}
			})
		}
		t.Logf("%s: of %d bytes, every fifth flipped, %d refused", name, size, refused)
	}
	if tables == 0 {
		t.Error("there is no table in it")
	}
}

// If a table of an open store is damaged, a checkpoint fails, or does not contain the damage.
func TestCheckpoint_CopiesNoRot(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l := newLone(t)
	store := l.Current().Store
	for _, id := range []string{"i", "j"} {
		l.write(id)
		if _, err := store.Flush(); err != nil {
			t.Fatal(err)
		}
	}
	gen, _, err := l.dir.Group(0).Current()
	if err := errors.Join(err, l.fs.MkdirAll("/copies", 0o700)); err != nil {
		t.Fatal(err)
	}
	m := &snapshot.Manifest{Position: store.Position()}
	dir := l.dir.Group(0).StateDir(gen)
	var manifest string
	for name := range l.files(dir) {
		if _, named, ok := strings.Cut(name, ".MANIFEST-"); ok {
			manifest = "MANIFEST-" + named
		}
	}
	for name, size := range l.files(dir) {
		refused := 0
		for i := 0; i < size; i += 1 + size/20 {
			l.flipped(l.fs.PathJoin(dir, name), i, func() {
				const copied = "/copies/1"
				if err := l.fs.RemoveAll(copied); err != nil {
					t.Fatal(err)
				}
				err := store.Checkpoint(copied, func(*state.View) error { return nil })
				if err == nil {
					err = l.verifyArtifact(copied, m)
				}
				if err != nil {
					refused++
				} else if name == manifest || strings.HasSuffix(name, state.TableSuffix) {
					t.Errorf("%s with rot at offset %d of %d: there is a copy of it, and it is sound", name, i, size)
				}
			})
		}
		t.Logf("%s: of %d bytes some flipped, %d refused", name, size, refused)
		if err := l.fs.RemoveAll("/copies/1"); err != nil {
			t.Fatal(err)
		}
		if err := store.Checkpoint("/copies/1", func(*state.View) error { return nil }); err != nil {
			t.Fatalf("%s is sound again: %v", name, err)
		}
	}
}

// A scrub reads what no reader of pairs reads, and past the caches.
func TestScrub_ReadsEveryBlock(t *testing.T) {
	t.Parallel()
	l := newLone(t)
	l.write("i")
	store := l.Current().Store
	if _, err := store.Flush(); err != nil {
		t.Fatal(err)
	}
	gen, _, err := l.dir.Group(0).Current()
	if err != nil {
		t.Fatal(err)
	}
	dir := l.dir.Group(0).StateDir(gen)
	var tables []string
	view := store.NewView()
	defer view.Close() // also after a failure: closing the store waits for it
	for name, size := range l.files(dir) {
		if !strings.HasSuffix(name, state.TableSuffix) {
			continue
		}
		tables = append(tables, l.fs.PathJoin(dir, name))
		for i := 0; i < size; i += 31 {
			l.flipped(l.fs.PathJoin(dir, name), i, func() {
				if err := view.VerifyTables(nil); err == nil {
					t.Errorf("%s with rot at offset %d of %d: it is sound", name, i, size)
				}
			})
		}
	}
	if err := view.Close(); err != nil || len(tables) == 0 {
		t.Fatalf("tables %q, %v", tables, err)
	}
	l.scrub()
	if c := l.quarantined(); c != "" {
		t.Fatalf("quarantine %q of a sound state", c)
	}
	l.flipped(tables[0], 0, func() { l.scrub() }) // of what is in the cache by now
	if c := l.quarantined(); c != CauseStateError {
		t.Errorf("quarantine %q of a state with rot under the cache, want %q", c, CauseStateError)
	}
}

func (l *lone) verifyArtifact(dir string, m *snapshot.Manifest) error {
	return integrity.VerifyArtifact(l.fs, dir, m, true)
}

func (l *lone) status() Status {
	l.t.Helper()
	s, ok := l.Status()
	if !ok {
		l.t.Fatal("there is no replica")
	}
	return s
}
