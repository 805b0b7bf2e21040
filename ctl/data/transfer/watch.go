package transfer

import (
	"context"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/position"
)

// watchEvery is the period of watch.tick, far below the ten minutes for which a member keeps its log for a snapshot.
const watchEvery = 10 * time.Second

// ownKeyHash tags the signals that a transfer sends during a watch, to distinguish them from clients' signals
// in the log. It is command.TransferHash, which no real key has.
const ownKeyHash = "00000000000000000000000000000001"

// watch scans a cluster's log for signals that clients send while a transfer fills its collections.
type watch struct {
	cluster     *Cluster
	collections []string
	// from is a position in the log. No client has sent a signal between the beginning of the transfer and this position.
	from string
	// save stores from for a later run.
	save func(ctx context.Context, from string) error
	// again is the source that tracks reapplied signals. Its mark is the last one's sequence number.
	again load.Job

	carries bool // the transfer sends the receipts of its input
	resends bool // clients can resend the signals that precede a merge

	due     time.Time // when the next tick is due
	stopped bool      // from cannot advance
}

// tick ensures that the log that settle needs is not compacted during a long transfer. It advances w.from
// past entries without client signals, and makes the member retain the rest. It ignores errors, because
// settle reports them if they matter.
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

	// A member retains the log from a snapshot's starting point, even if only the end of the snapshot is
	// read.
	query := url.Values{"after": {position.WithRow(w.from, afterFacts)}, "kind": {api.KindDelete}, "limit": {"1"}}
	_, _, _ = w.cluster.Client.Changes(ctx, api.DefaultFeed, query)
	w.due = time.Now().Add(watchEvery)
}

// scan calls visit for each change to the collections after w.from, skipping the transfer's own signals.
// kinds is a comma-separated list. It returns the position after all acknowledged writes. If that part of the
// log is no longer available, the error satisfies logIsGone.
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
	query.Set("applied", "true")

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

// logIsGone reports whether scan failed because the log no longer goes back far enough.
func logIsGone(err error) bool { return client.HasCode(err, api.CodeCompacted, api.CodeHistoryChanged) }
