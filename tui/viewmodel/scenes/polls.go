package scenes

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/data"
	"github.com/tidaldb/tidal/tui/viewmodel/feeds"
)

// clearsTheScreen is user-supplied text that contains terminal escape sequences.
const clearsTheScreen = "x\x1b[2J\x1b]0;y\a\nz"

// Feeds returns two minutes of Feeds tab reports, starting at begin.
func Feeds(begin time.Time, trouble bool) (reports []viewmodel.Report) {
	var tail []api.Change
	for i := range 70 {
		c := api.Change{
			ID: fmt.Sprintf("7f3a91c2-%d-0", 9000+i), At: new(Start().Add(time.Duration(i) * 130 * time.Millisecond)),
			Kind: api.KindSignal, Collection: "films", Item: fmt.Sprintf("m%04d", i*i%17), User: fmt.Sprintf("u%d", i*7%31), Signal: "view", Weight: 1,
		}
		if i%9 == 5 {
			c.Kind, c.User, c.Attrs = api.KindItem, "", filmAttrs(i/9)
		}
		tail = append(tail, c)
	}
	for i := range 120 {
		at := begin.Add(time.Duration(i) * time.Second)
		feed := func(name, state, note string, lagMS int64) api.Feed {
			return api.Feed{
				Name: name, State: state, Lag: new(uint64(lagMS / 20)), LagMS: &lagMS, Oldest: "7f3a91c2-1200", Newest: fmt.Sprintf("7f3a91c2-%d", 3000+50*i),
				Checkpoint: &api.Checkpoint{After: "7f3a91c2-2950", Note: note, At: new(at.Add(-time.Duration(lagMS) * time.Millisecond))},
			}
		}
		all := feed(api.DefaultFeed, api.FeedNormal, "", 0)
		all.Checkpoint, all.Lag, all.LagMS = nil, nil, nil
		report := feeds.Report{Feeds: []api.Feed{
			all, feed("analytics", api.FeedNormal, "batch 5120", int64(i%7)*400), feed("東京", api.FeedNormal, "Amélie", 0),
		}}
		selected := "analytics"
		if trouble {
			expired, unread := feed("search", api.FeedExpired, clearsTheScreen, 0), feed("training", api.FeedUnread, "epoch 3", int64(60+i)*1000)
			expired.HeldBy, expired.Kinds, expired.Lag, expired.LagMS = "the log no longer has the changes after 7f3a91c2-950", []string{"item", "signal"}, nil, nil
			report.Feeds, selected = append(report.Feeds, expired, unread, feed("warehouse", api.FeedPaused, "", int64(i)*1000)), "search"
		}
		report.Tail = feeds.Tail{Feed: selected}.Add(tail)
		reports = append(reports, viewmodel.Report{At: at, Data: report})
	}
	return reports
}

func filmAttrs(i int) json.RawMessage {
	titles := []string{"Tokyo Story", "東京物語", "Amélie", "Night on Earth", "The Night of the Hunter", "Late Spring", "Tokyo Sonata", clearsTheScreen}
	raw, err := json.Marshal(map[string]any{"title": titles[i%len(titles)], "year": 1950 + i, "genre": []string{"Drama", "Family"}[:1+i%2]})
	if err != nil {
		panic(err)
	}
	return raw
}

// Data returns a Data tab report for the given choices.
func Data(c viewmodel.TabChoices, trouble bool) []viewmodel.Report {
	found := api.SearchAnswer{Matches: new(50), Corrections: map[string][]string{"tokio": {"tokyo"}}}
	ranked := api.FeedAnswer{Order: api.OrderPersonal}
	sizes := []api.CollectionSize{{Name: "films", Items: 3200, Sharded: true}, {Name: "東京", Items: 1250}}
	for i := range 50 {
		id, score := fmt.Sprintf("m%04d", i), 60/float64(6+i)
		found.Results = append(found.Results, api.SearchItem{ID: id, Score: score, Attrs: filmAttrs(i), Explanation: &api.SearchExplanation{
			Words: []api.WordScore{{Term: "tokyo", Score: score * 0.75}}, Popularity: score / 4,
		}})
		ranked.Results = append(ranked.Results, api.FeedItem{ID: id, Score: score, Attrs: filmAttrs(i), Explanation: &api.FeedExplanation{
			Because: []string{"a", "b"}, Neighbours: 12, Personal: score * 0.9, Popularity: score / 10,
		}})
	}
	if trouble {
		missing := []api.UnavailableShard{{Shard: 2}, {Shard: 5}}
		found.UnavailableShards, ranked.UnavailableShards, sizes[0].UnavailableShards, sizes[1].Indexing = missing, missing, missing, &api.Indexing{Pending: 40}
	}
	report := data.Report{
		List: data.ItemsRanked(ranked, map[string]string{"a": "東京物語"}), Similar: new(data.ItemsRanked(ranked, nil)),
		Item: &api.ItemAnswer{ID: "m0000", Attrs: filmAttrs(0), Signals: map[string]api.SignalTotals{"view": {Count: 1200, Weight: 1200, Score: 310}}},
	}
	switch c.Mode {
	case "":
		report.Collections = sizes
		report.Schema = &api.CollectionAnswer{Name: "films", HalfLifeMS: 168 * 3600_000, PersonalFeeds: true, Signals: map[string]api.SignalType{"view": {Weight: 1}}}
	case data.ModeSearch:
		report.List = data.ItemsFound(found)
	}
	q, _ := data.Tab{}.Query(viewmodel.TabInput{TabChoices: c, Visible: true})
	return []viewmodel.Report{{Query: q, At: Start(), Data: report}}
}
