package transfer

import (
	"context"
	"fmt"

	"github.com/tidaldb/tidal/ctl/load"
)

// ConflictSignals is the code of a ConflictError for a copy or an import that has brought all data, but cannot make each signal count
// once that clients have sent to the target meanwhile.
const ConflictSignals = "signals_in_doubt"

// withoutWatch is the warning about a target whose log cannot tell the signals of a transfer from those of clients.
const withoutWatch = "until all the data has arrived, its totals replace any signals that clients send to the target; do not let clients write there before then"

// watchNote is the note beside the cursor with watch.from. It is empty once all rows and facts have arrived.
func (p *Plan) watchNote() load.Job { return p.target.note(cursorCollection, p.in.name+"-1") }

// againSource is watch.again.
func (p *Plan) againSource() load.Job { return p.target.note(cursorCollection, p.in.name+"-2") }

func (p *Plan) saveWatch(ctx context.Context, from string) error {
	return load.SetNote(ctx, p.target.Client, p.watchNote(), from)
}

// beginWatch replaces the watch of earlier runs by one that begins before the plan found which collections have data.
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

// openWatch sets a.watch, unless an earlier run has ended it. The target stores facts.
func (a *applier) openWatch(ctx context.Context) error {
	from, err := load.Note(ctx, a.target.Client, a.watchNote())
	if err != nil || from == "" {
		return err
	}

	a.watch = &watch{
		cluster: a.target, collections: a.in.Collections(), from: from, save: a.saveWatch, again: a.againSource(),
		stores: true, carries: a.facts,
	}
	return nil
}

// finishFilling settles the signals of clients, and marks the collections as whole. A doubt is reported once, as a *ConflictError.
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
