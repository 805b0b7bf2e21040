package data

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/rules"
)

const rulesSetHelp = "tidalctl rules set --help"

// ruleFlags holds the flags that describe a rule.
type ruleFlags struct {
	query, match, filter string
	from, until          string
	pins, hidden, boosts []string
	unset                []string
	replace              bool
}

func (o *ruleFlags) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&o.query, "query", "", "apply to the searches for these `words`")
	flags.StringVar(&o.match, "match", "", "exact, or contains to allow other words (default exact; without --query, contains, which allows other conditions)")
	kit.FilterFlag(flags, &o.filter, "apply to the searches and feeds whose filter has these conditions, such as genre:Drama")
	flags.StringVar(&o.from, "from", "", "begin at this `time`, such as 2030-02-01, 2030-02-01T09:00+01:00, tomorrow or 2d")
	flags.StringVar(&o.until, "until", "", "end at this `time`, in the same forms as --from")
	flags.StringArrayVar(&o.pins, "pin", nil, "put an item at a position, as `ID:POSITION`; may be repeated")
	flags.StringArrayVar(&o.hidden, "hide", nil, "leave out the item with this `id`; may be repeated")
	flags.StringArrayVar(&o.boosts, "boost", nil, "multiply the score of items that match a filter, as `FILTER^FACTOR`; may be repeated")
	flags.StringArrayVar(&o.unset, "unset", nil, "clear this `field` of the rule, such as until or hide; may be repeated")
	flags.BoolVar(&o.replace, "replace", false, "clear every field that is not given")
	cmd.MarkFlagsMutuallyExclusive("unset", "replace")

	kit.FlagWords(cmd, "match", api.RuleExact, api.RuleContains)
	kit.FlagWords(cmd, "unset", ruleFields...)
	kit.FlagWords(cmd, "from", "now", "tomorrow")
	kit.FlagWords(cmd, "until", "now", "tomorrow", "7d", "30d")
}

// ruleEdit is a change to some fields of a rule.
type ruleEdit struct {
	fields []string // the names of the fields that change
	values api.Rule // their new values, which are zero for those that are cleared
}

// parse returns the edit that the flags ask for. isGiven reports whether a flag is on the command line.
func (o *ruleFlags) parse(isGiven func(flag string) bool, now time.Time) (e ruleEdit, err error) {
	e.fields, err = o.changedFields(isGiven)
	if err != nil {
		return e, err
	}

	e.values = api.Rule{Match: o.match, Filter: o.filter, Hide: o.hidden, Boost: o.boosts}
	if isGiven("query") {
		e.values.Query = new(o.query)
	}

	for _, text := range o.pins {
		pin, err := parsePin(text)
		if err != nil {
			return e, err
		}
		e.values.Pin = append(e.values.Pin, pin)
	}

	e.values.From, err = parseRuleTime("--from", o.from, now)
	if err != nil {
		return e, err
	}
	e.values.Until, err = parseRuleTime("--until", o.until, now)
	return e, err
}

// changedFields returns the names of the fields that the flags set or clear.
func (o *ruleFlags) changedFields(isGiven func(flag string) bool) ([]string, error) {
	// An empty value is what an unset shell variable expands to, so it must not clear a field.
	for _, flag := range []struct{ name, value string }{{"match", o.match}, {"filter", o.filter}, {"from", o.from}, {"until", o.until}} {
		if isGiven(flag.name) && strings.TrimSpace(flag.value) == "" {
			return nil, kit.BadArgument(fmt.Sprintf("--%s is empty; to clear it, use --unset %[1]s", flag.name))
		}
	}

	for _, field := range o.unset {
		switch {
		case !slices.Contains(ruleFields, field):
			return nil, kit.BadArgument(fmt.Sprintf("--unset %q: expected one of %s", api.Shortened(field), strings.Join(ruleFields, ", ")))
		case isGiven(field):
			return nil, kit.BadArgument(fmt.Sprintf("--unset %s contradicts --%[1]s, which already replaces the whole field", field))
		}
	}

	var fields []string
	for _, field := range ruleFields {
		if o.replace || isGiven(field) || slices.Contains(o.unset, field) {
			fields = append(fields, field)
		}
	}
	if len(fields) == 0 {
		return nil, kit.BadArgument("there is nothing to change; give a flag such as --query, --pin or --until", rulesSetHelp)
	}
	return fields, nil
}

// applyTo returns stored with e's fields replaced. stored is nil for a new rule.
func (e ruleEdit) applyTo(stored *api.Rule) (r api.Rule) {
	if stored != nil {
		r = *stored
	}

	for _, field := range e.fields {
		switch field {
		case "query":
			r.Query = e.values.Query
		case "match":
			r.Match = e.values.Match
		case "filter":
			r.Filter = e.values.Filter
		case "from":
			r.From = e.values.From
		case "until":
			r.Until = e.values.Until
		case "pin":
			r.Pin = e.values.Pin
		case "hide":
			r.Hide = e.values.Hide
		case "boost":
			r.Boost = e.values.Boost
		}
	}
	return r
}

// parsePin splits ID:POSITION at the last colon, because only the id can contain one.
func parsePin(text string) (api.Pin, error) {
	id, number, hasColon := strings.CutLast(text, ":")
	position, err := strconv.Atoi(number)
	if !hasColon || err != nil {
		return api.Pin{}, kit.BadArgument(fmt.Sprintf("--pin %q: expected ID:POSITION, with a position from 1 to %d", api.Shortened(text), api.MaxPinPosition))
	}
	return api.Pin{ID: id, Position: position}, nil
}

// parseRuleTime parses a time flag, and returns the zero time for an empty text. Rules look ahead, so a duration counts from
// now, and a time of day means its next occurrence. A time without a zone is in UTC, as it is in the HTTP API.
func parseRuleTime(flag, text string, now time.Time) (time.Time, error) {
	now = now.UTC().Truncate(time.Second)
	switch text {
	case "":
		return time.Time{}, nil
	case "now":
		return now, nil
	case "today":
		text = now.Format(time.DateOnly)
	case "tomorrow":
		text = now.AddDate(0, 0, 1).Format(time.DateOnly)
	}

	if ahead, err := api.ParseDuration(text); err == nil && ahead > 0 {
		return now.Add(ahead), nil
	}

	moment, ok := kit.ParseAbsolute(text, now)
	if !ok {
		return time.Time{}, kit.BadArgument(fmt.Sprintf("%s %q: expected a date (2030-02-01), a timestamp (2030-02-01T09:00+01:00), "+
			"a time of day (09:00), a duration from now (12h or 7d), now, today or tomorrow", flag, api.Shortened(text)))
	}
	if moment.TimeOfDay {
		moment.At = moment.At.AddDate(0, 0, 1)
	}
	return moment.At.UTC(), nil
}

// checkRule validates r with the server's own code, and names the flag that an error is about.
func checkRule(r api.Rule) error {
	switch {
	case r.Query == nil && r.Filter == "":
		return kit.BadArgument("a rule needs --query, --filter or both; to change an existing rule, check its name and --collection", rulesSetHelp)
	case len(r.Pin)+len(r.Hide)+len(r.Boost) == 0:
		return kit.BadArgument("the rule would do nothing; it needs --pin, --hide or --boost", rulesSetHelp)
	}

	_, err := rules.Encode("rules", map[string]api.Rule{"rule": r})
	if err == nil {
		return nil
	}

	problem := api.ProblemOf(err)
	if path, isField := strings.CutPrefix(problem.Field, "rules.rule."); isField {
		field, _, _ := strings.Cut(path, ".")
		problem = problem.At("--" + field)
	}
	return kit.BadArgument(problem.Detail)
}
