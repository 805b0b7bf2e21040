package data

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/entity"
	"github.com/tidaldb/tidal/daemon/query"
	"github.com/tidaldb/tidal/daemon/state"
)

// A sharded read involves three copies of a collection's record, each of which can lag behind the others: the
// coordinator's, the holder's, and the one with which the shard replica has built its index. The query therefore names
// the collection's id, its settings version and the attributes that the token may see, and the holder checks its own
// two records against them.

// settingsWait is how long a complete read waits for the coordinator and the shards to agree on one settings version.
const settingsWait = time.Second

var (
	errOtherCollection = errors.New("this member has another collection with that name")
	errHiddenWords     = errors.New("this member's settings or index may search attributes that the token may not see")
)

// The reasons of a ShardUnavailableError. A list of shards follows each.
const (
	reasonOtherSettings = "a recent change to the collection has not reached both this member and"
	reasonUnconfirmed   = "this member cannot confirm the collection's settings with the leader, which it must do to read an earlier release's"
)

func sameReason(shards map[int]bool, reason string) map[int]string {
	reasons := map[int]string{}
	for number := range shards {
		reasons[number] = reason
	}
	return reasons
}

// readsWords reports whether the response to q depends on which words the items have in the index.
func (q *ShardQuery) readsWords() bool {
	hasText := q.Words != nil && strings.TrimSpace(*q.Words) != ""
	searchesWords := q.Search != nil && q.Search.HasWords()
	resemblesWords := q.Resemble != nil && !q.Resemble.NoWords
	return hasText || searchesWords || resemblesWords || len(q.Terms) > 0 || len(q.Traits) > 0
}

// mayLeakWords reports whether other settings than the coordinator's could make q reveal a hidden attribute.
func (q *ShardQuery) mayLeakWords() bool { return q.Scope.SomeAttributes && q.readsWords() }

// checkSettings returns an error if a holder must not serve q. own is the holder's record of the collection, indexed is
// the shard replica's, and applied is the replica's log index. differs reports that q can be served, but that its
// words are interpreted under other settings than the coordinator's.
func checkSettings(q *ShardQuery, own, indexed *entity.Collection, applied uint64) (differs bool, err error) {
	if q.CollectionID == 0 {
		return false, checkUnversioned(q, own, indexed, applied)
	}

	// A replica that still has the predecessor is merely behind. Keys contain the id, so it returns no items.
	if own.ID != q.CollectionID || indexed.ID > q.CollectionID {
		return false, errOtherCollection
	}
	if !q.readsWords() {
		return false, nil
	}
	if indexed.ID != own.ID {
		indexed = own
	}

	token := Scope{Scope: api.Scope{Attributes: append([]string{}, q.Shows...)}}
	if q.Scope.SomeAttributes && (token.hidesTexts(own) || token.hidesTexts(indexed)) {
		return false, errHiddenWords
	}
	return own.Version != q.Version || indexed.Version != q.Version, nil
}

// checkUnversioned is checkSettings for a coordinator that runs 0.7.0 or earlier, which does not say what the token may
// see. It has checked the settings as of the index q.Hope, so those must be the ones in use here.
func checkUnversioned(q *ShardQuery, own, indexed *entity.Collection, applied uint64) error {
	if !q.mayLeakWords() {
		return nil
	}

	unchangedSinceHope := own.Version <= q.Hope && q.Hope <= applied
	if !unchangedSinceHope || indexed.Version != own.Version {
		return errHiddenWords
	}
	return nil
}

// indexedWith returns the record of own's name that a shard replica has stored along with its index. A replica without
// one has none of the collection's items, so own is returned instead.
func indexedWith(replica *state.View, own *entity.Collection) (*entity.Collection, error) {
	indexed, err := query.Collection(replica, own.Name)
	if _, missing := errors.AsType[*query.NoCollectionError](err); missing {
		return own, nil
	}
	return &indexed, err
}

// predates reports whether p comes from a holder that does not check settings, and from a replica that is too old for
// q. Such a replica may have the collection's predecessor, or words of an attribute that is no longer searched.
func (p *ShardPart) predates(q *ShardQuery) bool {
	if p.Checked {
		return false
	}
	return p.Applied < q.created || q.mayLeakWords() && (q.onlyChecked || p.Applied < q.Version)
}

// agreement records, over all rounds of a read, how far the shards' settings are known to be the coordinator's.
type agreement struct {
	differing map[int]bool // shards that have used other settings
	declined  map[int]bool // shards of which a replica was unusable because of its settings

	// The remaining fields describe the parts of holders that run 0.7.0 or earlier, and so check nothing.
	unchecked    map[int]bool
	newest       uint64 // the highest index that one of those parts reflects
	mayLeakWords bool
}

func (a *agreement) note(q *ShardQuery, part *ShardPart) {
	switch {
	case part.OtherSettings:
		a.differing = withShard(a.differing, part.Shard)
	case !part.Checked && q.CollectionID != 0:
		a.unchecked = withShard(a.unchecked, part.Shard)
		a.newest = max(a.newest, part.Applied)
		a.mayLeakWords = a.mayLeakWords || q.mayLeakWords()
	}
}

func withShard(shards map[int]bool, number int) map[int]bool {
	if shards == nil {
		shards = map[int]bool{}
	}
	shards[number] = true
	return shards
}

// settingsChangedError wraps a *ShardUnavailableError for shards that did not use the coordinator's settings, which
// have the given version. The read may succeed once all members have applied the change.
type settingsChangedError struct {
	error
	version uint64
	// isCutOff is set if the leader did not respond, so that repeating the read is unlikely to help.
	isCutOff bool
}

func (e *settingsChangedError) Unwrap() error { return e.error }

// confirmSettings returns a *settingsChangedError if the result of s must not be used. applied is the index at which
// the coordinator has read c. complete is set if the result must reflect a single version of the collection.
func (s *scatter) confirmSettings(ctx context.Context, c *entity.Collection, applied uint64, complete bool) error {
	unavailable := func(shards map[int]bool, reason string) error {
		described := s.owner.unavailable(s.placement, slices.Sorted(maps.Keys(shards)))
		cause := &ShardUnavailableError{Shards: described, reasons: sameReason(shards, reason)}
		return &settingsChangedError{error: cause, version: c.Version, isCutOff: reason == reasonUnconfirmed}
	}

	a := &s.agreement
	if complete && len(a.differing) > 0 {
		return unavailable(a.differing, reasonOtherSettings)
	}

	mayHaveSuccessor := complete && a.newest > applied
	if !a.mayLeakWords && !mayHaveSuccessor {
		return nil
	}

	// The holders have responded before this linearizable read begins, so they cannot have seen a change that it misses.
	ctx, cancel := context.WithTimeout(ctx, s.owner.deadline(s.placement))
	defer cancel()
	latest, err := s.owner.data.latestCollection(ctx, c.Name)
	_, isDeleted := errors.AsType[*query.NoCollectionError](err)
	switch {
	case err != nil && !isDeleted:
		return unavailable(a.unchecked, reasonUnconfirmed)
	case latest.ID != c.ID || a.mayLeakWords && latest.Version != c.Version:
		return unavailable(a.unchecked, reasonOtherSettings)
	}
	return nil
}

// latestCollection returns the record of a collection as of a linearizable read.
func (d *Data) latestCollection(ctx context.Context, name string) (c entity.Collection, err error) {
	_, err = d.read(ctx, Read{Linearizable: true}, func(view *state.View, _ int64) error {
		c, err = query.Collection(view, name)
		return err
	})
	return c, err
}

// settingsPatience decides how long a read is repeated after a *settingsChangedError.
type settingsPatience struct {
	version uint64
	since   time.Time
}

// lasts reports whether the read should be repeated. A coordinator that is stuck at one version gives up after
// settingsWait, but one that keeps applying changes continues.
func (p *settingsPatience) lasts(e *settingsChangedError) bool {
	if p.since.IsZero() || e.version != p.version {
		p.version = e.version
		p.since = time.Now()
	}
	return !e.isCutOff && time.Since(p.since) < settingsWait
}
