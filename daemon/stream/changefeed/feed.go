package changefeed

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/stream/change"
	"github.com/tidaldb/tidal/daemon/stream/changefeed/round"
	"github.com/tidaldb/tidal/daemon/stream/changefeed/scan"
)

const (
	// scanBytes is about how much of the log one Read decodes.
	scanBytes = 1 << 20
	// resolvedEvery is how long Next waits at most, and gatherFor how long it waits for more changes in throughput mode,
	// unless Source.AdvanceInterval is set.
	resolvedEvery = time.Second
	gatherFor     = 100 * time.Millisecond
	// aheadWait is how long Open waits for a position that is ahead of this member.
	aheadWait = 5 * time.Second
)

// Replica is an open replica. *replica.Replica implements it.
type Replica interface {
	View() *state.View
	// Entries returns the log entries in [lo, hi), at least one, up to maxBytes; raft.ErrCompacted if lo is below
	// FirstIndex.
	Entries(lo, hi, maxBytes uint64) ([]*pb.Entry, error)
	FirstIndex() uint64
	// WaitApplied returns when the state reflects index.
	WaitApplied(ctx context.Context, index uint64) error
}

// Source is where the feeds of a member read. It must not be copied.
type Source struct {
	Replica func() (Replica, error) // as long as it is open
	Cluster func() ident.ClusterID
	// Rounds has what all members know about the feeds; nil: List and Show give the view of this member.
	Rounds *round.Monitor
	// KeepFrom returns the first log entry that would stay if only a percentage of the log for feeds were kept. May be nil.
	KeepFrom func(percent int64) uint64

	// Scans gives readers their turns. With nil, every reader scans at once, so what it returns does not depend on a clock.
	Scans *scan.Scheduler
	// AdvanceInterval is how long a stream in throughput mode gathers changes, at most a second; zero: 100 ms.
	AdvanceInterval time.Duration
	Logger          *slog.Logger // nil: nothing is logged

	Snapshots Snapshots
	// Writing is held from the computing of a write about feeds until it is applied: shared for one feed, exclusively for AdvanceIdle.
	Writing Lock

	streams    streams
	recent     recent // for readers at the end of the log
	past       recent // for those that catch up, so that the others never wait for its lock
	failures   failures
	backlogs   backlogs
	subscribed atomic.Int64 // subscriptions of all gateways

	Cache
}

// Query selects what a Reader returns.
type Query struct {
	Feed string // name of the feed; empty: api.DefaultFeed
	// After is a position, or api.AfterSnapshot: the data first, and then the changes. Empty: begin at the checkpoint of the feed or, if it has none, up to Limit log entries before
	// the end.
	After string
	// Limit is how many changes Next returns in total, unless Follow is set. Required.
	Limit         int
	Follow        bool   // continue with what comes
	Mode          string // of Follow: api.ModeThroughput or api.ModeLowLatency; empty: that of the feed
	Bare          bool   // without the data: what changed, but not to what
	change.Filter        // of the changes of the feed

	// Confined hides every trace of collections other than those in Filter.Collections, which must not be empty.
	Confined bool
	// Scope, if set, replaces Filter.Collections and Confined in every Read. It receives the feed's collections, and
	// returns those that the client may see now, or nil for all. An error ends the reader before it skips a change.
	Scope func(ofFeed []string) ([]string, error)
}

// Reader reads one feed. It belongs to one goroutine, which closes it.
type Reader struct {
	source *Source
	Query

	at       change.Position // everything up to here was returned
	until    change.Position // Read does not go beyond; zero: the end of the log
	resolved change.Position // the last one that Resolved returned
	events   uint64          // returned since then
	needs    span            // of the log, after a snapshot
	outline  outline         // of the snapshot that is being read

	mode string          // in force
	held change.Position // a schema change, after which nothing is returned before the checkpoint has passed it
	// stopped reports that Read returned nothing because of the state of the feed, as of the entry seen.
	stopped bool
	seen    uint64
	left    int       // of Limit
	sent    time.Time // when Next returned last
	read    time.Time // when it read last
	turns   turns

	ignoresResets bool // The caller checks for shard resets.

	returned time.Time // when lines were returned that are not sent yet; zero: there are none. Guarded by source.streams
}

// InSnapshot reports whether the reader returns rows of a snapshot next.
func (r *Reader) InSnapshot() bool { return r.at.Row != "" }

// Close ends the reader.
func (r *Reader) Close() {
	if r.source.streams.remove(r); !r.source.streams.any() {
		r.source.recent.clear()
		r.source.past.clear()
	}
}

// Open returns a Reader that continues after the position of q. It waits some seconds for a position that is ahead of
// this member. Errors: *PositionError, *HistoryError, *ResetError, *CompactedError, *AheadError, those of the replica.
func (s *Source) Open(ctx context.Context, q Query) (*Reader, error) {
	q.Feed = cmp.Or(q.Feed, api.DefaultFeed)
	r := &Reader{source: s, Query: q, left: q.Limit}
	if q.After != "" && q.After != api.AfterSnapshot {
		var err error
		if r.at, err = change.ParsePosition(q.After); err != nil {
			return nil, &PositionError{err}
		}
	}
	start := time.Now()
	for {
		log, err := r.look()
		if err != nil {
			return nil, err
		}
		named, err := find(log.view, q.Feed)
		if err != nil {
			log.view.Close()
			return nil, err
		}
		err = r.begin(log, named)
		log.view.Close()
		ahead, ok := errors.AsType[*AheadError](err)
		if !ok {
			if err == nil && q.Follow {
				s.streams.add(r)
				s.logNewStream(r)
			}
			return r, err
		}
		if ahead.Waited = time.Since(start); ahead.Waited >= aheadWait {
			return nil, ahead
		}
		// The member that the consumer followed before may have been ahead of this one.
		waiting, cancel := context.WithTimeout(ctx, aheadWait-ahead.Waited)
		_ = log.replica.WaitApplied(waiting, r.at.Index) // whatever ends it, look says what is there now
		cancel()
		if err := context.Cause(ctx); err != nil {
			return nil, err
		}
	}
}

// begin sets the position: that of the query, or the checkpoint of the feed, or near the end of the log. Errors: those of
// log.covers and of reading the log.
func (r *Reader) begin(log log, named api.Feed) error {
	after := r.After
	if after == "" && named.Checkpoint != nil {
		after = named.Checkpoint.After
		var err error
		if r.at, err = change.ParsePosition(after); err != nil {
			return err
		}
	}
	filters := []change.Filter{filterOf(named.FeedSettings), r.Filter}
	switch after {
	case api.AfterSnapshot:
		r.at = log.end
		r.at.Row = change.BeginSnapshot
	case "":
		oldest, err := log.oldestFor(filters...)
		if err != nil {
			return err
		}
		r.at = log.end
		r.at.Index = max(oldest.Index, r.at.Index-min(r.at.Index, uint64(r.Limit)))
	}
	r.resolved = r.at
	r.mode, r.turns.near = cmp.Or(r.Mode, named.Mode), !r.InSnapshot() && r.at.Index+nearEntries >= log.end.Index
	if err := r.canContinue(log, filters); err != nil {
		return err
	}
	if named.HoldOnSchema && r.at.Row == "" && r.at.Compare(checkpointIn(named, r.at.History)) > 0 {
		// There may be a schema change in between. Then the consumer has to confirm where it begins.
		schema, err := r.source.schemaToConfirm(log, named)
		if err != nil {
			return err
		}
		if schema != "" {
			r.held = r.at
		}
	}
	return nil
}

// canContinue returns the reason why r cannot read on from its position, or nil.
func (r *Reader) canContinue(l log, filters []change.Filter) error {
	if r.ignoresResets {
		return l.covers(r.at)
	}
	return l.continues(r.at, filters...)
}

// log is the part of a replica's log that can be read, together with the state at its end.
type log struct {
	replica Replica
	view    *state.View
	// oldest is the position after which the log is complete; end is that of the applied index.
	oldest, end change.Position
	behind      bool   // it is read to catch up
	feed        string // whose quiet stretch counts as covered; empty: only that of the whole log does

	cache     *Cache
	placement *shard.Placement // nil until resetsAfter has read it from view
}

// look is Source.look for the feed of r.
func (r *Reader) look() (log, error) {
	l, err := r.source.look()
	if !r.Applied && !r.Interactions { // The quiet stretch of a feed may have such lines.
		l.feed = r.Feed
	}
	return l, err
}

// look returns what there is to read now. The caller closes the view.
func (s *Source) look() (log, error) {
	replica, err := s.Replica()
	if err != nil {
		return log{}, err
	}
	return s.logOf(replica, s.Cluster())
}

// logOf returns what there is to read in a replica of cluster. The caller closes the view.
func (c *Cache) logOf(replica Replica, cluster ident.ClusterID) (log, error) {
	l := log{replica: replica, view: replica.View(), cache: c}
	if err := l.measure(cluster); err != nil {
		l.view.Close()
		return log{}, err
	}
	return l, nil
}

func (l *log) measure(cluster ident.ClusterID) error {
	roster, err := apply.Roster(l.view)
	if err != nil {
		return err
	}
	span, err := apply.VoidSpan(l.view)
	if err != nil {
		return err
	}
	l.end = change.Position{History: change.HistoryOf(cluster, roster.History), Index: span.Upto, Record: change.Whole}
	l.oldest = l.end
	l.oldest.Index = min(max(span.After, l.replica.FirstIndex()-1), span.Upto)
	return nil
}

// covers returns nil if every change after p can be read, now or later.
func (l *log) covers(p change.Position) error {
	switch {
	case p.History != l.end.History:
		return &HistoryError{After: p, Oldest: l.oldest}
	case p.Next() <= l.oldest.Index:
		return l.missed(p)
	case p.Index > l.end.Index:
		return &AheadError{After: p, Applied: l.end.Index}
	}
	return nil
}

// continues is like covers, for a consumer with these filters. It also rejects a position from before a shard
// reset that affects the consumer. That check comes first, because no other member's log would help.
func (l *log) continues(p change.Position, filters ...change.Filter) error {
	if p.History == l.end.History {
		if err := l.missedReset(p, filters...); err != nil {
			return err
		}
	}
	return l.covers(p)
}

// expired returns why f can no longer continue after p, or nil if it can, now or later.
func (l *log) expired(f api.Feed, p change.Position) error {
	err := l.continues(p, filterOf(f.FeedSettings))
	if _, ahead := errors.AsType[*AheadError](err); ahead {
		return nil
	}
	return err
}

// Read returns the next lines, in log order, and moves the position behind them. It does not wait: at the end of the log
// it returns none. It stops after limit lines; 0: no limit. If more is false, the reader is at the end of the log. Errors:
// *HistoryError, *ResetError, *CompactedError, those of the replica and of the log.
func (r *Reader) Read(limit int) (lines []*change.Line, more bool, err error) {
	// The log may go on behind what is in memory. A stream finds that out when it waits, but a page would end early.
	if r.Follow && r.Feed == api.DefaultFeed && r.at.Row == "" && !r.Applied { // whose settings never change
		if run := r.source.newest(r.at); len(run) > 0 {
			if err := r.followScope(nil); err != nil {
				return nil, false, err
			}
			r.mode = r.Mode
			return r.take(run, limit, nil, r.Filter), r.at.Next() <= run[len(run)-1].index, nil
		}
	}
	log, err := r.look()
	if err != nil {
		return nil, false, err
	}
	defer log.view.Close()
	named, err := find(log.view, r.Feed) // it may have been changed
	if err != nil {
		return nil, false, err
	}
	if err := r.followScope(named.Collections); err != nil {
		return nil, false, err
	}
	filters := []change.Filter{filterOf(named.FeedSettings), r.Filter}
	filters[1].Schemas = named.HoldOnSchema
	if err := r.canContinue(log, filters); err != nil {
		return nil, false, err
	}
	var passed *change.Position
	if named.HoldOnSchema {
		passed = new(checkpointIn(named, r.at.History))
	}
	r.seen, r.stopped = log.end.Index, named.Paused || passed != nil && r.held.Compare(*passed) > 0
	if r.stopped {
		return nil, false, nil
	}
	r.mode = cmp.Or(r.Mode, named.Mode)
	if r.at.Row != "" {
		lines, err = r.readSnapshot(log, limit, filters...)
		r.events += uint64(len(lines))
		return lines, true, err
	}
	r.at = log.skipCut(r.at)
	if r.at.Next() > log.end.Index {
		return nil, false, nil
	}
	log.behind = r.turns.behind
	run, err := r.source.entries(log, r.at, filters...)
	if errors.Is(err, raft.ErrCompacted) { // since look
		log.oldest.Index = min(log.replica.FirstIndex()-1, log.end.Index)
		if r.at.Next() > log.oldest.Index {
			return nil, false, &CompactedError{After: r.at, Oldest: log.oldest, floor: log.oldest}
		}
		err = log.missed(r.at)
		return nil, err == nil, err
	}
	if err != nil {
		return nil, false, err
	}

	// Another reader may have decoded entries that are newer than the view. One of them could change the feed's filter.
	run = run[:min(uint64(len(run)), log.end.Index+1-run[0].index)]
	lines = r.take(run, limit, passed, filters...)
	if r.Applied {
		if err := r.attachReceipts(log, lines); err != nil {
			return nil, false, err
		}
	}
	return lines, r.at.Next() <= log.end.Index, nil
}

// attachReceipts gives lines the receipts of their idempotency keys.
func (r *Reader) attachReceipts(l log, lines []*change.Line) error {
	c, err := r.source.catalogOf(l.view)
	if err != nil {
		return err
	}
	return change.AttachReceipts(lines, l.view, c.byName)
}

// take returns the lines of run after the position that match all filters, and moves the position behind them. It stops
// after limit lines, at until, and after a schema change that is not passed; nil: no schema change matters.
func (r *Reader) take(run []entry, limit int, passed *change.Position, filters ...change.Filter) (lines []*change.Line) {
	defer func() { r.events += uint64(len(lines)) }()
	bytes := 0
	for _, e := range run {
		for _, line := range e.lines {
			if line.Position.Compare(r.at) <= 0 || !change.Matches(&line.Change, filters...) {
				continue
			}
			if r.Confined && (line.Private || namesOrigin(line)) {
				continue
			}
			if r.ends(line.Position) {
				return lines
			}
			lines = append(lines, line)
			hold := passed != nil && line.Kind == api.KindSchema && line.Position.Compare(*passed) > 0
			if hold {
				r.held = line.Position
			}
			if hold || len(lines) == limit {
				r.at = line.Position
				return lines
			}
		}
		after := change.Position{History: r.at.History, Index: e.index, Record: change.Whole}
		if r.ends(after) {
			return lines
		}
		r.at = after
		if bytes += e.bytes; bytes >= scanBytes {
			return lines
		}
	}
	return lines
}

// ends reports whether p is not before until. Then that is the position of the reader.
func (r *Reader) ends(p change.Position) bool {
	if r.until.Index == 0 || p.Compare(r.until) <= 0 {
		return false
	}
	r.at = r.until
	return true
}

// Resolved returns a message with the present position: every change up to it was returned by Read.
func (r *Reader) Resolved() *change.Line {
	c := change.MakeLine(api.Change{Kind: api.KindResolved, After: r.resolved.String(), Events: new(r.events)}, r.at)
	r.resolved, r.events = r.at, 0
	r.keepLog()
	return c
}

// End returns the message that ends a stream for a reason. A client that reconnects continues after its id.
func (r *Reader) End(why *api.Problem) *change.Line {
	return change.MakeLine(api.Change{Kind: api.KindEnd, Problem: why}, r.resolved)
}

// Next returns the next lines: changes, and then a resolved message that covers them. With Follow, it waits for changes,
// but returns at least once a second. Without, it returns io.EOF after Limit changes or at the end of the log. Errors:
// those of Read, the cause of ctx.
func (r *Reader) Next(ctx context.Context) (lines []*change.Line, err error) {
	if r.Follow {
		r.source.streams.asked(r)
		lines, err = r.follow(ctx)
		r.source.streams.answered(ctx, r, err)
	} else {
		lines, err = r.page(ctx)
	}
	for i, line := range lines {
		switch {
		case r.Bare:
			lines[i] = change.MakeLine(change.Bare(line.Change), line.Position)
		case !r.Exact: // readers share the lines of the log, so those have all digits
			lines[i] = line.Rounded()
		}
	}
	return lines, err
}

func (r *Reader) follow(ctx context.Context) ([]*change.Line, error) {
	for {
		if r.turns.idle {
			if err := r.wait(ctx); err != nil {
				return nil, err
			}
		}
		changes, _, err := r.scanUntilDue(ctx)
		if err != nil {
			return nil, err
		}
		if len(changes) > 0 || time.Since(r.sent) >= resolvedEvery {
			r.sent = time.Now()
			return append(changes, r.Resolved()), nil
		}
	}
}

func (r *Reader) page(ctx context.Context) ([]*change.Line, error) {
	for r.left > 0 {
		changes, more, ran, err := r.scan(ctx, r.left)
		if !ran {
			return nil, context.Cause(ctx)
		}
		if err != nil {
			return nil, err
		}
		if r.left -= len(changes); !more {
			r.left = 0
		}
		if len(changes) > 0 || r.left == 0 {
			return append(changes, r.Resolved()), nil
		}
	}
	return nil, io.EOF
}

// wait returns when the log continues after the position, when a resolved message is due, or with the cause of ctx or an
// error of the replica.
func (r *Reader) wait(ctx context.Context) error {
	replica, err := r.source.Replica()
	if err != nil {
		return err
	}
	due, cancel := context.WithDeadline(ctx, r.sent.Add(resolvedEvery))
	defer cancel()
	next := r.at.Next()
	if r.stopped {
		next = r.seen + 1 // which may change the feed or its checkpoint
	}
	if err := replica.WaitApplied(due, next); err != nil && due.Err() == nil {
		return err
	}
	if r.mode != api.ModeLowLatency || r.stopped {
		gathered, cancel := context.WithDeadline(due, r.read.Add(r.source.advanceInterval()))
		defer cancel()
		<-gathered.Done()
	}
	return context.Cause(ctx)
}
