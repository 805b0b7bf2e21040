package dev

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
)

const (
	// consumeEvery is the pause between the consumer's rounds. It is long enough for visible lag to build up.
	consumeEvery = 2 * time.Second
	// consumeTimeout limits how long a round reads. A round that times out still saves its progress.
	consumeTimeout = 3 * time.Second
)

// consume counts the changes in loadFeed and advances its checkpoint until ctx is cancelled. Each round
// starts from the stored checkpoint, so pausing, rewinding or removing the feed takes effect on the next
// round.
func (l *load) consume(ctx context.Context) {
	var counted, member int
	for beat.Sleep(ctx, consumeEvery) {
		feed := l.client.members[member].HTTP + "/feeds/" + loadFeed
		checkpoint, changes, err := l.readChanges(ctx, feed)
		if changes > 0 {
			checkpoint.Note = fmt.Sprintf("counted %d changes", counted+changes)
			storeCtx, cancel := context.WithTimeout(ctx, loadTimeout)
			err = l.client.do(storeCtx, http.MethodPost, feed+"/checkpoint", checkpoint, nil)
			cancel()
			if err == nil {
				counted += changes
			}
		}
		// A member that is cut off responds without an error, but has no new changes.
		if err != nil || changes == 0 {
			member = (member + 1) % len(l.client.members)
		}
	}
}

// readChanges reads the change feed at the URL feed, starting from its checkpoint. It returns a
// checkpoint at the last resolved position and the number of changes before it, even on error.
func (l *load) readChanges(ctx context.Context, feed string) (checkpoint api.Checkpoint, changes int, err error) {
	ctx, cancel := context.WithTimeout(ctx, consumeTimeout)
	defer cancel()
	resp, err := l.client.send(ctx, http.MethodGet, feed+"/events?data=none", nil)
	if err != nil {
		return checkpoint, 0, err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK {
		return checkpoint, 0, fmt.Errorf("read %s: %s", feed, resp.Status)
	}

	checkpoint.Epoch, _ = strconv.ParseUint(resp.Header.Get(api.HeaderFeedEpoch), 10, 64) // Without the header, the epoch is 0.
	for lines, seen := json.NewDecoder(resp.Body), 0; ; {
		var line api.Change
		switch err := lines.Decode(&line); {
		case errors.Is(err, io.EOF):
			return checkpoint, changes, nil
		case err != nil:
			return checkpoint, changes, fmt.Errorf("read %s: %w", feed, err)
		case line.Kind == api.KindResolved:
			checkpoint.After = line.ID
			changes = seen
		case !line.IsMessage():
			seen++
		}
	}
}
