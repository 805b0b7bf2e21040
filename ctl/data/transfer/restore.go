package transfer

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/position"
	"github.com/tidaldb/tidal/daemon/api/verbatim"
)

// Restore fills one collection from a cluster that was started from a backup and receives no writes.
//
// Such a source has no log to follow, and has a different history in each run. The cursor is therefore just a
// row's position in the snapshot, which is the same in every cluster started from the same data.
type Restore struct {
	// Schema holds the collection's settings in the backup.
	Schema api.Schema
	// Rows counts the collection's items, totals, embeddings, hidden items and interactions. Items counts
	// only its items.
	Rows, Items uint64
	// Lines counts the rows and the facts.
	Lines uint64
	// Resumes reports that an earlier run has begun this restore.
	Resumes bool
	// Warnings describes possible harm that does not prevent the restore.
	Warnings []string

	source         *Source
	log            string // a position in the source's log
	checkedAt      string // the destination's log position just before its state was read
	from           Origin
	to             *Destination
	noInteractions bool
	syncs          bool // the destination uses api.CapabilitySync
	meanwhile      Meanwhile
}

// NewRestore counts the rows of from.Collection in source, and checks that they can be restored into the
// named collection in target. It changes nothing. It returns an *UnknownCollectionError if source lacks the
// collection, and a *ConflictError if target cannot accept it.
func NewRestore(ctx context.Context, source *Cluster, from Origin, target *Cluster, name string, noInteractions bool) (*Restore, error) {
	if err := target.Client.CheckRelease(ctx); err != nil {
		return nil, err
	}

	backup := &Source{Cluster: source}
	_, all, err := backup.open(ctx)
	if err != nil {
		return nil, err
	}
	schema, ok := all.schemas[from.Collection]
	if !ok {
		return nil, &UnknownCollectionError{Name: from.Collection, Known: slices.Sorted(maps.Keys(all.schemas))}
	}
	schema.Analysis, err = source.analysis(ctx, from.Collection)
	if err != nil {
		return nil, err
	}
	r := &Restore{Schema: schema, source: backup, log: all.begin, from: from, noInteractions: noInteractions}
	salt := ""
	err = r.visit(ctx, "", func(row api.Change) error {
		r.Lines++
		if row.Kind != api.KindApplied {
			r.Rows++
		}
		switch row.Kind {
		case api.KindItem:
			r.Items++
		case api.KindInteraction:
			salt = row.Salt
		}
		return nil
	})
	if err != nil {
		return nil, err
	}

	hasCounts, err := source.uses(ctx, api.CapabilityRepeats)
	if err != nil {
		return nil, err
	}
	r.Warnings, err = target.repeatsWarnings(ctx, hasCounts && salt != "")
	if err != nil {
		return nil, err
	}

	r.syncs, err = target.uses(ctx, api.CapabilitySync)
	if err != nil {
		return nil, err
	}
	if err := checkSupported(from.Collection, schema, r.syncs); err != nil {
		return nil, err
	}

	// Each shard samples users by the items that it has, so other shards would give other recommendations.
	r.Schema.PlacedAs = cmp.Or(schema.PlacedAs, from.Collection)
	if !schema.Sharded || r.Schema.PlacedAs == name {
		r.Schema.PlacedAs = ""
	}

	_, there, err := (&Source{Cluster: target}).open(ctx)
	if err != nil {
		return nil, err
	}
	r.checkedAt = there.begin
	r.to, err = target.Destination(ctx, name)
	if err != nil {
		return nil, err
	}
	r.Resumes = r.to.claim.unfinished()
	return r, r.check(ctx, salt)
}

// check verifies that the destination is compatible with the source. salt is the salt of the source's
// interactions.
func (r *Restore) check(ctx context.Context, salt string) error {
	if err := r.to.Accepts(r.from); err != nil {
		return err
	}
	const remedy = "which cannot change; restore under another name with --as, or delete the collection first"
	switch s := r.to.settings; {
	case s == nil:
	case s.Sharded != r.Schema.Sharded:
		kinds := map[bool]string{true: "sharded", false: "replicated"}
		return &ConflictError{ConflictSharding, fmt.Sprintf("the collection is %s in the backup, but %q is %s, %s", kinds[r.Schema.Sharded], r.to.Name, kinds[s.Sharded], remedy)}
	case s.Dimension != nil && *s.Dimension != r.Schema.Dimension:
		return &ConflictError{ConflictData, fmt.Sprintf("embeddings have the dimension %d in the backup, but %d in %q, %s", r.Schema.Dimension, *s.Dimension, r.to.Name, remedy)}
	case !r.Resumes && hasOwnRules(s.Search.Rules, rulesOf(r.Schema)):
		return &ConflictError{ConflictData, fmt.Sprintf("%q has merchandising rules that the backup lacks, and the restore would remove them; "+
			"restore under another name with --as, or delete the collection first", r.to.Name)}
	}
	if salt == "" {
		return nil
	}
	there, err := r.to.cluster.saltState(ctx)
	if err == nil && there.rejects(salt) {
		return saltConflict(omitHistories)
	}
	return err
}

// visit calls fn for each snapshot row after mark, or for every row if mark is empty.
func (r *Restore) visit(ctx context.Context, mark string, fn func(api.Change) error) error {
	only := r.source.query(r.from.Collection)
	after := api.AfterSnapshot
	if mark != "" {
		after = position.WithRow(r.log, mark)
	}
	return r.source.snapshot(ctx, only, func() string { return after }, func() uint64 { return 0 }, func(row api.Change) error {
		after = row.ID
		unwanted := row.Kind == api.KindSchema || row.Kind == api.KindInteraction && r.noInteractions
		if row.Collection != r.from.Collection || unwanted || !travels(row) {
			return nil
		}
		return fn(row)
	})
}

// missing passes the rows and the facts that the destination lacks to fn.
func (r *Restore) missing(ctx context.Context, fn func(api.Change) error) error {
	renamed := r.to.Name != r.from.Collection
	if renamed && r.to.rows.Mark == "" {
		// If the collection had been renamed before, its own note follows, and replaces this one.
		formerName := &api.AppliedSource{Name: formerNameSource, SourcePosition: api.SourcePosition{Lines: 1, Mark: r.from.Collection}}
		for _, fact := range []api.Applied{{Origin: r.from.Collection}, {Source: formerName}} {
			if err := fn(factLine(r.to.Name, fact)); err != nil {
				return err
			}
		}
	}

	pass := func(row api.Change) error {
		for _, fact := range row.Applied {
			confine(fact, renamed)
		}
		return fn(row)
	}

	// A client may retry an event that is in the backup. Once the item's totals have arrived, only the
	// receipt keeps it from counting twice, so send the receipts first.
	if r.to.rows.Mark == "" {
		err := r.receipts(ctx, func(row api.Change) error {
			row.ID = "" // The cursor stays before the first row.
			return pass(row)
		})
		if err != nil {
			return err
		}
	}

	err := r.visit(ctx, r.to.rows.Mark, func(row api.Change) error {
		sent := isReceipt(row) && r.to.claim.ReceiptsFirst
		if sent {
			return nil
		}
		return pass(row)
	})
	if err != nil {
		return err
	}
	return r.source.resetDoubts(ctx, r.from.Collection, fn)
}

func isReceipt(row api.Change) bool { return row.Kind == api.KindApplied && row.Applied[0].Key != nil }

// receipts calls fn for each of the collection's idempotency receipts in the backup.
func (r *Restore) receipts(ctx context.Context, fn func(api.Change) error) error {
	return r.source.rows(ctx, r.source.factsQuery(r.from.Collection), 0, func(row api.Change) error {
		if row.Collection != r.from.Collection || !isReceipt(row) {
			return nil
		}
		return fn(row)
	})
}

// lines returns the rows that the destination lacks, rewritten to use its collection name.
func (r *Restore) lines(ctx context.Context, w *watch) iter.Seq2[load.Line, error] {
	return func(yield func(load.Line, error) bool) {
		var text []byte
		wanted := true // Tracked separately, because a cancelled ctx masks errAbandoned.
		err := r.missing(ctx, func(row api.Change) error {
			w.tick(ctx)
			mark := position.RowOf(row.ID)
			row.ID, row.AsOf, row.Collection = r.log, 0, r.to.Name // Without as_of, the target applies every line.
			if !r.syncs {
				row.Created = 0
			}

			var err error
			text, err = verbatim.AppendChange(text[:0], &row)
			if err != nil {
				return fmt.Errorf("encode the row at %s: %w", mark, err)
			}
			wanted = yield(load.Line{Text: bytes.TrimSuffix(text, []byte("\n")), Cursor: mark}, nil)
			if !wanted {
				return errAbandoned
			}
			return nil
		})
		if err != nil && wanted {
			yield(load.Line{}, err)
		}
	}
}

// Meanwhile describes the signals that clients sent during the restore. It is valid after Run.
func (r *Restore) Meanwhile() Meanwhile { return r.meanwhile }

// newWatch returns the watch for r, which must already have claimed the collection.
func (r *Restore) newWatch() *watch {
	d := r.to
	save := func(ctx context.Context, from string) error {
		return d.updateClaim(ctx, func(stored claim) claim {
			if stored.same(r.from) {
				stored.Began = from
			}
			return stored
		})
	}
	return &watch{
		cluster: d.cluster, collections: []string{d.Name}, from: d.claim.Began, save: save, again: d.cluster.note(d.Name, signalsSource),
		carries: true,
	}
}

// ErrDestinationDeleted reports that the collection was deleted while a restore filled it.
var ErrDestinationDeleted = errors.New("the collection was deleted during the restore")

// Run writes the rows that the destination lacks, and then its settings. Observer.Progress and Result.Lines
// include rows from earlier runs, and never exceed r.Lines. Run returns a *ConflictError if the destination
// cannot accept the data, and ErrDestinationDeleted if it is deleted in the meantime.
func (r *Restore) Run(ctx context.Context, o Observer) (Result, error) {
	if err := r.to.cluster.checkStoresFacts(ctx, api.DefaultCollection); err != nil {
		return Result{}, err
	}
	if err := r.begin(ctx); err != nil {
		return Result{}, err
	}
	w := r.newWatch()

	if r.to.rows.Mark == "" {
		err := r.to.updateClaim(ctx, func(stored claim) claim {
			stored.ReceiptsFirst = true
			return stored
		})
		if err != nil {
			return Result{}, err
		}
	}

	stored := r.to.rows
	// After a resume, the interactions of one user may come again, which changes nothing but the count.
	total := func(done load.Result) uint64 { return min(stored.Lines+done.Lines, r.Lines) }
	o.Progress(total(load.Result{}))
	reading, stopReading := context.WithCancel(ctx)
	defer stopReading()
	done, err := load.Run(ctx, r.to.cluster.Client, load.Job{
		Collection: r.to.Name, Source: rowsSource, From: &stored.SourcePosition, Feed: true, Patience: r.to.cluster.Patience,
		Progress: func(done load.Result) { o.Progress(total(done)) }, Interrupt: stopReading,
		Refused: func(refusal load.Refusal) error {
			if refusedForSalt(refusal) {
				return saltConflict(omitHistories)
			}
			var row api.Change
			_ = json.Unmarshal(refusal.Text, &row) // The line was encoded from such a value.
			o.Refused(fmt.Sprintf("%s of item %q: %s", row.Kind, row.Item, refusal.Detail))
			return nil
		},
	}, r.lines(reading, w))
	result := Result{Lines: total(done), Refused: stored.Refused + done.Refused + done.RefusedEarlier}
	if err == nil {
		r.meanwhile, err = w.settle(ctx)
	}
	if client.HasCode(err, api.CodeUnknownCollection) {
		err = ErrDestinationDeleted
	}
	if err == nil {
		err = r.finish(ctx)
	}
	if err == nil {
		err = r.to.cluster.checkAnalysis(ctx, r.to.Name, r.Schema.Analysis, o.Warn)
	}
	return result, err
}

// accepted returns as much of r.Schema as the destination supports.
func (r *Restore) accepted() api.Schema {
	if r.syncs {
		return r.Schema
	}
	return withoutSync(r.Schema)
}

// begin creates and claims the collection, and applies the relaxed settings that are used while it is filled.
func (r *Restore) begin(ctx context.Context) error {
	d := r.to
	err := d.declare(ctx, relaxed(r.accepted()), func(s *api.CollectionAnswer) (bool, error) { return s == nil, nil })
	if err != nil {
		return fmt.Errorf("create the collection: %w", err)
	}
	err = d.updateClaim(ctx, func(stored claim) claim {
		if stored.Target != "" {
			return stored
		}
		return claim{Origin: r.from, Began: r.checkedAt}
	})
	if err != nil {
		return err
	}
	if !d.claim.same(r.from) {
		return d.otherRestore(d.claim)
	}
	// Once there are rows, a concurrent run may have set the final settings.
	return d.declare(ctx, relaxed(r.accepted()), func(s *api.CollectionAnswer) (_ bool, err error) {
		if s == nil {
			return false, ErrDestinationDeleted
		}
		d.rows, err = d.readSource(ctx, rowsSource)
		return d.rows.Lines == 0, err
	})
}

// finish gives the collection its settings, and marks the restore as done.
func (r *Restore) finish(ctx context.Context) error {
	d := r.to
	err := d.declare(ctx, r.accepted(), func(s *api.CollectionAnswer) (bool, error) {
		if s == nil {
			return false, ErrDestinationDeleted
		}
		return true, nil
	})
	if err != nil {
		return fmt.Errorf("apply the settings: %w", err)
	}
	return d.updateClaim(ctx, func(stored claim) claim {
		stored.Done = stored.Done || stored.same(r.from)
		return stored
	})
}
