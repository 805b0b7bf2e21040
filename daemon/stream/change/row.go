package change

import (
	"strconv"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// Row returns a pair of the state as a line of a snapshot; false if it is no data that clients see. collections has the
// schemas by id.
func Row(key, value []byte, collections map[entity.CollectionID]entity.Collection) (c api.Change, ok bool, err error) {
	kind, id, item, user := entity.ParseDataKey(key)
	if kind == entity.DataCollection {
		s, err := entity.DecodeCollection(entity.CollectionName(key), value)
		c = api.Change{Kind: api.KindSchema, Collection: s.Name, Schema: schema(s.Schema)}
		c.Schema.Sharded = s.Sharded
		return c, err == nil, err
	}
	in := collections[id]
	c = api.Change{Collection: in.Name, Item: item, User: user}
	switch kind {
	case entity.DataItem:
		i, err := entity.DecodeItem(value)
		c.Kind, c.Attrs, c.Created = api.KindItem, i.Attrs, i.Created
		return c, err == nil, err
	case entity.DataRow:
		var r entity.Row
		err := r.Decode(value)
		c.Kind, c.Totals = api.KindTotals, map[string]api.Total{}
		for _, t := range r.Totals {
			total := api.Total{Count: t.Count, Weight: float64(t.Sum) / entity.MilliPerWeight}
			if in.Types[t.Type].Milli != 0 { // no time gives a score to a type without a weight
				total.At = new(time.UnixMilli(in.Moment(t.Type, t.Sum, t.Mass)).UTC())
				total.Mantissa = mantissa(in.Mantissa(t.Mass))
			}
			c.Totals[in.Types[t.Type].Name] = total
		}
		return c, err == nil && len(r.Totals) > 0, err
	case entity.DataEmbedding:
		e, err := entity.DecodeEmbedding(value)
		c.Kind, c.Vector = api.KindEmbedding, floats(e.Vector)
		return c, err == nil, err
	case entity.DataHardNeg:
		h, err := entity.DecodeHardNeg(value)
		c.Kind, c.Op = api.KindHardNeg, api.OpHide
		if !h.Hidden {
			c.Op = api.OpUnhide
		}
		c.At = new(time.UnixMilli(h.Stamp.Millis()).UTC())
		return c, err == nil && h.Hidden, err
	}
	return c, false, nil
}

// mantissa returns the text of api.Total.Mantissa.
func mantissa(m uint64) string {
	if m == 0 {
		return ""
	}
	return strconv.FormatUint(m, 16)
}
