package apply

import (
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/index/vector"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// replaceCentres stores the IVF centroids for a collection's embeddings. Readers build the inverted lists
// from them, so the apply path never has to maintain the lists.
func (w *writer) replaceCentres(x command.Centres) done {
	c, refused := w.collection(x.Collection)
	switch {
	case refused != nil:
		return done{refused: refused}
	case !w.m.features.Has(ident.CapFinding):
		return refuse(command.CodeBadRequest, "centres need the capability %s", ident.CapFinding)
	case c.Sharded:
		return refuse(command.CodeBadRequest, "collection %q is sharded, and has no centres", c.Name)
	}
	if len(x.Data) > 0 {
		centres, err := vector.DecodeCentres(x.Data)
		if err != nil {
			return refuse(command.CodeBadRequest, "%v", err)
		}
		if n := centres.Dimension(); n != c.Dimension {
			return refuse(command.CodeDimensionMismatch, "collection %q has embeddings of dimension %d, not %d", c.Name, c.Dimension, n)
		}
	}
	w.centres.set(c.ID, x.Data)
	return done{}
}

// commitCentres writes the changed centres.
func (t *txn) commitCentres() error {
	for _, p := range t.centres.pairs {
		key := entity.CentresKey(p.key)
		was, err := t.stored(key)
		if err != nil {
			return err
		}
		if len(p.value) == 0 {
			t.delete(key, was)
		} else {
			t.put(key, p.value, was)
		}
	}
	return nil
}
