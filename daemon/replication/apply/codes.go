package apply

import (
	"fmt"

	"github.com/tidaldb/tidal/daemon/index/vector"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
)

// blockKey identifies a block of the codes of embeddings.
type blockKey struct {
	collection entity.CollectionID
	block      uint32
}

// encode updates the code of the embedding of r after the row was written. An embedding has a code if its item has a
// number; before is the item's number in the store until now.
func (t *txn) encode(r *cachedRow, before uint32) error {
	var v []byte
	switch {
	case r.embedding != nil:
		v = r.embedding.Vector
	case !r.cleared && !r.bare: // the item may have had an embedding before it had a number
		t.key = entity.AppendEmbeddingKey(t.key[:0], r.key.collection, r.key.id)
		record, ok, err := t.m.store.Get(t.key)
		if err != nil || !ok {
			return err
		}
		e, err := entity.DecodeEmbedding(record)
		if err != nil {
			return err
		}
		v = e.Vector
	}
	if before != 0 && before != r.row.Number {
		if err := t.putCode(r.key.collection, before, nil); err != nil {
			return err
		}
	}
	if r.row.Number == 0 || v == nil {
		return nil
	}
	code, _ := vector.Encode(nil, v)
	return t.putCode(r.key.collection, r.row.Number, code)
}

// putCode sets the code of the item with this number; nil: it has none.
func (t *txn) putCode(c entity.CollectionID, number uint32, code []byte) error {
	key := blockKey{c, number / vector.BlockItems}
	block, ok := t.codes.get(key)
	if !ok {
		t.key = entity.AppendCodesKey(t.key[:0], c, key.block)
		var err error
		if block, _, err = t.m.store.Get(t.key); err != nil {
			return err
		}
	}
	t.codes.set(key, vector.Put(block, int(number%vector.BlockItems), code))
	return nil
}

// commitCodes writes the changed blocks. They are derived from embeddings, so they are not written by put.
func (t *txn) commitCodes() {
	for _, p := range t.codes.pairs {
		t.key = entity.AppendCodesKey(t.key[:0], p.key.collection, p.key.block)
		if len(p.value) == 0 {
			t.batch.Delete(t.key)
		} else {
			t.batch.Set(t.key, p.value)
		}
	}
}

// scrubCodes compares the codes with the embeddings from which they are derived.
func scrubCodes(view *state.View, pace func(bytes int) error) error {
	wrong := func(format string, args ...any) error {
		return &MismatchError{At: view.Position().Applied, What: "codes of embeddings", Detail: fmt.Sprintf(format, args...)}
	}
	var row entity.Row
	var at []byte
	want, have := 0, 0
	swept, err := loadSweeps(view)
	if err != nil {
		return err
	}
	lower, upper := entity.EmbeddingBounds()
	err = view.Scan(lower, upper, func(key, value []byte) error {
		if pace != nil {
			if err := pace(len(value)); err != nil {
				return err
			}
		}
		_, c, id, _ := entity.ParseDataKey(key)
		if swept[c] {
			return nil
		}
		e, err := entity.DecodeEmbedding(value)
		if err != nil {
			return wrong("embedding of item %q: %v", id, err)
		}
		at = entity.AppendRowKey(at[:0], c, id)
		record, ok, err := view.Get(at)
		if err == nil && ok {
			err = row.Decode(record)
		}
		if err != nil {
			return err
		}
		code, has := vector.Encode(nil, e.Vector)
		if !ok || row.Number == 0 || !has {
			return nil
		}
		want++
		at = entity.AppendCodesKey(at[:0], c, row.Number/vector.BlockItems)
		block, _, err := view.Get(at)
		if err != nil {
			return err
		}
		if err := vector.CheckBlock(block, len(code)); err != nil {
			return wrong("%v", err)
		}
		if string(vector.Code(block, int(row.Number%vector.BlockItems), len(code))) != string(code) {
			return wrong("item %q has another one", id)
		}
		return nil
	})
	if err != nil {
		return err
	}
	lower, upper = entity.AllCodesBounds()
	err = view.Scan(lower, upper, func(_, block []byte) error {
		have += vector.BlockCodes(block)
		return nil
	})
	if err == nil && have != want {
		err = wrong("there are %d, expected %d", have, want)
	}
	return err
}
