package data

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/text"
)

// NewCollectionsCmd returns the "tidalctl collections" command.
func NewCollectionsCmd(f *kit.Factory) *cobra.Command {
	return kit.Noun(&cobra.Command{
		Use:   "collections",
		Short: "List, create, change and delete collections",
		Long: `List, create, change and delete collections. A collection holds items, their signals, and the
settings for ranking and searching them. The "default" collection always exists.`,
		Example: "  tidalctl collections list\n  tidalctl collections create films --half-life 30d\n  tidalctl collections set films --signal like=5",
	}, newCollectionsListCmd(f), newCollectionsShowCmd(f), newCollectionsCreateCmd(f), newCollectionsSetCmd(f), newCollectionsDeleteCmd(f))
}

func newCollectionsListCmd(f *kit.Factory) *cobra.Command {
	f.Prints("collections", "The collections with their sizes: collections list.", collectionsAnswer{})
	return &cobra.Command{
		Use:   "list",
		Short: "List the collections with their sizes",
		Long: `List the collections. ITEMS is the number of items in the search index. DISK estimates the
size of one replica, including indexes but not the log, and may not reflect the latest writes.`,
		Example:     "  tidalctl collections list\n  tidalctl collections list -o json",
		Annotations: ctl.ImpactRead.Annotation(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return kit.Read(cmd, f, "the collections could not be read", (*client.Client).Collections, collectionsDocument)
		},
	}
}

// collectionsAnswer is the output of "collections list".
type collectionsAnswer struct {
	api.Collections
	kit.ClusterHealth
}

func collectionsDocument(all api.Collections, _ client.Source, s *api.Status) output.Document {
	names := kit.NamesOf(all.Collections, func(c api.CollectionSize) string { return c.Name })
	return output.Document{Kind: "collections", Value: collectionsAnswer{all, kit.HealthOf(s)}, Names: names, View: func(bool) output.View {
		t := kit.Table("collection", "items>", "disk>", "sharded", "note")
		for _, c := range all.Collections {
			kit.AddRow(&t, c.Name, words.Count(c.Items), diskOfCollection(c), kit.YesOrDash(c.Sharded), cmp.Or(noteOfCollection(c), "-"))
		}
		return kit.OptionalHead(s, t)
	}}
}

func diskOfCollection(c api.CollectionSize) string {
	if c.Bytes == nil {
		return words.Unknown
	}
	return words.Bytes(int64(*c.Bytes))
}

// noteOfCollection explains why c's reported size is incomplete, or returns "" if it is complete.
func noteOfCollection(c api.CollectionSize) string {
	var notes []string
	if c.Indexing != nil {
		notes = append(notes, "items to be indexed: "+words.Count(c.Indexing.Pending))
	}
	if n := len(c.UnavailableShards); n > 0 {
		notes = append(notes, fmt.Sprintf("unavailable shards: %d", n))
	}
	return strings.Join(notes, "; ")
}

func newCollectionsShowCmd(f *kit.Factory) *cobra.Command {
	f.Prints("collection", "One collection with its settings: collections show, create, set, delete.", collectionAnswer{})
	return &cobra.Command{
		Use:               "show COLLECTION",
		Short:             "Show a collection's settings and size",
		Long:              "Show a collection's settings, and its size as reported by \"collections list\".",
		Example:           "  tidalctl collections show films\n  tidalctl collections show films -o json",
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              oneCollection,
		ValidArgsFunction: f.OfferCollections().First,
		RunE: func(cmd *cobra.Command, args []string) error {
			return kit.Read(cmd, f, "the collection "+args[0]+" could not be read", func(c *client.Client, ctx context.Context) (sizedCollection, client.Source, error) {
				settings, source, err := c.Collection(ctx, args[0])
				if err != nil {
					return sizedCollection{}, source, err
				}
				return withSize(ctx, c.Collections, settings), source, nil
			}, collectionDocument)
		},
	}
}

// oneCollection requires exactly one argument, which must be a valid collection name.
func oneCollection(cmd *cobra.Command, args []string) error {
	if err := cobra.ExactArgs(1)(cmd, args); err != nil {
		return err
	}
	if err := cmp.Or(api.CheckID("name", args[0]), api.CheckWritable("name", args[0])); err != nil {
		return kit.BadArgument(err.Error())
	}
	return nil
}

// sizedCollection is a collection with its size.
type sizedCollection struct {
	api.CollectionAnswer
	Size *api.CollectionSize `json:"size"` // null if it could not be read
}

// withSize adds the collection's size, as returned by list, to settings. The settings are useful on their
// own, so an error just leaves the size unset.
func withSize(ctx context.Context, list func(context.Context) (api.Collections, client.Source, error), settings api.CollectionAnswer) sizedCollection {
	c := sizedCollection{CollectionAnswer: settings}
	if all, _, err := list(ctx); err == nil {
		if i := slices.IndexFunc(all.Collections, func(s api.CollectionSize) bool { return s.Name == c.Name }); i >= 0 {
			c.Size = &all.Collections[i]
		}
	}
	return c
}

// collectionAnswer is the output of "collections show", and of the commands that modify a collection.
type collectionAnswer struct {
	sizedCollection
	kit.ClusterHealth
}

func collectionDocument(c sizedCollection, _ client.Source, s *api.Status) output.Document {
	return output.Document{Kind: "collection", Value: collectionAnswer{c, kit.HealthOf(s)}, Names: []string{c.Name}, View: func(bool) output.View {
		var items, disk, note, dimension, start, synonyms, links, markup string
		if c.Size != nil {
			items, disk, note = words.Count(c.Size.Items), diskOfCollection(*c.Size), noteOfCollection(*c.Size)
		}
		if c.Dimension != nil {
			dimension = strconv.Itoa(*c.Dimension)
		}
		if c.NewItemScore != 0 {
			start = fmt.Sprint(c.NewItemScore)
		}
		if n := len(c.Search.Synonyms) + len(c.Search.SynonymGroups); n > 0 {
			synonyms = strconv.Itoa(n)
		}
		if c.Search.Links {
			links = "searched"
		}
		if c.Search.Plain {
			markup = "none; plain text"
		}
		retention := "8 half-lives"
		if d, err := api.ParseDuration(c.HistoryRetention); err == nil {
			retention = halfLifeText(d.Milliseconds())
		}
		signals := settingPairs(c.Signals, func(t api.SignalType) string {
			return strings.TrimSuffix(strconv.FormatFloat(t.Weight, 'f', -1, 64)+" ("+t.Means+")", " ()")
		})
		return kit.OptionalHead(s, kit.Details(
			"collection", c.Name, "items", items, "disk", disk, "note", note, "half-life", halfLifeText(c.HalfLifeMS), "signals", signals,
			"new item score", start, "attributes", settingPairs(c.Attributes, func(t string) string { return t }), "dimension", dimension,
			"language", c.Search.Language, "searched fields", settingPairs(c.Search.Fields, strconv.Itoa), "synonyms", synonyms,
			"rules", countIfSet(len(c.Search.Rules)), "links", links, "markup", markup, "analysis", analysisOf(c.CollectionAnswer),
			"personal feeds", kit.YesOrDash(c.PersonalFeeds), "history retention", retention,
			"panel entries", countIfSet(c.PanelEntries), "like min users", countIfSet(c.LikeMinUsers),
			"sharded", kit.YesOrDash(c.Sharded),
		))
	}}
}

// analysisOf returns c's analyzer version with an upgrade hint, or "" if it is the latest or unknown.
func analysisOf(c api.CollectionAnswer) string {
	latest := text.Latest.Number()
	if c.Analysis == 0 || c.Analysis >= latest {
		return ""
	}
	return fmt.Sprintf("%d; \"collections set %s --analysis %d\" reindexes it with the latest version", c.Analysis, words.Quote(c.Name), latest)
}

// countIfSet formats a numeric setting, or returns "" for 0, which selects the default.
func countIfSet(n int) string {
	if n == 0 {
		return ""
	}
	return words.Count(uint64(n))
}

// settingPairs formats a map as NAME=VALUE pairs, sorted by name.
func settingPairs[V any](all map[string]V, text func(V) string) string {
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(all)) {
		pairs = append(pairs, name+"="+text(all[name]))
	}
	return strings.Join(pairs, ", ")
}

// halfLifeText formats a half-life without rounding, in a form that --half-life accepts.
func halfLifeText(ms int64) string {
	const day = 24 * time.Hour
	d := time.Duration(ms) * time.Millisecond
	var text string
	if d >= day {
		text = fmt.Sprintf("%dd", d/day)
	}
	d %= day
	if d > 0 {
		text += strings.Replace(strings.Replace(d.String(), "m0s", "m", 1), "h0m", "h", 1)
	}
	return text
}

func newCollectionsDeleteCmd(f *kit.Factory) *cobra.Command {
	var confirmed string
	cmd := &cobra.Command{
		Use:   "delete COLLECTION",
		Short: "Delete a collection and all its data",
		Long: `Delete a collection, including its items, signals, embeddings and user data. They can only be
recovered from a backup. The name can be reused immediately, and members reclaim the disk
space in the background. The "default" collection is recreated empty, with its initial settings.`,
		Example:           "  tidalctl collections delete films --dry-run\n  tidalctl collections delete films --confirm=films",
		Annotations:       ctl.ImpactDestroy.Annotation(),
		Args:              oneCollection,
		ValidArgsFunction: f.OfferCollections().First,
		RunE: func(cmd *cobra.Command, args []string) error {
			name := args[0]
			notDone := "the collection " + name + " was not deleted"
			var shown *api.CollectionAnswer // The name may pass to another collection while the prompt waits.
			summary := func(ctx context.Context) []string {
				c, err := f.Connect()
				was := sizedCollection{CollectionAnswer: api.CollectionAnswer{Name: name}}
				if err == nil {
					if settings, _, err := c.CurrentCollection(ctx, name); err == nil {
						shown = &settings
					}
					was = withSize(ctx, c.Collections, was.CollectionAnswer)
				}
				return []string{"This deletes " + was.loss() + " permanently."}
			}
			if err := f.ConfirmName(cmd.Context(), confirmed, name, summary); err != nil {
				return ctl.Failed(notDone, err)
			}
			err := kit.Read(cmd, f, notDone, func(c *client.Client, ctx context.Context) (sizedCollection, client.Source, error) {
				was := withSize(ctx, c.Collections, api.CollectionAnswer{Name: name})
				settings, source, err := deleteCollection(ctx, c, name, shown)
				was.CollectionAnswer = settings
				return was, source, err
			}, collectionDocument)
			if err == nil {
				f.Note("the collection " + name + " was deleted; the output shows its last state")
			}
			return err
		},
	}
	cmd.Flags().StringVar(&confirmed, "confirm", "", "confirm with the collection's `name` instead of typing it")
	f.OfferCollections().Complete(cmd, "confirm")
	return f.WithPreview(cmd, f.OnLeader(func(ctx context.Context, c *client.Client, _ api.Status, args []string) (api.Check, error) {
		settings, _, err := c.CurrentCollection(ctx, args[0])
		if err != nil {
			return api.Check{}, err
		}
		kit.WouldAsk(ctx, args[0])
		text := "the command would delete " + withSize(ctx, c.CurrentCollections, settings).loss() + " permanently"
		if args[0] == api.DefaultCollection {
			text += ", and recreate it empty"
		}
		return kit.Effect("%s", text), nil
	}))
}

// deleteCollection deletes the collection that the prompt has shown or, if shown is nil, the one that has the name now.
func deleteCollection(ctx context.Context, c *client.Client, name string, shown *api.CollectionAnswer) (api.CollectionAnswer, client.Source, error) {
	if shown == nil {
		return c.DeleteCollection(ctx, name)
	}
	return c.DeleteCollectionIf(ctx, *shown)
}

// loss describes what the deletion of c removes.
func (c sizedCollection) loss() string {
	size := ""
	if c.Size != nil {
		size = strings.Replace(fmt.Sprintf(" (items: %s; disk: %s; %s)", words.Count(c.Size.Items), diskOfCollection(*c.Size), noteOfCollection(*c.Size)), "; )", ")", 1)
	}
	return "the collection " + c.Name + size + " with its signals, embeddings and user histories"
}
