package data

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

func newRulesShowCmd(f *kit.Factory) *cobra.Command {
	f.Prints("rule", "A merchandising rule, and its first page without and with it: rules show.", shownRule{})
	var page previewFlags
	cmd := &cobra.Command{
		Use:   "show RULE",
		Short: "Show a rule, and the first page without and with it",
		Long: `Show a rule, and the first page of its search without and with it, side by side. A scheduled
rule is previewed as of the time when it begins.

` + marksHelp,
		Example: `  tidalctl rules show heist-week
  tidalctl rules show heist-week --preview-query 'bank heist' --at 2030-02-01
  tidalctl rules show spring-boots --collection shop --distinct product`,
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              oneRule,
		ValidArgsFunction: completeRules(f),
	}
	page.register(cmd)
	return showIn(f, cmd, "the rule could not be shown", func(ctx context.Context, s itemScope, args []string) (output.Document, error) {
		shown, err := s.showRule(ctx, args[0], &page, time.Now())
		return shownRuleDocument(shown, f.Printer().Clean), err
	})
}

const marksHelp = `Items are marked as pinned, hidden, up or down by some positions, new on the page, or pushed
out of it. -o wide prints their ids and titles in full.`

// shownRule is the output of "rules show".
type shownRule struct {
	Collection string      `json:"collection"`
	Name       string      `json:"name"`
	State      string      `json:"state"` // active, scheduled or expired
	Rule       api.Rule    `json:"rule"`
	Preview    rulePreview `json:"preview"` // before is the page without the rule
	Warnings   []api.Check `json:"warnings"`
}

// Incomplete implements kit.Partial.
func (r shownRule) Incomplete() []string { return searchAnswer(r.Preview.After.answer).Incomplete() }

// showRule previews the named rule on the page that the flags choose.
func (s itemScope) showRule(ctx context.Context, name string, flags *previewFlags, now time.Time) (shownRule, error) {
	rule := ruleIn(s.settings, name)
	if rule == nil {
		return shownRule{}, noSuchRule(s.settings, name)
	}

	page, err := flags.pageFor(*rule, now)
	if err != nil {
		return shownRule{}, err
	}
	page, err = s.compare(ctx, page, name, nil, rule)
	if err != nil {
		return shownRule{}, err
	}

	warnings, err := s.reviewRule(ctx, name, *rule, page, now)
	return shownRule{
		Collection: s.settings.Name, Name: name, State: stateOf(*rule, now), Rule: *rule, Preview: page,
		Warnings: append([]api.Check{}, warnings...),
	}, err
}

func shownRuleDocument(r shownRule, clean func(string) string) output.Document {
	return output.Document{Kind: "rule", Value: r, Names: []string{r.Name}, View: func(wide bool) output.View {
		layout := ruleLayout{clean: clean, wide: wide}
		return output.View{
			Headline: fmt.Sprintf("Rule %s in %s (%s)", r.Name, r.Collection, r.State),
			Notes:    layout.fields(nil, &r.Rule),
			Sections: layout.sections(r.Name, r.Preview, "without", "with", r.Warnings),
		}
	}}
}
