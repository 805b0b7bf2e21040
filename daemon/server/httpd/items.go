package httpd

import (
	"cmp"
	"fmt"
	"net/http"
	"strconv"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/record"
	"github.com/tidaldb/tidal/daemon/server/data"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// listParams holds the parameters shared by GET /items and GET /users/{id}.
type listParams struct {
	collection string
	limit      int
	read       data.Read
	page       data.Page
}

// inIDOrder reads the parameters of a list. kind distinguishes its cursors from those of other lists.
func (p params) inIDOrder(kind string) (listParams, error) {
	collection, badCollection := p.id("collection", api.DefaultCollection)
	limit, badLimit := p.uint("limit", api.DefaultListLimit, 1, api.MaxListLimit)
	read, badRead := p.read()
	l, badPage := p.listing(kind, &api.SearchRequest{})
	return listParams{collection, int(limit), read, l.page}, cmp.Or(badCollection, badLimit, badRead, badPage)
}

func (s *reads) listItems(w http.ResponseWriter, r *request) error {
	l, err := r.params.inIDOrder("items")
	if err != nil {
		return err
	}
	conditions, err := filter.Parse(r.params["filter"])
	if err != nil {
		return err
	}
	list, ref, err := s.data.Items(r.Context(), data.ListRequest{
		Collection: l.collection, Selection: data.Selection{Filter: conditions}, Limit: l.limit, Read: l.read, Page: l.page,
	})
	return writeRead(w, list, ref, err)
}

func (s *reads) getUser(w http.ResponseWriter, r *request) error {
	user := r.PathValue("id")
	l, err := r.params.inIDOrder("user " + user)
	err = cmp.Or(api.CheckID("id", user), err)
	if err != nil {
		return err
	}
	history, ref, err := s.data.History(r.Context(), data.HistoryRequest{Collection: l.collection, User: user, Limit: l.limit, Read: l.read, Page: l.page})
	return writeRead(w, history, ref, err)
}

// whole wraps the read-modify-write handler h so that the entire request runs on the leader. It always waits
// for a quorum, regardless of the ack parameter.
func (s *writes) whole(h handler) handler {
	return func(w http.ResponseWriter, r *request) error {
		if _, err := r.params.ack(s.ack); err != nil {
			return err
		}
		return s.writeOnLeader(w, r, h)
	}
}

// writeOnLeader is like onLeader, for a handler that waits for a quorum. It ensures that the client's next
// shard read through this member reflects the write, even if the write was forwarded.
func (s *writes) writeOnLeader(w http.ResponseWriter, r *request, h handler) error {
	if err := s.onLeader(w, r, h); err != nil {
		return err
	}
	if index, err := strconv.ParseUint(w.Header().Get(api.HeaderIndex), 10, 64); err == nil && w.Header().Get(api.HeaderAck) != "" {
		s.data.Shards.Acknowledged(api.AckQuorum, index)
	}
	return nil
}

// acknowledgeAll is like acknowledge, but returns the first rejected record as an error. It is for writes
// whose records all succeed or fail for the same reason.
func (s *writes) acknowledgeAll(h http.Header, res proxy.Written) error {
	if err := s.acknowledge(h, res); err != nil || len(res.Refused) == 0 {
		return err
	}
	return refused(res.Refused[0])
}

func (s *writes) patchItem(w http.ResponseWriter, r *request) error {
	id, collection, err := r.itemPath()
	key, badKey := idempotencyKey(r.Request)
	nested, badForm := r.params.nested()
	err = cmp.Or(err, api.CheckWritable("collection", collection), badKey, badForm)
	if err != nil {
		return err
	}
	d := record.Decoder{Collection: r.params["collection"], Nested: nested}
	patch, err := d.Patch(r.body, id)
	if err != nil {
		return err
	}
	collection = cmp.Or(d.Collection, collection)
	r.seen.Collection = collection
	res, err := s.data.Patch(r.Context(), data.PatchRequest{
		Collection: collection, ID: id, Change: patch.Apply, Check: r.condition.check,
		Key: s.keyFor(r, key, fmt.Sprintf("%q %q %s", collection, id, []byte(patch))), Hasher: r.hasher,
	})
	if err != nil {
		return err
	}
	if err := s.acknowledgeAll(w.Header(), res); err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, writtenBody(res, 1))
}

func (s *writes) deleteItems(w http.ResponseWriter, r *request) error {
	req, err := s.deletionOf(r)
	r.seen.Collection = req.Collection
	if err != nil {
		return err
	}
	out, res, err := s.data.Delete(r.Context(), req)
	if err == nil && res != nil {
		err = s.acknowledgeAll(w.Header(), *res)
	}
	if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, out)
}

// deletionOf decodes a POST /deletions request.
func (s *writes) deletionOf(r *request) (req data.DeletionRequest, err error) {
	var body struct {
		api.DeletionRequest
		Collection *string    `json:"collection"` // An empty name is an error, unlike an omitted one.
		IDs        record.IDs `json:"ids"`
	}
	if err := record.Object(r.body, &body); err != nil {
		return req, err
	}
	req = data.DeletionRequest{Collection: *cmp.Or(body.Collection, new(api.DefaultCollection)), IDs: body.IDs, DryRun: body.DryRun}
	key, badKey := idempotencyKey(r.Request)
	if err := cmp.Or(badKey, api.CheckID("collection", req.Collection), api.CheckWritable("collection", req.Collection), checkNames("ids", req.IDs, api.MaxDeleted, "ids")); err != nil {
		return req, err
	}
	req.Filter, err = filter.Parse(body.Filter)
	if err != nil {
		return req, err
	}
	switch byIDs := len(req.IDs) > 0; {
	case byIDs && (body.Filter != "" || body.Next != ""):
		return req, api.BadField("ids", "cannot be combined with filter or next")
	case byIDs && key != "":
		req.Key = new(r.hashKey(key))
		req.Hasher = r.hasher
	case byIDs:
	case len(req.Filter) == 0:
		return req, api.BadField("filter", "is empty, and there are no ids; list the items to delete, or use the filter id:* for all of them")
	case key != "":
		return req, api.BadField("Idempotency-Key", "is not supported when deleting by filter: a retry deletes the items that still match")
	}
	// A dry run's cursor skips items that were not deleted, so a real deletion must not accept it.
	list := params{"collection": req.Collection, "filter": body.Filter, "dry_run": strconv.FormatBool(body.DryRun)}.list("deletion", nil)
	req.Page = data.Page{Next: body.Next, List: list}
	return req, nil
}
