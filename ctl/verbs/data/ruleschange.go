package data

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// ruleVerb holds the words for what a command does to a rule.
type ruleVerb struct{ imperative, participle string }

var (
	saving   = ruleVerb{"Save", "saved"}
	removing = ruleVerb{"Remove", "removed"}
)

// ruleRevision returns the new version of the named rule in settings, or nil to remove it.
type ruleRevision func(settings api.CollectionAnswer, name string) (*api.Rule, error)

// ruleCommand previews, confirms and saves a change to one rule.
type ruleCommand struct {
	f           *kit.Factory
	verb        ruleVerb
	parse       func(now time.Time) (ruleRevision, error)
	open        func(context.Context) (itemScope, error)
	page        previewFlags
	dryRun, yes bool
}

// changesRule sets up cmd to change the rule that its argument names. parse reads the command's own flags, before any
// request is sent.
func changesRule(f *kit.Factory, cmd *cobra.Command, verb ruleVerb, parse func(now time.Time) (ruleRevision, error)) *cobra.Command {
	c := &ruleCommand{f: f, verb: verb, parse: parse, open: scopeFlag(f, cmd)}
	c.page.register(cmd)
	cmd.Flags().BoolVar(&c.dryRun, "dry-run", false, "show the preview and change nothing")
	cmd.Flags().BoolVar(&c.yes, "yes", false, kit.UsageYes)

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		document, err := c.run(cmd.Context(), args[0])
		if err != nil {
			return ctl.Failed("the rule "+args[0]+" was not "+verb.participle, err)
		}
		return f.Finish(document)
	}
	return cmd
}

func (c *ruleCommand) run(ctx context.Context, name string) (none output.Document, _ error) {
	if !c.dryRun {
		if err := c.f.MayChange(); err != nil {
			return none, err
		}
	}

	s, change, err := c.plan(ctx, name, time.Now())
	if err != nil {
		return none, err
	}
	clean := c.f.Printer().Clean
	subject := "the rule " + name + " in " + change.Collection

	if c.dryRun {
		change.DryRun = true
		change.Checks = append(change.Checks, kit.Effect("%s would be %s", subject, c.verb.participle))
		return change.document("dry run: "+subject+" would be "+c.verb.participle+"; nothing changed", clean), nil
	}

	if err := c.confirm(ctx, change); err != nil {
		return none, err
	}

	ctx, cancel := c.f.Within(ctx, client.RetryTimeout)
	defer cancel()
	if err := saveRule(ctx, s.client, s.settings, name, change.After); err != nil {
		return none, err
	}

	headline := c.verb.participle + " " + subject
	document := change.document(headline, clean)
	if !c.yes { // The preview is already on the screen.
		document.View = func(bool) output.View { return output.View{Headline: headline} }
	}
	return document, nil
}

// plan reads the collection's current settings, and previews the change to them.
func (c *ruleCommand) plan(ctx context.Context, name string, now time.Time) (s itemScope, change ruleChange, _ error) {
	revise, err := c.parse(now)
	if err != nil {
		return s, change, err
	}

	ctx, cancel := c.f.Within(ctx, client.RetryTimeout)
	defer cancel()
	s, err = c.open(ctx)
	if err != nil {
		return s, change, err
	}

	// A follower may not have applied the previous command's change yet.
	s.settings, s.source, err = s.client.CurrentCollection(ctx, s.settings.Name)
	if err != nil {
		return s, change, err
	}
	after, err := revise(s.settings, name)
	if err != nil {
		return s, change, err
	}

	if after != nil {
		if err := s.checkAttributes(ctx, ruleIn(s.settings, name), *after); err != nil {
			return s, change, err
		}
	}

	change, err = s.previewChange(ctx, name, after, &c.page, now)
	return s, change, err
}

// confirm shows the preview and asks whether to go on, unless --yes was given.
func (c *ruleCommand) confirm(ctx context.Context, change ruleChange) error {
	printer := c.f.Printer()
	printer.RowsOnly = false
	if printer.Format.Name != output.Wide {
		printer.Format = output.Format{Name: output.Table}
	}

	text, err := printer.Render(change.document(change.title(), printer.Clean))
	if err != nil {
		return err
	}
	lines := strings.Split(string(text), "\n") // The last one is empty, and sets off the question.
	for _, gap := range change.Incomplete() {
		lines = append(lines, "incomplete: "+gap)
	}
	return c.f.Confirm(ctx, c.yes, c.verb.imperative+" the rule "+change.Name+"?", ctl.Lines(lines...))
}

// ruleChange is the output of "rules set" and "rules remove".
type ruleChange struct {
	OK         bool        `json:"ok"`
	DryRun     bool        `json:"dry_run"`
	Collection string      `json:"collection"`
	Name       string      `json:"name"`
	Before     *api.Rule   `json:"before"` // null for a new rule
	After      *api.Rule   `json:"after"`  // null for a removed rule
	Preview    rulePreview `json:"preview"`
	Checks     []api.Check `json:"checks"` // warnings and, in a dry run, the effect
}

// Incomplete returns the reasons why the preview may lack items.
func (c ruleChange) Incomplete() []string { return searchAnswer(c.Preview.After.answer).Incomplete() }

// previewChange previews replacing the named rule with after, or removing it if after is nil.
func (s itemScope) previewChange(ctx context.Context, name string, after *api.Rule, flags *previewFlags, now time.Time) (ruleChange, error) {
	before := ruleIn(s.settings, name)
	change := ruleChange{OK: true, Collection: s.settings.Name, Name: name, Before: before, After: after, Checks: []api.Check{}}

	page, err := flags.pageFor(*cmp.Or(after, before), now)
	if err != nil {
		return change, err
	}
	change.Preview, err = s.compare(ctx, page, name, before, after)
	if err != nil || after == nil {
		return change, err
	}

	warnings, err := s.reviewRule(ctx, name, *after, change.Preview, now)
	change.Checks = append(change.Checks, warnings...)
	if before != nil {
		change.Checks = append(change.Checks, lossWarnings(*before, *after)...)
		change.Checks = append(change.Checks, suspensionWarnings(*before, *after, now)...)
	}
	return change, err
}

// title is the headline of the preview above the prompt. It tells a new rule from an existing one, which exposes a typo in the name.
func (c ruleChange) title() string {
	if c.Before == nil {
		return fmt.Sprintf("New rule %s in %s", c.Name, c.Collection)
	}
	return fmt.Sprintf("Rule %s in %s", c.Name, c.Collection)
}

func (c ruleChange) document(headline string, clean func(string) string) output.Document {
	return output.Document{Kind: "rule-change", Value: c, Names: []string{c.Name}, View: func(wide bool) output.View {
		layout := ruleLayout{clean: clean, wide: wide}
		return output.View{
			Headline: headline,
			Notes:    layout.fields(c.Before, cmp.Or(c.After, c.Before)),
			Sections: layout.sections(c.Name, c.Preview, "before", "after", c.Checks),
		}
	}}
}
