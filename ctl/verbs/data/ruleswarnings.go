package data

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	conditions "github.com/tidaldb/tidal/daemon/model/filter"
)

// warning returns a check that passes with a warning.
func warning(code, format string, args ...any) api.Check {
	check := kit.Passed(code, format, args...)
	check.Warning = true
	return check
}

// reviewRule returns warnings about the parts of rule that have no effect. p is a preview whose later page has the rule.
func (s itemScope) reviewRule(ctx context.Context, name string, rule api.Rule, p rulePreview, now time.Time) ([]api.Check, error) {
	pinned, err := s.findItems(ctx, pinnedIDs(rule), nil)
	if err != nil {
		return nil, err
	}
	hidden, err := s.findItems(ctx, rule.Hide, []string{})
	if err != nil {
		return nil, err
	}

	warnings := slices.Concat(periodWarnings(name, rule, p, now), pinWarnings(name, rule, p, pinned))
	if missing := hidden.missing(rule.Hide); len(missing) > 0 {
		warnings = append(warnings, warning("hide_missing", "hidden, but no such item exists: %s", someOf(missing)))
	}
	warnings = append(warnings, searchWarnings(p.After.answer)...)
	if len(rule.Boost) == 0 {
		return warnings, nil
	}

	// The server reports a misspelt attribute only in a request's own boosts.
	boosted, err := s.Search(ctx, api.SearchRequest{Boost: rule.Boost, Rules: api.RulesOff, Limit: new(uint64(1))})
	return append(warnings, searchWarnings(boosted.SearchAnswer)...), err
}

// checkAttributes refuses a new filter or boost in after whose attribute no item has, because it would have no effect. The
// parts that before, which may be nil, already had are not checked, so that such a rule can still be ended or extended.
func (s itemScope) checkAttributes(ctx context.Context, before *api.Rule, after api.Rule) error {
	saved := cmp.Or(before, &api.Rule{})
	isSaved := func(boost string) bool { return slices.Contains(saved.Boost, boost) }

	req := api.SearchRequest{Rules: api.RulesOff, Limit: new(uint64(1))}
	req.Boost = slices.DeleteFunc(slices.Clone(after.Boost), isSaved)
	if after.Filter != saved.Filter {
		req.Filter = after.Filter
	}
	if len(req.Boost) == 0 && req.Filter == "" {
		return nil
	}

	found, err := s.Search(ctx, req)
	if err != nil {
		return err
	}

	namesNoAttribute := func(entry string) bool { return !strings.Contains(entry, ".") }
	notes := ignoredNotes(slices.DeleteFunc(found.Ignored, namesNoAttribute))
	if len(notes) == 0 {
		return nil
	}
	return &cmderr.RefusedError{Code: string(api.CodeBadRequest), Detail: strings.Join(notes, "; ")}
}

// suspensionWarnings says if a change takes a rule out of force until later, which a preview as of that later time cannot show.
func suspensionWarnings(before, after api.Rule, now time.Time) []api.Check {
	if stateOf(before, now) != ruleActive || stateOf(after, now) != ruleScheduled {
		return nil
	}
	return []api.Check{warning("suspended", "the rule is in force now, and stops applying until %s", timeText(after.From))}
}

// periodWarnings says whether rule has expired, or for another reason does not apply to the previewed page.
func periodWarnings(name string, rule api.Rule, p rulePreview, now time.Time) []api.Check {
	switch {
	case stateOf(rule, now) == ruleExpired:
		return []api.Check{warning("expired", "the rule expired at %s", timeText(rule.Until))}
	case slices.Contains(p.After.Rules, name):
		return nil
	case !p.At.IsZero() && stateOf(rule, p.At) != ruleActive:
		return []api.Check{warning("not_applied", "the rule is not in force at %s", timeText(p.At))}
	}
	return []api.Check{warning("not_applied", "the rule does not apply to this search")}
}

// pinWarnings explains why some of rule's pins are not on the previewed page. pinned holds the pinned items.
func pinWarnings(name string, rule api.Rule, p rulePreview, pinned foundItems) (warnings []api.Check) {
	applies := slices.Contains(p.After.Rules, name)

	var failRule, failPage, overruled []string
	for _, pin := range rule.Pin {
		attrs, exists := pinned.attrs[pin.ID]
		isExpected := applies && pin.Position <= p.Limit
		switch {
		case !exists:
		case !satisfies(rule.Filter, pin.ID, attrs):
			failRule = append(failRule, pin.ID)
		case !satisfies(p.Filter, pin.ID, attrs):
			failPage = append(failPage, pin.ID)
		case isExpected && p.After.position(pin.ID) == 0:
			overruled = append(overruled, pin.ID)
		}
	}

	for _, group := range []struct {
		code, reason string
		ids          []string
	}{
		{"pin_missing", "no such item exists", pinned.missing(pinnedIDs(rule))},
		{"pin_filtered", "left out by the rule's filter", failRule},
		{"pin_filtered", "left out by the preview's filter", failPage},
		{"pin_overruled", "overruled by another rule, or by a pin in the same --distinct group", overruled},
	} {
		if len(group.ids) > 0 {
			warnings = append(warnings, warning(group.code, "pinned, but %s: %s", group.reason, someOf(group.ids)))
		}
	}
	return warnings
}

// satisfies reports whether an item matches filter, which the server has accepted.
func satisfies(filter, id string, attrs json.RawMessage) bool {
	parsed, err := conditions.Parse(filter)
	return err != nil || parsed.Matches(id, attrs)
}

// searchWarnings reports the parts of a previewed search that the server has ignored or cut.
func searchWarnings(found api.SearchAnswer) (warnings []api.Check) {
	for _, note := range ignoredNotes(found.Ignored) {
		warnings = append(warnings, warning("ignored", "%s", note))
	}
	if slices.Contains(found.Truncated, api.TruncatedRules) {
		warnings = append(warnings, warning("truncated", "%s", truncatedNote(api.TruncatedRules)))
	}
	return warnings
}

// lossWarnings names the items that before pins or hides and after does not, because --pin and --hide could be mistaken for
// adding to their lists.
func lossWarnings(before, after api.Rule) (warnings []api.Check) {
	for _, list := range []struct {
		flag, state string
		was, is     []string
	}{
		{"pin", "pinned", pinnedIDs(before), pinnedIDs(after)},
		{"hide", "hidden", before.Hide, after.Hide},
	} {
		lost := slices.DeleteFunc(slices.Clone(list.was), func(id string) bool { return slices.Contains(list.is, id) })
		if len(lost) > 0 && len(list.is) > 0 {
			warnings = append(warnings, warning(list.flag+"_replaced", "no longer %s, because --%s replaces the list: %s", list.state, list.flag, someOf(lost)))
		}
	}
	return warnings
}

// warningTexts returns the text of each check that is a warning.
func warningTexts(checks []api.Check) (texts []string) {
	for _, check := range checks {
		if check.Warning {
			texts = append(texts, check.Detail)
		}
	}
	return texts
}
