package query

import (
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/panel"
	"github.com/tidaldb/tidal/daemon/postings"
	"github.com/tidaldb/tidal/daemon/query/codes"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/state"
)

// The first reader of a collection below these sizes makes what it needs within milliseconds.
const (
	warmItems        = 20_000
	warmHistoryBytes = 256 << 10
)

// Warm loads what the reads of a large collection keep in memory and cannot load in small parts: the signals of its items, the codes of
// their embeddings, and the panel of its users. It also has the dictionary listed, for which it does not wait.
// The view has the items of c, or those of one of so many shards. Call it with a new view until it is done, which
// includes that the columns of an earlier release are converted. Errors: those of the store.
func Warm(view *state.View, c entity.Collection, shards int) (done bool, err error) {
	table := columns.Open(view, &c)
	defer table.Close(&err)

	done = true
	histories, err := view.Size(entity.DataInteractions.Bounds(c.ID))
	if err == nil && histories > warmHistoryBytes {
		done, err = panel.Warm(view, &c, shards)
	}
	if err != nil || table.Items() <= warmItems {
		return done, err
	}

	table.Scores.HasMasses() // This starts their task.
	ordered, err := codes.Warm(view, c.ID, c.Dimension)
	if !done || !ordered || !table.Converted() {
		return false, err
	}
	table.Scores.ReadMasses()
	table.Exists()
	table.Scores.Top()

	dictionary, err := postings.NewCached(view, c.ID)
	if err != nil {
		return false, err
	}
	return true, dictionary.Warm()
}
