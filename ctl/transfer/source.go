package transfer

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

// Line is one step of a transfer.
type Line struct {
	Kind, Collection string
	// Text is a line for POST /ingest?lines=feed, without the line break. It is valid until the next line. If it is empty, only the
	// cursor advances.
	Text []byte
	// Cursor is where the input continues after the line; empty: as after the line before.
	Cursor string

	position *api.AppliedSource // the position in Text; nil: it has none

	// keyHash is api.Change.KeyHash, which Text lacks. It is set only after the snapshot of a copy.
	keyHash string
}

// setKeyHash adds the field key_hash to Text.
func (l *Line) setKeyHash(hash string) {
	l.Text = fmt.Appendf(nil, `{"key_hash":%q,%s`, hash, l.Text[1:])
}

// kindWhole is the Kind of a Line without text, which follows the last row and the last fact of an input in every run.
const kindWhole = "whole"

// Input is data that a Plan can apply.
type Input struct {
	name    string          // under which the target stores its cursor
	sharded map[string]bool // has every collection
	salt    string          // of its interactions; empty: it has none
	facts   bool            // it has lines of api.KindApplied, as far as there are facts
	taken   time.Time       // when an export began; zero for a cluster
	// deletes has the collections that a file deletes, and whether they are gone at its end. It is nil for a cluster.
	deletes map[string]bool
	// analysis returns the number of the analysis that a collection has in the input; 0: it is not known.
	analysis func(ctx context.Context, collection string) (number int, isGuess bool, err error)
	// lines returns the lines after a cursor. needsSalt says that the target has no salt yet.
	lines func(ctx context.Context, after string, needsSalt bool) iter.Seq2[Line, error]
}

// Collections returns the names of the collections, in order.
func (in Input) Collections() []string { return slices.Sorted(maps.Keys(in.sharded)) }

// Source is the data of a cluster.
type Source struct {
	*Cluster
	// Collections selects collections; none: all.
	Collections []string
	// Follow continues with the changes of the cluster, without an end.
	Follow bool
	// CaughtUp is called with Follow once all that was acknowledged at the beginning was read. It may be nil.
	CaughtUp func()

	facts bool // the result of sendsFacts
}

// UnknownCollectionError reports a selected collection that the source does not have.
type UnknownCollectionError struct {
	Name  string
	Known []string
}

func (e *UnknownCollectionError) Error() string {
	return fmt.Sprintf("there is no collection %q", e.Name)
}

// Input checks the selection, and returns the data as an input. clusterID is that of the source.
func (s *Source) Input(ctx context.Context, clusterID string) (Input, error) {
	least, all, err := s.open(ctx)
	if err != nil {
		return Input{}, err
	}
	s.facts, err = s.sendsFacts(ctx)
	if err != nil {
		return Input{}, err
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q", clusterID, slices.Compact(slices.Sorted(slices.Values(s.Collections)))))
	in := Input{name: fmt.Sprintf("copy-%x", sum[:16]), sharded: map[string]bool{}, facts: s.facts, lines: s.lines}
	in.analysis = func(ctx context.Context, collection string) (int, bool, error) {
		number, err := s.analysis(ctx, collection)
		return number, false, err
	}
	for name, schema := range all.schemas {
		if s.selects(name) {
			in.sharded[name] = schema.Sharded
		}
	}
	in.salt, err = s.salt(ctx, least, s.Collections...)
	return in, err
}

// open returns the log index of all acknowledged writes, and the collections as of then or later.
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

func (s *Source) lines(ctx context.Context, after string, needsSalt bool) iter.Seq2[Line, error] {
	return func(yield func(Line, error) bool) {
		wanted := true // The error does not show it: the end of ctx replaces errAbandoned.
		st := &stream{Source: s, needsSalt: needsSalt, pageLimit: maxPageLimit, yield: func(l Line) bool {
			wanted = yield(l, nil)
			return wanted
		}}
		if err := st.run(ctx, after); err != nil && wanted {
			yield(Line{}, err)
		}
	}
}
