package data

import (
	"fmt"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
)

// The states of a rule.
const (
	ruleActive    = "active"
	ruleScheduled = "scheduled"
	ruleExpired   = "expired"
)

// ruleFields lists a rule's fields. Each has a flag of the same name.
var ruleFields = []string{"query", "match", "filter", "from", "until", "pin", "hide", "boost"}

// stateOf returns the state that r has at the given time.
func stateOf(r api.Rule, at time.Time) string {
	switch {
	case !r.Until.IsZero() && !at.Before(r.Until):
		return ruleExpired
	case at.Before(r.From):
		return ruleScheduled
	}
	return ruleActive
}

// fieldTexts formats r's fields by their names. A field that is not set has an empty text, as do all fields of a nil rule.
func fieldTexts(r *api.Rule) map[string]string {
	if r == nil {
		return nil
	}

	texts := map[string]string{
		"match": r.Match, "filter": r.Filter, "from": timeText(r.From), "until": timeText(r.Until),
		"hide": strings.Join(r.Hide, " "), "boost": strings.Join(r.Boost, " "),
	}
	if r.Query != nil {
		texts["query"] = `"` + *r.Query + `"`
	}

	var pins []string
	for _, pin := range r.Pin {
		pins = append(pins, fmt.Sprintf("%s:%d", pin.ID, pin.Position))
	}
	texts["pin"] = strings.Join(pins, " ")
	return texts
}

// timeText formats at in a form that --from and --until accept, or returns "" for the zero time.
func timeText(at time.Time) string {
	switch {
	case at.IsZero():
		return ""
	case at.Second() != 0:
		return at.UTC().Format(time.DateTime + " UTC")
	}
	return at.UTC().Format("2006-01-02 15:04 UTC")
}

// conditionsText describes the requests that r applies to.
func conditionsText(r api.Rule) string {
	if r.Query == nil {
		if r.Match == api.RuleExact {
			return "only " + r.Filter
		}
		return r.Filter
	}

	text := `"` + *r.Query + `"`
	switch {
	case *r.Query == "" && r.Match == api.RuleContains:
		text = "every search"
	case *r.Query == "":
		text = "the empty search"
	case r.Match == api.RuleContains:
		text = "contains " + text
	}
	if r.Filter != "" {
		text += " with " + r.Filter
	}
	return text
}

// actionsText counts what r does.
func actionsText(r api.Rule) string {
	var parts []string
	if n := len(r.Pin); n > 0 {
		parts = append(parts, words.Plural(n, "pin"))
	}
	if n := len(r.Hide); n > 0 {
		parts = append(parts, words.Count(uint64(n))+" hidden")
	}
	if n := len(r.Boost); n > 0 {
		parts = append(parts, words.Plural(n, "boost"))
	}
	return strings.Join(parts, ", ")
}

// pinnedIDs returns the ids of the items that r pins.
func pinnedIDs(r api.Rule) (ids []string) {
	for _, pin := range r.Pin {
		ids = append(ids, pin.ID)
	}
	return ids
}

// someOf lists the first few of names, and counts the rest.
func someOf(names []string) string {
	const shown = 5
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return strings.Join(names[:shown], ", ") + " and " + words.Count(uint64(len(names)-shown)) + " more"
}

// appliedRulesNotes names the rules that a search or a feed lists, if there are any.
func appliedRulesNotes(names []string) []string {
	if len(names) == 0 {
		return nil
	}
	return []string{"rules applied: " + someOf(names) + "; --rules off ignores them"}
}

// pinnedText explains the position of a pinned result.
func pinnedText(e api.PinExplanation) string { return "pinned by the rule " + e.Rule }
