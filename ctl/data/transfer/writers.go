package transfer

import (
	"context"
	"errors"
	"net/url"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/position"
)

// writers records who has written one part of an item since the item was last deleted.
type writers struct {
	source bool // a copy or an export of the source cluster
	others bool // an application, or a transfer from another cluster
}

func (w *writers) add(isSource bool) {
	w.source = w.source || isSource
	w.others = w.others || !isSource
}

// itemWriters holds the writers of each part of an item.
type itemWriters struct{ attrs, signals, embedding writers }

// attribution replays the target's log to find the writers of some items.
//
// A transfer sends its lines in batches. In the log, a batch is the position of the transfer's cursor, followed in the
// same entry by one record for each line.
type attribution struct {
	collection string
	from       provenance
	items      map[string]*itemWriters // the items of interest, by id

	batchEnd position.Position // the last record of the source's latest batch
}

// add processes the next change in the log.
func (t *attribution) add(c api.Change) {
	at, _ := position.Parse(c.ID) // The zero position is in no batch.
	if c.Kind == api.KindApplied {
		cursor := c.Applied[0].Source
		if cursor != nil && cursor.From != nil && t.from.hasInput(cursor.Name) {
			t.batchEnd = at
			t.batchEnd.Record += cursor.Lines - *cursor.From
		}
		return
	}
	if c.Collection != t.collection {
		return
	}
	if c.Kind == api.KindDeleteCollection {
		for _, item := range t.items {
			*item = itemWriters{}
		}
		return
	}

	item := t.items[c.Item]
	if item == nil {
		return
	}
	isSource := at.Index == t.batchEnd.Index && at.Record <= t.batchEnd.Record
	switch c.Kind {
	case api.KindItem:
		item.attrs.add(isSource)
	case api.KindSignal, api.KindTotals:
		item.signals.add(isSource)
	case api.KindEmbedding:
		item.embedding.add(isSource)
	case api.KindDelete:
		if c.KeepActivity {
			item.attrs = itemWriters{}.attrs
		} else {
			*item = itemWriters{}
		}
	}
}

// attribute fills in t.items from as much of the target's log as is left. It reports whether that includes all visits.
func (p *Plan) attribute(ctx context.Context, t *attribution) (isComplete bool, _ error) {
	query := selecting(t.collection, p.cursorHome)
	query.Set("applied", "true")
	query.Set("kind", strings.Join([]string{api.KindItem, api.KindEmbedding, ledgerKinds}, ","))

	err := p.target.changes(ctx, query, afterEntry(p.checkedAt, t.from.Visits[0].After), t.add)
	if !logIsGone(err) {
		return err == nil, err
	}

	if problem, ok := errors.AsType[*api.Problem](err); ok && problem.Floor != "" {
		err = p.target.changes(ctx, query, problem.Floor, t.add)
	}
	if logIsGone(err) {
		return false, nil
	}
	return false, err
}

// changes passes the selected changes from the position after up to the last acknowledged write to visit. If the log
// does not go back that far, the error satisfies logIsGone.
func (c *Cluster) changes(ctx context.Context, query url.Values, after string, visit func(api.Change)) error {
	end, err := c.committed(ctx)
	limit := maxPageLimit

	// The first request is always sent, because only a member can tell whether the position is in its history.
	for isDone := false; err == nil && !isDone; isDone = position.Passed(after, end) {
		err = c.retry(ctx, func() error {
			query.Set("after", after)
			query.Set("limit", strconv.Itoa(limit))
			page, _, err := c.Client.Changes(ctx, api.DefaultFeed, query)
			if err != nil {
				limit = max(limit/4, 1) // The page may have been too large.
				return err
			}
			return visitPage(page, &after, end, visit)
		})
	}
	return err
}

// visitPage passes a page's changes to visit, and advances after. It returns errBehind if that makes no progress
// towards the index end.
func visitPage(page client.Batch, after *string, end uint64, visit func(api.Change)) error {
	if page.Position == "" || page.Position == *after {
		if position.Passed(*after, end) {
			return nil
		}
		return errBehind
	}

	for _, change := range page.Changes {
		visit(change)
	}
	*after = page.Position
	return nil
}

// deletionLog holds the deletions from one collection in a part of the source's log.
type deletionLog struct {
	items map[string]bool
	// isComplete means that items has every item that was deleted.
	isComplete bool
	// hasCollection means that the collection itself was deleted.
	hasCollection bool
}

// deletions implements Input.deletions.
func (s *Source) deletions(ctx context.Context, collection, after string) (deletionLog, error) {
	// A shard reset discards items without deleting them. Only a feed that includes items fails because of it.
	query := selecting(collection)
	query.Set("kind", strings.Join([]string{api.KindItem, api.KindDelete, api.KindDeleteCollection}, ","))
	query.Set("data", "none")

	found := deletionLog{items: map[string]bool{}}
	err := s.changes(ctx, query, after, func(c api.Change) {
		switch {
		case c.Collection != collection:
		case c.Kind == api.KindDelete: // After a withdrawal, the merge loads the activity again.
			found.items[c.Item] = true
		case c.Kind == api.KindDeleteCollection:
			found.hasCollection = true
		}
	})
	if logIsGone(err) {
		return found, nil
	}

	found.isComplete = !found.hasCollection
	return found, err
}
