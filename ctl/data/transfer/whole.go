package transfer

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/data/load"
)

// ConflictDeleted is the ConflictError reason for a collection that was deleted after an earlier run had
// loaded it.
const ConflictDeleted = "target_lacks_collection"

// CheckWhole returns a *ConflictError if the target lacks a collection after Run has succeeded. The target has one cursor for all
// collections, so a run that resumes does not notice that one of them was deleted.
func (p *Plan) CheckWhole(ctx context.Context) error {
	if !p.Resumes {
		return nil
	}
	least, err := p.target.committed(ctx)
	if err != nil {
		return err
	}
	there, err := p.target.list(ctx, least)
	if err != nil {
		return err
	}
	missing := slices.DeleteFunc(slices.Clone(p.in.Collections()), func(name string) bool {
		_, ok := there.schemas[name]
		return ok || p.in.deletes[name]
	})
	if len(missing) == 0 {
		return nil
	}
	return &ConflictError{ConflictDeleted, fmt.Sprintf("%s was deleted in the target after an earlier run had loaded it; to reload everything, pass --again --merge",
		quoted(missing))}
}

// idNote returns the note, stored next to the cursor, that holds the id of a collection that the input has
// written to.
func (p *Plan) idNote(collection string) load.Job {
	sum := sha256.Sum256([]byte(collection))
	return p.target.note(p.cursorHome, fmt.Sprintf("%s-%x", p.in.name, sum[:8]))
}

// rememberID stores collection's current id.
func (p *Plan) rememberID(ctx context.Context, collection string) error {
	settings, err := p.target.settings(ctx, collection)
	if settings == nil || err != nil {
		return err
	}
	return load.SetNote(ctx, p.target.Client, p.idNote(collection), fmt.Sprint(settings.ID))
}

func (p *Plan) forgetID(ctx context.Context, collection string) error {
	return load.SetNote(ctx, p.target.Client, p.idNote(collection), "")
}

// checkIDs returns a *ConflictError if a collection has been recreated or restored since an earlier run wrote
// to it, because the cursor does not apply to the new one.
func (p *Plan) checkIDs(ctx context.Context) error {
	p.recordsIDs = len(p.Filled) == 0 // The run resumes because of a leftover's id.
	for _, name := range p.in.Collections() {
		id, err := load.Note(ctx, p.target.Client, p.idNote(name))
		if err != nil {
			return err
		}
		p.recordsIDs = p.recordsIDs || id != ""

		settings, err := p.target.settings(ctx, name)
		if err != nil {
			return err
		}
		if id != "" && settings != nil && id != fmt.Sprint(settings.ID) {
			return &ConflictError{ConflictDeleted, fmt.Sprintf("%q was recreated or restored in the target after an earlier run had written to it; "+
				"to reload everything, pass --again --merge", name)}
		}
	}
	return nil
}

// markWhole records in the collections of the input that all their rows and facts have arrived.
func (a *applier) markWhole(ctx context.Context) error {
	a.whole = true
	least, err := a.target.committed(ctx)
	if err != nil {
		return err
	}
	there, err := a.target.list(ctx, least)
	if err != nil {
		return err
	}

	if err := a.eraseFromKeptData(ctx, there); err != nil {
		return err
	}

	for name := range there.schemas {
		f, err := a.target.filling(ctx, name)
		if err != nil {
			return err
		}
		if f.Input != a.in.name {
			continue
		}
		if err := a.endMerge(ctx, name); err != nil {
			return err
		}
		if err := a.dropSupersededVisits(ctx, name); err != nil {
			return err
		}
		if !a.in.facts {
			if err := a.target.markUnknown(ctx, name, cmp.Or(a.in.taken, time.Now())); err != nil {
				return err
			}
		}
		if err := a.target.setFilling(ctx, name, filling{Input: a.in.name, Whole: true, CursorHome: a.cursorHome}); err != nil {
			return err
		}
	}
	return nil
}
