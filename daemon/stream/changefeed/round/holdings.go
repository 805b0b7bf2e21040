package round

import (
	"cmp"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

// Holdings returns, for each named feed, which of the reporting members can still serve it from its checkpoint.
func Holdings(reports []Report) (feeds []forecast.Feed) {
	if len(reports) == 0 {
		return nil
	}

	newest := slices.MaxFunc(reports, func(a, b Report) int { return cmp.Compare(a.Applied, b.Applied) })
	for _, current := range newest.Feeds {
		feed := forecast.Feed{Name: current.Name}
		for _, r := range reports {
			f, found := find(r.Feeds, current.Name)
			switch {
			case !found:
			case f.State != api.FeedExpired:
				feed.Holders = append(feed.Holders, r.Member)
				feed.Unread = max(feed.Unread, f.Unread)
			case f.After == current.After: // A member that lags may only lack the changes after an outdated checkpoint.
				feed.Expired = append(feed.Expired, r.Member)
			}
		}
		feeds = append(feeds, feed)
	}
	return feeds
}
