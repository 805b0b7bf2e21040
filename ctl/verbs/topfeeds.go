package verbs

import (
	"context"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
)

// One poll reads at most tailPages pages of tailPage changes. The first one begins tailPage entries before the end of the log.
const (
	tailPage  = 500
	tailPages = 3
)

// feedsPoller answers the queries of the tab Feeds. It keeps the newest changes of the selected feed, so that each poll
// reads only what is new.
type feedsPoller struct {
	mu       sync.Mutex
	tail     viewmodel.FeedTail
	selects  string // the settings with which tail was read
	position string // after which the next poll continues; empty: near the end of the log
}

func (p *feedsPoller) fetch(ctx context.Context, c *client.Client, q viewmodel.Query) (viewmodel.FeedsReport, error) {
	all, _, err := c.Feeds(ctx)
	report := viewmodel.FeedsReport{Feeds: all.Feeds}
	if err != nil {
		return report, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.IndexFunc(all.Feeds, func(f api.Feed) bool { return f.Name == q.Name }); i >= 0 {
		report.Tail = p.advance(ctx, c, all.Feeds[i])
	} else {
		p.tail = viewmodel.FeedTail{} // The position would be far behind when the tab is shown again.
	}
	return report, nil
}

// advance reads the changes that f has had since the last poll. It reads them from the default feed, with the selection
// of f, because f itself sends nothing while it is paused or blocked.
func (p *feedsPoller) advance(ctx context.Context, c *client.Client, f api.Feed) viewmodel.FeedTail {
	query := url.Values{"limit": {strconv.Itoa(tailPage)}}
	for name, value := range map[string]string{"kind": strings.Join(f.Kinds, ","), "item": f.Item, "prefix": f.Prefix, "user": f.User, "part": f.Part} {
		if value != "" {
			query.Set(name, value)
		}
	}
	if len(f.Collections) == 1 { // The parameter takes only one.
		query.Set("collection", f.Collections[0])
	}
	if selects := query.Encode() + url.PathEscape(strings.Join(f.Collections, "/")); p.tail.Feed != f.Name || p.selects != selects {
		p.tail, p.selects, p.position = viewmodel.FeedTail{Feed: f.Name}, selects, ""
	}
	p.tail.Error, p.tail.Behind = "", false
	for range tailPages {
		if p.position != "" {
			query.Set("after", p.position)
		}
		page, _, err := c.Changes(ctx, api.DefaultFeed, query)
		if err != nil {
			// The position may be what was refused, after a compaction or a recovery.
			p.tail.Error, p.position = err.Error(), f.Newest
			return p.tail
		}
		full := len(page.Changes) == tailPage
		p.position = page.Position
		p.tail = p.tail.Add(slices.DeleteFunc(page.Changes, func(x api.Change) bool {
			return len(f.Collections) > 1 && x.Collection != api.AllCollections && !slices.Contains(f.Collections, x.Collection)
		}))
		if !full {
			return p.tail
		}
	}
	p.tail.Behind, p.position = true, f.Newest
	return p.tail
}
