// Package journal keeps the recent events of one member: a bounded ring in memory, in which each event has an id from
// which a reader can resume.
//
// Guarantees: within one boot of the data directory, ids rise by one. No id is used twice, because the boot is a part
// of it. A reader that asks for events after an id that the ring no longer has gets an error with the first id that
// it has, never a list with a gap. Every event is also a line of the log, so that what happens is reported once. Add calls
// no other code than the logger, so it may be called with any lock held.
//
// Events are for people and dashboards. The decisions of a cluster are in its log; events of a fleet are in package
// eventhub.
//
// Callers: member adds events, daemon closes the journal, status reads it for GET /cluster/events. The kinds are in
// kinds.go and EVENTS.md.
package journal

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// Capacity is how many events a Journal keeps: a day of a restless cluster, some 2 MiB.
	Capacity = 4096
	// MaxFollowers is how many may follow at once.
	MaxFollowers = 32

	// page is how many events a Follower gets at a time.
	page = 256
)

// ID names one event of a member. Events that a member saw later have greater ids, across restarts
// too. The zero ID is before every event.
type ID struct {
	Boot uint64 // of the member's data directory, from 1
	Seq  uint64 // within the boot, from 1; 0: before its first event
}

// Less orders ids by time.
func (id ID) Less(o ID) bool {
	if id.Boot != o.Boot {
		return id.Boot < o.Boot
	}
	return id.Seq < o.Seq
}

// String returns "boot-seq".
func (id ID) String() string {
	return strconv.FormatUint(id.Boot, 10) + "-" + strconv.FormatUint(id.Seq, 10)
}

// ParseID reads what String prints.
func ParseID(s string) (ID, error) {
	boot, seq, _ := strings.Cut(s, "-")
	var id ID
	var err error
	if id.Boot, err = strconv.ParseUint(boot, 10, 64); err == nil {
		id.Seq, err = strconv.ParseUint(seq, 10, 64)
	}
	if err != nil || id.String() != s {
		return ID{}, fmt.Errorf("event id %q: expected BOOT-NUMBER, like 3-17", s)
	}
	return id, nil
}

// Event is one thing that happened.
type Event struct {
	ID   ID
	At   time.Time
	Fact Fact
	// KeyName is the name of the API key whose request caused it; empty: none did.
	KeyName string
}

// CompactedError: some events after After are gone. Reading after Floor returns all that are left.
type CompactedError struct{ After, Floor ID }

func (e *CompactedError) Error() string {
	if e.After.Boot < e.Floor.Boot {
		return fmt.Sprintf("event %s is from boot %d; only events since boot %d are stored", e.After, e.After.Boot, e.Floor.Boot)
	}
	return fmt.Sprintf("events after %s up to %s are no longer stored", e.After, e.Floor)
}

// Problem implements api.ClientError.
func (e *CompactedError) Problem() *api.Problem {
	p := api.NewProblem(api.CodeCompacted, e.Error())
	p.Floor = e.Floor.String()
	return p
}

// ErrClosed ends a Follower after the last event.
var ErrClosed = errors.New("the journal is closed")

// Options configures New. The zero value is usable.
type Options struct {
	Boot    uint64           // of the data directory
	Now     func() time.Time // nil: time.Now
	Logger  *slog.Logger     // gets a line for each event; nil: silent
	Metrics prometheus.Registerer
}

// Journal is the ring. Its methods are safe for concurrent use.
type Journal struct {
	boot    uint64
	now     func() time.Time
	log     *slog.Logger
	metrics *metrics

	mu struct {
		sync.Mutex
		// ring holds event seq at ring[(seq-1)%Capacity].
		ring []Event
		// last is the number of the newest event; 0: none.
		last      uint64
		followers int
		closed    bool
		// more is closed and replaced when an event comes, and closed permanently by Close.
		more chan struct{}
	}
}

// New makes an empty journal.
func New(opts Options) *Journal {
	if opts.Now == nil {
		opts.Now = time.Now
	}
	if opts.Logger == nil {
		opts.Logger = slog.New(slog.DiscardHandler)
	}
	j := &Journal{boot: opts.Boot, now: opts.Now, log: opts.Logger, metrics: newMetrics(opts.Metrics)}
	j.mu.more = make(chan struct{})
	return j
}

// Add records f as happening now. After Close it records nothing.
func (j *Journal) Add(f Fact) { j.AddFor("", f) }

// AddFor is Add for what the request of an API key has caused. An empty name is that of no key.
func (j *Journal) AddFor(keyName string, f Fact) {
	j.mu.Lock()
	closed := j.mu.closed
	if !closed {
		j.add(keyName, f)
	}
	j.mu.Unlock()
	if !closed {
		j.write(f)
	}
}

// write writes f to the log.
func (j *Journal) write(f Fact) {
	level := map[Level]slog.Level{LevelWarn: slog.LevelWarn, LevelError: slog.LevelError}[LevelOf(f.Kind())]
	j.log.LogAttrs(context.Background(), level, "event", slog.String("kind", string(f.Kind())), slog.String("text", f.Text()))
}

func (j *Journal) add(keyName string, f Fact) {
	j.mu.last++
	e := Event{ID: ID{j.boot, j.mu.last}, At: j.now(), Fact: f, KeyName: keyName}
	if len(j.mu.ring) < Capacity {
		j.mu.ring = append(j.mu.ring, e)
	} else {
		j.mu.ring[(j.mu.last-1)%Capacity] = e
	}
	j.metrics.events.WithLabelValues(string(f.Kind())).Inc()
	close(j.mu.more)
	j.mu.more = make(chan struct{})
}

// Close records f as the last event and lets every follower end once it has read that. It is
// idempotent.
func (j *Journal) Close(f Fact) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.mu.closed {
		return
	}
	j.add("", f)
	j.mu.closed = true
	close(j.mu.more)
	j.write(f)
}

// floor is the least id after which everything is here.
func (j *Journal) floor() ID { return ID{j.boot, j.mu.last - uint64(len(j.mu.ring))} }

// Newest returns the id after which the newest n events, or all that there are, follow.
func (j *Journal) Newest(n int) ID {
	j.mu.Lock()
	defer j.mu.Unlock()
	return ID{j.boot, j.mu.last - uint64(min(n, len(j.mu.ring)))}
}

// After returns the first events after id, at most limit, oldest first; none is no error. Errors:
// *CompactedError, an *api.Problem for an id that is yet to come.
func (j *Journal) After(id ID, limit int) ([]Event, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.after(id, limit)
}

func (j *Journal) after(id ID, limit int) ([]Event, error) {
	last := ID{j.boot, j.mu.last}
	switch floor := j.floor(); {
	case id.Less(floor):
		return nil, &CompactedError{After: id, Floor: floor}
	case last.Less(id):
		return nil, api.BadField("after", "this member has no event %s; its newest is %s", id, last)
	}
	n := min(j.mu.last-id.Seq, uint64(limit))
	events := make([]Event, 0, n)
	for seq := id.Seq + 1; seq <= id.Seq+n; seq++ {
		events = append(events, j.mu.ring[(seq-1)%Capacity])
	}
	return events, nil
}

// Follower reads one event after the other as they come. It belongs to one goroutine.
type Follower struct {
	journal *Journal
	at      ID
}

// Follow begins after id. The caller closes the follower. Errors: those of After, and api.CodeOverloaded.
func (j *Journal) Follow(id ID) (*Follower, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if _, err := j.after(id, 0); err != nil {
		return nil, err
	}
	if j.mu.followers == MaxFollowers {
		return nil, api.NewProblem(api.CodeOverloaded, fmt.Sprintf("%d clients are already following the events, which is the limit", MaxFollowers)).
			Exceeds(MaxFollowers, MaxFollowers, "followers")
	}
	j.mu.followers++
	j.metrics.followers.Inc()
	return &Follower{journal: j, at: id}, nil
}

// Close makes room for another follower.
func (f *Follower) Close() {
	f.journal.mu.Lock()
	defer f.journal.mu.Unlock()
	f.journal.mu.followers--
	f.journal.metrics.followers.Dec()
}

// At is the id of the last event that Next returned, or where the follower begins.
func (f *Follower) At() ID { return f.at }

// Next returns the events that follow, at least one, as soon as there are any. Errors: the cause of ctx; ErrClosed; a
// *CompactedError if the reader was too slow, after which the next call continues at its floor.
func (f *Follower) Next(ctx context.Context) ([]Event, error) {
	for {
		f.journal.mu.Lock()
		events, err := f.journal.after(f.at, page)
		more, closed := f.journal.mu.more, f.journal.mu.closed
		f.journal.mu.Unlock()
		if compacted, ok := errors.AsType[*CompactedError](err); ok {
			f.at = compacted.Floor
		}
		switch {
		case err != nil:
			return nil, err
		case len(events) > 0:
			f.at = events[len(events)-1].ID
			return events, nil
		case closed:
			return nil, ErrClosed
		}
		select {
		case <-more:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}
