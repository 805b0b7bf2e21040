package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/testenv"
)

// memory is the contents of a store.
type memory struct {
	mu    sync.Mutex
	files map[string]memoryFile
	// saved has the descriptions of the backups that were reported as saved and have not been removed since.
	saved map[string]Backup
}

type memoryFile struct {
	data     []byte
	modified time.Time
}

// process is a store as one command sees it. Its calls take time, fail before or after their effect, and have no effect
// once it is killed. The zero values of the faults mean none.
type process struct {
	*memory
	seed      uint64
	slow      time.Duration // the longest call
	failOneIn int
	killedAt  time.Time
	// pausedAt is when it stops for an hour, which is longer than a lock lasts. A removal that has begun is not paused:
	// no store can refuse it.
	pausedAt time.Time
}

var errCall = errors.New("the call failed")

func (p process) call(verb, name string, effect func()) error {
	// The fate of a call depends neither on the order of goroutines nor on the random names of locks.
	if strings.Contains(name, "locks/") {
		name = "locks/"
	} else if strings.Contains(name, "backups/") && !descriptionPattern.MatchString(strings.TrimPrefix(name, "encrypted/")) {
		name = "backups/" // nor on the keys of an encrypted store
	}
	h := fnv.New64a()
	_, _ = fmt.Fprint(h, verb, name, time.Now().UnixNano())
	r := rand.New(rand.NewPCG(p.seed, h.Sum64()))
	if p.slow > 0 {
		<-time.After(time.Duration(r.Int64N(int64(p.slow))))
	}
	pause := func() {
		if !p.pausedAt.IsZero() && time.Now().After(p.pausedAt) {
			<-time.After(time.Until(p.pausedAt.Add(time.Hour)))
		}
	}
	if verb != "remove" {
		pause()
	}
	defer pause()
	fails := p.failOneIn > 0 && r.IntN(p.failOneIn) == 0
	if !p.killedAt.IsZero() && time.Now().After(p.killedAt) || fails && r.IntN(2) == 0 {
		return errCall
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if effect(); fails {
		return errCall
	}
	return nil
}

func (p process) Put(_ context.Context, name string, r io.Reader, _ int64) error {
	data, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	return p.call("put", name, func() { p.files[name] = memoryFile{data, time.Now()} })
}

func (p process) Sync(context.Context, []string) error { return p.call("sync", "", func() {}) }

func (p process) Open(_ context.Context, name string) (io.ReadCloser, error) {
	var f memoryFile
	var ok bool
	if err := p.call("open", name, func() { f, ok = p.files[name] }); err != nil {
		return nil, err
	}
	if !ok {
		return nil, fs.ErrNotExist
	}
	return io.NopCloser(bytes.NewReader(f.data)), nil
}

func (p process) List(_ context.Context, prefix string) (all []Entry, err error) {
	err = p.call("list", prefix, func() {
		for _, name := range slices.Sorted(maps.Keys(p.files)) {
			if f := p.files[name]; strings.HasPrefix(name, prefix) {
				all = append(all, Entry{name, int64(len(f.data)), f.modified})
			}
		}
	})
	return all, err
}

func (p process) Remove(_ context.Context, name string) error {
	return p.call("remove", name, func() {
		delete(p.files, name)
		delete(p.saved, name)
	})
}

func newMemory() *memory { return &memory{files: map[string]memoryFile{}, saved: map[string]Backup{}} }

// Whatever runs at the same time, fails or is killed: a backup that was reported as saved can be read until it is pruned,
// and a later prune leaves nothing but the backups.
func TestStore_CommandsDoNotHarmEachOther(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	checked := 0
	for seed := range uint64(40) {
		synctest.Test(t, func(t *testing.T) { checked += Interleave(t, seed, "", func(s Store) Store { return s }) })
	}
	if checked < 100 {
		t.Errorf("only %d backups were checked", checked)
	}
}

// Interleave runs commands on one store for some days, and returns how many backups it has checked. Each command reaches the
// store through open, which keeps its files below prefix.
func Interleave(t *testing.T, seed uint64, prefix string, open func(Store) Store) (checked int) {
	r, ctx, m := rand.New(rand.NewPCG(seed, 0)), t.Context(), newMemory()
	sound := open(process{memory: m})
	f := files{"a": "1", "b": "2", "c": "3", "d": "4", "e": "5", "f": "6"}
	var id byte
	for range 4 {
		var commands sync.WaitGroup
		for range 4 {
			id++
			start := time.Duration(r.Int64N(int64(time.Minute)))
			p := process{memory: m, seed: r.Uint64(), slow: time.Second << r.IntN(5)}
			switch at := time.Now().Add(start + time.Duration(r.Int64N(int64(6*p.slow)))); r.IntN(7) {
			case 0:
				p.failOneIn = 8
			case 1:
				p.killedAt = at
			case 2:
				p.pausedAt = at
			}
			names := slices.Sorted(maps.Keys(f))
			r.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
			s, kind, keep := snapshotOf(id, f, names[:2]...), r.IntN(5), 1+r.IntN(2)
			commands.Go(func() {
				<-time.After(start)
				var b Backup
				var err error
				switch kind {
				case 0, 1:
					_, err = (&Pruner{Store: open(p), Keep: keep}).Prune(ctx, time.Now())
				case 2:
					from := open(process{memory: newMemory()})
					b, err = Save(ctx, from, s, f, time.Now(), quiet)
					if err == nil {
						b, err = Copy(ctx, open(p), from, b, quiet)
					}
				default:
					b, err = Save(ctx, open(p), s, f, time.Now(), quiet)
				}
				if err != nil && p.failOneIn == 0 && p.killedAt.IsZero() && p.pausedAt.IsZero() {
					t.Errorf("seed %d: a command without faults failed: %v", seed, err)
				}
				m.mu.Lock()
				defer m.mu.Unlock()
				if name := prefix + "backups/" + b.ID + ".json"; err == nil && m.files[name].data != nil {
					m.saved[name] = b
				}
			})
		}
		commands.Wait()
		for _, b := range m.saved {
			checked++
			if damaged, err := Verify(ctx, sound, []Backup{b}, quiet); err != nil || len(damaged) > 0 {
				t.Fatalf("seed %d: %+v, %v", seed, damaged, err)
			}
		}
		<-time.After(2 * spareNew)
	}
	_, err := (&Pruner{Store: sound, Keep: 1}).Prune(ctx, time.Now())
	all, listErr := List(ctx, sound)
	if err := errors.Join(err, listErr); err != nil {
		t.Fatalf("seed %d: %v", seed, err)
	}
	if len(all) == 0 && len(m.saved)+checked > 0 {
		t.Errorf("seed %d: all backups were pruned", seed)
	}
	for _, b := range all {
		delete(m.files, prefix+"backups/"+b.ID+".json")
		for _, f := range b.Files {
			delete(m.files, prefix+ObjectName(f.Sum))
		}
	}
	maps.DeleteFunc(m.files, func(name string, _ memoryFile) bool {
		return strings.HasPrefix(name, EncryptedMarker) || strings.HasPrefix(name, prefix+"backups/recipients-")
	})
	if len(m.files) > 0 {
		t.Errorf("seed %d: left: %v", seed, slices.Sorted(maps.Keys(m.files)))
	}
	return checked
}
