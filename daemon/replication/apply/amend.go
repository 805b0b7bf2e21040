package apply

import (
	"cmp"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// amend changes the schema of a collection, unless another change has come first.
func (w *writer) amend(a command.Amend) (done, error) {
	c, refused := w.collection(a.Collection.Name)
	switch {
	case refused != nil:
		return done{refused: refused}, nil
	case a.Version != 0 && a.Version != c.Version:
		return refuse(command.CodeSchemaChanged, "collection %q has version %d, not %d", c.Name, c.Version, a.Version), nil
	case !a.Reweigh:
		return w.declare(a.Collection)
	}
	now := max(w.pos.Stamp.Millis(), 1)
	at := min(max(cmp.Or(a.At, w.stamp.Millis()), 1), now)
	return w.declareWith(a.Collection, func(c *entity.Collection, want entity.Schema) (bool, error) { return c.Reweigh(want, at, now) })
}
