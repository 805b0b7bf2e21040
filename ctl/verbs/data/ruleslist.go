package data

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

func newRulesListCmd(f *kit.Factory) *cobra.Command {
	f.Prints("rules", "A collection's merchandising rules with their states: rules list.", ruleList{})
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the rules, and mark those that need attention",
		Long: `List a collection's merchandising rules. STATE is active, scheduled or expired, and also counts
the pinned items that do not exist. -o wide adds each rule's period and the ids of those items.`,
		Example:     "  tidalctl rules list\n  tidalctl rules list --collection shop -o wide",
		Annotations: ctl.ImpactRead.Annotation(),
		Args:        cobra.NoArgs,
	}
	return showIn(f, cmd, "the rules could not be read", func(ctx context.Context, s itemScope, _ []string) (output.Document, error) {
		var pinned []string
		for _, rule := range s.settings.Search.Rules {
			pinned = append(pinned, pinnedIDs(rule)...)
		}
		found, err := s.findItems(ctx, pinned, []string{})
		if err != nil {
			return output.Document{}, err
		}

		var notes []string
		if len(s.settings.Search.Rules) == 0 {
			notes = s.elsewhere(ctx)
		}
		return ruleListDocument(listRules(s.settings, found, time.Now()), notes), nil
	})
}

// ruleList is the output of "rules list".
type ruleList struct {
	Collection string       `json:"collection"`
	Rules      []listedRule `json:"rules"` // by name

	gaps []string
}

// Incomplete implements kit.Partial.
func (l ruleList) Incomplete() []string { return l.gaps }

// listedRule is a rule with its state.
type listedRule struct {
	Name  string `json:"name"`
	State string `json:"state"` // active, scheduled or expired
	api.Rule
	MissingPins []string `json:"missing_pins"` // the pinned ids that have no item
}

// listRules returns the collection's rules as they are at the time now. pinned holds their pinned items.
func listRules(settings api.CollectionAnswer, pinned foundItems, now time.Time) ruleList {
	list := ruleList{Collection: settings.Name, Rules: []listedRule{}, gaps: pinned.gaps}
	for _, name := range slices.Sorted(maps.Keys(settings.Search.Rules)) {
		rule := settings.Search.Rules[name]
		list.Rules = append(list.Rules, listedRule{Name: name, State: stateOf(rule, now), Rule: rule, MissingPins: pinned.missing(pinnedIDs(rule))})
	}
	return list
}

func ruleListDocument(l ruleList, notes []string) output.Document {
	names := kit.NamesOf(l.Rules, func(r listedRule) string { return r.Name })
	return output.Document{Kind: "rules", Value: l, Names: names, View: func(wide bool) output.View {
		v := output.View{Headline: l.summary(), Notes: notes}
		if len(l.Rules) > 0 {
			v.Sections = []output.Section{l.table(wide)}
		}
		return v
	}}
}

// summary counts the rules, so that those that need attention are not overlooked in a long list.
func (l ruleList) summary() string {
	states := map[string]int{}
	withMissing := 0
	for _, r := range l.Rules {
		states[r.State]++
		if len(r.MissingPins) > 0 {
			withMissing++
		}
	}

	var counts []string
	for _, state := range []string{ruleActive, ruleScheduled, ruleExpired} {
		if n := states[state]; n > 0 {
			counts = append(counts, words.Count(uint64(n))+" "+state)
		}
	}

	text := words.Plural(len(l.Rules), "rule") + " in " + l.Collection
	if len(counts) > 0 {
		text += ": " + strings.Join(counts, ", ")
	}
	if withMissing > 0 {
		text += "; " + words.Count(uint64(withMissing)) + " with missing items"
	}
	return text
}

func (l ruleList) table(wide bool) output.Section {
	t := kit.Table("rule", "state", "does", "applies to")
	if wide {
		kit.AddColumns(&t, "from", "until", "missing")
		t.Uncut = true
	}

	for _, r := range l.Rules {
		state := r.State
		if n := len(r.MissingPins); n > 0 {
			state += ", " + strconv.Itoa(n) + " missing"
		}

		row := []string{r.Name, state, actionsText(r.Rule), conditionsText(r.Rule)}
		if wide {
			row = append(row, cmp.Or(timeText(r.From), "-"), cmp.Or(timeText(r.Until), "-"), cmp.Or(someOf(r.MissingPins), "-"))
		}
		kit.AddRow(&t, row...)
	}
	return t
}
