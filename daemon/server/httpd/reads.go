package httpd

import (
	"cmp"
	"encoding/json"
	"net/http"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/server/data"
	"github.com/tidaldb/tidal/daemon/server/status/upkeep"
	"github.com/tidaldb/tidal/daemon/stream/changefeed"
)

// reads serves what reads data.
type reads struct {
	data    *data.Data
	audit   *journal.Audit
	backups *upkeep.Backups
	feeds   *changefeed.Source
}

// writeRead responds with the result of a read and the state that it reflects, unless the read has failed with err.
func writeRead(w http.ResponseWriter, result any, ref data.Reflected, err error) error {
	if err != nil {
		return err
	}
	setReflected(w.Header(), ref.Term, ref.AppliedIndex)
	return writeJSON(w, http.StatusOK, result)
}

// writeTagged is writeRead for a result with an entity tag, to which the condition of r applies.
func writeTagged(w http.ResponseWriter, r *request, result interface{ ETag() string }, ref data.Reflected, err error) error {
	if err != nil {
		return err
	}
	setReflected(w.Header(), ref.Term, ref.AppliedIndex)
	if unmet, err := r.condition.unmet(w, result.ETag()); unmet {
		return err
	}
	return writeJSON(w, http.StatusOK, result)
}

func (s *reads) getCollections(w http.ResponseWriter, r *request) error {
	read, err := r.params.read()
	withSalt, badSalt := r.params.flag("salt")
	if err := cmp.Or(err, badSalt); err != nil {
		return err
	}

	all, ref, err := s.data.SizesOf(r.Context(), read, r.key.MayUse)
	if err == nil && withSalt {
		all.SaltFingerprint, err = s.saltFingerprint(r.Context(), read)
	}
	return writeRead(w, all, ref, err)
}

func (s *reads) getCollection(w http.ResponseWriter, r *request) error {
	name := r.PathValue("name")
	read, badRead := r.params.read()
	if err := cmp.Or(api.CheckID("name", name), badRead); err != nil {
		return err
	}
	c, ref, err := s.data.Collection(r.Context(), name, read)
	return writeTagged(w, r, c, ref, err)
}

func (s *reads) getItem(w http.ResponseWriter, r *request) error {
	id, collection, badPath := r.itemPath()
	read, badRead := r.params.read()
	if err := cmp.Or(badPath, badRead); err != nil {
		return err
	}
	item, ref, err := s.data.Item(r.Context(), collection, id, read)
	return writeTagged(w, r, item, ref, err)
}

func (s *reads) getFeed(w http.ResponseWriter, r *request) error {
	return s.feed(w, r, &api.SearchRequest{})
}

// feed responds with the feed that r's parameters select. lists holds exclude and fields, if they were given as JSON arrays.
func (s *reads) feed(w http.ResponseWriter, r *request, lists *api.SearchRequest) error {
	p := r.withTokenUser(r.params)
	user, badUser := p.id("user", "")
	collection, badCollection := p.id("collection", api.DefaultCollection)
	limit, badLimit := p.uint("limit", api.DefaultFeedLimit, 1, api.MaxFeedLimit)
	diversity, badDiversity := p.diversity()
	distinct, badDistinct := p.distinct()
	order, badOrder := p.choice("order", api.OrderPersonal, api.OrderScore, api.OrderNew, api.OrderTrending, api.OrderNear, api.OrderAgain)
	seen, badSeen := p.choice("seen", api.SeenExclude, api.SeenInclude)
	like, badLike := p.like()
	filter, badFilter := filter.Parse(p["filter"])
	explain, badExplain := p.flag("explain")
	require, badRequire := p.choice("require", api.RequireComplete)
	read, badRead := p.read()
	l, badListing := p.listing("feed", lists)
	boosts, badBoosts := p.boosts()
	near, badNear := p.near()
	merchandising, badRules := p.merchandising(nil)
	err := cmp.Or(badUser, badCollection, badLimit, badDiversity, badOrder, badSeen, badLike, badFilter, badExplain, badRequire, badRead, badListing,
		badBoosts, badNear, badDistinct, badRules)
	if err == nil {
		asked := query.SearchRequest{Collection: collection, User: user, Filter: filter, Diversity: diversity, Distinct: distinct, Sort: l.sort, Boosts: boosts}
		err = r.confine(&asked, &read, &l.page)
	}
	isAgain := order == api.OrderAgain
	if err == nil && isAgain {
		err = checkAgain(user, seen, like)
	}
	if err != nil {
		return err
	}
	feed, ref, err := s.data.Feed(r.Context(), data.FeedRequest{
		Collection: collection, Limit: int(limit), User: user, Diversity: diversity, Distinct: distinct, Read: read,
		ByScore: order == api.OrderScore, Seen: seen == api.SeenInclude || isAgain, Again: isAgain, Like: like, Filter: filter, Explain: explain,
		Complete: require != "",
		Page:     l.page, Sort: l.sort, Without: l.without, Boosts: boosts, Near: near, Merchandising: merchandising,
	})
	if err != nil {
		return err
	}
	if order != "" && len(like) > 0 {
		feed.Ignored = append(feed.Ignored, "order")
	}
	if seen != "" && user == "" {
		feed.Ignored = append(feed.Ignored, "seen")
	}
	setReflected(w.Header(), ref.Term, ref.AppliedIndex)
	return writeFeed(w, feed)
}

// checkAgain returns an error if the other parameters of a feed contradict order=again.
func checkAgain(user, seen string, like []string) error {
	switch {
	case user == "":
		return api.BadField("order", "order=again needs a user")
	case seen == api.SeenExclude:
		return api.BadField("seen", "seen=exclude cannot be combined with order=again, which lists only items that the user has seen")
	case len(like) > 0:
		return api.BadField("like", "cannot be combined with order=again")
	}
	return nil
}

// readShards has another member read the copies of shards that this one holds.
func (s *reads) readShards(w http.ResponseWriter, r *request) error {
	if !r.marked {
		return api.NewProblem(api.CodeNoRoute, "there is no route "+quoted(r.RequestURI))
	}
	var q data.ShardQuery
	if err := json.Unmarshal(r.body, &q); err != nil {
		return api.BadField("", "%v", err)
	}
	return writeJSON(w, http.StatusOK, s.data.Shards.Read(r.Context(), q))
}
