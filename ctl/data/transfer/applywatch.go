package transfer

import (
	"context"
	"fmt"

	"github.com/tidaldb/tidal/ctl/data/load"
)

// ConflictSignals is the ConflictError reason for a copy or import that transferred all data, but cannot
// guarantee that the signals sent to the target in the meantime count exactly once.
const ConflictSignals = "signals_in_doubt"

// withoutWatch is the warning for a collection that is added after the watch has ended.
const withoutWatch = "until all the data has arrived, its totals replace any signals that clients send to the target; do not let clients write there before then"

// watchNote returns the note that stores watch.from next to the cursor. It is cleared once all rows and facts
// have arrived.
func (p *Plan) watchNote() load.Job { return p.target.note(p.cursorHome, p.in.name+"-1") }

// againSource returns the source to use as watch.again.
func (p *Plan) againSource() load.Job { return p.target.note(p.cursorHome, p.in.name+"-2") }

func (p *Plan) saveWatch(ctx context.Context, from string) error {
	return load.SetNote(ctx, p.target.Client, p.watchNote(), from)
}

// beginWatch discards any earlier run's watch, and starts a new one from just before the plan checked which
// collections contain data.
func (p *Plan) beginWatch(ctx context.Context) error {
	again := p.againSource()
	stored, err := p.target.storedSource(ctx, again.Collection, again.Source)
	if err != nil {
		return err
	}
	if err := p.forget(ctx, stored); err != nil {
		return err
	}
	return p.saveWatch(ctx, p.checkedAt)
}

// openWatch sets a.watch, unless an earlier run has finished the watch. The target must support facts.
func (a *applier) openWatch(ctx context.Context) error {
	from, err := load.Note(ctx, a.target.Client, a.watchNote())
	if err != nil || from == "" {
		return err
	}

	a.watch = &watch{
		cluster: a.target, collections: a.in.Collections(), from: from, save: a.saveWatch, again: a.againSource(),
		carries: a.in.facts, resends: a.resends,
	}
	return nil
}

// finishFilling reapplies any client signals that were overwritten, and marks the collections as complete. If
// counts may be wrong, it returns a *ConflictError, which a rerun does not repeat.
func (a *applier) finishFilling(ctx context.Context) error {
	if a.watch == nil {
		return a.markWhole(ctx)
	}

	m, err := a.watch.settle(ctx)
	if err != nil {
		return err
	}
	if err := a.markWhole(ctx); err != nil {
		return err
	}

	a.watch = nil
	if err := a.saveWatch(ctx, ""); err != nil || m.Kept {
		return err
	}
	return &ConflictError{ConflictSignals, fmt.Sprintf("%s; for exact counts, stop the target's clients, delete the collections there, rerun the command, "+
		"and then catch up; to accept the counts, just rerun the command", m.Doubt())}
}
