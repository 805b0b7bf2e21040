package transfer

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/verbatim"
)

// Line is one step of a transfer.
type Line struct {
	Kind, Collection string
	// Text is a line for POST /ingest?lines=feed, without the line break. It is valid until the next line. If it is empty, only the
	// cursor advances.
	Text []byte
	// Cursor is where the input resumes after this line. If it is empty, the previous line's cursor applies.
	Cursor string

	position *api.AppliedSource // the source position in Text, if any

	added bool // the line declares an added collection; see added.go

	// keyHash is the api.Change.KeyHash that was omitted from Text. Exports do not have it.
	keyHash string
	// complete is set if all rows and facts of Collection precede the line.
	complete bool
}

// addField adds a string field to Text.
func (l *Line) addField(name, value string) {
	l.Text = fmt.Appendf(nil, `{%q:%q,%s`, name, value, l.Text[1:])
}

// edit decodes l.Text, applies change to it, and encodes it again.
func (l *Line) edit(change func(*api.Change)) error {
	var c api.Change
	if err := json.Unmarshal(l.Text, &c); err != nil {
		return fmt.Errorf("read a line of the kind %s for %q: %w", l.Kind, l.Collection, err)
	}
	change(&c)

	var text bytes.Buffer
	err := verbatim.Encode(&text, c)
	l.Text = bytes.TrimSpace(text.Bytes())
	return err
}

// kindWhole is the Kind of the empty marker line that follows an input's last row and fact in every run.
const kindWhole = "whole"

// Input is data that a Plan can apply.
type Input struct {
	name    string          // the name under which the target stores the cursor
	origin  string          // identifies the source cluster, and is the same for its copies and exports
	sharded map[string]bool // has an entry for every collection
	salt    string          // the interactions' salt, or empty if there are none
	facts   bool            // any facts are included, as api.KindApplied lines
	unhides bool            // the snapshot includes the items that users have unhidden
	repeats bool            // the histories count repeated choices
	ages    bool            // either all items have their ages, or none ever will
	taken   time.Time       // when an export began; zero for a cluster
	// schemas holds the settings of each collection, as of the start of the input.
	schemas map[string]api.Schema
	// deletes maps each collection that a file deletes to whether it is still absent at the end of the file.
	// It is nil for a cluster.
	deletes map[string]bool
	// analysis returns collection's analyzer version in the input, or 0 if it is unknown.
	analysis func(ctx context.Context, collection string) (number int, isGuess bool, err error)
	// settings returns collection's current settings in the source, or nil if it does not exist. It is nil for a file.
	settings func(ctx context.Context, collection string) (*api.CollectionAnswer, error)
	// lines returns the lines that follow the cursor after.
	lines func(ctx context.Context, after string, target targetState) iter.Seq2[Line, error]
	// scan passes all lines of one kind to visit, regardless of any cursor. For a cluster, it reads a new snapshot.
	scan func(ctx context.Context, kind string, visit func(api.Change)) error
	// scanFacts passes the facts of a collection to visit, even if the input does not list it. It is nil for a file.
	scanFacts func(ctx context.Context, collection string, visit func(api.Change)) error
	// inventory summarizes a collection. For a cluster, it reads a new snapshot.
	inventory func(ctx context.Context, collection string, withHistories bool) (*inventory, error)
	// deletions reads a collection's deletions after a position in the source's log. It is nil for a file.
	deletions func(ctx context.Context, collection, after string) (deletionLog, error)
	// position is the position in the source's log that a file reflects. It is empty for a cluster.
	position string
}

func (in Input) isFile() bool { return in.deletes != nil }

// Collections returns the names of the collections, in order.
func (in Input) Collections() []string { return slices.Sorted(maps.Keys(in.sharded)) }

// Source reads a cluster's data for a copy or an export.
type Source struct {
	*Cluster
	// Collections lists the collections to read. If it is empty, all are read.
	Collections []string
	// Follow keeps streaming the cluster's changes indefinitely after the snapshot.
	Follow bool
	// CaughtUp, if not nil, is called in Follow mode once every write that was acknowledged before the start
	// has been read.
	CaughtUp func()

	// hasAges is set if items are sent with their ages. Before an upgrade is final, the last release must be able to read them.
	hasAges bool
}

// UnknownCollectionError reports a selected collection that the source does not have.
type UnknownCollectionError struct {
	Name  string
	Known []string
}

func (e *UnknownCollectionError) Error() string {
	return fmt.Sprintf("there is no collection %q", e.Name)
}

// Input validates s.Collections and returns the data as an Input. clusterID is the source cluster's id.
func (s *Source) Input(ctx context.Context, clusterID string) (Input, error) {
	repeats, err := s.uses(ctx, api.CapabilityRepeats)
	if err != nil {
		return Input{}, err
	}
	s.hasAges, err = s.uses(ctx, api.CapabilitySync)
	if err != nil {
		return Input{}, err
	}
	least, all, err := s.open(ctx)
	if err != nil {
		return Input{}, err
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q", clusterID, slices.Compact(slices.Sorted(slices.Values(s.Collections)))))
	in := Input{name: fmt.Sprintf("copy-%x", sum[:16]), sharded: map[string]bool{}, facts: true, unhides: true, lines: s.lines, scan: s.scan}
	in.repeats = repeats
	in.ages = s.hasAges
	in.origin = clusterID
	in.scanFacts = s.scanFacts
	in.inventory = s.inventory
	in.deletions = s.deletions
	in.settings = s.settings
	in.analysis = func(ctx context.Context, collection string) (int, bool, error) {
		number, err := s.analysis(ctx, collection)
		return number, false, err
	}
	in.schemas = map[string]api.Schema{}
	for name, schema := range all.schemas {
		if s.selects(name) {
			in.schemas[name] = schema
			in.sharded[name] = schema.Sharded
		}
	}
	in.salt, err = s.salt(ctx, least, s.Collections...)
	return in, err
}

// scan implements Input.scan.
func (s *Source) scan(ctx context.Context, kind string, visit func(api.Change)) error {
	least, err := s.committed(ctx)
	if err != nil {
		return err
	}

	only := s.query(s.Collections...)
	only.Set("kind", kind)
	only.Del("include")
	return s.rows(ctx, only, least, func(row api.Change) error {
		if row.Kind == kind {
			visit(row)
		}
		return nil
	})
}

// open returns a log index that covers all acknowledged writes, and the collections as of that index or
// later.
func (s *Source) open(ctx context.Context) (least uint64, all listing, err error) {
	least, err = s.committed(ctx)
	if err != nil {
		return 0, all, err
	}
	all, err = s.list(ctx, least)
	if err != nil {
		return 0, all, err
	}
	for _, name := range s.Collections {
		if _, ok := all.schemas[name]; !ok {
			return 0, all, &UnknownCollectionError{Name: name, Known: slices.Sorted(maps.Keys(all.schemas))}
		}
	}
	return least, all, nil
}

func (s *Source) selects(collection string) bool {
	return len(s.Collections) == 0 || slices.Contains(s.Collections, collection)
}

// errAbandoned ends a stream whose consumer wants no more lines.
var errAbandoned = errors.New("the consumer has stopped")

func (s *Source) lines(ctx context.Context, after string, target targetState) iter.Seq2[Line, error] {
	return func(yield func(Line, error) bool) {
		wanted := true // Tracked separately, because a cancelled ctx masks errAbandoned.
		st := &stream{Source: s, target: target, sent: map[string]bool{}, pageLimit: maxPageLimit, yield: func(l Line) bool {
			wanted = yield(l, nil)
			return wanted
		}}
		if err := st.run(ctx, after); err != nil && wanted {
			yield(Line{}, err)
		}
	}
}
