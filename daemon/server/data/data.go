// Package data carries out the reads and writes of clients on one member. It knows no HTTP.
//
// Guarantees: a write ends by its own deadline, and its error says whether anything happened; a read says which applied
// index it reflects, and waits for the state that it asks for. A read of items looks up their collection, runs on each of its parts
// and merges the results (readParts). A replicated collection is one local part; shards are read from the members that hold them
// (Shards).
package data

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/member"
	"github.com/tidaldb/tidal/daemon/cluster/outbox"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/datadir/space"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/model/membership"
	"github.com/tidaldb/tidal/daemon/model/rules"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/query/columns"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/daemon/replication/replica"
	"github.com/tidaldb/tidal/daemon/replication/snapshot"
	"github.com/tidaldb/tidal/daemon/server/status"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/state/budget"
	"github.com/tidaldb/tidal/daemon/stream/change"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// Replica is one open replica. *replica.Replica implements it.
type Replica interface {
	Begin(write []byte, ack consensus.Ack) (wait func(context.Context) (replica.Result, error), err error)
	BeginIn(term uint64, write []byte) (wait func(context.Context) (replica.Result, error), err error)
	ReadIndex(ctx context.Context) (uint64, error)
	WaitApplied(ctx context.Context, index uint64) error
	View() *state.View
	Status() replica.Status // never blocks
}

// Member is this member. *member.Member implements it.
type Member interface {
	Status() member.Status     // never blocks
	Roster() membership.Roster // zero until the cluster is initialized
	// Outbox returns the outbox, for writes that do not wait for a leader.
	Outbox() (*outbox.Box, error)
	// Stage makes a snapshot that reflects index least at least, for a backup, and Staged returns one that was made.
	// Errors as of snapshot.Stager.
	Stage(least uint64) (*snapshot.Lease, error)
	Staged(id snapshot.ID) (*snapshot.Lease, error)
}

// Options configures New. A duration of 0 means its default.
type Options struct {
	// Reads is a result of NewPool; nil: the Data has its own.
	Reads *budget.Pool

	Member  Member                  // required
	Replica func() (Replica, error) // required; the error says why none is open
	// Shards is what sharded collections need. Zero: there are none.
	Shards ShardOptions
	// Backups has the parts of a backup besides the replicated state. nil: there are no shards.
	Backups Backups
	// Disk returns the disk of the member as last measured. nil: it has room.
	Disk func() space.Disk
	// KeepLog asks the member to keep its log from an index on, for a backup that follows it. nil: it is not asked.
	KeepLog func(index uint64)
	// CheckFormed returns an error while a restored cluster accepts no writes with ack=local yet. It may be nil.
	CheckFormed func() error
	// AwaitCapabilities holds back a write, at most for limit, while the log is about to activate capabilities. nil: no write waits.
	AwaitCapabilities func(ctx context.Context, limit time.Duration) error

	// QuorumTimeout is how long a write may wait for its majority and a read for its index. 3 s.
	QuorumTimeout time.Duration
	// MaxDrift is how far ahead of this member's clock, and of the log's time, the time of a signal may be.
	// 500 ms.
	MaxDrift time.Duration

	Now     func() time.Time // wall time, where it becomes data; nil: time.Now
	LogTime func() time.Time // the time of the log, by which signals age; nil: Now
	// TimeReached is a time that has surely come, up to which a backup may claim to have all writes; nil: LogTime.
	TimeReached func() time.Time

	Metrics prometheus.Registerer // nil: kept, not exported
}

// Data reads and writes on one member. It is safe for concurrent use.
type Data struct {
	Shards *Shards

	opts      Options
	name      string // of this member; constant
	pool      *budget.Pool
	metrics   *metrics
	watches   watches
	turns     turns
	freshness freshness

	listedLog atomic.Pointer[api.Snapshot] // the last result of logAfter; read-only
}

// New makes what reads and writes on a member.
func New(opts Options) *Data {
	if opts.QuorumTimeout == 0 {
		opts.QuorumTimeout = 3 * time.Second
	}
	if opts.MaxDrift == 0 {
		opts.MaxDrift = 500 * time.Millisecond
	}
	if opts.Now == nil {
		opts.Now = time.Now
	}
	if opts.LogTime == nil {
		opts.LogTime = opts.Now
	}
	if opts.TimeReached == nil {
		opts.TimeReached = opts.LogTime
	}
	d := &Data{opts: opts, name: opts.Member.Status().Name, pool: cmp.Or(opts.Reads, NewPool()), turns: newTurns()}
	d.freshness.wanted = make(chan struct{}, 1)
	d.metrics = newMetrics(opts.Metrics, d.pool)
	d.Shards = &Shards{ShardOptions: opts.Shards, data: d}
	return d
}

// Write puts w into the log and returns when it is acknowledged. What the state refuses is in the result;
// every error is about all of w. Errors: *FutureError, those of (*replica.Replica).Begin with
// ErrQuorumTimeout as the cause of a wait that took too long, and of Options.Replica.
func (d *Data) Write(ctx context.Context, w proxy.Write) (proxy.Written, error) {
	wait, err := d.Begin(ctx, w)
	if err != nil {
		return proxy.Written{}, err
	}
	return wait()
}

// Begin is the first half of a Write: writes that were begun one after the other are put into the log
// in this order. wait is the other half, to be called once; an error of Begin says that nothing
// happened.
func (d *Data) Begin(ctx context.Context, w proxy.Write) (wait func() (proxy.Written, error), err error) {
	facts := command.Inspect(w.Data)
	if facts.Latest != 0 {
		if err := d.checkTime(facts.Latest, facts.Record); err != nil {
			return nil, err
		}
	}
	if await := d.opts.AwaitCapabilities; await != nil {
		if err := await(ctx, d.opts.QuorumTimeout); err != nil {
			return nil, err
		}
	}
	r, err := d.opts.Replica()
	if err != nil {
		return nil, err
	}
	if err := d.admit(r, w.Data, facts.Needs); err != nil {
		return nil, err
	}
	ack := consensus.AckQuorum
	if w.Ack == api.AckLeader && !facts.Keyed {
		ack = consensus.AckLeader
	}
	ctx, cancel := context.WithTimeoutCause(ctx, d.opts.QuorumTimeout, ErrQuorumTimeout)
	settled, err := d.watches.begin(r, w.Data, ack)
	if err != nil {
		cancel()
		return nil, err
	}
	return func() (proxy.Written, error) {
		defer cancel()
		res, err := settled(ctx)
		if err != nil {
			return proxy.Written{}, err
		}
		return d.written(res), nil
	}, nil
}

// admit refuses a write if the log does not use the features that it needs, or if a shard cannot take it.
func (d *Data) admit(r Replica, write []byte, needs ident.Capabilities) error {
	if needs != 0 {
		view := r.View()
		if err := errors.Join(d.checkFeatures(view, needs), view.Close()); err != nil {
			return err
		}
	}
	return d.Shards.admit(r, write)
}

func (d *Data) written(res replica.Result) proxy.Written {
	out := proxy.Written{
		ID: res.ID, Ack: api.AckQuorum, Created: res.Outcome.Created, Version: res.Outcome.Version,
		Refused: res.Outcome.Refused, Denied: res.Outcome.Denied, Replicated: len(res.Replicated),
	}
	if res.Ack == consensus.AckLeader {
		out.Ack = api.AckLeader
	}
	if first := res.Outcome.First; first.Index != 0 {
		out.ID = first
	}
	roster := d.opts.Member.Roster()
	if out.Replicated < len(roster.Members)-1 {
		out.Pending = d.pending(roster, res.Replicated)
	}
	for _, id := range res.Replicated {
		if roster.IsNonVoter(id) {
			out.Replicated--
		}
	}
	return out
}

// features is apply.Features through the cache of records, because many writes ask.
func features(view *state.View) (ident.Capabilities, error) {
	record, ok, err := columns.Get(view, entity.FeaturesKey())
	if !ok {
		return 0, err
	}
	return entity.DecodeFeatures(record)
}

// checkFeatures refuses a request if the log does not use the features that it needs: another member may be older.
func (d *Data) checkFeatures(view *state.View, needs ident.Capabilities) error {
	have, err := features(view)
	if err != nil || have.Has(needs) {
		return err
	}
	return d.opts.Member.Roster().Missing(needs&^have, have)
}

// Uses reports whether the state of this member shows that the log uses the features. Like a write, it first waits for features
// that the log is about to activate.
func (d *Data) Uses(ctx context.Context, features ident.Capabilities) bool {
	if await := d.opts.AwaitCapabilities; await != nil {
		_ = await(ctx, d.opts.QuorumTimeout) // The state decides, however the wait has ended.
	}
	_, err := d.read(ctx, Read{}, func(view *state.View, _ int64) error { return d.checkFeatures(view, features) })
	return err == nil
}

// CheckTime refuses a signal from the future, which Begin does too: ms is its time in Unix milliseconds.
// The member that accepts the write decides: the leader. Its wall clock or the time of the log can be behind for
// a while, so it refuses only what is ahead of both.
func (d *Data) CheckTime(ms int64) error { return d.checkTime(ms, 0) }

func (d *Data) checkTime(ms int64, record int) error {
	at := time.UnixMilli(ms)
	if ahead := min(at.Sub(d.opts.Now()), at.Sub(d.opts.LogTime())); ahead > d.opts.MaxDrift {
		return &FutureError{Record: record, Ahead: ahead, Limit: d.opts.MaxDrift}
	}
	return nil
}

// pending names the other members that are not in have, but for non-voters.
func (d *Data) pending(r membership.Roster, have []ident.MemberID) []string {
	var names []string
	for _, m := range r.Members {
		if m.Name != d.name && m.Role != membership.RoleNonVoter && !slices.Contains(have, m.ID) {
			names = append(names, m.Name)
		}
	}
	return names
}

// Read says what state a read must reflect. The zero Read takes this member's state as it is.
type Read struct {
	// Linearizable waits for everything acknowledged before the read began.
	Linearizable bool
	// MinIndex waits for this index (read your writes). The read fails if a recovery or a restore has lost it.
	MinIndex uint64
	// MaxLag waits for everything acknowledged more than this long before the read began. 0: there is no bound.
	MaxLag time.Duration
	// Scope limits a search or a feed; nil: it sees the whole collection.
	Scope *Scope
}

// Reflected is the state that a read was answered from.
type Reflected struct {
	Term uint64
	api.Reflects

	fresh uint64 // the index that satisfies Read.MaxLag, which copies of shards must reflect too
	stale bool   // a shard was read from a copy that is behind, see scatter.stale

	lost entity.LostIndexes
}

// setApplied sets the index that the read reports. While a replica applies the entries that a recovery has reserved, that is the
// index before them, because clients pass it as the min_index of later reads.
func (r *Reflected) setApplied(index uint64) { r.AppliedIndex = r.lost.Floor(index) }

// Item returns one item with its totals. Errors: those of package query, those of a read.
func (d *Data) Item(ctx context.Context, collection, id string, read Read) (out api.ItemAnswer, ref Reflected, err error) {
	waiting := d.waiting(read, func(b *outbox.Box) outbox.Pending { return b.OfItem(collection, id) })
	ref, _, err = d.readParts(ctx, plan{collection: collection, Read: read, waiting: waiting}, func(p partSet) (err error) {
		out, err = p.item(id)
		return err
	})
	out.Reflects = ref.Reflects
	return out, ref, err
}

// FeedRequest asks for the top of a collection.
type FeedRequest struct {
	Collection string
	Limit      int // 1 to api.MaxFeedLimit
	User       string
	Diversity  query.Diversity
	Distinct   query.Distinct
	ByScore    bool // order by signals alone, also if User has interacted with items
	Seen       bool // include the items that User has interacted with
	Again      bool // list only the items that User has chosen; it needs Seen, and excludes Like and Sort
	Like       []string
	Filter     filter.Filter
	Explain    bool
	Complete   bool // return an error if items of a shard are missing, or if Like or Filter may miss some
	Read
	Merchandising

	Sort    query.Sort // replaces the order by scores; not with Like or Diversity
	Without []string   // ids of items to leave out
	Page    Page

	Boosts []query.Boost
	Near   *Near // as in a SearchRequest

	shown query.Shown // the items of earlier pages
	pins  []*pin      // see ruling
	// mixes makes a personalized feed of a sharded collection reserve positions for unseen items.
	mixes     bool
	positions query.Positions
	// noWords is as in a query.FeedRequest.
	noWords bool
}

// mayMix reports whether r reserves positions for unseen items, provided that its user has a history. See query.Mix.
func (r *FeedRequest) mayMix() bool {
	isPersonal := r.User != "" && !r.ByScore && !r.Again && len(r.Like) == 0
	return isPersonal && r.Seen
}

// exact reports whether the feed must reflect what other users have done up to the index that it is read at.
func (r *FeedRequest) exact() bool { return r.isExact(r.Complete) }

// isExact is FeedRequest.exact for any read that uses the panel of users, and must be complete or not.
func (r Read) isExact(complete bool) bool { return complete || r.Linearizable || r.MinIndex > 0 }

// Feed returns the best ranked items. Errors: those of package query, those of a read.
func (d *Data) Feed(ctx context.Context, req FeedRequest) (out api.FeedAnswer, ref Reflected, err error) {
	if len(req.Sort) > 0 {
		return d.sortedFeed(ctx, req)
	}
	how := plan{collection: req.Collection, Read: req.Read, partial: !req.Complete, current: req.Complete, queued: true, usesRules: !req.NoRules}
	how.waiting = d.waiting(req.Read, func(b *outbox.Box) outbox.Pending { return b.OfFeed(req.Collection, req.User) })
	ref, missing, err := d.readWaiting(ctx, how, func(p partSet) error { return readFeed(&out, p, req) })
	out.Reflects, out.UnavailableShards = ref.Reflects, missing
	out.Degraded = out.Degraded || len(missing) > 0 || ref.stale
	return out, ref, overdue(ctx, err)
}

// read waits for the state that how asks for and calls from with a view of it and the time of the log in Unix
// milliseconds. It may return an *IndexTimeoutError, or any error from readTimeout, lostIndex, awaitFresh, the
// replica or from.
func (d *Data) read(ctx context.Context, how Read, from func(view *state.View, now int64) error) (Reflected, error) {
	now := d.opts.Now()
	r, err := d.opts.Replica()
	if err != nil {
		return Reflected{}, err
	}
	var fresh uint64
	if how.MaxLag > 0 && !how.Linearizable {
		fresh, err = d.awaitFresh(ctx, r, how.MaxLag)
		if err != nil {
			return Reflected{}, err
		}
	}
	if how.Linearizable || how.MinIndex > 0 {
		if err := d.await(ctx, r, how); err != nil {
			return Reflected{}, err
		}
	}
	view := r.View()
	defer view.Close()
	lost, err := query.LostIndexes(view)
	if err != nil {
		return Reflected{}, err
	}
	if lost.Contains(how.MinIndex) {
		return Reflected{}, lostIndex(how.MinIndex, lost.Floor(how.MinIndex))
	}

	s := r.Status()
	ref := Reflected{Term: s.Term, fresh: fresh, lost: lost}
	ref.setApplied(view.Position().Applied.Index)
	last, age := status.LastContact(s, now)
	if ref.AgeMS = age; last != nil {
		ref.LagEvents = new(*last - min(*last, ref.AppliedIndex))
	}
	return ref, from(view, d.opts.LogTime().UnixMilli())
}

// await returns once the state of r is as new as how asks for.
func (d *Data) await(ctx context.Context, r Replica, how Read) error {
	start := time.Now()
	ctx, cancel := context.WithTimeoutCause(ctx, d.opts.QuorumTimeout, ErrQuorumTimeout)
	defer cancel()
	want := how.MinIndex
	if how.Linearizable {
		index, err := r.ReadIndex(ctx)
		if errors.Is(err, ErrQuorumTimeout) {
			return readTimeout(start)
		}
		if err != nil {
			return err
		}
		want = max(want, index)
	}
	err := r.WaitApplied(ctx, want)
	if errors.Is(err, ErrQuorumTimeout) {
		return &IndexTimeoutError{Want: want, Applied: r.Status().Applied, Waited: time.Since(start).Round(time.Millisecond)}
	}
	return err
}

func itemAnswer(it query.Details) api.ItemAnswer {
	out := api.ItemAnswer{
		ID: it.ID, Collection: it.Collection, Version: it.Version, Attrs: it.Attrs, Score: it.Score, NewItemScore: it.Start,
		Signals: make(map[string]api.SignalTotals, len(it.Signals)),
	}
	if it.Dimension != 0 {
		out.Dimension = new(it.Dimension)
	}
	for _, s := range it.Signals {
		out.Signals[s.Type] = api.SignalTotals{Count: s.Count, Weight: s.Weight, Score: s.Score}
	}
	return out
}

func readFeed(out *api.FeedAnswer, p partSet, req FeedRequest) error {
	circle, err := p.locate(req.Near)
	if err != nil {
		return err
	}
	asSearch := query.SearchRequest{Filter: req.Filter, Boosts: req.Boosts, User: req.User, Without: req.Without}
	p.expect(&asSearch)

	// A pinned item is neither similar to the given ones, nor one that the user has chosen before.
	allowsPins := len(req.Like) == 0 && !req.Again
	ruled, err := p.merchandise(req.Merchandising, rules.Request{IsFeed: true, Filter: req.Filter}, &asSearch, allowsPins)
	if err != nil {
		return err
	}
	req.Boosts = asSearch.Boosts
	req.Without = asSearch.Without
	req.pins = ruled.pins

	req.Filter = slices.Concat(p.scope.Items, req.Filter, circle)
	feed, next, err := p.feedPage(req)

	// A cart may have an item that has left the catalogue. The request is refused only if it has no other.
	out.UnknownLike = nil
	for absent, ok := errors.AsType[*query.NoItemError](err); ok; absent, ok = errors.AsType[*query.NoItemError](err) {
		unknown := append([]string{absent.ID}, absent.Others...)
		req.Like = slices.DeleteFunc(slices.Clone(req.Like), func(id string) bool { return slices.Contains(unknown, id) })
		if len(req.Like) == 0 {
			return err
		}
		out.UnknownLike = append(out.UnknownLike, unknown...)
		feed, next, err = p.feedPage(req)
	}
	if err == nil {
		err = p.hideReasons(feed.Items)
	}
	if err != nil {
		return err
	}
	if feed.Building && req.exact() {
		return errBuilding
	}
	out.Next = next
	out.Ignored = p.ignored
	out.Rules = ruled.names
	out.Truncated = ruled.truncated(feed.Truncated)
	isExplained := func(r query.Ranked) bool { return r.Explanation != nil || isSteered(&r) }
	if req.Explain && len(feed.Items) > 0 && !slices.ContainsFunc(feed.Items, isExplained) {
		out.Ignored = append(out.Ignored, "explain")
	}
	mayLackItems := feed.Unindexed > 0 && !feed.Whole
	out.Order, out.DiversityExhausted, out.Degraded = string(feed.Order), feed.Exhausted, mayLackItems || feed.Building
	out.Results = make([]api.FeedItem, len(feed.Items))
	for i, r := range feed.Items {
		out.Results[i] = api.FeedItem{ID: r.ID, Score: r.Score, Attrs: r.Attrs, Distance: r.Distance}
		if e := r.Explanation; e != nil {
			out.Results[i].Explanation = &api.FeedExplanation{
				Because: append([]string{}, e.Because...), Neighbours: e.Neighbours, Personal: e.Personal, Popularity: e.Popularity, Count: e.Count,
			}
			if e.Ranks != (query.Ranks{}) {
				out.Results[i].Explanation.Rank = &api.FeedRanks{Users: e.Ranks.Users, Vector: e.Ranks.Vector, Text: e.Ranks.Text}
			}
		}
		if req.Explain {
			explainBoosts(&out.Results[i], boostExplanation(r.Factors, req.Boosts))
		}
		if req.Explain && r.PinnedBy != "" {
			out.Results[i].Explanation = &api.FeedExplanation{Because: []string{}, Popularity: r.Score, PinExplanation: pinExplanation(&r)}
		}
	}
	return nil
}

// Collection returns a collection. Errors: *query.NoCollectionError, those of a read.
func (d *Data) Collection(ctx context.Context, name string, read Read) (api.CollectionAnswer, Reflected, error) {
	var out api.CollectionAnswer
	ref, err := d.read(ctx, read, func(view *state.View, _ int64) error {
		c, err := query.Collection(view, name)
		if err != nil {
			return err
		}
		out = collectionAnswer(c)
		if !c.Sharded {
			return nil
		}

		placement, err := apply.Placement(view)
		out.ResetIndex = placement.LastLoss(c.Created)
		return err
	})
	out.Reflects = ref.Reflects
	return out, ref, err
}

// Schema returns a collection as it is stored, with all changes that were acknowledged before the call. Errors: as of Collection.
func (d *Data) Schema(ctx context.Context, name string) (c entity.Collection, err error) {
	_, err = d.read(ctx, Read{Linearizable: true}, func(view *state.View, _ int64) (err error) {
		c, err = query.Collection(view, name)
		return err
	})
	return c, err
}

// Collections returns the sorted names of the collections of clients.
func (d *Data) Collections(ctx context.Context, read Read) (names []string, err error) {
	_, err = d.read(ctx, read, func(view *state.View, _ int64) error {
		all, err := apply.LoadSchemas(view)
		names = slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(name string) bool { return strings.HasPrefix(name, api.ReservedPrefix) })
		return err
	})
	return names, err
}

func collectionAnswer(c entity.Collection) api.CollectionAnswer {
	out := api.CollectionAnswer{
		Name: c.Name, Version: c.Version, HalfLife: c.HalfLife.String(), HalfLifeMS: c.HalfLife.Milliseconds(), InUse: c.InUse, Sharded: c.Sharded,
		ID:            uint32(c.ID),
		PersonalFeeds: !c.NoInteractions,
		NewItemScore:  float64(c.NewItemMilli) / entity.MilliPerWeight,
		PanelEntries:  c.PanelEntries,
		LikeMinUsers:  c.LikeMinUsers,
		Signals:       make(map[string]api.SignalType, len(c.Types)),
		Attributes:    make(map[string]string, len(c.Attributes)),
		Search:        *change.SearchSettings(&c.Schema),
		Analysis:      c.Analysis.Number(),
	}
	for _, t := range c.Types {
		out.Signals[t.Name] = api.SignalType{Weight: float64(t.Milli) / entity.MilliPerWeight, Means: c.Meanings[t.Name].Name()}
	}
	for _, a := range c.Attributes {
		out.Attributes[a.Name] = a.Type.String()
	}
	if c.Retention != 0 {
		out.HistoryRetention = c.Retention.String()
	}
	if c.Dimension != 0 {
		out.Dimension = new(c.Dimension)
	}
	return out
}

// NewPool returns the cores and the memory that the reads of a member share.
func NewPool() *budget.Pool { return budget.NewPool(runtime.GOMAXPROCS(0), responseBytes) }
