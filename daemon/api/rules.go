package api

import "time"

// Limits of merchandising rules.
const (
	MaxRules       = 2000      // in a collection
	MaxRulesBytes  = 512 << 10 // of a collection's rules as JSON
	MaxRuleWords   = 16        // in a rule's query
	MaxPins        = 100       // in a rule, and in all rules that apply to a request
	MaxPinPosition = 1000
	MaxRuleHidden  = 1000 // ids in a rule's hide
)

// The values of Rule.Match.
const (
	RuleExact    = "exact"    // the request has the rule's words, and no others
	RuleContains = "contains" // the request has the rule's words next to each other, and may have others
)

// The values of the parameter rules.
const (
	RulesOn  = "on"
	RulesOff = "off" // the request gets the plain result
)

// Rule is a merchandising rule. It pins, hides or boosts items in the searches and feeds that meet all of its conditions.
type Rule struct {
	// Query restricts the rule to searches for these words. It never applies to a feed. An empty query is the search without
	// words or, with RuleContains, every search. A rule needs Query, Filter or both.
	Query *string `json:"query,omitempty"`
	// Match says how Query is compared, and defaults to RuleExact. In a rule without Query, it says whether the request's
	// filter may have other conditions, and defaults to RuleContains.
	Match string `json:"match,omitempty"`
	// Filter restricts the rule to the searches and feeds whose filter has all of these conditions.
	Filter string `json:"filter,omitempty"`
	// From is when the rule begins to apply, and Until is when it no longer does.
	From  time.Time `json:"from,omitzero"`
	Until time.Time `json:"until,omitzero"`

	Pin   []Pin    `json:"pin,omitempty"`
	Hide  []string `json:"hide,omitempty"`  // item ids
	Boost []string `json:"boost,omitempty"` // FILTER^FACTOR, as in a search
}

// Pin puts an item at a position in the results.
type Pin struct {
	ID       string `json:"id"`
	Position int    `json:"position"` // from 1, across all pages
}

// RulePreview makes one search use other rules than the collection has.
type RulePreview struct {
	// Rules replaces the rules with these names. A nil rule is left out.
	Rules map[string]*Rule `json:"rules,omitempty"`
	// At is the time that decides which rules are in force; default: now.
	At time.Time `json:"at,omitzero"`
}

// PinExplanation is the part of an explanation that marks a pinned result.
type PinExplanation struct {
	Pinned bool   `json:"pinned,omitempty"`
	Rule   string `json:"rule,omitempty"` // the name of the rule that has pinned the result
}
