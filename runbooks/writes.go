package runbooks

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// Count compares the writes of a drill's clients with what the members have.
type Count struct {
	Acknowledged uint64 `json:"acknowledged"`
	Unknown      uint64 `json:"unknown"` // the response was lost: they may have been applied
	// Lost were acknowledged and are missing on a member; Extra are on a member and were refused, or applied twice.
	Lost           uint64 `json:"lost"`
	Extra          uint64 `json:"extra"`
	LongestPauseMS int64  `json:"longest_pause_ms"` // between two acknowledgements
}

func (c Count) String() string {
	text := fmt.Sprintf("%d acknowledged, %d lost", c.Acknowledged, c.Lost)
	if c.Extra > 0 {
		text += fmt.Sprintf(", %d too many", c.Extra)
	}
	return text + fmt.Sprintf(", %d unknown; longest pause %s", c.Unknown, time.Duration(c.LongestPauseMS)*time.Millisecond)
}

func (c Count) verdict() Verdict {
	if c.Lost > 0 || c.Extra > 0 {
		return Fail
	}
	return Pass
}

// compare returns how many writes of one client are missing on the member that has the fewest, and how many the one
// with the most has too many.
func compare(counted []uint64, acknowledged, unknown uint64) (lost, extra uint64) {
	for _, n := range counted {
		lost = max(lost, acknowledged-min(n, acknowledged))
		extra = max(extra, n-min(n, acknowledged+unknown))
	}
	return lost, extra
}

const (
	// collection is where the clients of drills write. It is reserved, so no application receives its changes.
	collection = api.DrillPrefix
	signal     = "write"

	// shardedCollection is where more clients write if there are shards: enough of them to reach most shards.
	shardedCollection = api.DrillPrefix + "-sharded"
	shardedClients    = 16

	// itemBytes is the size of the random text in an item that is written before a drill. Such items fill several log segments
	// of a local cluster.
	itemBytes = 4 << 10

	clients = 4
	// patience is how long a client waits for a response unless the cluster is slow, and rest how long between two writes.
	patience = time.Second
	rest     = 10 * time.Millisecond
)

// ledger is clients that write signals. Each counts on an item of its own, so one read for each client and member
// says whether a write is missing.
type ledger struct {
	client  *client.Client
	places  []client.Place
	writers []*writer
	earlier []*writer // each has written its item and one signal before the drill, and does not run

	unreached []string // the members to which no client writes, because they cannot be reached from here

	registers *registers // nil: no history is recorded

	deletesData bool // see Runbook.DeletesData

	patience time.Duration // the time limit of an attempt

	acknowledged atomic.Uint64
	*Meter

	stop    context.CancelFunc
	running sync.WaitGroup

	mu struct {
		sync.Mutex
		index uint64    // the highest one that was acknowledged
		sent  time.Time // when the newest attempt began that was acknowledged
	}
}

// writer is one client. Only its goroutine changes it.
type writer struct {
	collection, item      string
	rest                  time.Duration // between two writes
	place                 int           // in ledger.places: where it writes until a write fails there
	acknowledged, unknown uint64

	home     int         // the place at which it began
	recalled atomic.Bool // asks it to return there; any goroutine may set it
}

// StartWrites starts clients that write to the members that can be reached from here. Some write to a sharded
// collection if the cluster has shards, or if sharded is set.
func StartWrites(ctx context.Context, c *client.Client, sharded bool) (Writes, error) {
	return StartWritesOf(ctx, c, Runbook{Sharded: sharded})
}

// StartWritesOf is StartWrites for the clients that a drill asks for. It first writes the items of the drill.
func StartWritesOf(ctx context.Context, c *client.Client, b Runbook) (Writes, error) {
	l := &ledger{client: c, deletesData: b.DeletesData}
	reading, cancel := context.WithTimeout(ctx, requestWithin)
	defer cancel()
	places, err := c.Places(reading)
	if err != nil {
		return nil, err
	}
	s, _, err := c.Status(reading)
	if err != nil {
		return nil, err
	}

	schema := api.Schema{HalfLife: "24h", Signals: map[string]api.SignalType{signal: {Weight: 1}}}
	for _, p := range places {
		if _, err = l.prepare(ctx, p, http.MethodPut, "collections/"+collection, schema); err == nil {
			l.places = append(l.places, p)
		} else if _, ok := errors.AsType[*client.UnreachableError](err); ok {
			l.unreached = append(l.unreached, p.Member)
		}
	}
	if len(l.places) == 0 {
		return nil, fmt.Errorf("create the collection %s: %w", collection, err)
	}
	count := clients
	if schema.Sharded = b.Sharded || b.Items > 0 || len(s.Shards) > 0; schema.Sharded {
		if _, err := l.prepare(ctx, l.places[0], http.MethodPut, "collections/"+shardedCollection, schema); err != nil {
			return nil, fmt.Errorf("create the collection %s: %w", shardedCollection, err)
		}
		count += shardedClients
	}
	run := client.NewOperationID()
	var latencies []time.Duration
	for i := range count {
		w := &writer{collection: collection, item: fmt.Sprintf("%s-%d", run, i), rest: rest, home: i % len(l.places)}
		w.place = w.home
		if i >= clients {
			w.collection, w.rest = shardedCollection, rest*shardedClients/clients
		}
		took, err := l.prepare(ctx, l.places[w.place], http.MethodPost, "items", map[string]string{"collection": w.collection, "id": w.item})
		if err != nil {
			return nil, fmt.Errorf("create a client's item: %w", err)
		}
		latencies = append(latencies, took)
		l.writers = append(l.writers, w)
	}
	l.patience = patienceFor(latencies[:clients])

	for i := range b.Items {
		if err := l.writeEarlier(ctx, fmt.Sprintf("%s-earlier-%d", run, i)); err != nil {
			return nil, fmt.Errorf("write an item before the drill: %w", err)
		}
	}
	if b.Linearizable {
		l.startHistory(ctx, schema.Sharded)
	}
	l.Meter = NewMeter()
	ctx, l.stop = context.WithCancel(context.WithoutCancel(ctx)) // they write until the audit, whatever ends before
	for _, w := range l.writers {
		l.running.Go(func() { l.run(ctx, w) })
	}
	return l, nil
}

// prepare sends a write that is safe to repeat, and returns how long its last attempt took. No fault has begun yet, so a response that
// is slow or lost decides nothing. A member that cannot be reached from here is given up at once.
func (l *ledger) prepare(ctx context.Context, at client.Place, method, path string, record any) (took time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestWithin)
	defer cancel()

	for limit := patience; ; limit *= 2 {
		began := time.Now()
		attempt, cancel := context.WithTimeout(ctx, limit)
		_, err = l.client.WriteAt(attempt, at, method, path, record)
		cancel()

		_, unreachable := errors.AsType[*client.UnreachableError](err)
		repeats := err != nil && !unreachable && client.Retryable(err)
		if !repeats || client.Sleep(ctx, limit/10) != nil {
			return time.Since(began), err
		}
	}
}

// patienceFor returns the time limit of an attempt in a cluster whose undisturbed writes took so long. It ignores the slowest write,
// because one hiccup must not make the clients slow to leave a member that has failed.
func patienceFor(latencies []time.Duration) time.Duration {
	sorted := slices.Sorted(slices.Values(latencies))
	return max(patience, 2*sorted[len(sorted)-2])
}

// writeEarlier writes an item to the sharded collection, and one signal for it.
func (l *ledger) writeEarlier(ctx context.Context, id string) error {
	ctx, cancel := context.WithTimeout(ctx, requestWithin)
	defer cancel()

	text := make([]byte, base64.RawURLEncoding.DecodedLen(itemBytes))
	_, _ = rand.Read(text) // never fails
	item := map[string]string{"collection": shardedCollection, "id": id, "text": base64.RawURLEncoding.EncodeToString(text)}
	if _, err := l.client.WriteAt(ctx, l.places[0], http.MethodPost, "items", item); err != nil {
		return err
	}
	index, err := l.client.WriteAt(ctx, l.places[0], http.MethodPost, "signals", api.Signal{Collection: shardedCollection, Item: id, Signal: signal})
	if err != nil {
		return err
	}
	l.earlier = append(l.earlier, &writer{collection: shardedCollection, item: id, acknowledged: 1})
	l.acknowledged.Add(1)
	l.mu.index = max(l.mu.index, index) // no client runs yet
	return nil
}

func (l *ledger) write(ctx context.Context, at client.Place, method, path string, record any) (index uint64, err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), l.patience) // one that was sent is waited for
	defer cancel()
	return l.client.WriteAt(ctx, at, method, path, record)
}

// run writes until ctx ends, one write at a time.
func (l *ledger) run(ctx context.Context, w *writer) {
	var first time.Time // when the first attempt since the last acknowledgement began
	for ctx.Err() == nil {
		if w.recalled.Swap(false) {
			w.place = w.home
		}

		sent := time.Now()
		if first.IsZero() {
			first = sent
		}
		index, err := l.write(ctx, l.places[w.place], http.MethodPost, "signals", api.Signal{Collection: w.collection, Item: w.item, Signal: signal})
		if err == nil {
			w.acknowledged++
			l.acknowledge(index, sent, time.Since(first))
			first = time.Time{}
		} else {
			l.Fail()
			w.place = (w.place + 1) % len(l.places)
			if unknown(err) {
				w.unknown++
			}
		}
		_ = client.Sleep(ctx, w.rest) // the loop ends with ctx
	}
}

// spread returns the clients to the members at which they began. After some faults they would all write through one member, and
// the fault of that member would look like a pause of the whole cluster.
func (l *ledger) spread() {
	for _, w := range l.writers {
		w.recalled.Store(true)
	}
}

// unknown reports whether a write that failed may have been applied.
func unknown(err error) bool {
	if p, ok := errors.AsType[*client.ProblemError](err); ok {
		return p.Problem.Effect != api.EffectNone
	}
	_, lost := errors.AsType[*client.LostError](err)
	return lost
}

func (l *ledger) acknowledge(index uint64, sent time.Time, took time.Duration) {
	l.Acknowledge(took)
	l.acknowledged.Add(1)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.index = max(l.mu.index, index)
	if sent.After(l.mu.sent) {
		l.mu.sent = sent
	}
}

// wroteSince reports whether a write was acknowledged that was sent after t.
func (l *ledger) wroteSince(t time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.sent.After(t)
}

// Acknowledged returns how many writes were acknowledged so far.
func (l *ledger) Acknowledged() uint64 { return l.acknowledged.Load() }

// Audit ends the clients and compares what every member counts with what was acknowledged.
func (l *ledger) Audit(ctx context.Context) (Count, error) {
	l.stop()
	l.running.Wait()
	count := Count{Acknowledged: l.acknowledged.Load(), LongestPauseMS: l.Measure().LongestPause.Milliseconds()}
	reading, cancel := context.WithTimeout(ctx, requestWithin)
	defer cancel()
	members, _, err := l.client.Members(reading)
	if err != nil {
		return count, err
	}
	all := slices.Concat(l.writers, l.earlier)
	waitUntil := time.Now().Add(shardWithin)
	for _, w := range all {
		count.Unknown += w.unknown
		var counted []uint64
		for _, m := range members.Roster.Members {
			n, err := l.counted(ctx, w, m.Name, waitUntil)
			if err != nil {
				return count, fmt.Errorf("could not read the writes back from %s: %w", m.Name, err)
			}
			counted = append(counted, n)
		}
		lost, extra := compare(counted, w.acknowledged, w.unknown)
		count.Lost, count.Extra = count.Lost+lost, count.Extra+extra
	}
	if l.deletesData { // the cluster was started for the drill, and ends with it
		return count, nil
	}
	for _, w := range all {
		// An item that stays is a few bytes that no application reads.
		_, _ = l.write(ctx, l.places[w.place], http.MethodDelete, "items/"+w.item+"?collection="+w.collection, nil)
	}
	deleteCollections(ctx, l.client)
	return count, nil
}

// shardWithin is how long an audit waits for a shard whose copies the drill may have deleted.
const shardWithin = 10 * time.Second

// counted reads what a member has of a client's writes, once it has applied all that were acknowledged. It has none if the item
// is missing, or if the drill deletes data and the item's shard is still unavailable at waitUntil.
func (l *ledger) counted(ctx context.Context, w *writer, member string, waitUntil time.Time) (n uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestWithin+time.Duration(len(l.earlier))*perItem)
	defer cancel()

	err = client.Retry(ctx, func(ctx context.Context) error {
		item, _, err := l.client.Item(ctx, w.collection, w.item, member, l.mu.index)
		if client.IsNotFound(err) || client.HasCode(err, api.CodeShardUnavailable) && l.deletesData && time.Now().After(waitUntil) {
			return nil
		}
		n = item.Signals[signal].Count
		return err
	})
	return n, err
}
