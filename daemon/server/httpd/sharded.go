package httpd

import (
	"errors"
	"net/http"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/record"
	"github.com/tidaldb/tidal/daemon/server/data"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// pathSharded is above the routes that do the same as those without it, for the collection api.ShardedCollection unless a
// request names another one.
const pathSharded = "/sharded"

// inSharded is h for a route below pathSharded.
func inSharded(h handler) handler {
	return func(w http.ResponseWriter, r *request) error {
		collection, err := r.params.id("collection", api.ShardedCollection)
		if err != nil {
			return err
		}
		r.params = r.params.with("collection", collection)
		return h(w, r)
	}
}

// intoSharded is inSharded for a route that writes. The first write creates the collection.
func (s *writes) intoSharded(h handler) handler {
	return inSharded(func(w http.ResponseWriter, r *request) error {
		if !r.key.MayUse(api.ShardedCollection) { // Its records may still name collections of its own.
			return h(w, r)
		}

		_, _, err := s.data.Collection(r.Context(), api.ShardedCollection, data.Read{})
		if _, missing := errors.AsType[*query.NoCollectionError](err); missing {
			err = s.createSharded(r)
		}
		if err != nil {
			return err
		}
		return h(w, r)
	})
}

// createSharded creates the collection of the routes below pathSharded, on the leader.
func (s *writes) createSharded(r *request) error {
	return s.router.OnLeader(r.Context(), r.marked, func() error {
		if err := s.data.Shards.Make(r.Context()); err != nil {
			return err
		}
		var d record.Decoder
		d.Out.Add(command.Collection{Name: api.ShardedCollection, Schema: entity.DefaultCollection().Schema, Sharded: true})
		res, err := s.data.Write(r.Context(), proxy.Write{Data: d.Out.Bytes(), Ack: api.AckQuorum})
		if err == nil && len(res.Refused) > 0 {
			err = refused(res.Refused[0])
		}
		return err
	}, func(l proxy.Leader) error {
		q := s.forwarded(r)
		q.Method, q.URI, q.Body = http.MethodPut, "/collections/"+api.ShardedCollection, []byte(`{"sharded":true}`)
		a, err := s.router.ToLeader(r.forwarding(), l, q, r.patience())
		if err != nil {
			return err
		}
		if p, refused := a.Problem(); refused {
			return p
		}
		return nil
	})
}
