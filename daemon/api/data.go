package api

import "encoding/json"

// Limits of the data surface.
const (
	MaxIDBytes        = 256      // ids of items, users and collections; at least 1
	MaxItemBytes      = 64 << 10 // one item as JSON
	MaxBodyBytes      = 1 << 20  // one request
	MaxRecords        = 4096     // one array
	MaxFeedLimit      = 1000
	MaxLike           = 64 // items of the parameter like
	DefaultFeedLimit  = 20
	MaxJSONDepth      = 32
	MinWeight         = 0.001
	MaxWeight         = 1e6
	MaxDimension      = 4096      // floats of an embedding
	MaxLineBytes      = 128 << 10 // one line of a stream
	MaxChangeBytes    = 1 << 20   // one line of a change feed, which may hold a collection's settings
	DefaultCollection = "default"
	ShardedCollection = "sharded" // of the routes below /sharded
)

// Ack levels: what an acknowledgement guarantees.
const (
	AckQuorum = "quorum" // committed by a majority and applied on the leader
	AckLeader = "leader" // durable in the leader's log; lost if the leader is lost before it commits
	AckLocal  = "local"  // durable on the member that took it, which delivers it once, later
)

// Consistency of a read.
const (
	ConsistencyLocal        = "local"        // this member's applied state, with its lag
	ConsistencyLinearizable = "linearizable" // at least everything acknowledged before the read began
)

// Written is the body of an acknowledged write.
type Written struct {
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	Ack   string `json:"ack"` // what is guaranteed: quorum or leader
	// ReplicatedTo is how many other members hold the write durably by now; Pending names those that
	// do not yet.
	ReplicatedTo int      `json:"replicated_to"`
	Pending      []string `json:"pending"`
	// Accepted is how many records were taken; Refused lists the others, by position from 0. Both are
	// null with ack=leader: what the state makes of the records is not known yet.
	Accepted *int      `json:"accepted"`
	Refused  []Refusal `json:"refused"`
}

// Declared is the body of an acknowledged PUT /collections/{name}.
type Declared struct {
	Name string `json:"name"`
	// Version is the index of the entry that changed the schema last; null with ack=leader.
	Version *uint64 `json:"version"`
	Written
}

// Refusal says why one record of a batch was not taken.
type Refusal struct {
	Record int    `json:"record"`
	Code   Code   `json:"code"`
	Detail string `json:"detail"`
}

// Signal is the body of POST /signals, or an element of it.
type Signal struct {
	Item       string          `json:"item"`
	Signal     string          `json:"signal"`
	Collection string          `json:"collection,omitempty"` // default: "default"
	User       string          `json:"user,omitempty"`
	Weight     *float64        `json:"weight,omitempty"` // 0.001 to 1e6, kept to 0.001; default 1
	TS         json.RawMessage `json:"ts,omitempty"`     // RFC 3339 string or Unix milliseconds; default: arrival
	Key        string          `json:"key,omitempty"`    // idempotency key of this record
}

// Embedding is the body of POST /embeddings, or an element of it.
type Embedding struct {
	Item       string    `json:"item"`
	Collection string    `json:"collection,omitempty"`
	Vector     []float32 `json:"vector"` // 1 to 4096 finite numbers; the nearest 32-bit floats are kept
	Key        string    `json:"key,omitempty"`
}

// What a hard negative does.
const (
	OpHide   = "hide"
	OpUnhide = "unhide"
)

// HardNeg is the body of POST /hardnegs, or an element of it.
type HardNeg struct {
	User       string `json:"user"`
	Item       string `json:"item"`
	Op         string `json:"op"` // hide or unhide
	Collection string `json:"collection,omitempty"`
	Key        string `json:"key,omitempty"`
}

// Schema is the body of PUT /collections/{name}.
type Schema struct {
	HalfLife   string                `json:"half_life"`            // a duration: "168h", "30d"
	Signals    map[string]SignalType `json:"signals"`              // at most 64
	Attributes map[string]string     `json:"attributes,omitempty"` // string, number, bool or strings; at most 64
	Dimension  int                   `json:"dimension,omitempty"`  // of embeddings; default: that of the first one
	Search     *SearchSettings       `json:"search,omitempty"`
	// Analysis is the version of the analysis of texts, from 1 to 5. Another one than the present indexes the items again.
	// Default: the present one, and the latest for a new collection.
	Analysis int `json:"analysis,omitempty"`
	// PersonalFeeds says whether the last items that each user interacted with are stored. Default: the present
	// setting, and true for a new collection.
	PersonalFeeds *bool `json:"personal_feeds,omitempty"`
	// HistoryRetention is a duration for which those items are kept at least; they go within twice that. Default: the present one,
	// and "365d" for a new collection, or eight half-lives if that is longer.
	HistoryRetention string `json:"history_retention,omitempty"`
	// NewItemScore is the score that an item has when it is created. It fades with the half-life. 0 to 1e6, kept to 0.001; default: 0.
	NewItemScore float64 `json:"new_item_score,omitempty"`
	// PanelEntries is the number of interests of users from which personal feeds are made. 10,000 to 1e8; default: 4e6.
	PanelEntries int `json:"panel_entries,omitempty"`
	// LikeMinUsers is the number of users that an item needs to be like others by their interests. 1 to 100; default: 2.
	LikeMinUsers int `json:"like_min_users,omitempty"`
	// Sharded makes a collection of which only some members store each item. It is decided when the collection is made.
	Sharded bool `json:"sharded,omitempty"`
	// PlacedAs makes a new sharded collection assign its items to the shards that they would have in a collection with this name.
	// It is ignored for any other collection.
	PlacedAs string `json:"placed_as,omitempty"`
}

// Explicit returns s with the defaults of PersonalFeeds, Search.Fields and Search.Rules spelled out. Declaring the result
// replaces these settings, whereas omitting them keeps the values that the collection has.
func (s Schema) Explicit() Schema {
	if s.PersonalFeeds == nil {
		s.PersonalFeeds = new(true)
	}

	var search SearchSettings
	if s.Search != nil {
		search = *s.Search
	}
	if search.Fields == nil {
		search.Fields = map[string]int{}
	}
	if search.Rules == nil {
		search.Rules = map[string]Rule{}
	}
	s.Search = &search
	return s
}

// SignalType is one kind of signal in a schema.
type SignalType struct {
	Weight float64 `json:"weight"` // 0 to 1e6, kept to 0.001
	// Means is "seen" if the signal shows no interest of its user, and "dislike" if similar items are to fall in their feed.
	// Default: interest, unless the weight is 0.
	Means string `json:"means,omitempty"`
}

// CollectionAnswer is the body of GET /collections/{name}.
type CollectionAnswer struct {
	Name       string                `json:"name"`
	Version    uint64                `json:"version"` // index of the entry that changed the schema last
	HalfLife   string                `json:"half_life"`
	HalfLifeMS int64                 `json:"half_life_ms"`
	Signals    map[string]SignalType `json:"signals"`
	Attributes map[string]string     `json:"attributes"`
	Dimension  *int                  `json:"dimension"` // null: fixed by the first embedding
	Search     SearchSettings        `json:"search"`
	InUse      bool                  `json:"in_use"` // it has or had signals: only PATCH changes half-life and weights

	PersonalFeeds bool `json:"personal_feeds"`
	Sharded       bool `json:"sharded"` // only some members store each item
	// HistoryRetention is as in Schema; left out: the collection is from an earlier version, and has eight half-lives.
	HistoryRetention string `json:"history_retention,omitempty"`
	// NewItemScore is the score that an item has when it is created; left out: 0.
	NewItemScore float64 `json:"new_item_score,omitempty"`
	// PanelEntries and LikeMinUsers are as in Schema; left out: not set.
	PanelEntries int `json:"panel_entries,omitempty"`
	LikeMinUsers int `json:"like_min_users,omitempty"`
	// Analysis is the version of the analysis of texts, from 1.
	Analysis int `json:"analysis,omitempty"`
	// ID differs between collections that have had the same name.
	ID uint32 `json:"id,omitempty"`
	// ResetIndex is the log index of the last reset of a shard that may have given up writes to the collection; left out: there was none.
	ResetIndex uint64 `json:"reset_index,omitempty"`
	Reflects
}

// Collections is the body of GET /collections.
type Collections struct {
	Collections []CollectionSize `json:"collections"` // by name
	// SaltFingerprint is only set with salt=true. See the function of that name.
	SaltFingerprint string `json:"salt_fingerprint,omitempty"`
	Reflects
}

// CollectionSize is a collection and the number of its items.
type CollectionSize struct {
	Name    string `json:"name"`
	Sharded bool   `json:"sharded"`
	// CreatedIndex is the log index at which the collection was created. It is absent if that is not recorded.
	CreatedIndex uint64 `json:"created_index,omitempty"`
	// Items counts the items in the search index, without those of UnavailableShards.
	Items uint64 `json:"items"`
	// Bytes estimates the disk space of one copy of the data and its indexes, without the log.
	Bytes *uint64 `json:"bytes,omitempty"`
	// Indexing is there while some items are not indexed yet. Items lacks the new ones among them.
	Indexing          *Indexing          `json:"indexing,omitempty"`
	UnavailableShards []UnavailableShard `json:"unavailable_shards"`
}

// The kinds of lines of POST /ingest: the fields of Signal, of an item, of Embedding or of HardNeg, and
// kind. An item's attributes cannot be called kind or key there.
const (
	KindSignal    = "signal"
	KindItem      = "item"
	KindEmbedding = "embedding"
	KindHardNeg   = "hardneg"
)

// Ack is a line of the answer of POST /ingest: the first Acked lines are settled, which is to say
// taken or refused.
type Ack struct {
	Acked uint64 `json:"acked"`
	// Index is that of the newest entry among them.
	Index uint64 `json:"index"`
	// Refused lists those that were not taken, of the lines settled since the line before.
	Refused []LineRefusal `json:"refused,omitempty"`
}

// LineRefusal says why one line was not taken. Lines count from 1.
type LineRefusal struct {
	Line   uint64 `json:"line"`
	Code   Code   `json:"code"`
	Detail string `json:"detail"`
}

// StreamEnd is the last line of the answer of POST /ingest.
type StreamEnd struct {
	// Done says that every line that was sent is settled.
	Done  bool   `json:"done"`
	Acked uint64 `json:"acked"`
	// Refused counts the lines that were not taken; left out where that is not known.
	Refused *uint64 `json:"refused,omitempty"`
	// Problem is why the stream ended early. Send the lines after Acked again; if its effect is
	// unknown, some of them may have been taken, and those with a key are not taken twice.
	Problem *Problem `json:"problem,omitempty"`
}

// SignalTotals is what is known of one signal type of an item.
type SignalTotals struct {
	Count  uint64  `json:"count"`  // exact
	Weight float64 `json:"weight"` // exact sum of weights
	Score  float64 `json:"score"`  // the collection's weight of the type times the decayed sum
}

// ItemAnswer is the body of GET /items/{id}.
type ItemAnswer struct {
	ID         string `json:"id"`
	Collection string `json:"collection"`
	Version    uint64 `json:"version"` // index of the entry that wrote it
	// Attrs is everything else the item was written with, one object: keys sorted, numbers as they
	// came.
	Attrs   json.RawMessage         `json:"attrs"`
	Score   float64                 `json:"score"`
	Signals map[string]SignalTotals `json:"signals"`
	// NewItemScore is the part of Score that is left of the collection's new_item_score; left out: none.
	NewItemScore float64 `json:"new_item_score,omitempty"`
	// Dimension is that of its embedding; null: it has none.
	Dimension *int `json:"dimension"`
	Reflects
}

// Reflects says what state an answer was read from.
type Reflects struct {
	AppliedIndex uint64 `json:"applied_index"`
	// LagEvents and AgeMS are null if this member never had contact with a leader.
	LagEvents *uint64 `json:"lag_events"`
	AgeMS     *int64  `json:"age_ms"` // since the last contact with the leader; 0 on the leader
}

// FeedAnswer is the body of GET /feed.
type FeedAnswer struct {
	Results []FeedItem `json:"results"`
	Order   string     `json:"order"` // score, personal, again, like, new, trending, near or sorted
	// DiversityExhausted says that results are few because too many items were passed over.
	DiversityExhausted bool `json:"diversity_exhausted"`
	Reflects
	// Degraded says that results lack the items of UnavailableShards, none of whose copies responded in time; or, with filter or like, items
	// that are not indexed yet. It is also set while the order lacks what other users have done, and if all copies of a shard are behind.
	// Only a sharded collection has shards.
	Degraded          bool               `json:"degraded"`
	UnavailableShards []UnavailableShard `json:"unavailable_shards"`
	// Next is the cursor of the next page; left out: this page is the last one.
	Next string `json:"next,omitempty"`
	// Ignored is as in a SearchAnswer. It has order if like has decided the order, and seen without a user.
	Ignored []string `json:"ignored,omitempty"`
	// Truncated has "distinct" if the list ends early because too many items share their groups, and "rules" as in a SearchAnswer.
	Truncated []string `json:"truncated,omitempty"`
	// Rules is as in a SearchAnswer.
	Rules []string `json:"rules,omitempty"`
	// UnknownLike has the ids in the parameter like that no item has. The feed is that for the other ones.
	UnknownLike []string `json:"unknown_like,omitempty"`
}

// UnavailableShard is a shard that did not respond, and the members that hold it.
type UnavailableShard struct {
	Shard   int      `json:"shard"`
	Members []string `json:"members"`
}

// FeedItem is one ranked item.
type FeedItem struct {
	ID    string          `json:"id"`
	Score float64         `json:"score"`
	Attrs json.RawMessage `json:"attrs"`
	// Explanation is only there with explain=true, and not in a feed whose order is score, new, near or sorted, unless a boost applies.
	Explanation *FeedExplanation `json:"explanation,omitempty"`
	// Distance is as in a SearchItem.
	Distance *float64 `json:"distance,omitempty"`
}

// FeedExplanation says how the score of an item came about: it is Personal + Popularity, times the factor of Boost.
type FeedExplanation struct {
	// Because lists the items that led to this one: of the user, or of like. The most important one comes first.
	Because    []string `json:"because"`
	Neighbours int      `json:"neighbours"` // similar users who interacted with the item
	Personal   float64  `json:"personal"`
	Popularity float64  `json:"popularity"`
	// Count is the number of days on which the user chose the item, if that affects its score. In a personalized feed,
	// Personal includes the lift for these repeats.
	Count int `json:"count,omitempty"`
	// Rank is only there in a feed of items like others, whose lists are merged by 1 / (10 + rank).
	Rank *FeedRanks `json:"rank,omitempty"`
	// Trend is only there with order=trending. Then the score follows from it alone.
	Trend *TrendExplanation `json:"trend,omitempty"`

	Boost *BoostExplanation `json:"boost,omitempty"`

	PinExplanation
}

// FeedRanks are the ranks of an item in the lists from which a feed is merged, from 1; left out: it is not in the list.
type FeedRanks struct {
	Users  int `json:"users,omitempty"`  // by what users interacted with besides the given items
	Vector int `json:"vector,omitempty"` // by similar embeddings
	Text   int `json:"text,omitempty"`   // by similar texts
}

// The orders of a feed.
const (
	OrderScore    = "score"    // by signals
	OrderPersonal = "personal" // by what similar users have interacted with, and by signals
	OrderAgain    = "again"    // the user's own items, by how often and how recently they were chosen
)

// Values of the parameter seen of a feed.
const (
	SeenExclude = "exclude"
	SeenInclude = "include"
)

// AllCollections, as the parameter collection of DELETE /users/{id}, stands for every collection, unless one has this name.
const AllCollections = "*"
