package changefeed

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/state"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

// Named feeds and their checkpoints are items in two collections that clients cannot write to. So every member has them,
// they are in every snapshot, and the log needs no records of their own.
const (
	feeds       = api.ReservedPrefix + "feeds"
	checkpoints = api.ReservedPrefix + "checkpoints"
)

const (
	// maxFeeds bounds the number of named feeds.
	maxFeeds = 1000
	// idleEntries is how far a checkpoint that passes no change must move before it is stored. Each checkpoint is an entry
	// of the log itself: without the limit, the consumer of an idle feed would make the log grow forever.
	idleEntries = 1000
	// maxQuietEntries is how far before a new checkpoint the leader looks for the last change.
	maxQuietEntries = 4 * idleEntries
)

// NotFoundError: there is no feed of this name.
type NotFoundError struct{ Name string }

func (e *NotFoundError) Error() string { return fmt.Sprintf("there is no change feed %q", e.Name) }

// Problem implements api.ClientError.
func (e *NotFoundError) Problem() *api.Problem { return api.NewProblem(api.CodeNotFound, e.Error()) }

// collection returns the id of a collection; false if it does not exist yet.
func collection(view *state.View, name string) (entity.CollectionID, bool, error) {
	record, ok, err := view.Get(entity.CollectionKey(name))
	if err != nil || !ok {
		return 0, false, err
	}
	c, err := entity.DecodeCollection(name, record)
	return c.ID, err == nil, err
}

// read reads the item id of a collection into document; false if there is none.
func read(view *state.View, in, id string, document any) (bool, error) {
	c, ok, err := collection(view, in)
	if err != nil || !ok {
		return false, err
	}
	record, ok, err := view.Get(entity.AppendItemKey(nil, c, id))
	if err != nil || !ok {
		return false, err
	}
	err = decode(record, document)
	return err == nil, err
}

// find returns the feed called name; *NotFoundError if there is none.
func find(view *state.View, name string) (api.Feed, error) {
	f := api.Feed{Name: name}
	if name == api.DefaultFeed {
		return f, nil
	}
	ok, err := read(view, feeds, name, &f.FeedSettings)
	if err == nil && !ok {
		return f, &NotFoundError{name}
	}
	f.Checkpoint = &api.Checkpoint{}
	if err == nil {
		var p progress
		p, err = progressOf(view, name)
		*f.Checkpoint = p.Checkpoint
		f.ClaimedBy = p.ClaimedBy
	}
	if err != nil {
		return f, fmt.Errorf("read the change feed %q: %w", name, err)
	}
	return f, nil
}

// stored returns the named feeds in view, sorted by name. The caller must not modify them.
func (c *Cache) stored(view *state.View) ([]api.Feed, error) {
	r, err := c.registryOf(view)
	if err != nil {
		return nil, err
	}
	return r.feeds, nil
}

// NeedFrom returns the first log entry that the consumers of feeds still need on a replica of cluster; false if they need
// none. A checkpoint that has expired needs nothing: its consumer has to begin again.
func (c *Cache) NeedFrom(replica Replica, cluster ident.ClusterID) (index uint64, needed bool, err error) {
	log, err := c.logOf(replica, cluster)
	if err != nil {
		return 0, false, err
	}
	defer log.view.Close()
	all, err := c.stored(log.view)
	for _, f := range all {
		p, err := change.ParsePosition(f.Checkpoint.After)
		if err == nil && log.expired(f, p) == nil && (!needed || p.Next() < index) {
			index, needed = p.Next(), true
		}
	}
	return index, needed, err
}

// Put returns the write that creates the feed called name, or changes its settings. A new feed without After begins at
// the end of the log. The caller leads: the write depends on the feeds that there are.
func (s *Source) Put(name string, settings api.FeedSettings, after string) (write []byte, err error) {
	log, err := s.look()
	if err != nil {
		return nil, err
	}
	defer log.view.Close()
	if err := checkFeed(name, settings); err != nil {
		return nil, err
	}
	was, err := find(log.view, name)
	_, isNew := errors.AsType[*NotFoundError](err)
	if isNew {
		err = checkRoom(log.view)
	}
	if err != nil {
		return nil, err
	}

	exists := !isNew
	var claimedBy string
	if exists && settings.Consumers == nil {
		settings.Consumers = was.Consumers
		claimedBy = was.ClaimedBy
	}
	if len(settings.Consumers) == 0 {
		settings.Consumers = nil
	}
	var b command.Builder
	for _, c := range []string{feeds, checkpoints} {
		b.Add(command.Collection{Name: c, Schema: entity.DefaultCollection().Schema})
	}
	add(&b, feeds, name, settings)
	switch {
	case after == api.AfterSnapshot:
		from := log.end
		from.Row = change.BeginSnapshot
		after = from.String()
	case after != "":
		if err := log.accepts(settings, after); err != nil {
			return nil, err
		}
	case !exists:
		after = log.end.String()
	}
	switch {
	case after != "":
		err = beginEpoch(&b, log, name, after, claimedBy, exists)
	case claimedBy != was.ClaimedBy:
		err = releaseClaim(&b, log.view, name)
	}
	return b.Bytes(), err
}

// checkRoom returns a too_many_feeds problem if no other feed may be created.
func checkRoom(view *state.View) error {
	count := 0
	err := scanItems(view, feeds, func(_, _ []byte) error {
		count++
		return nil
	})
	if err == nil && count >= maxFeeds {
		return api.NewProblem(api.CodeTooManyFeeds, fmt.Sprintf("there are %d change feeds, which is the limit", count))
	}
	return err
}

// accepts returns nil if a feed with these settings can continue after a position.
func (l *log) accepts(settings api.FeedSettings, after string) error {
	p, err := change.ParsePosition(after)
	if err != nil {
		return &PositionError{err}
	}
	return l.continues(p, filterOf(settings))
}

func checkFeed(name string, s api.FeedSettings) error {
	switch {
	case name == api.DefaultFeed:
		return api.BadField("name", "the feed %s always exists, and cannot be changed", name)
	case s.Mode != "" && s.Mode != api.ModeThroughput && s.Mode != api.ModeLowLatency:
		return api.BadField("mode", "%q is neither %s nor %s", api.Shortened(s.Mode), api.ModeThroughput, api.ModeLowLatency)
	}
	if _, err := change.ParsePart(s.Part); err != nil {
		return api.BadField("part", "%v", err)
	}
	if i := slices.Index(s.Collections, ""); i >= 0 {
		return api.BadField(fmt.Sprintf("collections[%d]", i), "is empty; expected the name of a collection")
	}
	for _, k := range s.Kinds {
		if !slices.Contains(change.Kinds(), k) {
			return api.BadField("kinds", "%q is not a change kind; expected one of %s", api.Shortened(k), strings.Join(change.Kinds(), ", "))
		}
	}
	return checkConsumers(s.Consumers)
}

func add(b *command.Builder, collection, id string, document any) {
	attrs, err := json.Marshal(document)
	if err != nil { // our own types cannot fail
		panic(err)
	}
	b.Item(command.Item{Collection: collection, ID: id, Attrs: attrs})
}

// Remove returns the write that removes the feed called name, with its checkpoint.
func (s *Source) Remove(name string) (write []byte, err error) {
	if err := checkFeed(name, api.FeedSettings{}); err != nil {
		return nil, err
	}
	log, err := s.look()
	if err != nil {
		return nil, err
	}
	defer func() { _ = log.view.Close() }()
	var b command.Builder
	if err := s.endEpoch(&b, log, name); err != nil {
		return nil, err
	}
	b.Add(command.Delete{Collection: feeds, ID: name})
	b.Add(command.Delete{Collection: checkpoints, ID: name})
	return b.Bytes(), nil
}

func filterOf(s api.FeedSettings) change.Filter {
	part, _ := change.ParsePart(s.Part) // checked when the feed was made
	return change.Filter{Collections: s.Collections, Kinds: s.Kinds, Item: s.Item, Prefix: s.Prefix, User: s.User, Part: part, Schemas: s.HoldOnSchema}
}
