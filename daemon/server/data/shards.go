package data

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/beat"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/copies"
	"github.com/tidaldb/tidal/daemon/cluster/reconfig"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/shard"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/stream/change"
	"github.com/tidaldb/tidal/daemon/transport/peer"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

const (
	// PathShards is where a member reads the shards of another one.
	PathShards = "/internal/shards"

	// MaxShardQueryBytes bounds a ShardQuery as JSON. It has the request of a client, each byte of which may be escaped, and
	// the statistics of all shards.
	MaxShardQueryBytes = 8 << 20

	// shardsReady is how long the first sharded collection waits for copies of all shards.
	shardsReady = 3 * time.Second
	// partBytes bounds the items in the response of a member. They grow by a third in JSON.
	partBytes = 4 << 20
	// hitBytes is about what an item takes in that response beside its id, its attributes and its explanation.
	hitBytes = 256
)

// Copies are the copies of shards that this member holds, and what it knows of others. *copies.Manager implements it.
type Copies interface {
	Holders(p shard.Placement, number int) []copies.Holder
	Read(ctx context.Context, number int, least, hope uint64, from func(*state.View) error) error
	Refused() map[int]shard.Pace // shards that take no writes, on the leader; usually nil
}

// ShardOptions is what sharded collections need.
type ShardOptions struct {
	Count int // of the shards that Make makes
	// Deadline limits a read. After a quarter of it, other copies are asked, too; after three quarters, a shard is missing.
	Deadline time.Duration
	// Distance returns that of a member. The default Deadline grows if all holders of a shard are far away. nil: all are near.
	Distance func(ident.MemberID) peer.Distance
	Copies   Copies
	// Place makes the shards of the cluster, on the leader, unless there are some.
	Place  func(context.Context, reconfig.ShardOptions) error
	Remote proxy.Doer // runs reads on the members that hold a shard
	// Progress returns the condition of a member, by which the holders of a shard are ranked. nil: all are well.
	Progress func(ident.MemberID) api.MemberProgress
}

// Shards reads sharded collections: each shard from one of the members that hold it.
type Shards struct {
	ShardOptions
	data  *Data
	acked struct {
		sync.Mutex
		index   uint64 // the highest one of a write that this member has acknowledged
		history ident.History
	}
}

// ShardUnavailableError reports that no replica of some shards could serve a read.
type ShardUnavailableError struct {
	Shards []api.UnavailableShard
	// reasons explains the shards that did respond, by number. The others did not respond in time.
	reasons map[int]string
}

func (e *ShardUnavailableError) Error() string {
	var reasons []string
	shardsBy := map[string][]string{}
	for _, s := range e.Shards {
		where := "no member has a replica"
		if len(s.Members) > 0 {
			where = "on " + strings.Join(s.Members, " and ")
		}

		reason := cmp.Or(e.reasons[s.Shard], "no response from")
		if shardsBy[reason] == nil {
			reasons = append(reasons, reason)
		}
		shardsBy[reason] = append(shardsBy[reason], fmt.Sprintf("shard %d (%s)", s.Shard, where))
	}

	for i, reason := range reasons {
		reasons[i] = reason + " " + strings.Join(shardsBy[reason], ", ")
	}
	return strings.Join(reasons, "; ")
}

// Problem implements api.ClientError.
func (e *ShardUnavailableError) Problem() *api.Problem {
	return api.NewProblem(api.CodeShardUnavailable, e.Error())
}

// ShardQuery is what one member reads of the shards that another one holds: one of the fields from Item on. Members exchange
// it and ShardPart as JSON: the names of their fields, and of those within, must stay compatible with the previous release.
// The fixtures in testdata hold them.
type ShardQuery struct {
	Collection string     `json:"collection"`
	Least      uint64     `json:"least"` // index that the copies must reflect
	Hope       uint64     `json:"hope"`  // index that they should reflect, if they do soon
	Now        int64      `json:"now"`   // Unix ms, for the scores of an item
	Tops       []ShardTop `json:"tops"`
	// Scope applies to Feed, Words, Terms, Traits, Search, Overlap, Places and Resemble.
	Scope query.Scope `json:"scope,omitzero"`

	// CollectionID and Version identify the coordinator's collection and settings; see checkSettings. They are 0 in the
	// queries for a snapshot's Range, whose keys contain the id.
	CollectionID entity.CollectionID `json:"collection_id,omitempty"`
	Version      uint64              `json:"version,omitempty"`
	// Shows lists the attributes that the token may see, if Scope.SomeAttributes is set.
	Shows []string `json:"shows,omitempty"`

	Item   string               `json:"item,omitempty"`
	Feed   *query.FeedRequest   `json:"feed,omitempty"`
	Words  *string              `json:"words,omitempty"`  // a text, for whose words the shard returns its statistics
	Terms  []string             `json:"terms,omitempty"`  // of the index: likewise
	Traits []string             `json:"traits,omitempty"` // items that others are to be like
	Search *query.SearchRequest `json:"search,omitempty"`

	// Whole belongs to Words, and is as in a query.SearchRequest.
	Whole string `json:"whole,omitempty"`

	Overlap *query.FeedRequest `json:"overlap,omitempty"` // a feed, for which the shard compares its users

	Latest bool `json:"latest,omitempty"` // asks for the time of the latest signal
	Size   bool `json:"size,omitempty"`   // asks for the disk space of the collection

	Range *change.Range `json:"range,omitempty"` // of keys, for the snapshot of a change feed
	// Select lets a shard skip pairs of Range, which has items. The caller must select too; see Selection.read.
	Select *Selection `json:"select,omitempty"`

	History *query.HistoryRequest `json:"history,omitempty"`

	Places   filter.Place           `json:"places,omitempty"`   // spellings, of which the shard returns those that its items use
	Resemble *query.ResembleRequest `json:"resemble,omitempty"` // a step towards the items that resemble the interests of a user

	// Needs belongs to Feed and Search, and asks for a survey besides.
	Needs []query.Need `json:"needs,omitempty"`
}

// queued reports whether q needs a turn. Single items, and the reads for writes and change feeds, do not wait for searches.
func (q *ShardQuery) queued() bool {
	return q.Item == "" && !q.Size && (q.Range == nil || q.Select != nil && len(q.Select.IDs) == 0)
}

// ShardTop asks for the first items of a shard, at most Limit after the first Skip.
type ShardTop struct {
	Shard int `json:"shard"`
	Skip  int `json:"skip,omitempty"`
	Limit int `json:"limit"`
	// Consumed belongs to Feed. Its items are left out before Skip applies.
	Consumed query.Consumed `json:"consumed,omitzero"`
}

// ShardPart is what one shard returned.
type ShardPart struct {
	Shard   int          `json:"shard"`
	Failed  string       `json:"failed,omitempty"`  // why it was not read; empty: it was
	Refused *api.Problem `json:"refused,omitempty"` // what is wrong with the request
	Applied uint64       `json:"applied"`           // index that it reflects

	// OtherSettings reports that the holder's settings differ from the coordinator's. If the part has failed, that is why.
	OtherSettings bool `json:"other_settings,omitempty"`

	// Cut says that there are other items, although these are less than asked for: the response would have been too large.
	Cut bool `json:"cut,omitempty"`

	Item       *api.ItemAnswer     `json:"item,omitempty"` // absent: there is no such item
	Feed       *query.Ranking      `json:"feed,omitempty"`
	Statistics *query.Statistics   `json:"statistics,omitempty"`
	Traits     *query.Traits       `json:"traits,omitempty"`
	Found      *query.SearchResult `json:"found,omitempty"`
	Overlap    *query.Overlap      `json:"overlap,omitempty"`
	Page       *change.Page        `json:"page,omitempty"`
	History    *query.History      `json:"history,omitempty"`
	Latest     *int64              `json:"latest,omitempty"` // Unix ms
	Bytes      *uint64             `json:"bytes,omitempty"`
	Spellings  *query.Spellings    `json:"spellings,omitempty"`
	Resemble   *query.ResemblePart `json:"resemble,omitempty"`
	Survey     *query.Survey       `json:"survey,omitempty"` // absent: the shard may meet any need

	confirmations

	holder ident.MemberID // that returned the part; the receiver sets it
}

// Make makes the shards of the cluster, unless there are some. It runs on the leader, and returns once each shard has
// a copy, so that the first reads find them: the members create their stores at the same time, which can take seconds.
func (s *Shards) Make(ctx context.Context) error {
	if err := s.Place(ctx, reconfig.ShardOptions{Count: s.Count}); err != nil {
		return err
	}
	p, err := s.Placement()
	if err != nil {
		return err
	}
	limit := time.Now().Add(shardsReady) // After it, a feed names the shards that are missing.
	for n := 1; n <= len(p.Shards) && time.Now().Before(limit); {
		if len(s.Copies.Holders(p, n)) > 0 {
			n++
		} else if !beat.Sleep(ctx, stagePoll) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// Acknowledged takes note of the index of a write that this member has acknowledged, so that its later reads of shards
// reflect it. A write with ack=leader may be lost, so it does not count.
func (s *Shards) Acknowledged(ack string, index uint64) {
	if ack == api.AckLeader {
		return
	}
	history := s.data.opts.Member.Roster().History
	s.acked.Lock()
	defer s.acked.Unlock()
	if s.acked.history != history { // the cluster was recovered, and may have lost what was acknowledged before
		s.acked.history, s.acked.index = history, 0
	}
	s.acked.index = max(s.acked.index, index)
}

// query returns what every query of a read has in common: the copies must reflect what the request asks for and, if possible,
// what this member has applied or acknowledged.
func (s *Shards) query(c entity.Collection, read Read, ref Reflected) ShardQuery {
	q := ShardQuery{Collection: c.Name, Least: max(read.MinIndex, ref.fresh), Hope: ref.AppliedIndex, Now: s.data.opts.LogTime().UnixMilli()}
	q.CollectionID = c.ID
	q.Version = c.Version

	if read.Linearizable {
		q.Least = ref.AppliedIndex
	}
	s.acked.Lock()
	defer s.acked.Unlock()
	if s.acked.history == s.data.opts.Member.Roster().History {
		q.Hope = max(q.Hope, s.acked.index)
	}
	return q
}

// admit refuses a write to a shard that takes none, see shard.Pace, or whose holders have no room for it. Deletions need no room on
// the holders, because they are what makes room. Errors: *api.Problem, *space.FullError.
func (s *Shards) admit(r Replica, write []byte) error {
	if s.Copies == nil {
		return nil
	}
	refused, status := s.Copies.Refused(), r.Status()
	short := status.Rooms != nil && !command.OnlyDeletes(write)
	if refused == nil && !short {
		return nil
	}
	name := s.data.opts.Member.Roster().NameOf
	view := r.View()
	defer view.Close()
	p, err := apply.Placement(view)
	if err != nil || p.Version == 0 {
		return err
	}

	var c entity.Collection // of the previous record
	for records := command.MakeRecords(write); records.Next(); {
		collection, item := records.Subject()
		if item != "" && collection != c.Name {
			c, _ = query.Collection(view, collection) // The state machine refuses a collection that does not exist.
		}
		if item == "" || !c.Sharded {
			continue
		}

		n := p.Of(shard.SlotOf(c.PlacementName(), item))
		full := status.ShardRefusal(p.Members(n), name)
		if refused[n] == shard.InTime && (!short || full == nil) {
			continue
		}
		if short && full != nil {
			return full
		}
		if refused[n] == shard.Lost {
			return s.tooFewCopies(p, n)
		}
		behind := api.NewProblem(api.CodeShardBehind, fmt.Sprintf("all replicas of shard %d are far behind the log; write more slowly", n))
		behind.RetryAfterMS = time.Second.Milliseconds()
		return behind
	}
	return nil
}

// tooFewCopies refuses a write to a shard that cannot store it on enough disks, and names the members whose copies are missing.
func (s *Shards) tooFewCopies(p shard.Placement, number int) *api.Problem {
	roster, holders := s.data.opts.Member.Roster(), s.Copies.Holders(p, number)
	var missing []string
	for _, id := range p.Members(number) {
		m, ok := roster.Member(id)
		if ok && !slices.ContainsFunc(holders, func(h copies.Holder) bool { return h.Member == id && !h.Late }) {
			missing = append(missing, m.Name)
		}
	}
	detail, try := "it has too few replicas", "tidalctl shards"
	switch {
	case !slices.ContainsFunc(p.Members(number), func(id ident.MemberID) bool { return !roster.Removed(id) }):
		detail, try = "all members that had a replica were removed", fmt.Sprintf("tidalctl shards reset %d --dry-run", number)
	case len(missing) > 0:
		detail = fmt.Sprintf("the log has grown by replication.pin_cap without a response from its replica on %s", strings.Join(missing, " and "))
	}
	problem := api.NewProblem(api.CodeShardUnavailable, fmt.Sprintf("shard %d is not accepting writes: %s", number, detail))
	problem.Try = try
	return problem
}

// Placement returns the placement that reads of this member use. The error is that of Options.Replica or of the store.
func (s *Shards) Placement() (shard.Placement, error) {
	r, err := s.data.opts.Replica()
	if err != nil {
		return shard.Placement{}, err
	}
	view := r.View()
	defer view.Close()
	return apply.Placement(view)
}

// Read reads the copies of this member. A shard that cannot be read says why.
func (s *Shards) Read(ctx context.Context, q ShardQuery) []ShardPart {
	parts := make([]ShardPart, len(q.Tops))
	awaited := q.Hope
	for i, top := range q.Tops {
		hope := awaited
		read := func(admit func(*state.View) error) error {
			defer func() { hope = q.Least }() // a second read has waited for it already
			return s.Copies.Read(ctx, top.Shard, q.Least, hope, func(view *state.View) (err error) {
				if err = admit(view); err == nil {
					parts[i], err = s.read(view, q, top)
				}
				return err
			})
		}
		var err error
		if q.queued() {
			err = s.data.inTurn(ctx, false, read) // Most of what it loads may be cut. The receiver charges the rest.
		} else {
			err = read(func(view *state.View) error { view.Until(ctx); return nil })
		}
		if err != nil {
			parts[i] = ShardPart{Failed: err.Error(), Applied: parts[i].Applied} // A member that is behind may refuse by an old schema.
			parts[i].OtherSettings = errors.Is(err, errOtherCollection) || errors.Is(err, errHiddenWords)
			if e, ok := errors.AsType[api.ClientError](err); ok && e.Problem().Status == http.StatusBadRequest {
				parts[i].Refused = e.Problem()
			}
		}
		parts[i].Shard = top.Shard
		if err == nil && parts[i].Applied < q.Hope {
			awaited = q.Least // the copies advance together, and a wait for each of them would exceed the deadline
		}
	}
	return parts
}

func (s *Shards) read(view *state.View, q ShardQuery, top ShardTop) (out ShardPart, err error) {
	r, err := s.data.opts.Replica()
	if err != nil {
		return out, err
	}
	replicated := r.View() // after view: it has the schema of everything there
	defer replicated.Close()
	c, err := query.Collection(replicated, q.Collection)
	if err != nil {
		return out, err
	}
	indexed, err := indexedWith(view, &c)
	if err != nil {
		return out, err
	}
	differs, err := checkSettings(&q, &c, indexed)
	if err != nil {
		return out, err
	}

	out, err = readShard(view, c, q, top, partBytes/len(q.Tops))
	out.OtherSettings = differs
	out.confirmations = confirmationsFor(&q)
	return out, err
}

// fit returns the items after the first skip, as far as they have at most room bytes together; at least one.
func fit[T any](items []T, skip, room int, size func(T) int) (_ []T, cut bool) {
	items = items[min(skip, len(items)):]
	for i := range items {
		if room -= size(items[i]); room < 0 && i > 0 {
			return slices.Clone(items[:i]), true // The copy lets the others be collected.
		}
	}
	return items, false
}

// rankedBytes returns about what an item takes in the response of a member.
func rankedBytes(r query.Ranked) int {
	n := hitBytes + len(r.ID) + len(r.Attrs)
	if r.Explanation != nil {
		n += hitBytes
	}
	return n
}

// foundBytes is rankedBytes for the hit of a search.
func foundBytes(h query.Hit) int {
	n := rankedBytes(h.Ranked)
	for name, places := range h.Highlights {
		n += len(name) + hitBytes*len(places)
	}
	for name, snippet := range h.Snippets {
		n += len(name) + len(snippet.Text) + hitBytes*(1+len(snippet.Highlights))
	}
	if h.Explanation != nil {
		n += hitBytes * len(h.Explanation.Words)
	}
	if h.Trend != nil {
		n += hitBytes
	}
	return n
}

// bytes returns about the memory of the items in p.
func (p *ShardPart) bytes() (n int) {
	switch {
	case p.Found != nil:
		for _, h := range p.Found.Hits {
			n += hitBytes + len(h.Attrs)
			for _, places := range h.Highlights {
				n += query.PlaceBytes * len(places)
			}
			for _, snippet := range h.Snippets {
				n += len(snippet.Text) + query.PlaceBytes*len(snippet.Highlights)
			}
		}
		if p.Found.Groups != nil {
			n += len(p.Found.Groups.Values)
		}
		for _, f := range p.Found.Facets {
			n += hitBytes / 4 * len(f.Values)
			for _, v := range f.Values {
				if v.Groups != nil {
					n += len(v.Groups.Hashes)
				}
			}
		}
	case p.Feed != nil:
		for _, r := range p.Feed.Items {
			n += hitBytes + len(r.Attrs)
		}
	}
	return n
}

// pointerTo turns the results of a query into a field of a ShardPart and an error.
func pointerTo[T any](result T, err error) (*T, error) { return &result, err }

// readShard reads what q asks for in a view of one shard. The items have at most room bytes.
func readShard(view *state.View, c entity.Collection, q ShardQuery, top ShardTop, room int) (out ShardPart, err error) {
	out.Applied = view.Position().Applied.Index
	q.Scope.Shows = q.Shows

	switch {
	case q.Feed != nil:
		r := *q.Feed
		r.Limit, r.Skip, r.Scope = top.Skip+top.Limit, top.Skip, q.Scope
		r.Consumed = top.Consumed
		out.Feed, err = pointerTo(query.FeedOf(view, c, r))
		out.Feed.Items, out.Cut = fit(out.Feed.Items, top.Skip, room, rankedBytes)
	case q.History != nil:
		out.History, err = pointerTo(query.HistoryOf(view, c, *q.History))
	case q.Range != nil && q.Select != nil:
		out.Page, err = pointerTo(q.Select.read(view, c, *q.Range, top.Limit, room/4))
	case q.Range != nil:
		out.Page, err = pointerTo(change.ReadPage(view, *q.Range, top.Limit, room/4)) // JSON is larger
	case q.Overlap != nil:
		r := *q.Overlap
		r.Scope = q.Scope
		out.Overlap, err = pointerTo(query.OverlapOf(view, c, r))
	case q.Places != nil:
		out.Spellings, err = pointerTo(query.SpellingsOf(view, c, q.Scope, q.Places))
	case q.Resemble != nil:
		out.Resemble, err = pointerTo(query.ResemblePartOf(view, c, q.Scope, *q.Resemble))
	case q.Size:
		out.Bytes, err = bytesOf(view, c.ID)
	case q.Latest:
		out.Latest, err = pointerTo(query.LatestOf(view, c))
	case q.Words != nil:
		out.Statistics, err = pointerTo(query.StatisticsOf(view, c, q.Scope, query.Input{Text: *q.Words, Whole: q.Whole}))
	case q.Terms != nil:
		out.Statistics, err = pointerTo(query.CountsOf(view, c, q.Scope, q.Terms))
	case q.Traits != nil:
		out.Traits, err = pointerTo(query.TraitsOf(view, c, q.Scope, q.Traits))
	case q.Search != nil:
		r := *q.Search
		r.Limit, r.Skip, r.Scope = top.Skip+top.Limit, top.Skip, q.Scope
		out.Found, err = pointerTo(query.SearchOf(view, c, r))
		out.Found.Hits, out.Cut = fit(out.Found.Hits, top.Skip, room, foundBytes)
	default:
		item, ok, err := query.ItemOf(view, c, q.Item, q.Now, query.Pending{})
		if ok {
			out.Item = new(itemAnswer(item))
		}
		return out, err
	}

	if err == nil && len(q.Needs) > 0 {
		out.Survey, err = query.SurveyOf(view, &c, q.Scope, q.Needs, out.sample())
	}
	return out, err
}

// unavailable describes shards that did not respond.
func (s *Shards) unavailable(p shard.Placement, numbers []int) []api.UnavailableShard {
	roster := s.data.opts.Member.Roster()
	all := []api.UnavailableShard{}
	for _, n := range numbers {
		missing := api.UnavailableShard{Shard: n, Members: []string{}}
		for _, id := range p.Members(n) {
			if m, ok := roster.Member(id); ok {
				missing.Members = append(missing.Members, m.Name)
			}
		}
		all = append(all, missing)
	}
	return all
}
