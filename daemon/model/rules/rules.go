// Package rules validates and stores a collection's merchandising rules, and decides what they do to a search or a feed.
//
// It is pure, and knows nothing about items: whether a pinned item exists and may be shown is for the caller to find out. A
// collection stores its rules as the JSON encoding of a map from names to api.Rule.
package rules

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// Encode validates rules and returns their stored form. Errors are of type *api.Problem, and name a field below path.
func Encode(path string, rules map[string]api.Rule) (entity.Rules, error) {
	if n := len(rules); n > api.MaxRules {
		return "", tooMany(path, n, api.MaxRules, "rules")
	}
	if len(rules) == 0 {
		return "", nil
	}

	for _, name := range slices.Sorted(maps.Keys(rules)) {
		if err := api.CheckID(path, name); err != nil {
			return "", err
		}
		if err := check(path+"."+api.Shortened(name), rules[name]); err != nil {
			return "", err
		}
	}

	// This encoder escapes the most characters, so the limit also holds for the rules in any response, export or change feed.
	encoded, err := json.Marshal(rules)
	if err != nil {
		return "", api.BadField(path, "%v", err)
	}
	if n := len(encoded); n > api.MaxRulesBytes {
		return "", tooMany(path, n, api.MaxRulesBytes, "bytes")
	}
	return entity.Rules(encoded), nil
}

// Decode is the inverse of Encode. It returns nil if there are no rules.
func Decode(stored entity.Rules) (rules map[string]api.Rule, _ error) {
	if stored == "" {
		return nil, nil
	}
	if err := json.Unmarshal([]byte(stored), &rules); err != nil {
		return nil, fmt.Errorf("decode the merchandising rules: %w", err)
	}
	return rules, nil
}

func check(path string, r api.Rule) error {
	if len(r.Pin)+len(r.Hide)+len(r.Boost) == 0 {
		return api.BadField(path, "does nothing; give it pin, hide or boost, or remove it with null")
	}
	return cmp.Or(checkConditions(path, r), checkPeriod(path, r), checkItems(path, r), checkBoosts(path+".boost", r.Boost))
}

func checkConditions(path string, r api.Rule) error {
	if r.Match != "" && r.Match != api.RuleExact && r.Match != api.RuleContains {
		return api.BadField(path+".match", "%s is not one of %s, %s", quoted(r.Match), api.RuleExact, api.RuleContains)
	}

	conditions, err := filter.Parse(r.Filter)
	if err != nil {
		return api.ProblemOf(err).At(path + ".filter")
	}
	if r.Query == nil && len(conditions) == 0 {
		return api.BadField(path, `needs a query or a filter; for every search, use "query":"" with "match":"contains"`)
	}
	if r.Query == nil || *r.Query == "" {
		return nil
	}

	switch n := len(slices.Collect(text.Words(*r.Query))); {
	case n == 0:
		return api.BadField(path+".query", "%s has no words", quoted(*r.Query))
	case n > api.MaxRuleWords:
		return tooMany(path+".query", n, api.MaxRuleWords, "words")
	}
	return nil
}

func checkPeriod(path string, r api.Rule) error {
	hasBoth := !r.From.IsZero() && !r.Until.IsZero()
	if hasBoth && !r.From.Before(r.Until) {
		return api.BadField(path+".until", "%s is not after from, %s", r.Until.Format(time.RFC3339), r.From.Format(time.RFC3339))
	}
	return nil
}

func checkItems(path string, r api.Rule) error {
	if n := len(r.Pin); n > api.MaxPins {
		return tooMany(path+".pin", n, api.MaxPins, "items")
	}
	if n := len(r.Hide); n > api.MaxRuleHidden {
		return tooMany(path+".hide", n, api.MaxRuleHidden, "items")
	}
	for _, id := range r.Hide {
		if err := api.CheckID(path+".hide", id); err != nil {
			return err
		}
	}

	for i, pin := range r.Pin {
		if err := api.CheckID(path+".pin.id", pin.ID); err != nil {
			return err
		}

		earlier := r.Pin[:i]
		switch {
		case pin.Position < 1 || pin.Position > api.MaxPinPosition:
			return api.BadField(path+".pin.position", "is %d for the item %s; expected 1 to %d", pin.Position, quoted(pin.ID), api.MaxPinPosition)
		case slices.ContainsFunc(earlier, func(other api.Pin) bool { return other.ID == pin.ID }):
			return api.BadField(path+".pin", "has the item %s twice", quoted(pin.ID))
		case slices.ContainsFunc(earlier, func(other api.Pin) bool { return other.Position == pin.Position }):
			return api.BadField(path+".pin", "has two items at position %d", pin.Position)
		case slices.Contains(r.Hide, pin.ID):
			return api.BadField(path+".pin", "has the item %s, which the rule also hides", quoted(pin.ID))
		}
	}
	return nil
}

func checkBoosts(path string, boosts []string) error {
	if n := len(boosts); n > api.MaxBoosts {
		return tooMany(path, n, api.MaxBoosts, "boosts")
	}
	for _, boost := range boosts {
		if _, _, err := filter.ParseBoost(boost); err != nil {
			return api.ProblemOf(err).At(path)
		}
	}
	return nil
}

func tooMany(path string, n, limit int, unit string) error {
	return api.BadField(path, "has %d %s, limit %d", n, unit, limit).Exceeds(float64(n), float64(limit), unit)
}

func quoted(s string) string { return strconv.Quote(api.Shortened(s)) }
