package changefeed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

// flushBytes is how much a Gateway gathers before it writes.
const flushBytes = 64 << 10

// Gateway serves many subscriptions to one feed over one connection. It belongs to one goroutine, which closes it.
//
// The tail reads the log once for all subscriptions. One that begins in the past first gets what it has missed from a
// sweep, which reads the log again for all that are behind. A resolved line with the name of a subscription says that it
// has everything up to there. From then on, the resolved lines of the connection include it. So their position never
// decreases, and never waits for a subscription that is behind.
type Gateway struct {
	source *Source
	tail   *Reader
	sweep  *Reader // nil: none runs
	subs   subscriptions
	ahead  time.Time // since when subscriptions wait for this member to reach their position; zero: none does

	deferred bool // the sweep did not get its turn

	resets      []reset       // up to the log index checkedUpTo, newest first
	checkedUpTo uint64        // see noticeResets
	feedFilter  change.Filter // as of the last reset

	write func([]byte) error
	out   []byte
	sent  uint64 // changes since the last resolved line of the connection
	total uint64 // changes since the last call of TakeSent
	err   error  // of write
}

// Gateway returns a Gateway that continues at the end of the log. q selects what all subscriptions have in common. write
// sends lines to the client. Errors: those of Open.
func (s *Source) Gateway(ctx context.Context, q Query, write func([]byte) error) (*Gateway, error) {
	f, err := s.Show(q.Feed)
	if err != nil {
		return nil, err
	}
	q.After, q.Follow = f.Newest, true
	tail, err := s.Open(ctx, q)
	if err != nil {
		return nil, err
	}
	tail.ignoresResets = true

	g := &Gateway{source: s, tail: tail, write: write}
	if err := g.noticeResets(tail.at); err != nil {
		g.Close()
		return nil, err
	}
	return g, nil
}

// Close ends all subscriptions.
func (g *Gateway) Close() {
	g.source.subscribed.Add(-int64(len(g.subs.names)))
	g.tail.Close()
}

// Subscribe begins or ends a subscription. If the request is invalid or exceeds a limit, only that subscription
// ends, with a line. Subscribe returns an error if the request has no valid name to put in such a line.
func (g *Gateway) Subscribe(q api.Subscription) error {
	if err := api.CheckID("sub", q.Sub); err != nil {
		return err
	}
	g.remove(q.Sub)
	if q.End {
		return nil
	}

	at, err := g.startOf(q)
	if err != nil {
		g.end(q.Sub, at, api.ProblemOf(err))
		return nil
	}
	if n := len(g.subs.names); n >= api.MaxSubscriptions {
		g.end(q.Sub, at, api.NewProblem(api.CodeOverloaded, fmt.Sprintf("this connection has %d subscriptions, which is the limit; use another connection", n)))
		return nil
	}
	if n := g.source.subscribed.Add(1); n > api.MaxMemberSubscriptions {
		g.source.subscribed.Add(-1)
		g.end(q.Sub, at, api.NewProblem(api.CodeOverloaded, fmt.Sprintf("this member has %d subscriptions, which is the limit; use another member", n-1)))
		return nil
	}
	sub := subscription{name: q.Sub, collection: q.Collection, item: q.Item, prefix: q.Prefix, user: q.User}
	sub.moveTo(at)
	switch {
	case at == g.tail.at:
		sub.phase = current
	case g.sweep != nil && at.Compare(g.sweep.at) >= 0 && at.Compare(g.tail.at) < 0:
		sub.phase = swept // it joins
	}
	if added := g.subs.add(sub); sub.phase == current {
		g.resolved(added)
	}
	return nil
}

// Reject ends the named subscription, because a request for it could not be read or is not allowed. It returns
// why if the name is not valid.
func (g *Gateway) Reject(q api.Subscription, why error) error {
	if api.CheckID("sub", q.Sub) != nil {
		return why
	}

	g.remove(q.Sub)
	at, _ := g.startOf(q) // The caller's reason comes first.
	g.end(q.Sub, at, api.ProblemOf(why))
	return nil
}

// startOf validates q, and returns the position after which it begins. With an error, that is the position for the
// end line: the requested one if possible, so that a client that resumes from the line skips nothing.
func (g *Gateway) startOf(q api.Subscription) (change.Position, error) {
	at := g.tail.at
	if q.After != "" {
		requested, err := change.ParsePosition(q.After)
		if err != nil {
			return at, &PositionError{err}
		}
		at = requested
	}

	for _, f := range [...]struct{ name, id string }{{"collection", q.Collection}, {"item", q.Item}, {"prefix", q.Prefix}, {"user", q.User}} {
		if f.id == "" {
			continue
		}
		if err := api.CheckID(f.name, f.id); err != nil {
			return at, err
		}
	}

	if at.InSnapshot() {
		return at, api.BadField("after", "is within a snapshot; read the data first, and subscribe after its end")
	}
	if at.History != g.tail.at.History {
		return at, &HistoryError{After: at, Oldest: g.tail.at}
	}
	if missed := g.missedReset(q.Collection, at); missed != nil {
		return at, missed
	}
	return at, nil
}

func (g *Gateway) remove(name string) {
	if g.subs.remove(name) {
		g.source.subscribed.Add(-1)
	}
}

// Next sends what there is, and waits a moment if that is nothing. Errors: those of Reader.Next, and of write.
func (g *Gateway) Next(ctx context.Context) error {
	from := g.tail.at
	lines, more, err := g.tail.scanUntilDue(ctx)
	if err != nil {
		return err
	}
	if err := g.noticeResets(from); err != nil {
		return err
	}
	for _, line := range lines {
		g.subs.each(line, current, func(sub *subscription) { g.send(sub, line) })
	}
	now, stop := context.WithCancel(ctx)
	stop() // the lines of the tail do not wait for the turn of the sweep
	if err := g.catchUp(now); err != nil {
		return err
	}
	if g.sent > 0 || time.Since(g.tail.sent) >= resolvedEvery {
		g.tail.events, g.tail.sent = g.sent, time.Now()
		g.out = append(g.out, g.tail.Resolved().Text...)
		g.sent = 0
	}
	if g.flush(); g.err != nil || more || g.sweep != nil && !g.sweep.stopped && !g.deferred {
		return g.err
	}
	moment, cancel := context.WithTimeout(ctx, max(gatherFor, g.source.advanceInterval())) // then there may be more subscriptions
	defer cancel()
	if g.sweep != nil && g.deferred {
		return cmp.Or(g.awaitSweep(moment), context.Cause(ctx))
	}
	if err := g.tail.wait(moment); err != nil && moment.Err() == nil {
		return err
	}
	return context.Cause(ctx)
}

// awaitSweep waits for the turn of the sweep and takes it, unless the tail has something to read first or ctx ends.
func (g *Gateway) awaitSweep(ctx context.Context) error {
	turn, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		defer cancel()
		_ = g.tail.wait(turn) // an error of the replica comes again with the next scan
	})
	err := g.catchUp(turn)
	cancel()
	watching.Wait()
	g.flush()
	return cmp.Or(err, g.err)
}

// catchUp sends the next part of what subscriptions have missed, if the sweep gets its turn before ctx ends.
func (g *Gateway) catchUp(ctx context.Context) error {
	if g.sweep == nil {
		if g.subs.waiting == 0 {
			return nil
		}
		from, ok := g.subs.begin(g.tail.at)
		g.endAhead()
		if !ok {
			return nil
		}
		g.sweep = &Reader{source: g.source, Query: g.tail.Query, at: from, ignoresResets: true}
	}
	g.sweep.until = g.tail.at
	lines, _, ran, err := g.sweep.scan(ctx, 0)
	if g.deferred = !ran; g.deferred {
		return nil
	}
	if lost, ok := errors.AsType[*CompactedError](err); ok {
		g.lose(lost)
		return nil
	}
	if err != nil {
		return err
	}
	for _, line := range lines {
		g.subs.each(line, swept, func(sub *subscription) { g.send(sub, line) })
	}
	if g.sweep.at.Compare(g.tail.at) < 0 {
		return nil
	}
	g.subs.in(swept, func(sub *subscription) {
		sub.phase = current
		g.resolved(sub)
	})
	g.sweep = nil
	return nil
}

// lose ends the subscriptions whose next changes are no longer in the log. The others wait for the next sweep.
func (g *Gateway) lose(lost *CompactedError) {
	g.subs.in(swept, func(sub *subscription) {
		at := sub.at(lost.After.History)
		if g.sweep.at.Compare(at) > 0 {
			at = g.sweep.at
		}
		if at.Compare(lost.floor) < 0 {
			name := sub.name
			g.remove(name)
			g.end(name, at, &CompactedError{After: at, Oldest: lost.Oldest, Alone: true})
			return
		}
		sub.moveTo(at)
		sub.phase = waiting
		g.subs.waiting++
	})
	g.sweep = nil
}

// endAhead ends subscriptions that have waited too long for this member to reach their position.
func (g *Gateway) endAhead() {
	switch {
	case g.subs.waiting == 0:
		g.ahead = time.Time{}
	case g.ahead.IsZero():
		g.ahead = time.Now()
	case time.Since(g.ahead) >= aheadWait:
		waited := time.Since(g.ahead)
		g.subs.in(waiting, func(sub *subscription) {
			name, at := sub.name, sub.at(g.tail.at.History)
			g.remove(name)
			g.end(name, at, &AheadError{After: at, Applied: g.tail.at.Index, Waited: waited})
		})
		g.ahead = time.Time{}
	}
}

// send adds a change to what is sent.
func (g *Gateway) send(sub *subscription, line *change.Line) {
	line = line.Rounded()
	sub.sent++
	g.sent++
	g.total++
	g.out = append(entity.AppendString(append(g.out, `{"sub":`...), sub.name), ',')
	if g.out = append(g.out, line.Text[1:]...); len(g.out) >= flushBytes {
		g.flush()
	}
}

// resolved says that sub has everything up to the tail.
func (g *Gateway) resolved(sub *subscription) {
	at := g.tail.at
	g.message(api.Change{Sub: sub.name, Kind: api.KindResolved, After: sub.at(at.History).String(), Events: new(uint64(sub.sent))}, at)
	sub.moveTo(at)
}

// end says why a subscription ends.
func (g *Gateway) end(name string, at change.Position, why api.ClientError) {
	g.message(api.Change{Sub: strings.Clone(name), Kind: api.KindEnd, Problem: why.Problem()}, at)
}

func (g *Gateway) message(c api.Change, at change.Position) {
	if g.out = append(g.out, change.MakeLine(c, at).Text...); len(g.out) >= flushBytes {
		g.flush()
	}
}

// TakeSent returns how many changes were sent since the last call.
func (g *Gateway) TakeSent() uint64 {
	n := g.total
	g.total = 0
	return n
}

// End sends any pending lines, and returns the one that ends the connection: see Reader.End.
func (g *Gateway) End(why *api.Problem) *change.Line {
	g.flush()
	return g.tail.End(why)
}

func (g *Gateway) flush() {
	if len(g.out) == 0 || g.err != nil {
		g.out = g.out[:0]
		return
	}
	g.source.streams.answered(context.Background(), g.tail, nil)
	g.err = g.write(g.out)
	g.source.streams.asked(g.tail)
	g.out = g.out[:0]
}
