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

// WarmOptions describe the store that Warm is given.
type WarmOptions struct {
	// Shards is the number of shards, of which the store has one; 0: it has the whole collection.
	Shards int
	// Growing says that a load is under way. Warm then leaves out the top of the ranking, which the next few thousand signals would
	// displace. Reading it would also have all the ranks sorted that the store has in memory.
	Growing bool
}

// Warm loads what the reads of a large collection keep in memory and cannot load in small parts: the signals of its items, the codes of
// their embeddings, and the panel of its users. It also has the dictionary listed, for which it does not wait.
// Call it with a new view until it is done, which includes that the columns of an earlier release are converted.
// Errors: those of the store.
func Warm(view *state.View, c entity.Collection, o WarmOptions) (done bool, err error) {
	table := columns.Open(view, &c)
	defer table.Close(&err)

	done, err = warmPanel(view, &c, o.Shards)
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
	if !o.Growing {
		table.Scores.Top()
	}

	dictionary, err := postings.NewCached(view, c.ID)
	if err != nil {
		return false, err
	}
	return true, dictionary.Warm()
}

// warmPanel is the part of Warm for the panel.
func warmPanel(view *state.View, c *entity.Collection, shards int) (done bool, err error) {
	// Measuring the histories has the store sort those that it has in memory, so a panel that exists already is asked first.
	watched, err := panel.IsWatched(view, c.ID)
	if err != nil {
		return false, err
	}

	if !watched {
		histories, err := view.Size(entity.DataInteractions.Bounds(c.ID))
		if err != nil || histories <= warmHistoryBytes {
			return true, err
		}
	}
	return panel.Warm(view, c, shards)
}
