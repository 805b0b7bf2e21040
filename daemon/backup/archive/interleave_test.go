package archive

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/testenv"
)

// memory is the contents of a store.
type memory struct {
	mu       sync.Mutex
	data     map[string][]byte
	modified map[string]time.Time
}

func newMemory() *memory { return &memory{data: map[string][]byte{}, modified: map[string]time.Time{}} }

// process is a store as one command sees it. Its calls take time, fail before or after their effect, and have no effect once it
// is killed. The zero values of the faults mean none.
type process struct {
	*memory
	seed      uint64
	slow      time.Duration // the longest call
	failOneIn int
	killedAt  time.Time
	after     func(verb, name string) // called after each call, unless it is nil
}

var errCall = errors.New("the call failed")

func (p process) call(verb, name string, effect func()) error {
	if strings.HasPrefix(name, "locks/") { // Their names are random.
		name = "locks/"
	}
	h := fnv.New64a()
	_, _ = fmt.Fprint(h, verb, name, time.Now().UnixNano())
	r := rand.New(rand.NewPCG(p.seed, h.Sum64()))
	if p.slow > 0 {
		<-time.After(time.Duration(r.Int64N(int64(p.slow))))
	}
	fails := p.failOneIn > 0 && r.IntN(p.failOneIn) == 0
	if !p.killedAt.IsZero() && time.Now().After(p.killedAt) || fails && r.IntN(2) == 0 {
		return errCall
	}
	p.mu.Lock()
	effect()
	p.mu.Unlock()
	if p.after != nil {
		p.after(verb, name)
	}
	if fails {
		return errCall
	}
	return nil
}

func (p process) Put(_ context.Context, name string, r io.Reader, _ int64) error {
	data, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	return p.call("put", name, func() { p.data[name], p.modified[name] = data, time.Now() })
}

func (p process) Sync(context.Context, []string) error { return p.call("sync", "", func() {}) }

func (p process) Open(_ context.Context, name string) (io.ReadCloser, error) {
	var data []byte
	var ok bool
	if err := p.call("open", name, func() { data, ok = p.data[name] }); err != nil {
		return nil, err
	}
	if !ok {
		return nil, fs.ErrNotExist
	}
	return io.NopCloser(bytes.NewReader(data)), nil
}

// List reads pages of four names, between which the store may change.
func (p process) List(_ context.Context, prefix string) (all []backup.Entry, err error) {
	for last, more := "", true; more && err == nil; {
		err = p.call("list", prefix, func() {
			page := slices.DeleteFunc(slices.Sorted(maps.Keys(p.data)), func(name string) bool { return name <= last || !strings.HasPrefix(name, prefix) })
			more = len(page) > 4
			for _, last = range page[:min(4, len(page))] {
				all = append(all, backup.Entry{Name: last, Bytes: int64(len(p.data[last])), Modified: p.modified[last]})
			}
		})
	}
	return all, err
}

func (p process) Remove(_ context.Context, name string) error {
	return p.call("remove", name, func() { delete(p.data, name) })
}

const history = "0123abcd"

func sumOf(text string) string {
	sum := blake3.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])
}

type text string

func (t text) Open(context.Context, api.SnapshotFile) (io.ReadCloser, error) {
	return io.NopCloser(strings.NewReader(string(t))), nil
}

// save stores a backup at an index, whose time is the tick of that number.
func save(ctx context.Context, to backup.Store, history string, index int) (backup.Backup, error) {
	state := fmt.Sprint(history, index)
	s := api.Snapshot{ID: sumOf(state)[:32], History: history, Index: uint64(index), Until: at(index), Bytes: int64(len(state)),
		Files: []api.SnapshotFile{{Name: "1.sst", Bytes: int64(len(state)), Sum: sumOf(state)}}}
	return backup.Save(ctx, to, s, text(state), at(index), nil)
}

func segmentOf(history string, after, last int) (Segment, io.Reader) {
	entries := fmt.Sprint(after, last)
	return Segment{History: history, After: uint64(after), Last: uint64(last), Until: at(last), Sum: sumOf(entries), Bytes: int64(len(entries))}, strings.NewReader(entries)
}

func put(ctx context.Context, to backup.Store, history string, after, last int) error {
	s, r := segmentOf(history, after, last)
	return Put(ctx, to, s, r)
}

// merge replaces the segments of one entry in (after, last], as a follower does.
func merge(ctx context.Context, in backup.Store, history string, after, last int) error {
	err := put(ctx, in, history, after, last)
	for i := after; i < last && err == nil; i++ {
		s, _ := segmentOf(history, i, i+1)
		err = in.Remove(ctx, s.Name())
	}
	return err
}

// fill stores a backup at index 1 and a segment for each entry up to last, and returns that plan.
func fill(t *testing.T, in backup.Store, last int) Plan {
	t.Helper()
	b, err := save(t.Context(), in, history, 1)
	for i := 1; i < last; i++ {
		err = errors.Join(err, put(t.Context(), in, history, i, i+1))
	}
	segments, listErr := List(t.Context(), in)
	if err := errors.Join(err, listErr); err != nil {
		t.Fatal(err)
	}
	p, _ := Continue(b, segments)
	return p
}

// Whatever prunes run beside a follower, fail or are killed: every backup that remains leads to the last entry that was stored of
// its history, and a later prune leaves nothing but the newest backup and the log after it.
func TestPrune_BesideAFollower(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for seed := range uint64(40) {
		synctest.Test(t, func(t *testing.T) { interleave(t, seed) })
	}
}

func interleave(t *testing.T, seed uint64) {
	r, ctx, m := rand.New(rand.NewPCG(seed, 0)), t.Context(), newMemory()
	var commands sync.WaitGroup
	for range 12 {
		start := time.Duration(r.Int64N(int64(3 * time.Minute)))
		p := process{memory: m, seed: r.Uint64(), slow: time.Second << r.IntN(4)}
		switch r.IntN(5) {
		case 0:
			p.failOneIn = 12
		case 1:
			p.killedAt = time.Now().Add(start + time.Duration(r.Int64N(int64(12*p.slow))))
		}
		keep := 1 + r.IntN(2)
		commands.Go(func() {
			<-time.After(start)
			if _, err := Prune(ctx, p, Policy{Keep: keep}, time.Now(), false, nil); err != nil && p.failOneIn == 0 && p.killedAt.IsZero() {
				t.Errorf("seed %d: a prune without faults failed: %v", seed, err)
			}
		})
	}
	follower, sound := process{memory: m, seed: seed, slow: time.Second}, process{memory: m}
	reached, current := map[string]uint64{}, ""
	for i := 1; i < 60; i++ {
		var err error
		if begins := i%20 == 1; begins || r.IntN(12) == 0 {
			if begins { // a recovery
				current = fmt.Sprintf("%08x", r.Uint32())
			}
			_, err = save(ctx, follower, current, i)
		}
		err = errors.Join(err, put(ctx, follower, current, i, i+1))
		reached[current] = uint64(i + 1)
		if i%5 == 0 {
			err = errors.Join(err, merge(ctx, follower, current, i-4, i))
		}
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		// The calls of sound take no time, so no other command runs between them.
		synctest.Wait()
		segments, err := List(ctx, sound)
		backups, listErr := backup.List(ctx, sound)
		if err := errors.Join(err, listErr); err != nil || len(backups) == 0 {
			t.Fatalf("seed %d: %d backups, %v", seed, len(backups), err)
		}
		for _, b := range backups {
			if p, _ := Continue(b, segments); p.Range.LastIndex != reached[b.History] {
				t.Fatalf("seed %d: the backup at %d leads to %d, want %d", seed, b.Index, p.Range.LastIndex, reached[b.History])
			}
		}
	}
	commands.Wait()
	<-time.After(48 * time.Hour)
	_, err := Prune(ctx, sound, Policy{Keep: 1}, time.Now(), false, nil)
	b, findErr := backup.Find(ctx, sound, "")
	if err := errors.Join(err, findErr); err != nil {
		t.Fatalf("seed %d: %v", seed, err)
	}
	for name := range m.data {
		if s, ok := parseName(name); (!ok || s.History != current || s.Last <= b.Index) && !strings.Contains(name, b.ID) {
			t.Errorf("seed %d: %s is left", seed, name)
		}
	}
}

// A prune that has found segments without a backup must not remove them after a copy has relied on them.
func TestCopyLog_WaitsForAPrune(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, from, to := t.Context(), process{memory: newMemory()}, process{memory: newMemory()}
		p := fill(t, from, 3)
		if err := put(ctx, to, history, 1, 2); err != nil {
			t.Fatal(err)
		}
		var prune sync.WaitGroup
		slow, saving := to, to
		slow.after = func(verb, name string) {
			if name == "objects/" { // It has read the descriptions.
				<-time.After(time.Minute)
			}
		}
		saving.after = func(verb, name string) {
			if verb == "put" && strings.HasPrefix(name, "objects/") {
				prune.Go(func() {
					if _, err := Prune(ctx, slow, Policy{}, time.Now(), false, nil); err != nil {
						t.Error(err)
					}
				})
				<-time.After(time.Second)
			}
		}
		_, err := backup.Copy(ctx, saving, from, p.Backup, nil)
		_, logErr := CopyLog(ctx, to, from, p, Target{Latest: true}, nil, nil)
		prune.Wait()
		if err := errors.Join(err, logErr, Check(ctx, to, p, Target{Latest: true}, nil)); err != nil {
			t.Error(err)
		}
	})
}

// merging returns the store, in which the segments in (after, last] are merged after the first call with a verb.
func merging(t *testing.T, p process, verb string, after, last int) process {
	once, plain := &sync.Once{}, p
	p.after = func(called, name string) {
		if called == verb && strings.HasPrefix(name, "log/") {
			once.Do(func() {
				if err := merge(t.Context(), plain, history, after, last); err != nil {
					t.Error(err)
				}
			})
		}
	}
	return p
}

func TestReaders_SurviveAMerge(t *testing.T) {
	t.Parallel()
	for name, read := range map[string]func(process, Plan) (uint64, error){
		"list": func(from process, p Plan) (uint64, error) {
			segments, err := List(t.Context(), merging(t, from, "list", 1, 8))
			p, _ = Continue(p.Backup, segments)
			return p.Range.LastIndex, err
		},
		"copy": func(from process, p Plan) (uint64, error) {
			to := process{memory: newMemory()}
			_, err := CopyLog(t.Context(), to, merging(t, from, "open", 1, 8), p, Target{Latest: true}, nil, nil)
			segments, listErr := List(t.Context(), to)
			p, _ = Continue(p.Backup, segments)
			return p.Range.LastIndex, errors.Join(err, listErr)
		},
		"verify": func(from process, p Plan) (uint64, error) {
			n, damage, err := Verify(t.Context(), merging(t, from, "open", 1, 8), []backup.Backup{p.Backup}, nil)
			if n != 3 || len(damage) > 0 {
				err = fmt.Errorf("%d segments, want 3; damage: %+v", n, damage)
			}
			return p.Range.LastIndex, err
		},
	} {
		from := process{memory: newMemory()}
		if last, err := read(from, fill(t, from, 10)); err != nil || last != 10 {
			t.Errorf("%s reached index %d, want 10: %v", name, last, err)
		}
	}
}

// An idle follower keeps replacing the empty segment at the end of the log.
func TestCopyLog_SurvivesTheReplacementOfAnEmptySegment(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	from := process{memory: newMemory()}
	fill(t, from, 3)
	putEmpty := func(tick int) Segment {
		s, r := segmentOf(history, 3, 3)
		s.Until = at(tick)
		if err := Put(ctx, from, s, r); err != nil {
			t.Fatal(err)
		}
		return s
	}

	listed := putEmpty(4)
	l, err := locateText(t, from, "store")
	if err != nil {
		t.Fatal(err)
	}
	putEmpty(5)
	delete(from.data, listed.Name())

	to := process{memory: newMemory()}
	copied, err := CopyLog(ctx, to, from, l.Plan, l.Target, nil, nil)
	if err != nil || !copied.Range.To.Equal(at(5)) {
		t.Errorf("the copy covers %s: %v", copied.Range, err)
	}
}

func TestPut_RefusesWhatIsNotTheSegment(t *testing.T) {
	t.Parallel()
	to := process{memory: newMemory()}
	s, _ := segmentOf(history, 1, 2)
	empty := s
	empty.Bytes = 0
	for content, s := range map[string]Segment{"1 3": s, "1": s, "1 22": s, "": empty} {
		if err := Put(t.Context(), to, s, strings.NewReader(content)); err == nil || len(to.data) > 0 {
			t.Errorf("%q was stored: %v", content, err)
		}
	}
}

func TestPrune_SparesWhatItCannotJudge(t *testing.T) {
	t.Parallel()
	dir := backup.Dir{Path: t.TempDir()}
	fill(t, dir, 3)
	_, err := save(t.Context(), dir, "ffffffff", 5)
	description := filepath.Join(dir.Path, "backups", strings.Repeat("0", 32)+".json")
	log := filepath.Join(dir.Path, "log", history)
	for _, file := range []string{description, filepath.Join(log, ".new-1"), filepath.Join(log, "notes.txt")} {
		err = errors.Join(err, os.WriteFile(file, []byte("{"), 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	prune := func(after time.Duration, want int, isCorrupt bool) {
		t.Helper()
		_, err := Prune(t.Context(), dir, Policy{Keep: 1}, time.Now().Add(after), false, nil)
		if _, reported := errors.AsType[*CorruptError](err); reported != isCorrupt || !reported && err != nil {
			t.Fatalf("the error is %v, want corruption: %t", err, isCorrupt)
		}
		left, err := os.ReadDir(log)
		if err != nil || len(left) != want {
			t.Fatalf("left: %v, want %d files; %v", left, want, err)
		}
	}
	prune(0, 4, true) // A description is damaged.
	if err := os.Remove(description); err != nil {
		t.Fatal(err)
	}
	prune(0, 2, false) // The temporary file may still be written.
	prune(25*time.Hour, 1, false)
}
