package console

import (
	"context"
	"errors"
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/data"
)

const (
	listedItems  = "50" // enough for a tall screen
	similarItems = "30"
	fewItems     = 30 // A shorter list leaves room for another one.

	// Limits on fetching the item titles that explain a user's feed: reads per poll, concurrent reads, and
	// cache size.
	titlesPerPoll = 48
	titleReaders  = 4
	cachedTitles  = 1024
)

// dataPoller fetches the contents of the Data tab.
type dataPoller struct {
	mu     sync.Mutex
	feed   [2]string         // the collection and the user that titles belongs to
	titles map[string]string // by item
}

func (p *dataPoller) fetch(ctx context.Context, c *client.Client, q data.Query) (data.Report, error) {
	if q.Mode == "" {
		return fetchCollections(ctx, c, q.Collection)
	}
	var report data.Report
	query := url.Values{"collection": {q.Collection}, "limit": {listedItems}, "explain": {"true"}}
	if q.Mode == data.ModeSearch && strings.TrimSpace(q.Text) != "" {
		query.Set("q", q.Text)
		found, _, err := c.Search(ctx, query)
		if err != nil {
			return report, err
		}
		report.List = data.ItemsFound(found)
		if len(found.Results) < fewItems {
			// The matches are shown whether or not this succeeds.
			if top, _, err := c.Ranking(ctx, url.Values{"collection": {q.Collection}, "limit": {listedItems}}); err == nil {
				report.Top = new(data.ItemsRanked(top, nil))
			}
		}
	} else {
		if q.Mode == data.ModeUser && q.Text != "" {
			query.Set("user", q.Text)
		}
		ranked, _, err := c.Ranking(ctx, query)
		if err != nil {
			return report, err
		}
		report.List = data.ItemsRanked(ranked, p.titlesOfReasons(ctx, c, q, ranked))
	}
	if items := report.List.Items; len(items) > 0 {
		selected := max(0, slices.IndexFunc(items, func(x data.Item) bool { return x.ID == q.Item }))
		if err := fetchItem(ctx, c, q.Collection, items[selected].ID, &report); err != nil {
			report.DetailError = err.Error()
		}
	}
	return report, nil
}

// fetchItem adds the item with the given id, and items similar to it, to report.
func fetchItem(ctx context.Context, c *client.Client, collection, id string, report *data.Report) error {
	item, _, err := c.LocalItem(ctx, collection, id)
	if err != nil {
		return err
	}
	report.Item = &item
	if strings.Contains(id, ",") {
		return errors.New("the like parameter does not support item ids that contain a comma")
	}
	similar, _, err := c.Ranking(ctx, url.Values{"collection": {collection}, "like": {id}, "limit": {similarItems}})
	if err == nil {
		report.Similar = new(data.ItemsRanked(similar, nil))
	}
	return err
}

// fetchCollections lists the collections, with the schema and the top items of the selected one.
func fetchCollections(ctx context.Context, c *client.Client, selected string) (data.Report, error) {
	all, _, err := c.Collections(ctx)
	report := data.Report{Collections: all.Collections}
	if err != nil || len(all.Collections) == 0 {
		return report, err
	}
	name := report.Collections[max(0, slices.IndexFunc(report.Collections, func(x api.CollectionSize) bool { return x.Name == selected }))].Name
	schema, _, err := c.Collection(ctx, name)
	var top api.FeedAnswer
	if err == nil {
		top, _, err = c.Ranking(ctx, url.Values{"collection": {name}, "limit": {listedItems}})
	}
	if err != nil {
		report.DetailError = err.Error()
	} else {
		report.Schema, report.List = &schema, data.ItemsRanked(top, nil)
	}
	return report, nil
}

// titlesOfReasons returns the titles of the items that explain a feed. An item that cannot be read is shown by its id.
func (p *dataPoller) titlesOfReasons(ctx context.Context, c *client.Client, q data.Query, feed api.FeedAnswer) map[string]string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if key := [2]string{q.Collection, q.Text}; p.feed != key || p.titles == nil || len(p.titles) > cachedTitles {
		p.feed, p.titles = key, map[string]string{}
	}
	var unknown []string
	for _, r := range feed.Results {
		if r.Explanation == nil {
			continue
		}
		for _, id := range r.Explanation.Because {
			if _, known := p.titles[id]; !known && len(unknown) < titlesPerPoll && !slices.Contains(unknown, id) {
				unknown = append(unknown, id)
			}
		}
	}
	for id, attrs := range kit.ReadAttributes(ctx, c, q.Collection, unknown, titleReaders) {
		p.titles[id] = viewmodel.TitleOf(attrs)
	}
	return maps.Clone(p.titles)
}
