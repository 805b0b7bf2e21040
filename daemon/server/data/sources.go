package data

import (
	"context"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/closing"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/state"
)

// Source returns a source's load progress. It returns an *api.NotFoundError or a *query.NoCollectionError if
// the source or collection does not exist.
func (d *Data) Source(ctx context.Context, collection, name string, read Read) (api.Source, Reflected, error) {
	var out api.Source
	ref, err := d.read(ctx, read, func(view *state.View, _ int64) error {
		c, err := query.Collection(view, collection)
		if err != nil {
			return err
		}
		key := entity.SourceKey(c.ID, name)
		record, ok, err := view.Get(key)
		if err != nil {
			return err
		}
		if !ok {
			return &api.NotFoundError{What: "source", Name: name}
		}
		s, err := entity.DecodeSource(record)
		if err == nil {
			err = s.Details().Restore(key, view.Get)
		}
		out = sourceAnswer(collection, name, s)
		out.LatestRefusals = LineRefusals(s.Latest)
		return err
	})
	return out, ref, err
}

// Sources returns up to limit of a collection's sources, starting after the given name. It returns a
// *query.NoCollectionError if the collection does not exist.
func (d *Data) Sources(ctx context.Context, collection, after string, limit int, read Read) (api.Sources, Reflected, error) {
	out := api.Sources{Sources: []api.Source{}}
	ref, err := d.readUntil(ctx, read, func(view *state.View, _ int64) (err error) {
		c, err := query.Collection(view, collection)
		if err != nil {
			return err
		}
		_, upper := entity.SourceBounds(c.ID)
		it := view.Iter(entity.SourceKey(c.ID, after+"\x00"), upper)
		defer closing.Into(&err, it)
		for ok := it.First(); ok; ok = it.Next() {
			if len(out.Sources) == limit {
				out.Next = out.Sources[limit-1].Name
				break
			}
			s, err := entity.DecodeSource(it.Value())
			if err != nil {
				return err
			}
			out.Sources = append(out.Sources, sourceAnswer(collection, entity.SourceName(it.Key()), s))
		}
		return nil
	})
	return out, ref, err
}

func sourceAnswer(collection, name string, s entity.Source) api.Source {
	return api.Source{
		Name: name, Collection: collection, SourcePosition: api.SourcePosition(s.SourcePosition),
		Refused: s.Refused, Index: s.Index, At: time.UnixMilli(s.At).UTC(),
	}
}

// LineRefusals converts a source's rejected lines to their API form.
func LineRefusals(refused []entity.LineRefusal) (out []api.LineRefusal) {
	for _, r := range refused {
		out = append(out, api.LineRefusal{Line: r.Line, Code: api.Code(r.Code), Detail: r.Detail})
	}
	return out
}
