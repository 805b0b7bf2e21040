package httpd

import (
	"encoding/json"
	"net/http"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/data"
	"github.com/tidaldb/tidal/daemon/filter"
	"github.com/tidaldb/tidal/daemon/journal"
)

// reads serves what reads data.
type reads struct {
	data  *data.Data
	audit *journal.Audit
}

func (s *reads) getCollections(w http.ResponseWriter, r *request) error {
	read, err := r.params.read()
	if err != nil {
		return err
	}
	all, ref, err := s.data.Sizes(r.Context(), read)
	if err != nil {
		return err
	}
	setReflected(w.Header(), ref.Term, ref.AppliedIndex)
	return writeJSON(w, http.StatusOK, all)
}

func (s *reads) getCollection(w http.ResponseWriter, r *request) error {
	name := r.PathValue("name")
	if err := api.CheckID("name", name); err != nil {
		return err
	}
	read, err := r.params.read()
	if err != nil {
		return err
	}
	c, ref, err := s.data.Collection(r.Context(), name, read)
	if err != nil {
		return err
	}
	setReflected(w.Header(), ref.Term, ref.AppliedIndex)
	return writeJSON(w, http.StatusOK, c)
}

func (s *reads) getItem(w http.ResponseWriter, r *request) error {
	id, collection, err := r.itemPath()
	if err != nil {
		return err
	}
	read, err := r.params.read()
	if err != nil {
		return err
	}
	item, ref, err := s.data.Item(r.Context(), collection, id, read)
	if err != nil {
		return err
	}
	setReflected(w.Header(), ref.Term, ref.AppliedIndex)
	return writeJSON(w, http.StatusOK, item)
}

func (s *reads) getFeed(w http.ResponseWriter, r *request) error {
	user, err := r.params.id("user", "")
	if err != nil {
		return err
	}
	collection, err := r.params.id("collection", api.DefaultCollection)
	if err != nil {
		return err
	}
	limit, err := r.params.uint("limit", api.DefaultFeedLimit, 1, api.MaxFeedLimit)
	if err != nil {
		return err
	}
	diversity, err := r.params.diversity()
	if err != nil {
		return err
	}
	order, err := r.params.choice("order", api.OrderPersonal, api.OrderScore, api.OrderNew, api.OrderTrending)
	if err != nil {
		return err
	}
	seen, err := r.params.choice("seen", api.SeenExclude, api.SeenInclude)
	if err != nil {
		return err
	}
	like, err := r.params.like()
	if err != nil {
		return err
	}
	filter, err := filter.Parse(r.params["filter"])
	if err != nil {
		return err
	}
	explain, err := r.params.flag("explain")
	if err != nil {
		return err
	}
	require, err := r.params.choice("require", api.RequireComplete)
	if err != nil {
		return err
	}
	read, err := r.params.read()
	if err != nil {
		return err
	}
	l, err := r.params.listing("feed", nil)
	if err != nil {
		return err
	}
	feed, ref, err := s.data.Feed(r.Context(), data.FeedRequest{
		Collection: collection, Limit: int(limit), User: user, Diversity: diversity, Read: read,
		ByScore: order == api.OrderScore, Seen: seen == api.SeenInclude, Like: like, Filter: filter, Explain: explain,
		Complete: require != "",
		Page:     l.page, Sort: l.sort, Without: l.without,
	})
	if err != nil {
		return err
	}
	setReflected(w.Header(), ref.Term, ref.AppliedIndex)
	return writeFeed(w, feed)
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
