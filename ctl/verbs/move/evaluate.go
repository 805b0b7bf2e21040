package move

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/evaluate"
	"github.com/tidaldb/tidal/ctl/data/importer"
	"github.com/tidaldb/tidal/ctl/data/staging"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/local"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/record"
)

const (
	defaultTrials = 1000
	maxTrials     = 100_000
	// memberTimeout limits each request to the temporary member.
	memberTimeout = time.Minute
)

// evaluation holds the options for "evaluate".
type evaluation struct {
	tableImport
	f                   *kit.Factory
	halfLives, settings []string
	trials              int
}

// variant is one of the configurations being compared.
type variant struct {
	name   string
	patch  []byte // a JSON Merge Patch, applied to the settings that an import would create
	schema api.Schema
}

// NewEvaluateCmd returns the "tidalctl evaluate" command.
func NewEvaluateCmd(f *kit.Factory) *cobra.Command {
	f.Prints("evaluation", "How often each kind of feed predicted a user's next item: evaluate.", evaluationAnswer{})
	e := &evaluation{f: f, tableImport: tableImport{kind: importer.Signals}}
	e.choices.Collection = api.DefaultCollection
	cmd := &cobra.Command{
		Use:   "evaluate FILE",
		Short: "Evaluate recommendation quality offline on your events",
		Long: `Evaluate recommendation quality offline by replaying a file of events, in time order, on a
temporary member on this machine. For a sample of events from the last fifth, the command
first requests the user's personalized, popular, trending and similar-item feeds. It reports
how often the user's next item was in the top ten (hit rate at 10).

It accepts the same files as "import signals". It needs tidald, but does not touch any cluster.
Each --half-life or --settings value adds one replay. A winner is reported only if its lead is
statistically significant.`,
		Example: `  tidalctl evaluate events.csv
  tidalctl evaluate events.csv --half-life 12h,7d,30d
  tidalctl evaluate events.csv --settings '{}' --settings '{"like_min_users":5}'`,
		Args:              cobra.ExactArgs(1),
		Annotations:       ctl.ImpactRead.Annotation(),
		ValidArgsFunction: kit.FirstArgument(kit.Files),
		RunE: func(cmd *cobra.Command, args []string) error {
			err := e.readFlags(cmd)
			if err == nil {
				err = e.run(cmd.Context(), args[0])
			}
			if err != nil {
				return ctl.Failed("the events were not evaluated", err)
			}
			return nil
		},
	}

	flags := cmd.Flags()
	flags.StringSliceVar(&e.halfLives, "half-life", nil, "the `LIST` of half-lives to compare, such as 12h,7d (default: 7d)")
	flags.StringArrayVar(&e.settings, "settings", nil, "settings to compare, as a `JSON` object; may be repeated")
	flags.IntVar(&e.trials, "trials", defaultTrials, "the `number` of events to test; four times as many halves the margin of error")
	e.addReadingFlags(cmd)
	return cmd
}

func (e *evaluation) run(ctx context.Context, path string) error {
	ctx, cancel := e.f.Within(ctx, 0)
	defer cancel()
	variants, err := e.variants()
	if err != nil {
		return err
	}
	if _, err := staging.FindTidald(); err != nil {
		return err
	}

	r := &importRun{tableImport: &e.tableImport, f: e.f}
	r.in, err = openTableInput(ctx, e.f, path)
	if err != nil {
		return err
	}
	defer r.in.close()
	defer context.AfterFunc(ctx, r.in.interrupt)()
	if err := r.surveyEvents(ctx); err != nil {
		return r.withRemedy(err)
	}
	for i := range variants {
		if err := variants[i].applyTo(r.plan.Schema); err != nil {
			return err
		}
	}

	events, warnings, err := r.readEvents(ctx)
	if err != nil {
		return err
	}
	plan := evaluate.MakePlan(events, e.trials)
	if len(plan.Trials) == 0 {
		cause := fmt.Sprintf("%s: there is nothing to predict: in the last fifth of its %s, no returning user shows interest in another item",
			r.in.name, words.Plural(len(events), "event"))
		return kit.BadArgument(strings.Join(append([]string{cause}, warnings...), "; "))
	}

	outcomes := make([][]evaluate.Outcome, len(variants))
	for i, v := range variants {
		meter := e.f.Meter(fmt.Sprintf("replay %d of %d", i+1, len(variants)), showEvery)
		outcomes[i], err = e.replay(ctx, &plan, v.schema, meter)
		if meter.Clear(); err != nil {
			return fmt.Errorf("with %s: %w", v.name, err)
		}
	}
	return e.f.Finish(evaluationDocument(describeEvaluation(r, &plan, variants, outcomes, warnings)))
}

// variants validates the flags and returns the configurations to compare. Their schemas are filled in later
// by applyTo.
func (e *evaluation) variants() (all []variant, err error) {
	if e.trials < 1 || e.trials > maxTrials {
		return nil, kit.BadArgument(fmt.Sprintf("--trials is %d; expected 1 to %d", e.trials, maxTrials))
	}
	for _, text := range e.halfLives {
		if _, err := parseHalfLife(text); err != nil {
			return nil, err
		}
		all = append(all, variant{name: "half-life " + text, patch: fmt.Appendf(nil, `{"half_life":%q}`, text)})
	}

	// The other settings either do not affect these feeds, or depend on when a write arrived, which a replay
	// does not reproduce.
	replayable := []string{"half_life", "signals", "like_min_users", "panel_entries"}
	for _, text := range e.settings {
		var given map[string]json.RawMessage
		if json.Unmarshal([]byte(text), &given) != nil || given == nil {
			return nil, kit.BadArgument(fmt.Sprintf("--settings %q is not a JSON object", api.Shortened(text)))
		}
		for _, name := range slices.Sorted(maps.Keys(given)) {
			if !slices.Contains(replayable, name) {
				return nil, kit.BadArgument(fmt.Sprintf("--settings: a replay cannot evaluate %q, only half_life, signals, like_min_users and panel_entries", api.Shortened(name)))
			}
		}
		all = append(all, variant{name: text, patch: []byte(text)})
	}

	if all == nil {
		all = []variant{{name: "defaults", patch: []byte("{}")}}
	}
	return all, nil
}

// applyTo sets v.schema by applying v's patch to imported. It returns an error for any setting that the
// server would reject.
func (v *variant) applyTo(imported api.Schema) error {
	s, _, err := record.PatchSchema(&imported, v.patch)
	if err != nil {
		return kit.BadArgument("--settings: " + api.ProblemOf(err).Detail)
	}

	v.schema = api.Schema{HalfLife: s.HalfLife.String(), Signals: map[string]api.SignalType{}, PanelEntries: s.PanelEntries, LikeMinUsers: s.LikeMinUsers}
	for _, t := range s.Types {
		if _, used := imported.Signals[t.Name]; !used {
			return kit.BadArgument(fmt.Sprintf("--settings: the file has no signal %q, only %q", t.Name, slices.Sorted(maps.Keys(imported.Signals))))
		}
		v.schema.Signals[t.Name] = api.SignalType{Weight: float64(t.Milli) / 1000, Means: s.Meanings[t.Name].Name()}
	}
	if len(v.schema.Signals) < len(imported.Signals) {
		return kit.BadArgument("--settings: a signal that occurs in the file cannot be removed; set its weight to 0")
	}
	return nil
}

// replay runs plan on a fresh temporary member.
func (e *evaluation) replay(ctx context.Context, plan *evaluate.Plan, schema api.Schema, meter *kit.Meter) ([]evaluate.Outcome, error) {
	member, err := local.StartCluster(ctx, local.Spec{Env: e.f.Env, Members: 1})
	if err != nil {
		return nil, err
	}
	defer member.Stop()
	c, err := client.New(client.Options{Endpoints: member.Endpoints(), Timeout: memberTimeout})
	if err != nil {
		return nil, err
	}

	collection := client.NewCollection[struct{}](c, api.DefaultCollection)
	if _, err := collection.Declare(ctx, schema); err != nil {
		return nil, err
	}
	return plan.Replay(ctx, collection, func(done int) { meter.Update(kit.Work{Unit: "steps", Done: uint64(done), Total: uint64(plan.Steps())}) })
}

// surveyEvents makes the first pass over the events file, as if importing it into a new collection.
func (r *importRun) surveyEvents(ctx context.Context) (err error) {
	if err := r.openFile(ctx); err != nil {
		return err
	}
	if r.file.Columns[importer.User] == "" {
		return kit.BadArgument(r.in.name + ": no user column was detected; specify it with --user-column")
	}

	r.meter.start(r.f, "reading")
	r.survey, err = r.file.Survey(time.Now())
	if r.meter.clear(); err != nil {
		return err
	}
	r.types = r.file.Types(r.survey, nil)
	r.plan, err = importer.MakePlan(nil, nil, r.types, 0)
	return err
}

// readEvents makes the second pass and returns the events, with warnings about any rows that it skipped.
func (r *importRun) readEvents(ctx context.Context) (events []evaluate.Event, warnings []string, err error) {
	file, err := r.reopen(ctx)
	if err != nil {
		return nil, nil, err
	}

	now, impressions := time.Now(), 0
	latest := evaluate.Latest{Most: evaluate.MaxEvents}
	for signal, err := range file.Signals(r.types) {
		if err != nil {
			return nil, nil, err
		}
		if signal.Time.IsZero() {
			signal.Time = now.Add(time.Duration(latest.Seen-int(r.survey.Events)) * time.Second)
		}
		// An impression marks its item as seen, which would exclude the very item being predicted from every
		// feed.
		if means := r.types.Used[signal.Type].Means; means == "seen" {
			impressions++
		} else if !signal.Time.After(now) {
			latest.Add(evaluate.Event{Signal: signal, Interest: means == ""})
		}
	}

	events, s := latest.Events(), r.survey
	warnings = slices.Concat(r.file.Doubts, r.file.Warnings, s.Warnings)
	warn := func(applies bool, format string, args ...any) {
		if applies {
			warnings = append(warnings, fmt.Sprintf(format, args...))
		}
	}
	warn(s.Refused > 0, "left out %s that an import would refuse; the first is %v", words.Plural(s.Refused, "row"), s.FirstRefused)
	warn(s.Future.Count > 0, "left out %s in the future; the first is line %d (--time-zone, --time-unit, --date-order)", words.Plural(s.Future.Count, "event"), s.Future.Line)
	warn(latest.Seen > len(events), "left out the oldest events, because a replay is limited to %s", words.Count(evaluate.MaxEvents))
	warn(impressions > 0, "left out %s, which only reflect what your previous feeds showed", words.Plural(impressions, "impression"))
	warn(s.Anonymous.Count > 0, "%s", r.file.WithoutUsers(s))
	warn(r.file.Columns[importer.Time] == "", "the file has no timestamps, so its rows are treated as one second apart, and half-lives cannot be compared (--time-column)")
	return events, warnings, nil
}
