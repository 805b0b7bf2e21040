package data

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/daemon/record"
)

// collectionSettings are the flags that collections create and collections set share.
type collectionSettings struct {
	halfLife, retention     string
	language, raw           string
	signals, attributes     []string
	dimension               int
	panelEntries, likeUsers int
	analysis                int
	newItemScore            float64
	personalFeeds, sharded  bool
	plain                   bool
}

func (o *collectionSettings) addFlags(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&o.halfLife, "half-life", "", "the `duration` after which a signal's weight has halved, such as 30d, 1w or 12h")
	flags.StringArrayVar(&o.signals, "signal", nil, "a signal type as `NAME=WEIGHT`, NAME=seen or NAME=dislike; may be repeated")
	flags.StringArrayVar(&o.attributes, "attribute", nil, "an attribute as `NAME=TYPE`: string, number, bool or strings; may be repeated")
	flags.IntVar(&o.dimension, "dimension", 0, "the `number` of floats in an embedding")
	flags.Float64Var(&o.newItemScore, "new-item-score", 0, "the initial `score` of a new item")
	flags.BoolVar(&o.personalFeeds, "personal-feeds", true, "store user interactions for personalized feeds; =false deletes the stored ones")
	flags.StringVar(&o.retention, "history-retention", "", "keep user interactions for at least this `duration`, such as 365d")
	flags.IntVar(&o.panelEntries, "panel-entries", 0, "the `number` of user interests that personalized feeds are computed from")
	flags.IntVar(&o.likeUsers, "like-min-users", 0, "the minimum `number` of users that items must share to count as similar")
	flags.StringVar(&o.language, "language", "", "the stemming `language`, or none")
	flags.IntVar(&o.analysis, "analysis", 0, fmt.Sprintf("the analyzer `version`, from 1 to %d; changing it reindexes the items", text.Latest.Number()))
	flags.BoolVar(&o.plain, "plain", false, "treat strings as plain text instead of stripping markup; changing this reindexes the items")
	flags.StringVar(&o.raw, "settings", "", "additional settings as a `JSON` object; the other flags take precedence")

	kit.Fixed(text.Languages()...).Complete(cmd, "language")
	kit.Fixed(analysisNumbers()...).Complete(cmd, "analysis")
}

// analysisNumbers returns the values of --analysis.
func analysisNumbers() (all []string) {
	for v := text.Version1; v <= text.Latest; v++ {
		all = append(all, strconv.Itoa(v.Number()))
	}
	return all
}

// patch returns the flags that were given as a JSON Merge Patch.
func (o *collectionSettings) patch(cmd *cobra.Command) (json.RawMessage, error) {
	patch := map[string]any{}
	if o.raw != "" && (json.Unmarshal([]byte(o.raw), &patch) != nil || patch == nil) {
		return nil, kit.BadArgument(fmt.Sprintf("--settings %q is not a JSON object", api.Shortened(o.raw)))
	}
	within := func(name string) map[string]any {
		inner, ok := patch[name].(map[string]any)
		if !ok {
			inner = map[string]any{}
			patch[name] = inner
		}
		return inner
	}
	given := cmd.Flags().Changed
	if given("half-life") {
		if d, err := api.ParseDuration(o.halfLife); err != nil {
			return nil, kit.BadArgument("--half-life: " + err.Error())
		} else if d < entity.MinHalfLife || d > entity.MaxHalfLife {
			return nil, kit.BadArgument(fmt.Sprintf("--half-life is %s; expected %s to %s", o.halfLife, entity.MinHalfLife, halfLifeText(entity.MaxHalfLife.Milliseconds())))
		}
		patch["half_life"] = o.halfLife
	}
	for _, text := range o.signals {
		name, value := cutSetting(text)
		weight, err := strconv.ParseFloat(value, 64)
		switch {
		case name != "" && (value == "seen" || value == "dislike"):
			within("signals")[name] = map[string]any{"means": value}
		case name != "" && err == nil && weight >= 0 && weight <= api.MaxWeight:
			within("signals")[name] = map[string]any{"weight": weight}
		default:
			return nil, kit.BadArgument(fmt.Sprintf("--signal %q: expected NAME=WEIGHT with a weight from 0 to %.0f, NAME=seen or NAME=dislike", text, float64(api.MaxWeight)))
		}
	}
	for _, text := range o.attributes {
		name, value := cutSetting(text)
		if name == "" || !slices.Contains(kit.NamesOf(entity.AttributeTypes(), entity.AttributeType.String), value) {
			return nil, kit.BadArgument(fmt.Sprintf("--attribute %q: expected NAME=string, NAME=number, NAME=bool or NAME=strings", text))
		}
		within("attributes")[name] = value
	}
	if given("language") {
		within("search")["language"] = o.language
	}
	if given("plain") {
		within("search")["plain"] = o.plain
	}
	for flag, value := range map[string]any{
		"dimension": o.dimension, "new-item-score": o.newItemScore, "personal-feeds": o.personalFeeds, "sharded": o.sharded,
		"panel-entries": o.panelEntries, "like-min-users": o.likeUsers, "history-retention": o.retention, "analysis": o.analysis,
	} {
		if given(flag) {
			patch[strings.ReplaceAll(flag, "-", "_")] = value
		}
	}
	text, err := json.Marshal(patch)
	if err != nil {
		return nil, kit.BadArgument("the settings are not valid: " + err.Error())
	}
	return text, nil
}

// cutSetting splits NAME=VALUE at the last equals sign, because only the name can contain one. If there is no
// equals sign, name is empty.
func cutSetting(text string) (name, value string) {
	i := strings.LastIndexByte(text, '=')
	return text[:max(i, 0)], text[i+1:]
}

// schema returns the flags as the settings of a new collection.
func (o *collectionSettings) schema(cmd *cobra.Command) (s api.Schema, err error) {
	patch, err := o.patch(cmd)
	if err != nil {
		return s, err
	}
	initial := entity.DefaultCollection()
	s.HalfLife = initial.HalfLife.String()
	d := json.NewDecoder(bytes.NewReader(patch))
	d.DisallowUnknownFields()
	if err := d.Decode(&s); err != nil {
		return s, kit.BadArgument("--settings: " + err.Error())
	}
	if s.Signals == nil {
		s.Signals = map[string]api.SignalType{}
		for _, t := range initial.Types {
			s.Signals[t.Name] = api.SignalType{Weight: float64(t.Milli) / entity.MilliPerWeight}
		}
	}
	return s, nil
}

// changeCollection calls do to create or modify a collection and prints the result. It does not prompt, but a
// protected cluster must be selected explicitly.
func changeCollection(cmd *cobra.Command, f *kit.Factory, notDone string, do func(*client.Client, context.Context) (api.CollectionAnswer, client.Source, error)) error {
	if err := f.MayChange(); err != nil {
		return ctl.Failed(notDone, err)
	}
	return kit.Read(cmd, f, notDone, func(c *client.Client, ctx context.Context) (sizedCollection, client.Source, error) {
		settings, source, err := do(c, ctx)
		if err != nil {
			return sizedCollection{}, source, err
		}
		return withSize(ctx, c.CurrentCollections, settings), source, nil
	}, collectionDocument)
}

// previewCollection returns the dry run for a command that creates or modifies a collection. Unlike OnLeader,
// it does not require the operate role.
func previewCollection(f *kit.Factory, look func(ctx context.Context, c *client.Client, name string) (api.Check, error)) kit.Preview {
	return func(ctx context.Context, args []string) ([]api.Check, error) {
		c, err := f.Connect()
		if err != nil {
			return nil, err
		}
		_, leader, err := kit.RequireLeader(ctx, c)
		if client.HasCode(err, api.CodeNotAllowed) {
			// A key that is limited to collections cannot read the status, but a linearizable read needs a
			// leader too.
			_, _, err = c.CurrentCollections(ctx)
			leader = kit.Passed("leader", "the cluster has a leader")
		}
		if err != nil {
			return nil, err
		}
		does, err := look(ctx, c, args[0])
		return []api.Check{leader, does}, err
	}
}

func newCollectionsCreateCmd(f *kit.Factory) *cobra.Command {
	var o collectionSettings
	cmd := &cobra.Command{
		Use:   "create COLLECTION",
		Short: "Create a collection",
		Long: `Create a collection. By default it has one signal type, "view", with weight 1, and a half-life
of 7d. If the collection already exists, the command exits with 6 rather than overwriting its
settings. Use "collections set" to change them.`,
		Example: `  tidalctl collections create films --half-life 30d --signal view=1 --signal like=5
  tidalctl collections create archive --sharded --attribute year=number`,
		Annotations: ctl.ImpactChange.Annotation(),
		Args:        oneCollection,
		RunE: func(cmd *cobra.Command, args []string) error {
			schema, err := o.schema(cmd)
			if err != nil {
				return err
			}
			return changeCollection(cmd, f, "the collection "+args[0]+" was not created", func(c *client.Client, ctx context.Context) (none api.CollectionAnswer, source client.Source, err error) {
				source, err = checkCollectionIsNew(ctx, c, args[0])
				if err == nil {
					_, source, err = c.PutCollection(ctx, args[0], schema)
				}
				if err != nil {
					return none, source, err
				}
				created, source, err := c.CurrentCollection(ctx, args[0])
				if err != nil {
					err = &ctl.ActionError{
						What: "the collection " + args[0] + " was created, but could not be read afterwards", Err: err,
						Effect: api.EffectApplied, State: "changed: the collection exists", Try: []string{"tidalctl collections show " + words.Quote(args[0])},
					}
				}
				if err == nil && schema.Analysis != 0 && created.Analysis != schema.Analysis {
					f.Note(fmt.Sprintf("warning: the collection uses analyzer version %d, because the cluster's upgrade is not finalized; once it is, run "+
						"\"tidalctl collections set\" with --analysis %d", created.Analysis, schema.Analysis))
				}
				return created, source, err
			})
		},
	}
	o.addFlags(cmd)
	cmd.Flags().BoolVar(&o.sharded, "sharded", false, "shard the collection, so that each item is stored on only some members")
	return f.WithPreview(cmd, previewCollection(f, func(ctx context.Context, c *client.Client, name string) (api.Check, error) {
		schema, err := o.schema(cmd)
		if err != nil {
			return api.Check{}, err
		}
		text, err := json.Marshal(schema)
		if err != nil {
			return api.Check{}, err
		}
		source, err := checkCollectionIsNew(ctx, c, name)
		if err != nil {
			return api.Check{}, err
		}
		if _, err := record.Declaration(text); err != nil {
			return api.Check{}, kit.Refusal(source, api.ProblemOf(err))
		}
		return kit.Effect("the collection %s would be created with %s", name, text), nil
	}))
}

// checkCollectionIsNew returns an error if the named collection already exists. It also returns the member
// that responded.
func checkCollectionIsNew(ctx context.Context, c *client.Client, name string) (client.Source, error) {
	_, source, err := c.CurrentCollection(ctx, name)
	if refused, ok := errors.AsType[*client.ProblemError](err); ok && refused.Problem.Code == api.CodeUnknownCollection {
		return client.Source{Endpoint: refused.Endpoint, Member: refused.Member}, nil
	}
	if err != nil {
		return source, err
	}

	exists := api.NewProblem(api.CodeSchemaInUse, fmt.Sprintf("the collection %q exists", name))
	exists.Try = "tidalctl collections set --help"
	return source, kit.Refusal(source, exists)
}

func newCollectionsSetCmd(f *kit.Factory) *cobra.Command {
	var o collectionSettings
	patchOf := func(cmd *cobra.Command) (json.RawMessage, error) {
		patch, err := o.patch(cmd)
		if err == nil && string(patch) == "{}" {
			err = kit.BadArgument("no settings were given", "tidalctl collections set --help")
		}
		return patch, err
	}
	cmd := &cobra.Command{
		Use:   "set COLLECTION",
		Short: "Update a collection's settings",
		Long: `Update the settings you specify and leave the rest unchanged. --settings is a JSON Merge Patch,
in which null removes a setting.

If you change the half-life, existing signals keep their current value and decay at the new
rate from then on. A new weight applies only to future signals. Neither can be changed in a
sharded collection that already has signals.`,
		Example: `  tidalctl collections set films --half-life 90d --signal like=10
  tidalctl collections set films --settings '{"attributes":{"year":null}}'`,
		Annotations:       ctl.ImpactChange.Annotation(),
		Args:              oneCollection,
		ValidArgsFunction: f.OfferCollections().First,
		RunE: func(cmd *cobra.Command, args []string) error {
			patch, err := patchOf(cmd)
			if err != nil {
				return err
			}
			return changeCollection(cmd, f, "the collection "+args[0]+" was not changed", func(c *client.Client, ctx context.Context) (api.CollectionAnswer, client.Source, error) {
				return c.PatchCollection(ctx, args[0], patch)
			})
		},
	}
	o.addFlags(cmd)
	return f.WithPreview(cmd, previewCollection(f, func(ctx context.Context, c *client.Client, name string) (api.Check, error) {
		patch, err := patchOf(cmd)
		if err != nil {
			return api.Check{}, err
		}
		now, source, err := c.CurrentCollection(ctx, name)
		if err != nil {
			return api.Check{}, err
		}
		reweighs, problem := tryPatch(now, patch, time.Now())
		if problem != nil {
			return api.Check{}, kit.Refusal(source, problem)
		}

		does := fmt.Sprintf("the settings of the collection %s would be merged with %s", name, patch)
		if reweighs {
			does += "; earlier signals would keep their current value"
		}
		if patchReindexes(now, patch) {
			does += "; its items would be reindexed"
		}
		return kit.Effect("%s", does), nil
	}))
}
