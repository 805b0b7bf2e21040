package eventhub

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

const (
	// freshFor is how old the newest generation may be for a client that begins. generationIdle is how long a generation
	// lives that no client reads, and generations how many there are at most.
	freshFor       = 10 * time.Second
	generationIdle = time.Minute
	generations    = 3

	// resolvedEvery is how long a stream is silent at most, and gatherFor how long it waits for more changes.
	resolvedEvery = time.Second
	gatherFor     = 100 * time.Millisecond
)

// Options configures New. Required: State, Wait, Write, Activate, Term.
type Options struct {
	// State returns the state of the hub on this member.
	State func() (State, error)
	// Wait returns when this member has applied a log index.
	Wait func(ctx context.Context, index uint64) error
	// Write puts a write of a command.Builder into the log, and returns what the state refused. It fails if this member is
	// not the leader.
	Write func(ctx context.Context, write []byte) ([]command.Refusal, error)
	// Activate makes sure that every member understands events.
	Activate func(ctx context.Context) error
	// Term returns the term in which this member leads; 0: it does not lead.
	Term func() uint64

	// Contact returns what this member knows of the leader. It must not block. nil: the member is always current.
	Contact func() Contact

	Retain Retain
	Self   Self
	// Source: the hub copies its clusters from a source, which assigns the ids. It accepts no other events, and serves nothing
	// until it has read all clusters once.
	Source bool
	// SourceError returns why this member cannot read the source, or nothing. It may be nil.
	SourceError func() string
	// Publish are other hubs, which receive every event, over HTTP.
	Publish []Target
	HTTP    *http.Client // required with Publish

	Now     func() time.Time // nil: time.Now
	Logger  *slog.Logger     // nil: silent
	Metrics prometheus.Registerer
}

// writeBytes is the size at which a write is full.
const writeBytes = 512 << 10

// Append puts records into the log, in several writes if they are large, and returns what the state refused.
func (o *Options) Append(ctx context.Context, records []command.Record) (refused []command.Refusal, err error) {
	var b command.Builder
	first := 0
	for i, r := range records {
		b.Add(r)
		if i < len(records)-1 && len(b.Bytes()) < writeBytes {
			continue
		}
		some, err := o.Write(ctx, b.Bytes())
		if err != nil {
			return refused, err
		}
		for _, x := range some {
			x.Record += first
			refused = append(refused, x)
		}
		first, b = i+1, command.Builder{}
	}
	return refused, nil
}

// Retain limits the history of the hub.
type Retain struct {
	Age   time.Duration // 0: 7 days
	Bytes uint64        // 0: 4 GiB
}

// Hub is the event hub on one member. It is safe for concurrent use.
type Hub struct {
	opts    Options
	metrics *metrics
	watch   watch
	age     age
	counts  [entity.HealthCritical + 1]atomic.Int64 // of the clusters, by health

	mu struct {
		sync.Mutex
		window      window
		generations []*generation // the newest last
		rebuilt     []*generation // those of other members, the one that was read last at the end
	}
}

// New makes a hub. Run must run on every member.
func New(o Options) *Hub {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	o.Retain.Age, o.Retain.Bytes = cmp.Or(o.Retain.Age, 7*24*time.Hour), cmp.Or(o.Retain.Bytes, 4<<30)
	h := &Hub{opts: o}
	h.metrics = newMetrics(o.Metrics, h)
	return h
}

// generation is an immutable state of the hub.
type generation struct {
	position
	rows []*row // of existing clusters, by name
	made time.Time
	read time.Time
}

func (g *generation) snapshot() string { return strconv.FormatUint(g.hub.Revision, 10) }

// refresh brings the window to the state of this member, and returns the log index of that. REQUIRES: mu held.
func (h *Hub) refresh() (applied uint64, err error) {
	s, err := h.opts.State()
	if err != nil {
		return 0, err
	}
	defer s.Close()
	return s.Applied(), h.follow(s)
}

// follow brings the window to the state s. REQUIRES: mu held.
func (h *Hub) follow(s State) error {
	err := h.mu.window.follow(s)
	if w := &h.mu.window; err == nil && h.opts.Source && w.hub.Settled == 0 {
		err = h.loading(w.hub.Clusters)
	}
	ended := func(g *generation) bool { return g.epoch != h.mu.window.epoch }
	h.mu.generations, h.mu.rebuilt = slices.DeleteFunc(h.mu.generations, ended), slices.DeleteFunc(h.mu.rebuilt, ended)
	return err
}

// snapshot returns the present state of the window as a generation. REQUIRES: mu held.
func (h *Hub) snapshot() *generation {
	w := &h.mu.window
	g := &generation{position: w.position, rows: make([]*row, 0, len(w.rows)), made: h.opts.Now()}
	for _, r := range w.rows {
		if !r.removed {
			g.rows = append(g.rows, r)
		}
	}
	return g
}

// newest returns the generation for a client that begins. REQUIRES: mu held.
func (h *Hub) newest() (*generation, error) {
	now := h.opts.Now()
	h.expire(now)
	all := h.mu.generations
	if n := len(all); n > 0 && now.Sub(all[n-1].made) < freshFor {
		return all[n-1], nil
	}
	if _, err := h.refresh(); err != nil {
		return nil, err
	}
	all = h.mu.generations
	if n := len(all); n > 0 && (n == generations || all[n-1].hub == h.mu.window.hub) {
		if all[n-1].hub == h.mu.window.hub {
			all[n-1].made = now
		}
		return all[n-1], nil
	}
	g := h.snapshot()
	h.mu.generations = append(all, g)
	h.metrics.entries.Set(float64(len(g.rows)))
	return g, nil
}

// expire forgets the generations that no client reads. REQUIRES: mu held.
func (h *Hub) expire(now time.Time) {
	idle := func(g *generation) bool { return now.Sub(g.read) >= generationIdle }
	h.mu.generations, h.mu.rebuilt = slices.DeleteFunc(h.mu.generations, idle), slices.DeleteFunc(h.mu.rebuilt, idle)
}

// BehindError refuses a position that this member has not reached.
type BehindError struct {
	Want, Have uint64
	applied    uint64 // log index of Have
}

func (e *BehindError) Error() string {
	return fmt.Sprintf("this member has applied the events up to revision %d, and the cursor needs revision %d; ask another member", e.Have, e.Want)
}

// Problem implements api.ClientError.
func (e *BehindError) Problem() *api.Problem { return api.NewProblem(api.CodeIndexTimeout, e.Error()) }

// loading says that the hub has not read all clusters from MySQL yet. Only the leader knows why the last attempt failed.
func (h *Hub) loading(clusters uint64) error {
	detail := fmt.Sprintf("the event hub is reading all clusters from MySQL for the first time, and has %d of them so far", clusters)
	if h.opts.SourceError != nil {
		if reason := h.opts.SourceError(); reason != "" {
			detail = "the event hub cannot read its clusters from MySQL: " + reason
		}
	}
	return api.NewError(api.CodeNotReady, detail)
}

var errReadOnly = api.NewError(api.CodeHubReadOnly, "this event hub copies its clusters from MySQL: publish and remove them there")

// PageQuery asks for a page of a generation. If Epoch, Snapshot and Cursor are empty, it is the first of a new one.
type PageQuery struct {
	Epoch, Snapshot string
	Cursor          string
	Limit           int
}

// Page returns a page of a generation, which any member may have begun. Errors: api.CodeRestart, *BehindError, those of Options.State.
func (h *Hub) Page(q PageQuery) (Page, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	var g *generation
	if q.Epoch == "" && q.Snapshot == "" && q.Cursor == "" {
		var err error
		if g, err = h.newest(); err != nil {
			return Page{}, err
		}
	} else {
		for _, x := range h.mu.generations {
			if x.epoch.String() == q.Epoch && x.snapshot() == q.Snapshot {
				g = x
			}
		}
	}
	if g == nil {
		var err error
		if g, err = h.foreign(q.Epoch, q.Snapshot); err != nil {
			return Page{}, err
		}
	}
	g.read = h.opts.Now()
	i, _ := slices.BinarySearchFunc(g.rows, q.Cursor+"\x00", func(r *row, c string) int { return strings.Compare(r.cluster, c) })
	end := min(len(g.rows), i+q.Limit)
	p := pageOf(g.position, g.rows[i:end])
	p.stale = h.Stale()
	if p.complete = end == len(g.rows); !p.complete {
		p.next = g.rows[end-1].cluster
	}
	return p, nil
}

// restart refuses a position of an epoch. REQUIRES: mu held.
func (h *Hub) restart(epoch string) error {
	if _, err := h.refresh(); err != nil {
		return err
	}
	w := &h.mu.window
	cause := "epoch"
	if w.epoch.String() == epoch {
		cause = "snapshot"
	}
	h.metrics.restarts.WithLabelValues(cause).Inc()
	p := api.NewProblem(api.CodeRestart, fmt.Sprintf("the %s of the request is no longer valid: load all events again, with GET /api/v2/events", cause))
	p.Epoch, p.Snapshot = w.epoch.String(), strconv.FormatUint(w.hub.Revision, 10)
	return p
}

// All returns all clusters in their present state.
func (h *Hub) All() (Page, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if _, err := h.refresh(); err != nil {
		return Page{}, err
	}
	g := h.snapshot()
	slices.SortFunc(g.rows, func(a, b *row) int { return cmp.Compare(a.id, b.id) })
	p := pageOf(g.position, g.rows)
	p.complete, p.stale = true, h.Stale()
	return p, nil
}

// Changes returns the clusters that have changed after a cursor, each once with its present row. Errors: api.CodeRestart,
// *BehindError, *api.Problem for a cursor that is none.
func (h *Hub) Changes(after string, limit int) (Page, error) {
	p, _, err := h.changes(after, limit)
	return p, err
}

func (h *Hub) changes(after string, limit int) (p Page, applied uint64, err error) {
	c, ok := parseCursor(after)
	if !ok {
		return p, 0, api.BadField("after", "%q is not a cursor: expected the next_cursor of the last page of GET /api/v2/events", api.Shortened(after))
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if applied, err = h.refresh(); err != nil {
		return p, applied, err
	}
	w := &h.mu.window
	switch {
	case c.ahead(w.position):
		return p, applied, &BehindError{Want: c.head, Have: w.hub.Revision}
	case c.epoch != w.epoch,
		c.after < w.hub.Floor: // it may have missed a removal
		return p, applied, h.restart(c.epoch.String())
	}
	rows, more := w.after(c.after, limit)
	p = pageOf(w.position, rows)
	p.stale = h.Stale()
	if p.complete = !more; more {
		p.next = cursor{w.epoch, rows[len(rows)-1].revision, w.hub.Revision}.String()
	}
	return p, applied, nil
}

// Stream returns the changes after a cursor as they come. It belongs to one goroutine.
type Stream struct {
	hub   *Hub
	after string
	limit int
	sent  time.Time // when Next returned last
	ended error     // why there are no more pages
}

// Follow begins a stream after a cursor. Pages have up to limit rows.
func (h *Hub) Follow(after string, limit int) *Stream {
	return &Stream{hub: h, after: after, limit: limit}
}

// Next returns the next page: as soon as there are changes, and at least once a second. On a member that is cut off, the
// page that says so is the last one, so that the client goes to another. Errors: those of Changes and Page.CutOff, the cause
// of ctx.
func (s *Stream) Next(ctx context.Context) (Page, error) {
	if s.ended != nil {
		return Page{}, s.ended
	}
	for {
		began := time.Now()
		p, applied, err := s.hub.changes(s.after, s.limit)
		if err != nil {
			return p, err
		}
		if len(p.rows) > 0 || time.Since(s.sent) >= resolvedEvery {
			s.sent, s.after, s.ended = time.Now(), p.next, p.CutOff()
			return p, nil
		}
		due, cancel := context.WithDeadline(ctx, s.sent.Add(resolvedEvery))
		err = s.hub.opts.Wait(due, applied+1)
		if err == nil {
			gathered, cancel := context.WithDeadline(due, began.Add(gatherFor))
			<-gathered.Done()
			cancel()
		}
		if err != nil && due.Err() == nil {
			cancel()
			return p, err
		}
		cancel()
		if ctx.Err() != nil {
			return p, context.Cause(ctx)
		}
	}
}
