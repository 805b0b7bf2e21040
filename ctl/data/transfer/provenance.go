package transfer

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/daemon/api/position"
)

// A merge may delete only the items that came from its own source cluster. Each collection therefore has one note per
// source cluster, which lists the copies and exports of that cluster that have written to it, and when they did.

// maxVisits keeps a provenance below api.MaxMarkBytes. The items of a forgotten visit count as the target's own.
const maxVisits = 10

// visit is a period in which one input has written to a collection. It includes the runs that resumed the input.
type visit struct {
	Input string `json:"input"`
	// After and Until are indexes in the target's log. Until is 0 for as long as the input's cursor can advance.
	After uint64 `json:"after"`
	Until uint64 `json:"until,omitempty"`
	// Reached is the position in the source's log that the collection reflects, if it is known.
	Reached string `json:"reached,omitempty"`
	// Swept means that the visit began by deleting the items that the source had deleted.
	Swept bool `json:"swept,omitempty"`
}

// provenance records what a collection has received from one source cluster.
type provenance struct {
	Visits []visit `json:"visits"`
	// Pending is the input that has begun a merge, and has not applied the source's deletions yet.
	Pending string `json:"pending,omitempty"`
}

// covers reports whether a visit was in progress at an index in the target's log.
func (v provenance) covers(index uint64) bool {
	return slices.ContainsFunc(v.Visits, func(one visit) bool { return one.After < index && index <= one.Until })
}

func (v provenance) hasInput(name string) bool {
	return slices.ContainsFunc(v.Visits, func(one visit) bool { return one.Input == name })
}

// current returns the index of the visit that an input is continuing, or -1.
func (v provenance) current(input string) int {
	return slices.IndexFunc(v.Visits, func(one visit) bool { return one.Input == input && one.Until == 0 })
}

// compare reports whether the collection already reflects a position in the source's log, and whether it has data
// from another history, which cannot be ordered with that position.
func (v provenance) compare(id string) (isReflected, isUnordered bool) {
	at, _ := position.Parse(id) // The zero position belongs to no history.
	for _, one := range v.Visits {
		reached, err := position.Parse(one.Reached)
		switch {
		case err != nil, reached.History != at.History:
			isUnordered = true
		case reached.Index >= at.Index:
			isReflected = true
		}
	}
	return isReflected, isUnordered
}

// provenanceNote returns the note that holds a collection's provenance. Its name matches the bookkeeping pattern.
func (p *Plan) provenanceNote(collection string) load.Job {
	sum := sha256.Sum256([]byte(p.in.origin))
	return p.target.note(collection, fmt.Sprintf("copy-%x-3", sum[:16]))
}

func (p *Plan) readProvenance(ctx context.Context, collection string) (v provenance, _ error) {
	text, err := load.Note(ctx, p.target.Client, p.provenanceNote(collection))
	if err != nil || json.Unmarshal([]byte(text), &v) == nil {
		return v, err
	}

	// Earlier releases recorded only the last input, and not when it began.
	f, err := p.target.filling(ctx, collection)
	if f.Input == p.in.name {
		v.Visits = []visit{{Input: f.Input}}
	}
	return v, err
}

func (p *Plan) saveProvenance(ctx context.Context, collection string, v provenance) error {
	v.Visits = v.Visits[max(0, len(v.Visits)-maxVisits):]
	text, _ := json.Marshal(v) // Strings and numbers cannot fail.
	return load.SetNote(ctx, p.target.Client, p.provenanceNote(collection), string(text))
}

// endVisits returns v with an end for each visit, which is the last write of its input. It stores nothing.
func (p *Plan) endVisits(ctx context.Context, collection string, v provenance) (provenance, error) {
	v.Visits = slices.Clone(v.Visits)
	for i := range v.Visits {
		one := &v.Visits[i]
		if one.Until != 0 {
			continue
		}

		stored, err := p.target.storedSource(ctx, p.cursorHome, one.Input)
		if err != nil {
			return v, err
		}
		one.Until = stored.Index
		if stored.Lines == 0 { // The cursor was deleted.
			one.Until = math.MaxInt64
		}

		at, notOfCopy := parseCursor(stored.Mark)
		if notOfCopy == nil && at.begun(collection) {
			one.Reached = at.log
		}
	}
	return v, nil
}

// openVisit records that the input is about to write to a collection, unless it is continuing a visit. If the input
// has begun a merge there, it first applies the source's deletions.
func (a *applier) openVisit(ctx context.Context, collection string) error {
	v, err := a.readProvenance(ctx, collection)
	if err != nil {
		return err
	}

	next := visit{Input: a.in.name, Reached: a.in.position}
	if v.Pending == a.in.name {
		next.Swept, err = a.sweep(ctx, collection, v)
		if err != nil {
			return err
		}
		v.Pending = ""
	}

	if v.current(a.in.name) < 0 {
		next.After, err = a.target.committed(ctx)
		if err != nil {
			return err
		}
		v.Visits = append(v.Visits, next)
	}
	return a.saveProvenance(ctx, collection, v)
}

// openFilledVisits calls openVisit for the collections that have data, because a resumed run may never send their
// settings. A copy leaves a pending merge until it reaches the collection: only from then on does it forward the
// deletions in the source's log. A file must not be scanned while its lines are being read.
func (a *applier) openFilledVisits(ctx context.Context) error {
	for _, name := range a.in.Collections() {
		if settings, err := a.target.settings(ctx, name); err != nil {
			return err
		} else if settings == nil {
			continue
		}

		v, err := a.readProvenance(ctx, name)
		if err != nil {
			return err
		}
		isDue := a.Resumes && slices.Contains(a.Filled, name)
		if v.Pending == a.in.name {
			isDue = a.in.isFile()
		}
		if !isDue {
			continue
		}

		if err := a.openVisit(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

// dropSupersededVisits forgets the visits before a complete merge, which has deleted or rewritten all of their items.
func (a *applier) dropSupersededVisits(ctx context.Context, collection string) error {
	v, err := a.readProvenance(ctx, collection)
	i := v.current(a.in.name)
	if err != nil || i <= 0 || !v.Visits[i].Swept {
		return err
	}

	v.Visits = v.Visits[i:]
	return a.saveProvenance(ctx, collection, v)
}
