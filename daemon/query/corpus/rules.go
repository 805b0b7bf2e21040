package corpus

// Rules selects the search and feed behaviour that later releases added. All members must rank identically
// during a rolling upgrade, so a rule applies only once its capability is active. The zero value is the
// behaviour of the first release.
type Rules struct {
	// FallsBackToBest makes a search fall back to the best items, rather than all items with any word, when no
	// item contains every word.
	FallsBackToBest bool
	// WeighsShardWords makes a shard recognize stop words and possessives, and choose its matches by their
	// scores, as a replicated collection always does.
	WeighsShardWords bool
	// SortsByKind applies the collection's order for mixed kinds of values to descending sorts.
	SortsByKind bool

	// AnticipatesTerms adds the terms that will match once the user finishes the last word.
	AnticipatesTerms bool
	// ScoresProximity gives a bonus for phrase proximity, which otherwise only breaks ties.
	ScoresProximity bool
	// MatchesMoreWords counts items with more words than the best item as matches too.
	MatchesMoreWords bool
	// PrefersTitles gives priority to title words in a similar-items feed.
	PrefersTitles bool
	// FillsColdStart adds content-based recommendations if collaborative filtering finds too few items.
	FillsColdStart bool

	// ChecksSplits requires the halves of an unfinished word to be adjacent.
	ChecksSplits bool
	// MatchesPlurals matches the singulars and plurals that the stemmer separates.
	MatchesPlurals bool
	// BoostsInterests makes a personalized search boost the user's own interests too, and gives the neighbours'
	// votes more weight to balance them.
	BoostsInterests bool
	// OrdersPlaces takes an item's locations from the first attribute in which it has any, instead of from all.
	OrdersPlaces bool
	// CountsAllVotes ignores the request's filter when deciding whether a feed is a cold start.
	CountsAllVotes bool
	// PrunesColdStart skips the words, embeddings and boosts that have little effect on a cold-start feed's
	// candidates.
	PrunesColdStart bool

	// CountsRepeats ranks a user's own items by the number of days on which they chose them.
	CountsRepeats bool
	// DiscountsWeakVotes lowers the votes that rest on little evidence, in personalized feeds and searches.
	DiscountsWeakVotes bool
}
