package transfer

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/daemon/api"
)

// A schema line contains all of a collection's settings, not just the changed ones. So that the target keeps its own
// changes, the applier makes a three-way merge. Its base is the input's previous settings, whose fingerprints are stored in
// notes in the target collection.

// fingerprintsPerNote is the number of fingerprints that fit in one note.
const fingerprintsPerNote = api.MaxMarkBytes / fingerprintLength

// baseNote returns the note that holds the given part of a collection's merge base. Its suffix matches the bookkeeping
// pattern, and differs in length from those of the other notes.
func (p *Plan) baseNote(collection string, part int) load.Job {
	return p.target.note(collection, fmt.Sprintf("%s-%04x", p.in.name, part))
}

// loadBase returns the collection's merge base, which is empty if none is stored.
func (p *Plan) loadBase(ctx context.Context, collection string) (fingerprints, error) {
	base := fingerprints{}
	for part := 0; ; part++ {
		text, err := load.Note(ctx, p.target.Client, p.baseNote(collection, part))
		if err != nil {
			return nil, err
		}

		for fingerprint := range slices.Chunk([]byte(text), fingerprintLength) {
			base[string(fingerprint)] = true
		}
		if len(text) < fingerprintsPerNote*fingerprintLength {
			return base, nil
		}
	}
}

// saveBase stores the collection's merge base. The last note is never full, which marks the end.
func (p *Plan) saveBase(ctx context.Context, collection string, base fingerprints) error {
	rest := base.sorted()
	for part := 0; ; part++ {
		n := min(len(rest), fingerprintsPerNote)
		err := load.SetNote(ctx, p.target.Client, p.baseNote(collection, part), strings.Join(rest[:n], ""))
		if err != nil || n < fingerprintsPerNote {
			return err
		}
		rest = rest[n:]
	}
}

// resetBase discards an earlier run's merge base. With --merge, the target's current settings become the base, so that the
// input replaces all of them.
func (p *Plan) resetBase(ctx context.Context, collection string) error {
	current, err := p.target.settings(ctx, collection)
	if err != nil || current == nil {
		return err
	}

	var base fingerprints
	if p.options.Merge {
		base = fingerprintsOf(schemaOf(current))
	}
	return p.saveBase(ctx, collection, base)
}

// changeSettings applies the changes in the schema line c, and keeps the target's other settings.
func (a *applier) changeSettings(ctx context.Context, c api.Change) error {
	var err error
	if c.Reweigh {
		err = a.reweigh(ctx, c)
	} else {
		err = a.declare(ctx, c.Collection, *c.Schema)
	}
	if err != nil {
		return err
	}

	delete(a.baseless, c.Collection)

	// If the run stops before this, the next one repeats the line with the old base, and gets the same settings.
	return a.saveBase(ctx, c.Collection, fingerprintsOf(*c.Schema))
}

// reweigh applies a schema line that changes the half-life or a weight. Only a feed line can carry the time of that change.
func (a *applier) reweigh(ctx context.Context, c api.Change) error {
	current, err := a.target.settings(ctx, c.Collection)
	if err != nil {
		return err
	}
	merged, err := a.withOwnSettings(ctx, *c.Schema, current, c.Reweigh)
	if err != nil {
		return err
	}

	c.Schema = new(a.accepted(merged))
	text, err := json.Marshal(c)
	if err != nil {
		return err
	}
	return a.sendAlone(ctx, c, text)
}

// withOwnSettings merges source, the input's settings, with current, the target's. current is nil if the collection does
// not exist. reweighs is set if source comes from a line that changes the half-life or a weight.
func (a *applier) withOwnSettings(ctx context.Context, source api.Schema, current *api.CollectionAnswer, reweighs bool) (api.Schema, error) {
	if current == nil {
		return source, nil
	}
	if a.baseless[current.Name] {
		return a.mergeWithoutBase(source, current, reweighs), nil
	}

	base, err := a.loadBase(ctx, current.Name)
	if err != nil {
		return source, err
	}

	// The input's first settings replace the target's defaults. Rules and synonyms are never defaults.
	target := schemaOf(current)
	isFirst := len(base) == 0
	if isFirst {
		base = fingerprintsOf(withoutRulesAndSynonyms(target))
	}

	m := settingsMerge{base: base}
	merged := m.merge(source, target)
	if len(m.replaced) > 0 {
		a.Warn(fmt.Sprintf("the source's settings replace changes that were made in the target's collection %q: %s", current.Name, someSettings(m.replaced)))
	}
	if isFirst && len(m.kept) > 0 {
		a.Warn(fmt.Sprintf("the target's collection %q keeps settings that the source does not have: %s", current.Name, someSettings(m.kept)))
	}
	return merged, nil
}

// someSettings lists the first few of names.
func someSettings(names []string) string {
	const most = 10

	slices.Sort(names)
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}
