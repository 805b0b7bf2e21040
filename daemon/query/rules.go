package query

import "github.com/tidaldb/tidal/daemon/ident"

// RulesOf returns the rules for a replicated or sharded collection, given the log's active capabilities.
func RulesOf(active ident.Capabilities, sharded bool) Rules {
	return Rules{
		FallsBackToBest:  !sharded || active.Has(ident.CapLasting),
		WeighsShardWords: sharded && active.Has(ident.CapTitles),
		SortsByKind:      !sharded || active.Has(ident.CapGroups),

		AnticipatesTerms: active.Has(ident.CapAnalyses),
		ScoresProximity:  active.Has(ident.CapAnalyses),
		MatchesMoreWords: active.Has(ident.CapAnalyses),
		PrefersTitles:    active.Has(ident.CapAnalyses),
		FillsColdStart:   active.Has(ident.CapAnalyses),

		ChecksSplits:    active.Has(ident.CapRanking),
		MatchesPlurals:  active.Has(ident.CapRanking),
		BoostsInterests: active.Has(ident.CapRanking),
		OrdersPlaces:    active.Has(ident.CapRanking),
		CountsAllVotes:  active.Has(ident.CapRanking),
		PrunesColdStart: active.Has(ident.CapRanking),

		CountsRepeats:      active.Has(ident.CapRepeats),
		DiscountsWeakVotes: active.Has(ident.CapRepeats),
	}
}

// LatestRules returns the rules for a replicated collection in a fully upgraded cluster.
func LatestRules() Rules { return RulesOf(ident.Supported, false) }

// Switches is the wire format of the Rules that a shard needs for a search. Members of different releases
// exchange it as JSON, so its field names must not change.
type Switches struct {
	Stepwise        bool `json:"Stepwise,omitempty"`
	Weighted        bool `json:"Weighted,omitempty"`
	Refined         bool `json:"Refined,omitempty"`
	Precise         bool `json:"Precise,omitempty"`
	BoostsInterests bool `json:"BoostsInterests,omitempty"`
	CountsRepeats   bool `json:"CountsRepeats,omitempty"`
}

// SwitchesOf encodes rules for a search on a shard. Rules that share a switch also share a capability.
func SwitchesOf(rules Rules) Switches {
	return Switches{
		Stepwise:        rules.FallsBackToBest,
		Weighted:        rules.WeighsShardWords,
		Refined:         rules.ScoresProximity,
		Precise:         rules.ChecksSplits,
		BoostsInterests: rules.BoostsInterests,
		CountsRepeats:   rules.CountsRepeats,
	}
}

// DecodeRules returns the rules that s encodes.
func (s Switches) DecodeRules() Rules {
	return Rules{
		FallsBackToBest:  s.Stepwise,
		WeighsShardWords: s.Weighted,
		AnticipatesTerms: s.Refined,
		ScoresProximity:  s.Refined,
		MatchesMoreWords: s.Refined,
		ChecksSplits:     s.Precise,
		MatchesPlurals:   s.Precise,
		BoostsInterests:  s.BoostsInterests,

		CountsRepeats:      s.CountsRepeats,
		DiscountsWeakVotes: s.CountsRepeats,
	}
}

// FeedSwitches is the wire format of the Rules that a shard needs for a personalized feed. Its field names
// must not change.
type FeedSwitches struct {
	Refined        bool `json:"Refined,omitempty"`
	CountsAllVotes bool `json:"CountsAllVotes,omitempty"`
	CountsRepeats  bool `json:"CountsRepeats,omitempty"`
}

// FeedSwitchesOf encodes rules for a personalized feed on a shard.
func FeedSwitchesOf(rules Rules) FeedSwitches {
	return FeedSwitches{Refined: rules.FillsColdStart, CountsAllVotes: rules.CountsAllVotes, CountsRepeats: rules.CountsRepeats}
}

// DecodeRules returns the rules that s encodes.
func (s FeedSwitches) DecodeRules() Rules {
	return Rules{FillsColdStart: s.Refined, CountsAllVotes: s.CountsAllVotes, CountsRepeats: s.CountsRepeats, DiscountsWeakVotes: s.CountsRepeats}
}
