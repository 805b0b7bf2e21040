package data

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// NewUsersCmd returns the "tidalctl users" command.
func NewUsersCmd(f *kit.Factory) *cobra.Command {
	return kit.Noun(&cobra.Command{
		Use:   "users",
		Short: "Show and delete a user's data",
		Long: `Show and delete the data that a collection stores about a user. Users cannot be listed,
because interactions are stored under hashed user ids.`,
		Example: "  tidalctl users show u7\n  tidalctl users delete u7",
	}, newUsersShowCmd(f), newUsersDeleteCmd(f))
}

func newUsersShowCmd(f *kit.Factory) *cobra.Command {
	f.Prints("user", "A user's interactions and hidden items: users show.", userAnswer{})
	var limit int
	var next string
	cmd := &cobra.Command{
		Use:     "show USER",
		Aliases: []string{"list", "history"},
		Short:   "List a user's interactions and hidden items",
		Long: `List a user's interactions, newest first, and the items they have hidden. Each item appears
once, with its current state: interest, seen or dislike. DAYS counts the days on which the user
showed interest in it.`,
		Example:     "  tidalctl users show u7\n  tidalctl users show 1 --collection movies --limit 100",
		Annotations: ctl.ImpactRead.Annotation(),
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return kit.BadArgument("specify a user; users cannot be listed, because interactions are stored under hashed user ids", "tidalctl users show --help")
			}
			return cobra.ExactArgs(1)(cmd, args)
		},
	}
	cmd.Flags().IntVar(&limit, "limit", 20, "print at most this many interactions, and as many hidden items, up to 1000")
	cmd.Flags().StringVar(&next, "next", "", "continue from this cursor, printed with the previous page")
	return showIn(f, cmd, "the history could not be read", func(ctx context.Context, s itemScope, args []string) (output.Document, error) {
		h, err := s.User(ctx, args[0], limit, next)
		if err != nil {
			return output.Document{}, err
		}
		ids := slices.Concat(
			kit.NamesOf(h.Interactions, func(x api.UserInteraction) string { return x.Item }),
			kit.NamesOf(h.Hidden, func(x api.HiddenItem) string { return x.Item }),
		)
		return userDocument(userAnswer{h, s.settings.PersonalFeeds, s.titles(ctx, ids)}, ids), nil
	})
}

// userAnswer is the output of "users show".
type userAnswer struct {
	api.UserHistory
	PersonalFeeds bool              `json:"personal_feeds"` // the collection stores interactions
	Titles        map[string]string `json:"titles"`         // item titles by id
}

func userDocument(u userAnswer, ids []string) output.Document {
	return output.Document{Kind: "user", Value: u, Names: ids, View: func(bool) output.View {
		v := output.View{Headline: fmt.Sprintf("user %s in %s: %s", u.User, u.Collection, historySummary(u.UserHistory))}
		if !u.PersonalFeeds {
			v.Notes = append(v.Notes, "the collection has personal_feeds switched off, so it stores no interactions")
		}
		if u.Next != "" {
			v.Notes = append(v.Notes, "next page: --next "+u.Next)
		}
		t := kit.Table("time (utc)", "means", "days>", "item", "title")
		for _, x := range u.Interactions {
			at := words.Unknown
			if x.TS != nil {
				at = x.TS.UTC().Format(time.DateTime)
			}
			days := "-"
			if x.Count > 0 {
				days = strconv.Itoa(x.Count)
			}
			kit.AddRow(&t, at, x.Means, days, x.Item, u.Titles[x.Item])
		}
		for _, x := range u.Hidden {
			kit.AddRow(&t, x.TS.UTC().Format(time.DateTime), "hidden", "-", x.Item, u.Titles[x.Item])
		}
		if len(t.Rows) > 0 {
			v.Sections = []output.Section{t}
		}
		return v
	}}
}

func historySummary(h api.UserHistory) string {
	if h.Interests+h.Seen+h.Dislikes == 0 {
		return "no interactions"
	}
	return fmt.Sprintf("interest in %s, %d seen, %d disliked", words.Plural(h.Interests, "item"), h.Seen, h.Dislikes)
}

// deletedUser is the output of "users delete".
type deletedUser struct {
	User       string `json:"user"`
	Collection string `json:"collection"` // "*" with --all-collections, or for a collection with that name
	Index      uint64 `json:"index"`      // the deletion's log index
	erasure
}

// deleteUser deletes user from this collection, or from all of them if everywhere is set, and returns the
// deletion's log index.
//
// In DELETE /users/{id}, "*" is ambiguous if a collection actually has that name. In that case deleteUser
// uses /ingest, where names are always literal.
func (s itemScope) deleteUser(ctx context.Context, user string, everywhere bool) (uint64, error) {
	route, names := s.settings.Name, []string{s.settings.Name}
	if everywhere {
		all, _, err := s.client.LatestCollections(ctx)
		if err != nil {
			return 0, err
		}
		route, names = api.AllCollections, kit.NamesOf(all.Collections, func(c api.CollectionSize) string { return c.Name })
	}
	if !slices.Contains(names, api.AllCollections) {
		written, err := client.NewCollection[struct{}](s.client, route).DeleteUser(ctx, user)
		return written.Index, err
	}
	if err := api.CheckID("id", user); err != nil {
		return 0, err
	}
	job := load.Job{Refused: func(r load.Refusal) error { return api.NewProblem(r.Code, r.Detail) }}
	done, err := load.Run(ctx, s.client, job, func(yield func(load.Line, error) bool) {
		for _, name := range names {
			text, err := json.Marshal(map[string]string{"kind": api.KindDeleteUser, "collection": name, "user": user})
			if !yield(load.Line{Text: text}, err) {
				return
			}
		}
	})
	return done.Index, err
}

func newUsersDeleteCmd(f *kit.Factory) *cobra.Command {
	f.Prints("deleted-user", "A user who was deleted: users delete.", deletedUser{})
	var confirmed string
	var everywhere bool
	cmd := &cobra.Command{
		Use:   "delete USER",
		Short: "Delete a user's interactions and hidden items",
		Long: `Delete a user's interactions and hidden items. The items' signal totals are not affected. The
data is erased from the state files within a day, and from the log within
replication.erase_within. The command prints that deadline, and anything that is delaying the
erasure. Existing backups still contain the data.`,
		Example:     "  tidalctl users delete u7\n  tidalctl users delete u7 --all-collections --confirm=u7",
		Annotations: ctl.ImpactDestroy.Annotation(),
		Args:        cobra.ExactArgs(1),
	}
	cmd.Flags().BoolVar(&everywhere, "all-collections", false, "delete the user in every collection that the key may use")
	cmd.Flags().StringVar(&confirmed, "confirm", "", "confirm with the user's `id` instead of typing it")
	openNamed := scopeFlag(f, cmd)
	open := func(ctx context.Context) (itemScope, error) {
		s, err := openNamed(ctx)
		if everywhere && client.HasCode(err, api.CodeNotAllowed) { // The key may not use the default collection.
			return s.inFirstCollection(ctx)
		}
		return s, err
	}
	cmd.MarkFlagsMutuallyExclusive("collection", "all-collections")
	target := func(s itemScope) (collection, described string) {
		if everywhere {
			return api.AllCollections, "every collection that the key may use"
		}
		return s.settings.Name, s.settings.Name
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx, user := cmd.Context(), args[0]
		notDone := "the user " + user + " was not deleted"
		s, err := open(ctx)
		collection, where := target(s)
		if err == nil {
			err = f.ConfirmName(ctx, confirmed, user, ctl.Lines("The interactions and hidden items of "+user+" in "+where+" will be deleted permanently."))
		}
		if err != nil {
			return ctl.Failed(notDone, err)
		}
		ctx, cancel := f.Within(ctx, client.RetryTimeout)
		defer cancel()
		index, err := s.deleteUser(ctx, user, everywhere)
		if err != nil {
			return ctl.Failed(notDone, err)
		}
		e := askErasure(ctx, s.client, index)
		return f.Finish(output.Document{Kind: "deleted-user", Value: deletedUser{user, collection, index, e}, Names: args, View: func(bool) output.View {
			return output.View{Headline: "deleted the user " + user + " in " + where, Notes: e.notes()}
		}})
	}
	return f.WithPreview(cmd, func(ctx context.Context, args []string) ([]api.Check, error) {
		kit.WouldAsk(ctx, args[0])
		s, err := open(ctx)
		if err != nil {
			return nil, err
		}
		// This dry run has the same requirements as the real deletion: the write role and a leader.
		if _, err := s.DeleteItems(ctx, api.DeletionRequest{IDs: args, DryRun: true}); err != nil {
			return nil, err
		}
		_, where := target(s)
		h, err := s.User(ctx, args[0], 1, "")
		return []api.Check{
			kit.Passed("history", "in %s: %s", s.settings.Name, historySummary(h)),
			kit.Effect("the interactions and hidden items of %s in %s would be deleted permanently", args[0], where),
		}, err
	})
}
