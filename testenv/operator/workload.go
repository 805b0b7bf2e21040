package operator

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/testenv/operator/expect"
)

// The replicated collections of the limited key, which histories delete and recreate.
const (
	posts    = "posts"
	comments = "comments"
)

func limitedCollections() []string { return []string{comments, sharded, posts} }

func allCollections() []string { return append(limitedCollections(), replicated) }

// trackedCollections returns the collections that the crossing test's ledger covers.
func trackedCollections() []string { return append(allCollections(), catalogue) }

const (
	// rowPrefix begins the item ids of the rows in the crossing test's ledger. A serial number follows.
	rowPrefix = "r"
	// hiddenWord is in an attribute that the token may not see.
	hiddenWord = "classified"

	activeUsers = 2
	writePause  = 700 * time.Millisecond
)

// serialOf returns the serial number in the id of a row of the workload, and false for any other item.
func serialOf(item string) (int, bool) {
	digits, hasPrefix := strings.CutPrefix(item, rowPrefix)
	serial, err := strconv.Atoi(digits)
	return serial, hasPrefix && err == nil
}

// isShown reports whether the token's filter matches the item with the given serial number.
func isShown(serial int) bool { return serial%2 == 0 }

// workload is the applications of a crossing test: two that write with quorum, one that writes with ack=local, a
// browser that searches with a token, a customer who buys the same item again, and a shop that withdraws items.
type workload struct {
	cancel  context.CancelFunc // nil while it is stopped
	clients sync.WaitGroup

	mu        sync.Mutex
	serial    int
	firstUser int // the oldest user who is still active
	// doubtful holds the ids of the signals and hidden items whose writes are in progress or have an unknown outcome.
	doubtful     map[string]bool
	acknowledged time.Time     // when the latest quorum write was
	longestPause time.Duration // between two acknowledged quorum writes, since resetPause
	receipts     []receipt     // of the items in the default collection, since the last checkpoint
}

// start starts the applications, unless they are running.
func (w *workload) start(x *crossing) {
	if w.cancel != nil {
		return
	}

	ctx, cancel := context.WithCancel(x.t.Context())
	w.cancel = cancel
	seed := x.history.Seed + uint64(w.lastSerial())
	for i, act := range []func(*rand.Rand){
		func(r *rand.Rand) { w.write(x, r, apiKey, replicated, false) },
		func(r *rand.Rand) { w.write(x, r, limitedKey, oneOf(r, limitedCollections()...), false) },
		func(r *rand.Rand) { w.write(x, r, apiKey, oneOf(r, replicated, posts), true) },
		x.searchWithToken,
		x.repeatChoice,
		x.withdrawItem,
	} {
		r := rand.New(rand.NewPCG(seed, uint64(i)))
		w.clients.Go(func() {
			for beat.Sleep(ctx, writePause) {
				act(r)
			}
		})
	}
}

// stop returns once all requests have ended.
func (w *workload) stop() {
	if w.cancel != nil {
		w.cancel()
		w.clients.Wait()
		w.cancel = nil
	}
}

// newID returns an unused item id.
func (w *workload) newID() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.serial++
	return fmt.Sprint(rowPrefix, w.serial)
}

func (w *workload) lastSerial() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.serial
}

// userFor returns an active user for the write with the given id, which stays doubtful until it is resolved.
func (w *workload) userFor(id string, r *rand.Rand) string {
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.doubtful == nil {
		w.doubtful = map[string]bool{}
	}
	w.doubtful[id] = true
	return fmt.Sprint("user-", w.firstUser+r.IntN(activeUsers))
}

// retireUser returns the oldest active user, and the ids of the writes that may still reach the log after that
// user's deletion. No further write names the user.
func (w *workload) retireUser() (user string, doubtful []string) {
	w.mu.Lock()
	defer w.mu.Unlock()

	for id := range w.doubtful {
		doubtful = append(doubtful, id)
	}
	w.firstUser++
	return fmt.Sprint("user-", w.firstUser-1), doubtful
}

// write sends one item, signal or hidden item to a random member.
func (w *workload) write(x *crossing, r *rand.Rand, key, collection string, isLocal bool) {
	kind := oneOf(r, api.KindSignal, api.KindHardNeg)
	if !isLocal && r.IntN(2) == 0 {
		kind = api.KindItem
	}
	row := expect.Row{Collection: collection, Kind: kind, Item: w.newID()}

	var path string
	var body map[string]any
	switch kind {
	case api.KindItem:
		path = "/items"
		body = itemBody(row)
	case api.KindSignal:
		path = "/signals"
		body = map[string]any{"item": row.Item, "signal": "view", "user": w.userFor(row.Item, r)}
	case api.KindHardNeg:
		row.User = w.userFor(row.Item, r)
		path = "/hardnegs"
		body = map[string]any{"item": row.Item, "op": "hide", "user": row.User}
	}
	body["collection"] = collection

	v := x.view.Load()
	member := r.IntN(len(v.names))
	write := expect.Write{Row: row, By: expect.Source{Name: "a client"}}
	if isLocal {
		path += "?ack=local"
		write.QueuedOn = v.names[member]
		write.By.Tags = []string{tagQueued}
	}

	end := x.rows.BeginWrite(write)
	got := v.cluster.exchangeAs(v.cluster.t.Context(), x.apps, key, http.MethodPost, v.endpoints[member]+path, body)
	outcome := got.outcome()

	var index uint64
	if !isLocal {
		index, _ = strconv.ParseUint(got.header.Get(api.HeaderIndex), 10, 64) // Only an acknowledgement needs one.
	}
	end(outcome, index)
	w.resolve(row.Item, outcome, isLocal)

	// No command deletes such an item before the next checkpoint.
	isLasting := kind == api.KindItem && collection == replicated
	if isLasting && outcome == expect.Done {
		w.addReceipt(receipt{row, index})
	}
}

// itemBody returns the request that writes the item in row.
func itemBody(row expect.Row) map[string]any {
	serial, _ := serialOf(row.Item)
	return map[string]any{
		"collection": row.Collection, "id": row.Item,
		"title": titleOf(serial), "secret": hiddenWord, "n": serial, "shown": isShown(serial), "group": groupOf(serial),
	}
}

// outcome returns what r says about the write that it responds to.
func (r response) outcome() expect.Outcome {
	var problem api.Problem
	switch {
	case r.succeeded():
		return expect.Done
	case json.Unmarshal(r.body, &problem) == nil && problem.Effect == api.EffectNone:
		return expect.Refused
	}
	return expect.Unknown
}

func (w *workload) resolve(id string, outcome expect.Outcome, isLocal bool) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if outcome != expect.Unknown {
		delete(w.doubtful, id)
	}
	if outcome == expect.Done && !isLocal {
		w.longestPause = max(w.longestPause, time.Since(w.acknowledged))
		w.acknowledged = time.Now()
	}
}

// resetPause returns the longest time without an acknowledged quorum write since the previous call.
func (w *workload) resetPause() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()

	longest := max(w.longestPause, time.Since(w.acknowledged))
	w.longestPause = 0
	w.acknowledged = time.Now()
	return longest
}
