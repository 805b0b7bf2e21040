package query

import (
	"fmt"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/query/corpus"
	"github.com/tidaldb/tidal/daemon/state"
)

// NoCollectionError reports that no collection has this name.
type NoCollectionError struct{ Name string }

func (e *NoCollectionError) Error() string { return fmt.Sprintf("there is no collection %q", e.Name) }

// Problem implements api.ClientError.
func (e *NoCollectionError) Problem() *api.Problem {
	return api.NewProblem(api.CodeUnknownCollection, e.Error())
}

// NoItemError reports that a collection has no item with this id.
type NoItemError struct {
	ID     string
	Others []string // further ids of the request that no item has
}

// CheckExist returns a *NoItemError with those of ids that do not exist, each once, or nil.
func CheckExist(ids []string, exists func(id string) bool) error {
	var absent []string
	for _, id := range ids {
		if !exists(id) && !slices.Contains(absent, id) {
			absent = append(absent, id)
		}
	}
	if len(absent) == 0 {
		return nil
	}
	return &NoItemError{ID: absent[0], Others: absent[1:]}
}

func (e *NoItemError) Error() string { return fmt.Sprintf("there is no item %q", e.ID) }

// Problem implements api.ClientError.
func (e *NoItemError) Problem() *api.Problem { return api.NewProblem(api.CodeNotFound, e.Error()) }

// Details is one item with the totals of its signals.
type Details struct {
	Collection string
	ID         string
	Version    uint64 // index of the entry that wrote the item
	Created    int64  // see entity.Item
	Attrs      []byte // a JSON object
	Score      float64
	Start      float64  // the part of Score that is left of entity.Row.Start
	Signals    []Signal // one for each signal type of the collection, in its order
	Dimension  int      // of its embedding; 0: it has none
}

// Signal holds the totals of one signal type of an item.
type Signal struct {
	Type   string
	Count  uint64  // exact
	Weight float64 // sum of the weights; exact in thousandths up to 2^53 of them
	Score  float64 // the weight of the type times the decayed sum
}

// ItemOf returns an item with its scores at now, a Unix time in milliseconds, and with the pending operations included; false if
// the item does not exist, even if it has signals. The view has the items of c. Errors: those of the store.
func ItemOf(view *state.View, c entity.Collection, id string, now int64, pending Pending) (Details, bool, error) {
	items := corpus.Items{View: view, Schema: &c}
	doc, ok, err := items.Item(id)
	if err != nil || !ok {
		return Details{}, false, err
	}
	var row entity.Row
	if err := items.Row(id, &row); err != nil {
		return Details{}, false, err
	}
	pending.Observe(&c, id, &row)
	embedding, err := items.Embedding(id)
	if err != nil {
		return Details{}, false, err
	}
	item := Details{
		Dimension:  len(embedding) / entity.FloatBytes,
		Collection: c.Name,
		ID:         id,
		Version:    doc.Version,
		Created:    doc.Created,
		Attrs:      doc.Attrs,
		Score:      c.Score(row.Mass(), now),
		Start:      c.Score(row.Start, now),
		Signals:    make([]Signal, len(c.Types)),
	}
	for typ := range c.Types {
		t := row.Total(typ)
		item.Signals[typ] = Signal{
			Type:   c.Types[typ].Name,
			Count:  t.Count,
			Weight: float64(t.Sum) / entity.MilliPerWeight,
			Score:  c.Score(t.Mass, now),
		}
	}
	return item, true, nil
}

// Collection returns a collection. Errors: *NoCollectionError, or those of the store.
func Collection(view *state.View, name string) (entity.Collection, error) {
	record, ok, err := columns.Get(view, entity.CollectionKey(name))
	if err != nil {
		return entity.Collection{}, fmt.Errorf("read collection %q: %w", name, err)
	}
	if !ok {
		return entity.Collection{}, &NoCollectionError{Name: name}
	}
	c, err := entity.BorrowCollection(name, record)
	if err != nil {
		return entity.Collection{}, fmt.Errorf("read collection %q: %w", name, err)
	}
	return c, nil
}

// LostIndexes is apply.LostIndexes through the record cache, because every read needs them.
func LostIndexes(view *state.View) (lost entity.LostIndexes, err error) {
	record, ok, err := columns.Get(view, entity.LostIndexesKey())
	if err == nil && ok {
		lost, err = entity.DecodeLostIndexes(record)
	}
	if err != nil {
		return nil, fmt.Errorf("read the lost indexes: %w", err)
	}
	return lost, nil
}
