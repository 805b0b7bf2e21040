package move

import (
	"context"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/importer"
	"github.com/tidaldb/tidal/daemon/api"
)

// lookUpID returns the lookup of ids in the collection whose settings are have.
func (r *importRun) lookUpID(have *api.CollectionAnswer) importer.IDLookup {
	return func(ctx context.Context, role importer.Role, id string) (bool, error) {
		switch role {
		case importer.Signal:
			_, declared := have.Signals[id]
			return declared, nil
		case importer.User:
			history, err := r.collection.User(ctx, id, 1, "")
			return len(history.Interactions)+len(history.Hidden) > 0, err
		}

		_, err := r.collection.Item(ctx, id)
		if client.IsNotFound(err) {
			return false, nil
		}
		return err == nil, err
	}
}
