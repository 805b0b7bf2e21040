package data

import (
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
		Example: "  tidalctl users show u7\n  tidalctl users delete u7 --all-collections",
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
	findings
	erasure
}

// findings says where a user had interactions or hidden items just before their deletion.
type findings struct {
	Found   *bool    `json:"found"` // null if nothing was found, but a collection could not be read
	FoundIn []string `json:"found_in"`
}

// findUser looks for a user's data in collections. A failed read must not prevent the deletion, so it is no error.
func findUser(ctx context.Context, c *client.Client, user string, collections []string) findings {
	f := findings{FoundIn: []string{}}
	readAll := true
	for _, name := range collections {
		h, err := client.NewCollection[struct{}](c, name).Linearizable().User(ctx, user, 1, "")
		if err != nil {
			readAll = false
		} else if len(h.Interactions)+len(h.Hidden) > 0 {
			f.FoundIn = append(f.FoundIn, name)
		}
	}

	found := len(f.FoundIn) > 0
	if found || readAll {
		f.Found = &found
	}
	return f
}

func (f findings) note() string {
	switch {
	case f.Found == nil:
		return "could not check whether the user had any data"
	case *f.Found:
		return "found data in " + strings.Join(f.FoundIn, ", ")
	}
	return "found no interactions or hidden items under this id, which is normal if they were deleted before, have expired or were never stored"
}

// deletionScope is the set of collections from which "users delete" deletes a user.
type deletionScope struct {
	client      *client.Client
	collections []string
	everywhere  bool
}

// openDeletionScope returns every collection that the API key can see, or an error if there are several and everywhere
// is not set.
func openDeletionScope(ctx context.Context, f *kit.Factory, user string, everywhere bool) (s deletionScope, err error) {
	s.everywhere = everywhere
	s.client, err = f.Connect()
	if err != nil {
		return s, err
	}
	all, _, err := s.client.CurrentCollections(ctx)
	if err != nil {
		return s, err
	}

	s.collections = kit.NamesOf(all.Collections, func(c api.CollectionSize) string { return c.Name })
	if len(s.collections) == 0 {
		return s, errors.New("none of the collections that this key may use exists")
	}
	if len(s.collections) > 1 && !everywhere {
		return s, kit.BadArgument("there are several collections; name one with --collection, or pass --all-collections",
			"tidalctl users delete "+words.Quote(user)+" --all-collections")
	}
	return s, nil
}

// target returns the collection as DELETE /users/{id} takes it, and a description for people.
func (s deletionScope) target() (collection, described string) {
	if s.everywhere {
		return api.AllCollections, "every collection that the key may use"
	}
	return s.collections[0], s.collections[0]
}

// deleteUser deletes user from the collections in s, and returns the deletion's log index.
//
// In DELETE /users/{id}, "*" is ambiguous if a collection actually has that name. In that case deleteUser
// uses /ingest, where names are always literal.
func (s deletionScope) deleteUser(ctx context.Context, user string) (uint64, error) {
	if !slices.Contains(s.collections, api.AllCollections) {
		route, _ := s.target()
		written, err := client.NewCollection[struct{}](s.client, route).DeleteUser(ctx, user)
		return written.Index, err
	}
	if err := api.CheckID("id", user); err != nil {
		return 0, err
	}
	job := load.Job{Refused: func(r load.Refusal) error { return api.NewProblem(r.Code, r.Detail) }}
	done, err := load.Run(ctx, s.client, job, func(yield func(load.Line, error) bool) {
		for _, name := range s.collections {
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
erasure. Existing backups still contain the data.

If the key can see several collections, you must pass --collection or --all-collections. The
command reports where it found data, and also succeeds if it found none.`,
		Example:     "  tidalctl users delete u7 --collection movies\n  tidalctl users delete u7 --all-collections --confirm=u7",
		Annotations: ctl.ImpactDestroy.Annotation(),
		Args:        cobra.ExactArgs(1),
	}
	cmd.Flags().BoolVar(&everywhere, "all-collections", false, "delete the user in every collection that the key may use")
	cmd.Flags().StringVar(&confirmed, "confirm", "", "confirm with the user's `id` instead of typing it")
	openNamed := scopeFlag(f, cmd)
	cmd.Flag("collection").Usage = "the collection; optional if the key can see only one"
	cmd.MarkFlagsMutuallyExclusive("collection", "all-collections")
	open := func(ctx context.Context, user string) (deletionScope, error) {
		if cmd.Flag("collection").Value.String() == "" {
			return openDeletionScope(ctx, f, user, everywhere)
		}
		named, err := openNamed(ctx)
		return deletionScope{client: named.client, collections: []string{named.settings.Name}}, err
	}
	find := func(ctx context.Context, s deletionScope, user string) findings {
		ctx, cancel := f.Within(ctx, client.ReadTimeout)
		defer cancel()
		return findUser(ctx, s.client, user, s.collections)
	}

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx, user := cmd.Context(), args[0]
		notDone := "the user " + user + " was not deleted"
		s, err := open(ctx, user)
		if err != nil {
			return ctl.Failed(notDone, err)
		}

		collection, where := s.target()
		err = f.ConfirmName(ctx, confirmed, user, ctl.Lines("The interactions and hidden items of "+user+" in "+where+" will be deleted permanently."))
		if err != nil {
			return ctl.Failed(notDone, err)
		}
		found := find(ctx, s, user)

		ctx, cancel := f.Within(ctx, client.RetryTimeout)
		defer cancel()
		index, err := s.deleteUser(ctx, user)
		if err != nil {
			return ctl.Failed(notDone, err)
		}

		e := askErasure(ctx, s.client, index)
		return f.Finish(output.Document{Kind: "deleted-user", Value: deletedUser{user, collection, index, found, e}, Names: args, View: func(bool) output.View {
			return output.View{Headline: "deleted the user " + user + " in " + where, Notes: append([]string{found.note()}, e.notes()...)}
		}})
	}
	return f.WithPreview(cmd, func(ctx context.Context, args []string) ([]api.Check, error) {
		kit.WouldAsk(ctx, args[0])
		s, err := open(ctx, args[0])
		if err != nil {
			return nil, err
		}

		// This dry run has the same requirements as the real deletion: the write role and a leader.
		first := client.NewCollection[struct{}](s.client, s.collections[0])
		if _, err := first.DeleteItems(ctx, api.DeletionRequest{IDs: args, DryRun: true}); err != nil {
			return nil, err
		}

		_, where := s.target()
		return []api.Check{
			kit.Passed("history", "%s", find(ctx, s, args[0]).note()),
			kit.Effect("the interactions and hidden items of %s in %s would be deleted permanently", args[0], where),
		}, nil
	})
}
