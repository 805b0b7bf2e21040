package changefeed

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

// noticeResets ends the subscriptions that a new shard reset affects. It must be called after each scan of the
// tail, which began at from, and before its lines are sent. The gateway's readers skip this check, because their
// error would end every subscription.
func (g *Gateway) noticeResets(from change.Position) (err error) {
	l, err := g.source.look()
	if err != nil {
		return err
	}
	defer closing.Into(&err, l.view)

	found, err := l.resetsAfter(g.checkedUpTo)
	if err != nil {
		return err
	}
	g.checkedUpTo = l.end.Index
	if len(found) == 0 {
		return nil
	}

	named, err := find(l.view, g.tail.Feed)
	if err != nil {
		return err
	}
	g.feedFilter = filterOf(named.FeedSettings)
	g.resets = slices.Concat(found, g.resets)

	for _, in := range []phase{waiting, swept, current} {
		g.subs.in(in, func(sub *subscription) {
			at := sub.at(from.History)
			if sub.phase == current && from.Compare(at) > 0 {
				at = from
			}

			if missed := g.missedReset(sub.collection, at); missed != nil {
				name := sub.name
				g.remove(name)
				g.end(name, at, missed)
			}
		})
	}
	return nil
}

// missedReset returns the error for a subscription to collection at position at, or nil if no known reset affects it.
func (g *Gateway) missedReset(collection string, at change.Position) *ResetError {
	var own change.Filter
	if collection != "" {
		own.Collections = change.Collections(collection)
	}
	return firstAffecting(g.resets, at, g.feedFilter, g.tail.Filter, own)
}
