package query

// Round is the part of a SearchRequest that only a shard gets: what the earlier rounds of the search have found in all shards, and which
// of its lists the member asks for. It is zero if the view has all items. DESIGN.md has the rounds.
type Round struct {
	// Common are the statistics of all shards. See Combine.
	Common *Statistics `json:"Common"`
	// Bests describes the best items of all shards, if none has all words; nil: not known. See BestsOf.
	Bests *Bests `json:"Bests,omitempty"`
	// Cutoff decides which items the order of their words may raise; nil: not known. See CutoffOf.
	Cutoff *Standing `json:"Cutoff,omitempty"`
	// Neighbours are those of the user in all of so many Shards, in a personal search.
	Neighbours *Common `json:"Neighbours,omitempty"`
	Shards     int     `json:"Shards,omitempty"`

	// Alike asks for the items with these words instead of those of a text.
	Alike []AlikeWord `json:"Alike"`
	// ByVector asks for the list by Vector alone. The text then only serves AllWords.
	ByVector bool `json:"ByVector,omitempty"`
	// DefersFactors asks for a list that the member fuses with others. See Factors.Deferred.
	DefersFactors bool `json:"DefersFactors,omitempty"`
}

// inShard reports whether other stores may have further items.
func (r *Round) inShard() bool { return r.Common != nil }
