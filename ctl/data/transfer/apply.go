package transfer

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"regexp"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/daemon/api"
)

// Observer receives progress reports from a running Plan. All callbacks except Reached are required. They are
// called one at a time.
type Observer struct {
	// Progress gets the number of lines that were read in this run.
	Progress func(lines uint64)
	// Reached, if not nil, receives the cursor at which this run started and the cursor of the last decided
	// line.
	Reached func(first, cursor string)
	// Refused receives a message for each line that the target refused.
	Refused func(string)
	// Warn receives a warning whenever the target may end up different from the input, for example because it
	// keeps a deleted user's data or loses other inputs' cursors.
	Warn func(string)
	// Note receives reports that need no action. Only Plan.Run calls it.
	Note func(string)
}

// Result is the outcome of a Plan.
type Result struct {
	// Lines counts the lines read in this run. If the run succeeded, the target has applied or refused all of
	// them.
	Lines uint64
	// Refused counts the lines that the target refused, including during the earlier runs that this one
	// resumes.
	Refused uint64
}

// Run applies the input, resuming from the stored cursor. It returns a *ConflictError if the input conflicts
// with the target's data. The Result is valid even if there is an error.
func (p *Plan) Run(ctx context.Context, o Observer) (Result, error) {
	a := &applier{
		Plan: p, Observer: o,
		owned: map[string]bool{}, forgotten: map[[2]string]bool{}, own: map[string]map[string]uint64{}, replaced: map[string]bool{},
		keepsAges: map[string]bool{},
	}

	if p.Resumes {
		a.at, a.result.Refused = p.stored.SourcePosition, p.stored.Refused
	} else if err := a.begin(ctx); err != nil {
		return Result{}, err
	}
	a.first = a.at.Mark

	err := p.target.checkStoresFacts(ctx, p.cursorHome)
	if err != nil {
		return Result{}, err
	}
	if !p.in.facts {
		o.Warn(withoutFacts)
	}
	a.dated, err = p.target.uses(ctx, api.CapabilityDated)
	if err != nil {
		return Result{}, err
	}
	a.resends, err = p.target.uses(ctx, api.CapabilityResend)
	if err != nil {
		return Result{}, err
	}

	for name, base := range p.missingBases {
		if err := p.saveBase(ctx, name, base); err != nil {
			return Result{}, err
		}
	}

	if err := a.openWatch(ctx); err != nil {
		return Result{}, err
	}

	if err := a.openFilledVisits(ctx); err != nil {
		return Result{}, err
	}

	reading, stopReading := context.WithCancel(ctx)
	defer stopReading()
	next, stop := iter.Pull2(p.in.lines(reading, a.at.Mark, targetState{needsSalt: p.needsSalt, received: p.received}))
	defer stop()
	for cursor := ""; ; {
		barrier, err := a.sendData(ctx, cursor, next, stopReading)
		switch {
		case err != nil:
		case barrier == nil:
			return a.result, nil
		case barrier.Kind == kindWhole:
			err = a.finishFilling(ctx)
		default:
			err = a.changeCollection(ctx, *barrier)
		}

		conflict, ok := errors.AsType[*ConflictError](err)
		if ok && (conflict.Reason == ConflictPositions || conflict.Reason == ConflictOwnData) {
			err = cmp.Or(a.recordStop(ctx), err)
		}
		if err != nil {
			return a.result, err
		}
		cursor = barrier.Cursor
	}
}

// begin discards the progress of earlier runs. Any data already in the target is treated as the target's own.
func (a *applier) begin(ctx context.Context) error {
	if err := a.createCursorHome(ctx); err != nil {
		return err
	}
	if err := a.sweepLeftovers(ctx); err != nil {
		return err
	}
	if len(a.Filled) > 0 {
		if err := a.beginMerge(ctx); err != nil {
			return err
		}
	}
	for _, name := range a.Filled {
		if err := a.setOwned(ctx, name, false); err != nil {
			return err
		}
	}
	if err := a.forget(ctx, a.stored); err != nil {
		return err
	}
	if err := a.scheduleSweeps(ctx); err != nil {
		return err
	}
	for _, name := range a.in.Collections() {
		if err := a.forgetID(ctx, name); err != nil {
			return err
		}
		if err := a.resetBase(ctx, name); err != nil {
			return err
		}
	}
	return a.beginWatch(ctx)
}

// forget deletes source from the target, if it exists.
func (p *Plan) forget(ctx context.Context, source api.Source) error {
	if source.Lines == 0 {
		return nil
	}
	return p.target.retry(ctx, func() error {
		if err := p.target.Client.ForgetSource(ctx, source); !client.HasCode(err, api.CodeNotFound) {
			return err
		}
		return nil
	})
}

// applier is the state of a running Plan.
type applier struct {
	*Plan
	Observer
	at      load.Position // the position stored in the target
	first   string        // the cursor at which this run has begun
	result  Result
	owned   map[string]bool // what this run has passed to setOwned
	dated   bool            // the target accepts dated deletions
	resends bool            // the target tracks which totals a merge has replaced
	whole   bool            // the input has sent kindWhole
	watch   *watch          // nil once the collections are complete

	keepsAges map[string]bool    // by collection, as far as it is known; see ages.go
	forgotten map[[2]string]bool // the sources that this run has deleted, by collection and name

	own      map[string]map[string]uint64 // line counts from ownPositions, by collection and name
	replaced map[string]bool              // the collections for which this run has sent totals
}

// sendData stores cursor, unless it is empty, and sends lines up to the next barrier, a line that affects a
// whole collection. It returns the barrier once all preceding lines are decided, or nil at the end of the
// input.
func (a *applier) sendData(ctx context.Context, cursor string, next func() (Line, error, bool), interrupt func()) (barrier *Line, err error) {
	// An empty line would take no record, and an attribution would count another client's write towards the batch.
	padding := noOpFact(a.cursorHome)

	lines := func(yield func(load.Line, error) bool) {
		if cursor != "" && !yield(load.Line{Text: padding, Cursor: cursor}, nil) {
			return
		}
		for {
			l, err, ok := next()
			if ok && err == nil {
				err = a.prepare(ctx, &l)
			}
			switch {
			case !ok:
				return
			case err != nil:
				yield(load.Line{}, err)
				return
			case l.Kind == api.KindInteraction && a.options.NoInteractions, l.Kind == api.KindApplied && !a.in.facts:
				l.Text = nil
			case l.Kind == api.KindTotals:
				a.replaced[l.Collection] = true
			}
			if len(l.Text) > 0 {
				a.result.Lines++
			} else {
				l.Text = padding
			}
			if l.Kind == api.KindSchema || l.Kind == api.KindDeleteCollection || l.Kind == kindWhole {
				barrier = &l
				return
			}
			if !yield(load.Line{Text: l.Text, Cursor: l.Cursor, Number: a.result.Lines}, nil) {
				return
			}
		}
	}
	before := a.result.Lines
	progress := func(r load.Result) {
		a.Progress(before + r.Lines)
		if a.Reached != nil {
			a.Reached(a.first, r.Cursor)
		}
	}
	done, err := load.Run(ctx, a.target.Client, load.Job{
		Collection: a.cursorHome, Source: a.in.name, From: new(a.at), Feed: true, Patience: a.target.Patience,
		Progress: progress, Refused: a.refused, Interrupt: interrupt,
	}, lines)
	a.result.Refused += done.Refused + done.RefusedEarlier
	if done.Source != "" {
		a.at = load.Position{Lines: a.at.Lines + done.Lines, Mark: done.Cursor}
	}
	return barrier, err
}

// prepare adapts l to the target's state before it is sent.
func (a *applier) prepare(ctx context.Context, l *Line) error {
	if a.watch != nil {
		a.watch.tick(ctx)
	}

	// The target deduplicates a signal by its key hash, in case a client has also sent it there.
	keyed := a.in.facts && l.keyHash != ""
	watched := a.watch != nil && l.Kind == api.KindSignal
	switch {
	case watched && keyed && a.resends:
		l.addField("filling_key_hash", l.keyHash)
	case watched:
		l.addField("key_hash", ownKeyHash)
	case keyed && l.complete:
		l.addField("key_hash", l.keyHash)
	}

	if err := a.checkAge(ctx, l); err != nil {
		return err
	}

	if !a.in.facts {
		return nil
	}
	// Only an input with facts has the times of its hard negatives, which a dated deletion needs.
	if a.dated && l.Kind == api.KindDeleteUser {
		if err := l.keepLaterActivity(); err != nil {
			return err
		}
	}
	if err := a.guard(ctx, l); err != nil {
		return err
	}
	return a.keepOwnPosition(ctx, l)
}

// refused reports a refused line. It returns an error to stop the run if the following lines would be refused
// too.
func (a *applier) refused(r load.Refusal) error {
	var c api.Change
	_ = json.Unmarshal(r.Text, &c) // a line that cannot be read has empty names
	switch {
	case refusedForSalt(r):
		return saltConflict(restartWithoutHistories)
	case refusedDatedDeletion(r):
		return errWithoutDatedDeletions
	case c.KeepActivity && (r.Code == api.CodeCapabilityMissing || r.Code == api.CodeBadRequest):
		return errors.New("the target cannot delete an item and keep its activity until its upgrade is finalized; " +
			"finish the upgrade, and rerun the command with --again --merge")
	case r.Code == api.CodeUnknownCollection:
		return fmt.Errorf("the collection %q is gone from the target; pass --again to start over", c.Collection)
	}
	a.Refused(fmt.Sprintf("%s of item %q in %q: %s", c.Kind, c.Item, c.Collection, r.Detail))
	return nil
}

// hashDigits matches a salt or a user hash.
var hashDigits = regexp.MustCompile(`^[0-9a-f]{32}$`)

// refusedForSalt reports whether the target refused a line because it uses a different salt. This has to be
// inferred. The error code is part of the replicated state, so it must remain bad_request, but a valid
// interaction cannot get that code for any other reason.
func refusedForSalt(r load.Refusal) bool {
	var c api.Change
	line := json.NewDecoder(bytes.NewReader(r.Text))
	line.DisallowUnknownFields()
	if r.Code != api.CodeBadRequest || line.Decode(&c) != nil || c.Kind != api.KindInteraction {
		return false
	}
	validHashes := hashDigits.MatchString(c.Salt) && hashDigits.MatchString(c.UserHash) && strings.Trim(c.Salt, "0") != ""
	return validHashes && api.CheckID("item", c.Item) == nil && slices.Contains([]string{"", api.MeansSeen, api.MeansDislike}, c.Means)
}

// changeCollection applies a line that declares or deletes a collection. Such lines are sent separately,
// because only PUT can create a sharded collection, and no data may follow refused settings. The cursor is
// stored afterwards, so a resumed run may repeat the line, which is harmless.
func (a *applier) changeCollection(ctx context.Context, l Line) error {
	var c api.Change
	if err := json.Unmarshal(l.Text, &c); err != nil {
		return fmt.Errorf("read the settings of %q: %w", l.Collection, err)
	}
	if l.added {
		if err := a.beginAdded(ctx, c.Collection); err != nil {
			return err
		}
	}
	if c.Kind == api.KindDeleteCollection {
		if owned, err := a.owns(ctx, c.Collection); err != nil {
			return err
		} else if !owned {
			return a.ownDataConflict(c.Collection)
		}
		if err := a.forgetID(ctx, c.Collection); err != nil {
			return err
		}
	}
	var err error
	if c.Schema != nil {
		err = a.changeSettings(ctx, c)
	} else {
		err = a.sendAlone(ctx, c, l.Text)
	}
	switch {
	case err != nil && c.Kind == api.KindDeleteCollection:
		return fmt.Errorf("the source has deleted the collection %q, but the target did not: %w", c.Collection, err)
	case err != nil:
		return fmt.Errorf("the target did not accept the settings of the collection %q: %w", c.Collection, err)
	case c.Kind == api.KindDeleteCollection && c.Collection == a.cursorHome: // the cursor was deleted too
		a.at = load.Position{}
		a.Warn(fmt.Sprintf("the collection %q was deleted to match the source, along with the positions of any other copies and imports "+
			"in the target; use --merge to restart a copy or the import of an export", c.Collection))
		if a.watch != nil {
			err = a.saveWatch(ctx, a.watch.from)
		}
		if err != nil {
			return err
		}
	case c.Kind == api.KindDeleteCollection:
		delete(a.owned, c.Collection)
		delete(a.keepsAges, c.Collection)
		delete(a.own, c.Collection)
		return nil
	}
	return a.claim(ctx, c.Collection)
}

// sendAlone sends text, the encoding of c, without storing a cursor. It returns an error if the target refuses it.
func (a *applier) sendAlone(ctx context.Context, c api.Change, text []byte) error {
	refused := func(r load.Refusal) error {
		if c.Kind == api.KindDeleteCollection && r.Code == api.CodeUnknownCollection {
			return nil
		}
		return errors.New(r.Detail)
	}

	job := load.Job{Collection: a.cursorHome, Feed: true, Patience: a.target.Patience, Refused: refused}
	_, err := load.Run(ctx, a.target.Client, job, func(yield func(load.Line, error) bool) { yield(load.Line{Text: text}, nil) })
	return err
}
