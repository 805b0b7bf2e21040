package follow

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/zeebo/blake3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

var errCall = errors.New("the call failed")

// world is a cluster and a store in memory. The file of a segment has a line for each entry.
type world struct {
	mu        sync.Mutex
	rand      *rand.Rand
	failOneIn int           // 0: no call fails
	slow      time.Duration // the longest call
	saveTakes time.Duration
	saveLags  int // how many entries are written before a full backup has its index
	logLimit  int // the most entries in a segment; 0: any number

	history   string
	logs      map[string][]entry // by history; entry N is at N-1
	term      uint64
	compacted uint64
	reset     uint64
	saves     int
	lines     []string // what the followers have logged

	files    map[string][]byte
	modified map[string]time.Time

	checked map[string]bool // the segments that ranges has read
}

type entry struct {
	text string
	at   time.Time
	term uint64
}

func newWorld(seed uint64) *world {
	w := &world{rand: rand.New(rand.NewPCG(seed, 0)), history: "00000000", logs: map[string][]entry{}, files: map[string][]byte{}, modified: map[string]time.Time{}, checked: map[string]bool{}}
	w.write(1)
	return w
}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) last() uint64 { return uint64(len(w.logs[w.history])) }

func (w *world) write(n int) {
	w.locked(func() {
		for range n {
			w.logs[w.history] = append(w.logs[w.history], entry{fmt.Sprintf("%s/%d/%d", w.history, w.term, w.last()+1), now(), w.term})
		}
	})
}

// recover begins another history, which has lost the last entries.
func (w *world) recover() {
	w.locked(func() {
		kept := w.logs[w.history][:w.last()-w.rand.Uint64N(min(w.last(), 20))]
		w.history = fmt.Sprintf("%08x", len(w.logs))
		w.logs[w.history] = append([]entry(nil), kept...)
		w.compacted, w.reset = min(w.compacted, w.last()), min(w.reset, w.last())
	})
	w.write(1)
}

func now() time.Time { return time.Now().Truncate(time.Millisecond).UTC() }

func fileOf(name string, data []byte) api.SnapshotFile {
	sum := blake3.Sum256(data)
	return api.SnapshotFile{Name: name, Bytes: int64(len(data)), Sum: hex.EncodeToString(sum[:])}
}

func textOf(entries []entry) []byte {
	text := []byte("entries\n")
	for _, e := range entries {
		text = append(append(text, e.text...), '\n')
	}
	return text
}

// process is the world as one follower sees it. Calls take time, fail before or after their effect, and have none after a kill.
type process struct {
	*world
	killed bool // guarded by mu
}

func (p *process) call(ctx context.Context, effect func() error) error {
	var takes time.Duration
	p.locked(func() { takes = time.Duration(p.rand.Int64N(int64(p.slow) + 1)) })
	select {
	case <-ctx.Done():
	case <-time.After(takes):
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	fails := p.failOneIn > 0 && p.rand.IntN(p.failOneIn) == 0
	if p.killed || ctx.Err() != nil || fails && p.rand.IntN(2) == 0 {
		return errCall
	}
	if err := effect(); !fails {
		return err
	}
	return errCall
}

func (p *process) snapshot(after, last uint64) (api.Snapshot, []byte) {
	text := textOf(p.logs[p.history][after:last])
	f := fileOf("file", text)
	return api.Snapshot{
		ID: fileOf("", append(text, p.history...)).Sum[:32], ClusterID: "c", History: p.history, Index: last, Bytes: f.Bytes, Files: []api.SnapshotFile{f},
		Stamp: p.logs[p.history][last-1].at, Until: now(), ShardsBegan: p.reset, Term: p.logs[p.history][last-1].term,
	}, text
}

func (p *process) End(ctx context.Context) (s api.Snapshot, err error) {
	err = p.call(ctx, func() error {
		s, _ = p.snapshot(p.last(), p.last())
		return nil
	})
	return s, err
}

func (p *process) Log(ctx context.Context, after uint64, maxBytes int64) (s api.Snapshot, file []byte, err error) {
	err = p.call(ctx, func() error {
		if after < p.compacted || after > p.last() {
			return ErrGap
		}
		s, file = p.snapshot(after, p.last())
		limit := p.logLimit
		if maxBytes == 1 {
			limit = 1
		}
		if last := after + uint64(limit); limit > 0 && last < p.last() {
			s, file = p.snapshot(after, last)
			s.Until = s.Stamp
		}
		return nil
	})
	return s, file, err
}

func (p *process) Erasures(ctx context.Context, _ ident.Stamp) (found api.Erasures, err error) {
	err = p.call(ctx, func() error {
		found = api.Erasures{History: p.history, Index: p.last(), Until: time.Now(), Users: entity.Erasures{}.Encode()}
		return nil
	})
	return found, err
}

type source []byte

func (s source) Open(context.Context, api.SnapshotFile) (io.ReadCloser, error) {
	return io.NopCloser(bytes.NewReader(s)), nil
}

func (p *process) Save(ctx context.Context) (backup.Backup, error) {
	var s api.Snapshot
	var file []byte
	var takes time.Duration
	p.write(p.saveLags)
	if err := p.call(ctx, func() error {
		s, file = p.snapshot(0, p.last())
		p.saves, takes = p.saves+1, p.saveTakes
		return nil
	}); err != nil {
		return backup.Backup{}, err
	}
	select {
	case <-ctx.Done():
	case <-time.After(takes):
	}
	return backup.Save(ctx, p, s, source(file), time.Now(), nil)
}

func (p *process) Put(ctx context.Context, name string, r io.Reader, _ int64) error {
	data, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	return p.call(ctx, func() error {
		p.files[name], p.modified[name] = data, time.Now()
		return nil
	})
}

func (p *process) Sync(ctx context.Context, _ []string) error {
	return p.call(ctx, func() error { return nil })
}

func (p *process) Open(ctx context.Context, name string) (r io.ReadCloser, err error) {
	err = p.call(ctx, func() error {
		data, ok := p.files[name]
		r = io.NopCloser(bytes.NewReader(data))
		if !ok {
			return fs.ErrNotExist
		}
		return nil
	})
	return r, err
}

func (p *process) List(ctx context.Context, prefix string) (all []backup.Entry, err error) {
	err = p.call(ctx, func() error {
		for name, data := range p.files {
			if strings.HasPrefix(name, prefix) {
				all = append(all, backup.Entry{Name: name, Bytes: int64(len(data)), Modified: p.modified[name]})
			}
		}
		return nil
	})
	return all, err
}

func (p *process) Remove(ctx context.Context, name string) error {
	return p.call(ctx, func() error {
		delete(p.files, name)
		return nil
	})
}

// follow starts a follower, and returns what stops or kills it.
func (w *world) follow(fullEvery time.Duration) (stop func(kill bool) error) {
	p := &process{world: w}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	log := func(line string) { w.locked(func() { w.lines = append(w.lines, line) }) }
	go func() {
		ended <- Run(ctx, Options{Cluster: p, Store: p, FullEvery: fullEvery, Log: log, Accept: func(string, []backup.Backup) error { return nil }})
	}()
	return func(kill bool) error {
		w.locked(func() { p.killed = kill })
		cancel()
		return <-ended
	}
}
