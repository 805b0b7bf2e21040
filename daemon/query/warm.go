package query

import (
	"github.com/tidaldb/tidal/daemon/index/postings"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query/codes"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/query/panel"
	"github.com/tidaldb/tidal/daemon/state"
)

// Collections below these sizes need no warming, because their first read loads what it needs in
// milliseconds.
const (
	warmItems        = 20_000
	warmHistoryBytes = 256 << 10
)

// WarmOptions describe the store that Warm is given.
type WarmOptions struct {
	// Shards is the total number of shards if the store holds one, or 0 if it holds the whole collection.
	Shards int
	// Growing means that a bulk load is in progress. Warm then skips the top of the popularity ranking, which
	// the next few thousand signals would invalidate. Reading it would also force the store to sort all its
	// in-memory rank keys. It also skips the full embeddings, which it would read again at each step of growth.
	Growing bool
}

// Warm preloads the caches that reads of a large collection cannot fill incrementally: item signals,
// embeddings and the user panel. It also starts loading the term dictionary, without waiting for it.
// Call it repeatedly, with a new view each time, until it reports done. It is not done until any columns from
// an earlier release have been converted.
func Warm(view *state.View, c entity.Collection, o WarmOptions) (done bool, err error) {
	table := columns.Open(view, &c)
	defer table.Close(&err)

	done, err = warmPanel(view, &c, o.Shards)
	if err != nil || table.Items() <= warmItems {
		return done, err
	}

	table.Scores.HasMasses() // This starts the background scan.
	ordered, err := codes.Warm(view, c.ID, c.Dimension)
	if !done || !ordered || !table.Converted() {
		return false, err
	}
	table.Scores.ReadMasses()
	table.Exists()
	if !o.Growing {
		table.Scores.Top()
		if err := warmEmbeddings(view, &c, table.Items()); err != nil {
			return false, err
		}
	}

	dictionary, err := postings.NewCached(view, c.ID)
	if err != nil {
		return false, err
	}
	return true, dictionary.Warm()
}

// warmEmbeddings caches the full embeddings of a collection with the given number of items, if they fit. A vector
// search rescores dozens of candidates, and reading their embeddings one by one would double its cost.
func warmEmbeddings(view *state.View, c *entity.Collection, items int) error {
	if c.Dimension == 0 {
		return nil
	}

	lower, upper := entity.DataEmbedding.Bounds(c.ID)
	return columns.Preload(view, lower, upper, items, c.Dimension*entity.FloatBytes)
}

// warmPanel is the part of Warm for the panel.
func warmPanel(view *state.View, c *entity.Collection, shards int) (done bool, err error) {
	// Measuring the histories forces the store to sort its in-memory keys, so check for an existing panel
	// first.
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
