package data

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query"
)

// HistoryRequest requests a page of the data that a collection stores about a user.
type HistoryRequest struct {
	Collection, User string
	Limit            int // applies to interactions and hidden items separately; at least 1
	Read
	Page Page // Offset and Fields are ignored
}

// History returns a user's interactions and hidden items. It fails in the same cases as Items.
func (d *Data) History(ctx context.Context, req HistoryRequest) (api.UserHistory, Reflected, error) {
	skip, after, err := decodeIDCursor(req.Page.Next, req.Page.List)
	if err != nil {
		return api.UserHistory{}, Reflected{}, err
	}
	var all query.History
	ref, _, err := d.readParts(ctx, plan{collection: req.Collection, Read: req.Read}, func(p partSet) (err error) {
		all, err = p.history(query.HistoryRequest{User: req.User, After: after, Limit: req.Limit + 1})
		return err
	})
	out := historyPage(req, all, skip, after)
	out.Reflects = ref.Reflects
	return out, ref, err
}

// historyPage builds a page from all, skipping the first skip interactions. after is the id of the last
// hidden item on the previous page.
func historyPage(req HistoryRequest, all query.History, skip int, after string) api.UserHistory {
	out := api.UserHistory{User: req.User, Collection: req.Collection, Interactions: []api.UserInteraction{}, Hidden: []api.HiddenItem{}}
	slices.SortFunc(all.Interactions, func(a, b query.Interaction) int { return cmp.Or(cmp.Compare(b.At, a.At), cmp.Compare(a.Item, b.Item)) })
	for i, x := range all.Interactions {
		switch x.Meaning {
		case entity.Seen:
			out.Seen++
		case entity.Dislike:
			out.Dislikes++
		default:
			out.Interests++
		}
		if i < skip || len(out.Interactions) == req.Limit {
			continue
		}
		shown := api.UserInteraction{Item: x.Item, Means: cmp.Or(x.Meaning.Name(), api.MeansInterest)}
		shown.Count = x.Count
		if x.Meaning == entity.Interest { // An interest that was stored without its days has no count.
			shown.Count = max(x.Count, 1)
		}
		if x.At != 0 {
			shown.TS = new(time.UnixMilli(x.At).UTC())
		}
		out.Interactions = append(out.Interactions, shown)
	}
	slices.SortFunc(all.Hidden, func(a, b query.Hidden) int { return cmp.Compare(a.Item, b.Item) })
	for _, h := range all.Hidden[:min(len(all.Hidden), req.Limit)] {
		out.Hidden, after = append(out.Hidden, api.HiddenItem{Item: h.Item, TS: time.UnixMilli(h.At).UTC()}), h.Item
	}
	skip += len(out.Interactions)
	if skip < len(all.Interactions) || len(all.Hidden) > req.Limit {
		out.Next = encodeIDCursor(req.Page.List, skip, after)
	}
	return out
}
