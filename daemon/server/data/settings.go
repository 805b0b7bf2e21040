package data

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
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

// reasonOtherSettings is a reason of a ShardUnavailableError. A list of shards follows it.
const reasonOtherSettings = "a recent change to the collection has not reached both this member and"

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

// checkSettings returns an error if a holder must not serve q. own is the holder's record of the collection, and indexed is
// the shard replica's. differs reports that q can be served, but that its words are interpreted under other settings
// than the coordinator's.
func checkSettings(q *ShardQuery, own, indexed *entity.Collection) (differs bool, err error) {
	if isSnapshot := q.Range != nil && q.CollectionID == 0; isSnapshot {
		return false, nil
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

// indexedWith returns the record of own's name that a shard replica has stored along with its index. A replica without
// one has none of the collection's items, so own is returned instead.
func indexedWith(replica *state.View, own *entity.Collection) (*entity.Collection, error) {
	indexed, err := query.Collection(replica, own.Name)
	if _, missing := errors.AsType[*query.NoCollectionError](err); missing {
		return own, nil
	}
	return &indexed, err
}

// agreement records, over all rounds of a read, how far the shards' settings are known to be the coordinator's.
type agreement struct {
	differing map[int]bool // shards that have used other settings
	declined  map[int]bool // shards of which a replica was unusable because of its settings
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
}

func (e *settingsChangedError) Unwrap() error { return e.error }

// confirmSettings returns a *settingsChangedError if a shard has used other settings than the coordinator. A complete
// read must reflect a single version of the collection, so it cannot use such a result.
func (s *scatter) confirmSettings() error {
	differing := s.agreement.differing
	if len(differing) == 0 {
		return nil
	}

	shards := s.owner.unavailable(s.placement, slices.Sorted(maps.Keys(differing)))
	cause := &ShardUnavailableError{Shards: shards, reasons: sameReason(differing, reasonOtherSettings)}
	return &settingsChangedError{error: cause, version: s.common.Version}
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
	return time.Since(p.since) < settingsWait
}
