package transfer

import (
	"context"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/load"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/change/position"
)

// watchEvery is the period of watch.tick, far below the ten minutes for which a member keeps its log for a snapshot.
const watchEvery = 10 * time.Second

// ownKeyHash is the key hash of the signals that a transfer sends during a watch, which tells them from those of clients in the log.
// No key has this hash, so the target never skips them.
const ownKeyHash = "00000000000000000000000000000001"

// watch finds the signals of clients in the log of a cluster while a transfer fills collections there.
type watch struct {
	cluster     *Cluster
	collections []string
	// from is a position in the log. No client has sent a signal between the beginning of the transfer and this position.
	from string
	// save stores from for a later run.
	save func(ctx context.Context, from string) error
	// again is the source of the signals that are applied again. Its mark is the number of the last one.
	again load.Job

	stores  bool // the cluster stores facts, so its log has key hashes
	carries bool // the transfer sends the receipts of its input

	due     time.Time // of the next tick
	stopped bool      // from cannot advance
}

// tick keeps the end of a long transfer from needing a log that is gone. It moves from over the entries without signals of clients,
// and has the member keep the others. It ignores failures, because settle reports them if they matter.
func (w *watch) tick(ctx context.Context) {
	if time.Now().Before(w.due) {
		return
	}

	if !w.stopped {
		end, err := w.scan(ctx, api.KindSignal, func(api.Change) { w.stopped = true })
		w.stopped = w.stopped || err != nil
		if !w.stopped && end != w.from {
			w.from = end
			_ = w.save(ctx, end)
		}
	}

	// A member keeps the log from where a snapshot began, also if only its end is read.
	query := url.Values{"after": {position.WithRow(w.from, afterFacts)}, "kind": {api.KindDelete}, "limit": {"1"}}
	_, _, _ = w.cluster.Client.Changes(ctx, api.DefaultFeed, query)
	w.due = time.Now().Add(watchEvery)
}

// scan passes the changes of the collections after w.from to visit, without the signals of transfers, and returns the position after
// all acknowledged writes. kinds is a list with commas. Errors: those of package client, also if the log no longer reaches back.
func (w *watch) scan(ctx context.Context, kinds string, visit func(api.Change)) (at string, err error) {
	c := w.cluster
	end, err := c.committed(ctx)
	if err != nil {
		return "", err
	}

	query := url.Values{}
	if len(w.collections) == 1 { // Many names may not fit into a URL.
		query = selecting(w.collections...)
	}
	query.Set("kind", kinds)
	query.Set("limit", strconv.Itoa(maxPageLimit))
	if w.stores {
		query.Set("applied", "true")
	}

	for at = w.from; !position.Passed(at, end) && err == nil; {
		query.Set("after", at)
		err = c.retry(ctx, func() error {
			page, _, err := c.Client.Changes(ctx, api.DefaultFeed, query)
			if err != nil {
				return err
			}
			if page.Position == "" || page.Position == at {
				return errBehind
			}

			for _, change := range page.Changes {
				// A filter for signals also selects the deletions of users.
				wanted := change.Kind != api.KindDeleteUser && change.KeyHash != ownKeyHash
				if wanted && slices.Contains(w.collections, change.Collection) {
					visit(change)
				}
			}
			at = page.Position
			return nil
		})
	}
	return at, err
}

// logIsGone reports whether scan has failed because the log no longer reaches back.
func logIsGone(err error) bool { return client.HasCode(err, api.CodeCompacted, api.CodeHistoryChanged) }
