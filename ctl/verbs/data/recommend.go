package data

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// NewRecommendCmd returns the "tidalctl recommend" command.
func NewRecommendCmd(f *kit.Factory) *cobra.Command {
	f.Prints("recommendation", "A ranked feed with explanations: recommend.", recommendation{})
	var user, filter, order, sort, next, distinct string
	var like []string
	var limit int
	var seen bool
	var steering steeringFlags
	cmd := &cobra.Command{
		Use:   "recommend",
		Short: "Show and explain a user's recommendations",
		Long: `Show a user's personalized feed, and explain why each item was recommended. Items that the
user has seen or hidden are left out. Personalization starts once the user has shown interest
in an item or disliked one. Until then (a cold start), the feed shows the most popular items,
and the command explains why.

With --order again, the feed shows the user's own items, ranked by how often and how recently
they chose them. With --like, the feed shows the items most similar to the given ones.
-o wide prints a table with a breakdown of each score.`,
		Example: `  tidalctl recommend --user u7
  tidalctl recommend --user 1 --collection movies --filter genres:Comedy --limit 5
  tidalctl recommend --user u7 --order again
  tidalctl recommend --like m0369,m0841
  tidalctl recommend --user u7 --boost 'genre:Drama^2' --boost 'rating:..5^0.5'
  tidalctl recommend --user ann --collection cafes --near 52.52,13.40 --within 10km
  tidalctl recommend --order trending -o json`,
		Annotations: ctl.ImpactRead.Annotation(),
		Args:        cobra.NoArgs,
	}
	flags := cmd.Flags()
	flags.StringVar(&user, "user", "", "the user to recommend items for")
	flags.StringArrayVar(&like, "like", nil, "rank by similarity to these item ids; repeatable, and split at commas unless the whole value is an item's id")
	kit.FilterFlag(flags, &filter, "conditions on attributes, such as genre:Drama|Crime,rating:7..")
	flags.IntVar(&limit, "limit", 10, "print at most this many items, up to 1000")
	flags.StringVar(&order, "order", "", "personal (the default), score for the most popular items, again for the user's own, trending, new or near")
	flags.StringVar(&sort, "sort", "", "order by attributes instead of scores, such as price:asc,year:desc; with --order near, break ties in distance")
	flags.StringVar(&distinct, "distinct", "", distinctHelp)
	flags.BoolVar(&seen, "seen", false, "include items that the user has already seen, and favour those that they choose repeatedly")
	flags.StringVar(&next, "next", "", "continue from this cursor, printed by -o json with the previous page")
	steering.register(cmd)
	kit.FlagWords(cmd, "order", api.OrderPersonal, api.OrderScore, api.OrderAgain, api.OrderTrending, api.OrderNew, api.OrderNear)
	ctl.ArgumentMeans(cmd, "user", "")
	return showIn(f, cmd, "the feed could not be read", func(ctx context.Context, s itemScope, _ []string) (_ output.Document, err error) {
		r := recommendation{Collection: s.settings.Name, User: user, Filter: filter, within: steering.within}
		r.Like, err = s.namedItems(ctx, like)
		if err != nil {
			return output.Document{}, err
		}
		likeName, likeValue := likeParam(r.Like)
		query := kit.Query(map[string]string{
			"collection": r.Collection, "limit": strconv.Itoa(limit), "explain": "true",
			"user": user, likeName: likeValue, "filter": filter, "order": order, "sort": sort, "next": next, "distinct": distinct,
		})
		if seen {
			query.Set("seen", api.SeenInclude)
		}
		steering.addTo(query)
		r.FeedAnswer, _, err = s.client.Ranking(ctx, query)
		if err != nil {
			return output.Document{}, err
		}
		if len(r.Results) == 0 {
			r.Notes = s.elsewhere(ctx)
		}
		for _, part := range r.Truncated {
			r.Notes = append(r.Notes, truncatedNote(part))
		}
		if r.Order == api.OrderAgain && !s.settings.PersonalFeeds {
			r.Notes = append(r.Notes, "the collection has personal_feeds switched off, so it stores no interactions")
		}
		if r.Order == api.OrderScore && order != api.OrderScore && len(r.Notes) == 0 {
			r.NotPersonal = s.whyNotPersonal(ctx, r)
		}
		mentioned := slices.Clone(r.Like)
		for _, item := range r.Results {
			if item.Explanation != nil {
				mentioned = append(mentioned, item.Explanation.Because...)
			}
		}
		r.Titles = s.titles(ctx, mentioned)
		return recommendationDocument(r), nil
	})
}

// namedItems returns the item ids in a repeated flag's values. Each value is split at commas, unless an item
// has exactly that id.
func (s itemScope) namedItems(ctx context.Context, values []string) (ids []string, _ error) {
	for _, value := range values {
		named := listed([]string{value})
		if !slices.Equal(named, []string{value}) && api.CheckID("like", value) == nil {
			if _, _, err := s.client.LocalItem(ctx, s.settings.Name, value); err == nil {
				named = []string{value}
			} else if !client.IsNotFound(err) {
				return nil, err
			}
		}
		ids = append(ids, named...)
	}
	return ids, nil
}

// likeParam encodes ids as a GET /feed parameter. It prefers "like", and uses "like_ids" only
// if an id contains a comma.
func likeParam(ids []string) (name, value string) {
	if !slices.ContainsFunc(ids, func(id string) bool { return strings.Contains(id, ",") }) {
		return "like", strings.Join(ids, ",")
	}
	text, _ := json.Marshal(ids) // strings can always be encoded
	return "like_ids", string(text)
}

// whyNotPersonal explains why the feed fell back to popular items.
func (s itemScope) whyNotPersonal(ctx context.Context, r recommendation) string {
	switch {
	case r.User == "":
		return "no --user was given"
	case !s.settings.PersonalFeeds:
		return "the collection has personal_feeds switched off"
	case len(r.UnavailableShards) > 0:
		return "the shards that responded have no interactions for this user"
	}
	h, err := s.After(r.AppliedIndex).User(ctx, r.User, 1, "")
	switch {
	case err != nil:
		return "the user must first show interest in an item or dislike one"
	case h.Interests+h.Seen+h.Dislikes == 0:
		return "the user is unknown, because this collection stores no signal with that id"
	case h.Interests+h.Dislikes == 0:
		return fmt.Sprintf("the user has only seen %s, and must first show interest in an item or dislike one", words.Plural(h.Seen, "item"))
	case r.Degraded:
		return "the member is still loading other users' interactions; try again in a few seconds"
	}
	return "this user's signals refer to items that the collection does not have; import the items, or check that the ids match"
}

// recommendation is the output of "recommend".
type recommendation struct {
	Collection string   `json:"collection"`
	User       string   `json:"user,omitempty"`
	Like       []string `json:"like,omitempty"`
	Filter     string   `json:"filter,omitempty"`
	api.FeedAnswer
	// NotPersonal explains why the feed fell back to popular items. It is empty if that order was requested.
	NotPersonal string `json:"not_personal,omitempty"`
	// Titles maps the item ids in "like" and "because" to their titles.
	Titles map[string]string `json:"titles"`
	Notes  []string          `json:"notes,omitempty"`

	within string // the radius that was asked for
}

// Incomplete implements kit.Partial.
func (r recommendation) Incomplete() []string {
	return searchAnswer{UnavailableShards: r.UnavailableShards, Degraded: r.Degraded}.Incomplete()
}

func recommendationDocument(r recommendation) output.Document {
	return output.Document{Kind: "recommendation", Value: r, Names: kit.NamesOf(r.Results, func(i api.FeedItem) string { return i.ID }), View: func(wide bool) output.View {
		headline, ranking := r.describe()
		v := output.View{Headline: headline, Notes: slices.Clone(r.Notes)}
		if r.NotPersonal != "" {
			v.Notes = append(v.Notes, "This feed is not personalized: "+r.NotPersonal+".")
		}
		v.Notes = append(v.Notes, appliedRulesNotes(r.Rules)...)
		v.Notes = append(v.Notes, ignoredNotes(r.Ignored)...)
		shared := func(i api.FeedItem) bool {
			return i.Explanation != nil && (i.Explanation.Neighbours > 0 || i.Explanation.Personal > 0)
		}
		switch {
		case len(r.Results) == 0 && len(r.Notes) == 0:
			v.Notes = append(v.Notes, r.whyEmpty())
		case len(r.Results) == 0:
		case r.Order == api.OrderPersonal && !slices.ContainsFunc(r.Results, shared):
			v.Notes = append(v.Notes, "No similar user has shown interest in any of these items, so they are ranked by popularity.")
			fallthrough
		default:
			v.Sections = []output.Section{{Title: ranking, Lines: r.lines()}}
			if wide {
				v.Sections = []output.Section{r.table()}
			}
		}
		return v
	}}
}

// describe returns the feed's headline and a description of how it is ranked.
func (r recommendation) describe() (headline, ranking string) {
	where := " in " + r.Collection
	if r.User != "" {
		where = " for user " + r.User + where
	}
	if r.Filter != "" {
		where += ", with the filter " + r.Filter
	}
	if r.within != "" {
		where += ", within " + r.within
	}
	isChosen := func(item api.FeedItem) bool { return item.Explanation != nil && item.Explanation.Count > 0 }
	switch {
	case r.Order == api.OrderPersonal && slices.ContainsFunc(r.Results, isChosen):
		return "Personalized feed" + where, "Ranked by how often this user chose an item, by the interests of similar users, and by popularity:"
	case r.Order == api.OrderPersonal && slices.ContainsFunc(r.Results, resemblesInterest):
		return "Personalized feed" + where, "Ranked by the interests of similar users, by similarity to this user's interests, and by popularity:"
	case r.Order == api.OrderAgain:
		return "Items to choose again" + where, "Ranked by how often and how recently this user chose them:"
	case r.Order == api.OrderNear:
		return "Nearby items" + where, "Closest first:"
	case r.Order == api.OrderPersonal:
		return "Personalized feed" + where, "Ranked by the interests of similar users, and by popularity:"
	case len(r.Like) > 0:
		return "Items like " + r.named(r.Like) + where, "Ranked by shared users, embeddings and words:"
	case r.Order == api.OrderTrending:
		return "Trending items" + where, "Ranked by how much their signals are rising:"
	case r.Order == api.OrderSorted:
		return "Items" + where, "Sorted by attributes:"
	case r.Order == api.OrderNew:
		return "New items" + where, "Newest first:"
	}
	return "Popular items" + where, "Ranked by all users' signals, with recent ones counting most:"
}

// resemblesInterest reports whether item was recommended for its similarity to one of the user's interests,
// rather than by collaborative filtering.
func resemblesInterest(item api.FeedItem) bool {
	e := item.Explanation
	return e != nil && e.Rank == nil && e.Neighbours == 0 && e.Count == 0 && len(e.Because) > 0
}

func (r recommendation) whyEmpty() string {
	var conditions []string
	if len(r.Like) > 0 {
		conditions = append(conditions, "is similar")
	}
	if r.Filter != "" {
		conditions = append(conditions, "matches the filter")
	}
	if r.within != "" {
		conditions = append(conditions, "is within "+r.within)
	}
	switch {
	case r.Order == api.OrderAgain:
		conditions = append(conditions, "is among this user's earlier choices (not counting hidden or disliked items)")
	case r.User != "":
		conditions = append(conditions, "is new to this user")
	}
	return "No item " + cmp.Or(strings.Join(conditions, " and "), "is left") + "."
}

// lines returns the numbered items, each with its reasons on a line of their own, because a table would cut them off.
func (r recommendation) lines() (lines []string) {
	digits := len(strconv.Itoa(len(r.Results)))
	for i, item := range r.Results {
		about := fmt.Sprintf("item %s  [score %s]", item.ID, words.Score(item.Score))
		if title := words.Title(item.Attrs); title != "" {
			about = fmt.Sprintf("%s  [item %s, score %s]", title, item.ID, words.Score(item.Score))
		}
		lines = append(lines, fmt.Sprintf("%*d. %s", digits, i+1, about))
		if why := r.about(item); why != "" {
			lines = append(lines, strings.Repeat(" ", digits+2)+why)
		}
	}
	return lines
}

func (r recommendation) table() output.Section {
	t := kit.Table("item", "score>", "personal>", "popularity>", "neighbours>", "title", "why")
	for _, item := range r.Results {
		parts := []string{"-", "-", "-"}
		if e := item.Explanation; e != nil && e.Trend == nil {
			parts = []string{words.Score(e.Personal), words.Score(e.Popularity), strconv.Itoa(e.Neighbours)}
		}
		if r.Order == api.OrderAgain { // Neither popularity nor neighbours are part of its score.
			parts[1] = "-"
			parts[2] = "-"
		}
		t.Rows = append(t.Rows, slices.Concat([]string{item.ID, words.Score(item.Score)}, parts, []string{words.Title(item.Attrs), r.about(item)}))
	}
	return t
}

// about explains why item was recommended, including any boost factor and its distance.
func (r recommendation) about(item api.FeedItem) string {
	var facts []string
	if e := item.Explanation; e != nil {
		facts = append([]string{r.why(e)}, factorTexts(e.Boost, 0)...)
	}
	if item.Distance != nil {
		facts = append(facts, distanceText(item.Distance)+" away")
	}
	return strings.Join(facts, "; ")
}

// why puts an explanation into words.
func (r recommendation) why(e *api.FeedExplanation) string {
	var reasons []string
	switch {
	case e == nil:
	case e.Pinned:
		reasons = append(reasons, pinnedText(e.PinExplanation))
	case e.Trend != nil:
		reasons = append(reasons, fmt.Sprintf("recent signals total %s, compared with an expected %s", words.Score(e.Trend.Recent), words.Score(e.Trend.Expected)))
	case e.Count > 0:
		reasons = append(reasons, "chosen by this user on "+words.Plural(e.Count, "day"))
	case e.Rank != nil:
		if e.Rank.Users > 0 {
			reasons = append(reasons, "liked by "+words.Plural(e.Neighbours, "user")+" who also liked "+cmp.Or(r.named(e.Because), "the given items"))
		}
		if e.Rank.Vector > 0 {
			reasons = append(reasons, "a similar embedding")
		}
		if e.Rank.Text > 0 {
			reasons = append(reasons, "similar words")
		}
	case e.Neighbours > 0 && len(e.Because) > 0:
		reasons = append(reasons, "liked by "+words.Plural(e.Neighbours, "similar user"), "because of "+r.named(e.Because))
	case e.Neighbours > 0:
		reasons = append(reasons, "liked by "+words.Plural(e.Neighbours, "similar user"))
	case len(e.Because) > 0:
		reasons = append(reasons, "resembles "+r.named(e.Because))
	case e.Popularity > 0:
		reasons = append(reasons, "popular among all users")
	default:
		reasons = append(reasons, "added to fill the feed; no recent signal favours it")
	}
	return strings.Join(reasons, "; ")
}

// named lists items by their titles, which are in quotes because many contain commas.
func (r recommendation) named(ids []string) string {
	names := kit.NamesOf(ids, func(id string) string {
		if title, ok := r.Titles[id]; ok {
			return `"` + title + `"`
		}
		return "item " + id
	})
	if last := len(names) - 1; last > 0 {
		return strings.Join(names[:last], ", ") + " and " + names[last]
	}
	return strings.Join(names, "")
}
