package console

import (
	"context"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/feeds"
)

// One poll reads at most tailPages consecutive pages of tailPage changes, and then skips to the newest ones with seekNewest.
// The first poll begins tailPage entries before the end of the log.
const (
	tailPage  = 500
	tailPages = 3
)

// feedsPoller fetches the contents of the Feeds tab. It keeps the selected feed's newest changes, so that
// each poll reads only what is new.
type feedsPoller struct {
	mu       sync.Mutex
	tail     feeds.Tail
	selects  string // the settings with which tail was read
	position string // where the next poll resumes; if empty, near the end of the log
}

func (p *feedsPoller) fetch(ctx context.Context, c *client.Client, q viewmodel.Query) (feeds.Report, error) {
	all, _, err := c.Feeds(ctx)
	report := feeds.Report{Feeds: all.Feeds}
	if err != nil {
		return report, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.IndexFunc(all.Feeds, func(f api.Feed) bool { return f.Name == q.Name }); i >= 0 {
		report.Tail = p.advance(ctx, c, all.Feeds[i])
	} else {
		p.tail = feeds.Tail{} // The position would be far behind when the tab is shown again.
	}
	return report, nil
}

// advance reads f's changes since the last poll. It applies f's filters to the default feed, because f itself
// returns nothing while it is paused or blocked.
func (p *feedsPoller) advance(ctx context.Context, c *client.Client, f api.Feed) feeds.Tail {
	query := kit.Selection(f.FeedSettings)
	query.Set("limit", strconv.Itoa(tailPage))
	if len(f.Collections) == 1 { // The parameter takes only one.
		query.Set("collection", f.Collections[0])
	}
	if selects := query.Encode() + url.PathEscape(strings.Join(f.Collections, "/")); p.tail.Feed != f.Name || p.selects != selects {
		p.tail, p.selects, p.position = feeds.Tail{Feed: f.Name}, selects, ""
	}
	p.tail.Error, p.tail.Behind = "", false
	read := func(after string) (tailRead, error) {
		if after != "" {
			query.Set("after", after)
		}
		page, _, err := c.Changes(ctx, api.DefaultFeed, query)
		full := len(page.Changes) == tailPage
		return tailRead{position: page.Position, full: full, changes: slices.DeleteFunc(page.Changes, func(x api.Change) bool {
			return len(f.Collections) > 1 && x.Collection != api.AllCollections && !slices.Contains(f.Collections, x.Collection)
		})}, err
	}
	for n := 1; ; n++ {
		page, err := read(p.position)
		skips := err == nil && page.full && n == tailPages
		if skips {
			page, err = seekNewest(read, p.position, f.Newest)
		}
		if err != nil {
			// A compaction or a recovery may have invalidated the position.
			p.tail.Error, p.position = err.Error(), f.Newest
			return p.tail
		}
		p.tail, p.position = p.tail.Add(page.changes), page.position
		// A gap is only visible if changes from before it remain in the tail.
		p.tail.Behind = skips && (page.full || len(p.tail.Changes) > len(page.changes))
		if skips || !page.full {
			return p.tail
		}
	}
}
