package transfer

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/position"
	"github.com/tidaldb/tidal/daemon/api/verbatim"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

const (
	maxPageLimit = api.MaxEventsLimit
	// smallPageBytes is the log page size below which the page limit is raised. The client reads at most 16
	// MiB.
	smallPageBytes = 1 << 20
)

// stream merges the collections' snapshots with the log.
//
// The snapshots are fuzzy: each row reflects its own log index. Before sending a row, the stream sends all
// changes up to exactly that index. A row overwrites what it describes, so it supersedes the earlier changes
// and includes none of the later ones. As a result, neither side has to track each row's index, the cursor
// has a fixed size, and after the last row the lines add up to a consistent point-in-time state.
type stream struct {
	*Source
	yield  func(Line) bool
	target targetState
	sent   map[string]bool // the known results of inTarget

	at      cursor
	schemas map[string]api.Schema // the selected collections' schemas as of at.log

	page      client.Batch // buffered changes that follow at.log
	pageLimit int
	text      []byte
}

func (s *stream) run(ctx context.Context, after string) error {
	_, all, err := s.open(ctx)
	if err != nil {
		return err
	}
	s.at, s.schemas = cursor{log: all.begin, stage: stageComplete}, all.schemas
	maps.DeleteFunc(s.schemas, func(name string, _ api.Schema) bool { return !s.selects(name) })
	if after != "" {
		s.at, err = parseCursor(after)
		if err != nil {
			return err
		}
	}
	if err := s.catchUp(ctx, all.end); err != nil {
		return err
	}
	if s.at.stage == stageLog && s.at.row != afterFacts { // The copy began before an upgrade.
		s.at.stage = stageFacts
	}

	if err := s.sendSnapshots(ctx); err != nil || !s.Follow {
		return err
	}
	if s.CaughtUp != nil {
		s.CaughtUp()
	}

	for {
		if err := s.followLog(ctx); !errors.Is(err, errAdded) {
			return err
		}
		if err := s.sendSnapshots(ctx); err != nil {
			return err
		}
	}
}

// sendSnapshots sends all rows and facts that the target lacks, followed by kindWhole.
func (s *stream) sendSnapshots(ctx context.Context) (err error) {
	for {
		switch s.at.stage {
		case stageComplete:
			s.at = next(s.at, s.schemas)
		case stageFacts:
			err = s.sendFacts(ctx)
		case stageLog:
			var added string
			added, err = s.firstAdded(ctx)
			if err == nil && added == "" {
				return s.sendWhole()
			}
			s.at = cursor{log: s.at.log, stage: stageWaiting, collection: added, added: true}
		default:
			err = s.sendCollection(ctx)
		}
		if err != nil {
			return err
		}
	}
}

func (s *stream) sendWhole() error {
	if !s.yield(Line{Kind: kindWhole, Cursor: s.at.String()}) {
		return errAbandoned
	}
	return nil
}

// next returns the cursor at the start of the collection after at.collection, or at the start of the facts if
// there is none.
func next(at cursor, schemas map[string]api.Schema) cursor {
	if at.added {
		return cursor{log: at.log, stage: stageFacts, collection: at.collection, added: true}
	}

	to := cursor{log: at.log, stage: stageFacts}
	for name := range schemas {
		if name > at.collection && (to.stage == stageFacts || name < to.collection) {
			to.stage, to.collection = stageWaiting, name
		}
	}
	return to
}

// query returns the parameters that request everything needed for an exact copy of the given collections, or
// of all collections if none is given.
func (s *Source) query(collections ...string) url.Values {
	query := selecting(collections...)
	query.Set("include", api.IncludeAll)
	query.Set("applied", "true")
	return query
}

// factsQuery is like query, but requests only the facts.
func (s *Source) factsQuery(collections ...string) url.Values {
	query := s.query(collections...)
	query.Set("kind", api.KindApplied)
	query.Del("include")
	return query
}

// rowsAtCursor passes the rest of a snapshot to visit. Before each row, it sends the changes up to that row's
// index.
func (s *stream) rowsAtCursor(ctx context.Context, only url.Values, visit func(api.Change) error) error {
	least := func() uint64 { return indexOf(s.at.log) }
	after := func() string {
		if s.at.row == "" {
			return api.AfterSnapshot
		}
		// The log from where the snapshot began is not needed any more, and may be gone.
		return position.WithRow(afterEntry(s.at.log, least()), s.at.row)
	}
	return s.snapshot(ctx, only, after, least, func(row api.Change) error {
		if err := s.catchUp(ctx, row.AsOf); err != nil {
			return err
		}
		return visit(row)
	})
}

// sendFacts sends the rest of the facts. They have one snapshot for all collections, because receipts are not stored by collection.
func (s *stream) sendFacts(ctx context.Context) error {
	collections := s.Collections
	if s.at.added {
		collections = []string{s.at.collection}
	}
	needsFacts := func(name string) (bool, error) {
		if !s.selects(name) || s.at.complete(name) {
			return false, nil
		}
		return s.inTarget(ctx, name)
	}

	err := s.rowsAtCursor(ctx, s.factsQuery(collections...), func(row api.Change) error {
		if row.Kind != api.KindApplied {
			return nil
		}
		if needed, err := needsFacts(row.Collection); err != nil || !needed {
			return err
		}
		s.at.row = position.RowOf(row.ID)
		return s.send(row)
	})
	if err != nil {
		return err
	}

	for _, name := range slices.Sorted(maps.Keys(s.schemas)) {
		needed, err := needsFacts(name)
		if needed && s.schemas[name].Sharded {
			err = s.resetDoubts(ctx, name, s.send)
		}
		if err != nil {
			return err
		}
	}

	s.at = cursor{log: s.at.log, stage: stageLog, row: afterFacts}
	return nil
}

// sendCollection sends the rest of the snapshot of the collection at the cursor.
func (s *stream) sendCollection(ctx context.Context) error {
	name := s.at.collection
	only := s.query(name)
	only.Set("kind", strings.Join([]string{api.KindSchema, api.KindItem, api.KindTotals, api.KindEmbedding, api.KindHardNeg}, ","))
	only.Set("unhides", "true")
	return s.rowsAtCursor(ctx, only, func(row api.Change) error {
		switch filling := s.at.filling(name); {
		case s.at.stage == stageComplete: // the collection was deleted; if it was recreated, the log contains all of it
			return errEnough
		case isEnd(row):
			s.at.stage, s.at.row = stageComplete, ""
			if schema := s.schemas[name]; filling && restricts(schema) {
				return s.send(api.Change{Kind: api.KindSchema, Collection: name, Schema: &schema})
			}
			return nil
		case row.Collection != name:
			return nil
		case row.Kind == api.KindSchema && filling: // a schema change that was already sent from the log
			return nil
		case row.Kind == api.KindSchema:
			if err := s.spellOutRetention(ctx, name, row.Schema); err != nil {
				return err
			}
			s.at.stage, s.schemas[name] = stageRows, *row.Schema
		case !filling:
			return fmt.Errorf("the snapshot of %q has a row before its schema, at %s", name, row.ID)
		}
		s.at.row = position.RowOf(row.ID)
		return s.send(row)
	})
}

// restricts reports whether relaxed changes a schema.
func restricts(s api.Schema) bool {
	return len(s.Attributes) > 0 || s.NewItemScore != relaxed(s).NewItemScore
}

// relaxed returns the schema to use while a collection is being filled. It drops the attribute declarations,
// because items that predate them need not conform. It also drops new_item_score, because copied items are
// not new, except in a sharded collection, where it cannot be set later.
func relaxed(s api.Schema) api.Schema {
	s.Attributes = nil
	if !s.Sharded {
		s.NewItemScore = 0
	}
	return s
}

// catchUp sends the changes up to the log entry with this index, and none after it.
func (s *stream) catchUp(ctx context.Context, index uint64) error {
	for !position.Passed(s.at.log, index) {
		switch changes := s.page.Changes; {
		case len(changes) > 0 && indexOf(changes[0].ID) <= index:
			s.page.Changes = changes[1:]
			if err := s.change(ctx, changes[0]); err != nil {
				return err
			}
		case position.Passed(s.page.Position, index):
			s.at.log = afterEntry(s.at.log, index)
		default:
			if err := s.readPage(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// readPage reads the next page of changes. The previous page must have been sent. Unlike a streaming request,
// a page returns immediately at the end of the log.
func (s *stream) readPage(ctx context.Context) error {
	if s.page.Position != "" {
		s.at.log = s.page.Position
	}
	return s.retry(ctx, func() error {
		query := s.query(s.Collections...)
		query.Set("after", s.at.log)
		query.Set("limit", strconv.Itoa(s.pageLimit))
		page, _, err := s.Client.Changes(ctx, api.DefaultFeed, query)
		switch {
		case err != nil:
			s.pageLimit = max(s.pageLimit/4, 1) // the page may have been too large, or too slow
			return err
		case page.Position == "" || page.Position == s.at.log:
			return errBehind
		}
		size := 0
		for _, c := range page.Changes {
			size += len(c.Attrs) + 12*len(c.Vector)
		}
		s.page = page
		if size < smallPageBytes {
			s.pageLimit = min(2*s.pageLimit, maxPageLimit)
		}
		return nil
	})
}

// followLog sends changes until it fails, or returns errAdded.
func (s *stream) followLog(ctx context.Context) error {
	s.page = client.Batch{} // The stream overtakes it.
	return s.follow(ctx, s.query(s.Collections...), func() string { return s.at.log }, func(b client.Batch) error {
		for _, c := range b.Changes {
			if err := s.change(ctx, c); err != nil {
				return err
			}
		}
		if len(b.Changes) > 0 {
			if added, err := s.firstAdded(ctx); err != nil || added != "" {
				return cmp.Or(err, errAdded)
			}
		}
		if s.at.log == b.Position {
			return nil
		}
		s.at.log = b.Position // advance even without changes, or the source would compact its log past the stored cursor
		return s.sendCursor()
	})
}

// change sends c, a change from the log, if the target needs it.
func (s *stream) change(ctx context.Context, c api.Change) error {
	name := c.Collection
	needed, err := s.needs(ctx, c)
	if err != nil {
		return err
	}
	if needed && s.target.needsSalt && c.Kind == api.KindSignal && c.User != "" {
		if err := s.sendSalt(ctx, c); err != nil {
			return err
		}
	}
	if needed && c.Kind != api.KindApplied {
		// Each line holds a single record. The receipts go first, because a resumed run can safely repeat
		// them, unlike a signal.
		for _, receipt := range c.Applied {
			if err := s.send(factLine(name, receipt)); err != nil {
				return err
			}
		}
		c.Applied = nil
	}
	s.at.log = c.ID
	switch {
	case !s.selects(name):
	case c.Kind == api.KindSchema:
		c.Schema.Sharded = c.Schema.Sharded || s.schemas[name].Sharded // only the first declaration has to say so
		if err := s.spellOutRetention(ctx, name, c.Schema); err != nil {
			return err
		}
		s.schemas[name] = *c.Schema
	case c.Kind == api.KindDeleteCollection:
		if s.at.filling(name) {
			s.at.stage, s.at.row = stageComplete, ""
		}
		if delete(s.schemas, name); name == api.DefaultCollection { // the default collection is recreated empty
			s.schemas[name] = api.Schema{}
		}
	}
	if !needed {
		return nil
	}
	return s.send(c)
}

// spellOutRetention adds the source's history retention to a schema that omits it, as a snapshot does with the default and
// a declaration may. The merge base needs the value, or the source's next change of it would look like a conflict.
func (s *stream) spellOutRetention(ctx context.Context, collection string, schema *api.Schema) error {
	if schema.HistoryRetention != "" {
		return nil
	}

	latest, err := s.settings(ctx, collection)
	if latest != nil {
		schema.HistoryRetention = latest.HistoryRetention
	}
	return err
}

// sendSalt sends signal's interaction, which carries the source's salt, ahead of the signal. Otherwise, the
// first signal with a user would make the target choose its own salt, and it could no longer accept the
// source's interactions.
func (s *stream) sendSalt(ctx context.Context, signal api.Change) error {
	if personal := s.schemas[signal.Collection].PersonalFeeds; personal != nil && !*personal {
		return nil
	}
	salt, err := s.salt(ctx, indexOf(signal.ID))
	if err != nil || salt == "" {
		return err
	}
	hash, err := userHash(salt, signal.User)
	if err != nil {
		return err
	}
	return s.send(api.Change{Kind: api.KindInteraction, Collection: signal.Collection, Item: signal.Item, Signal: signal.Signal, TS: signal.At, Salt: salt, UserHash: hash})
}

// userHash returns the hash under which a cluster stores the interactions of a user.
func userHash(salt, user string) (string, error) {
	raw, err := hex.DecodeString(salt)
	if err != nil {
		return "", fmt.Errorf("read the source's salt: %w", err)
	}
	if len(raw) != len(entity.Salt{}) {
		return "", fmt.Errorf("the source's salt has %d bytes, expected %d", len(raw), len(entity.Salt{}))
	}

	sum := entity.Salt(raw).User(user)
	return hex.EncodeToString(sum[:]), nil
}

// send yields c with the current cursor.
func (s *stream) send(c api.Change) error {
	if !travels(c) {
		return nil
	}
	if c.Kind == api.KindSchema && s.at.filling(c.Collection) {
		c.Schema = new(relaxed(*c.Schema))
	}
	s.target.needsSalt = s.target.needsSalt && c.Kind != api.KindInteraction
	switch {
	case !s.hasAges:
		c.Created = 0
	case c.Kind == api.KindItem && c.Created == 0: // It counts only if this change has created the item.
		c.Created = int64(indexOf(c.ID))
	}
	c.ID, c.AsOf = s.at.log, 0 // without as_of, the target applies every line

	line := Line{Kind: c.Kind, Collection: c.Collection, Cursor: s.at.String()}
	if c.Kind == api.KindApplied {
		line.position = c.Applied[0].Source
	}
	switch c.Kind {
	case api.KindSchema:
		line.added = s.at.added && s.at.filling(c.Collection) && !s.sent[c.Collection]
		s.sent[c.Collection] = true
	case api.KindDeleteCollection:
		s.sent[c.Collection] = c.Collection == api.DefaultCollection // That one is recreated empty.
	}
	line.complete = s.at.complete(c.Collection)
	line.keyHash = c.KeyHash
	c.KeyHash = ""

	var err error
	s.text, err = verbatim.AppendChange(s.text[:0], &c)
	if err != nil {
		return fmt.Errorf("encode the change at %s: %w", c.ID, err)
	}
	line.Text = bytes.TrimSuffix(s.text, []byte("\n"))
	if !s.yield(line) {
		return errAbandoned
	}
	return nil
}

func (s *stream) sendCursor() error {
	if !s.yield(Line{Cursor: s.at.String()}) {
		return errAbandoned
	}
	return nil
}
