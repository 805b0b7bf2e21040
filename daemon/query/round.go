package query

// Round is the part of a SearchRequest that is sent only to shards: the combined results of earlier rounds,
// and which list to return. It is zero if the view contains the whole collection. DESIGN.md describes the
// rounds.
type Round struct {
	// Common are the statistics of all shards. See Combine.
	Common *Statistics `json:"Common"`
	// Bests describes the best items across all shards when none contains all words. It is nil until known.
	// See BestsOf.
	Bests *Bests `json:"Bests,omitempty"`
	// Cutoff determines which items are eligible for the proximity bonus. It is nil until known. See
	// CutoffOf.
	Cutoff *Standing `json:"Cutoff,omitempty"`
	// In a personalized search, Neighbours holds the user's neighbours across all shards, and Shards is the
	// number of shards.
	Neighbours *Common `json:"Neighbours,omitempty"`
	Shards     int     `json:"Shards,omitempty"`

	// Alike requests a "more like this" search for these words instead of Text.
	Alike []AlikeWord `json:"Alike"`
	// ByVector requests only the vector results. Text is then used only for AllWords and snippets.
	ByVector bool `json:"ByVector,omitempty"`
	// DefersFactors asks for a list that the member fuses with others. See Factors.Deferred.
	DefersFactors bool `json:"DefersFactors,omitempty"`
}

// inShard reports whether other stores may have further items.
func (r *Round) inShard() bool { return r.Common != nil }
