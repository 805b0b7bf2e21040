package transfer

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/position"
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
	err := checkSupported(c.Collection, *c.Schema, a.syncs)
	if err != nil {
		return err
	}

	if c.Reweigh {
		err = a.reweigh(ctx, c)
	} else {
		err = a.declare(ctx, c.Collection, *c.Schema)
	}
	if err != nil {
		return err
	}

	// If the run stops before this, the next one repeats the line with the old base, and gets the same settings.
	return a.saveBase(ctx, c.Collection, fingerprintsOf(*c.Schema))
}

// reweigh applies a schema line that changes the half-life or a weight. Only a feed line can carry the time of that change.
func (a *applier) reweigh(ctx context.Context, c api.Change) error {
	current, err := a.target.settings(ctx, c.Collection)
	if err != nil {
		return err
	}
	merged, err := a.withOwnSettings(ctx, *c.Schema, current)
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
// not exist. It returns a *ConflictError if a change in the target would be lost.
func (a *applier) withOwnSettings(ctx context.Context, source api.Schema, current *api.CollectionAnswer) (api.Schema, error) {
	if current == nil {
		return source, nil
	}
	base, err := a.loadBase(ctx, current.Name)
	if err != nil {
		return source, err
	}

	target := schemaOf(current)
	m := newMerge(base, target)
	merged := m.merge(source, target)
	conflicts, err := a.unresolved(ctx, current, m.conflicts)
	if err != nil {
		return source, err
	}
	if len(conflicts) > 0 {
		return source, settingsConflict(current.Name, conflicts)
	}

	if isFirst := len(base) == 0; isFirst && len(m.kept) > 0 {
		a.Warn(fmt.Sprintf("the target's collection %q keeps settings that the source does not have: %s", current.Name, someSettings(m.kept)))
	}
	return merged, nil
}

// unresolved filters conflicts down to the settings whose latest values still differ between the source and target. A
// resolved conflict is still in the source's log, and must not stop the copy again.
func (a *applier) unresolved(ctx context.Context, target *api.CollectionAnswer, conflicts []string) ([]string, error) {
	if len(conflicts) == 0 || a.in.isFile() {
		return conflicts, nil
	}
	latest, err := a.in.settings(ctx, target.Name)
	if err != nil || latest == nil {
		return conflicts, err
	}

	differing := differences(schemaOf(latest), schemaOf(target))
	return slices.DeleteFunc(conflicts, func(name string) bool { return !slices.Contains(differing, name) }), nil
}

// settingsConflict returns the error for the named settings of a collection.
func settingsConflict(collection string, names []string) error {
	return &ConflictError{ConflictSettings, fmt.Sprintf("the source would replace the target's own settings of %q: %s; give them the same values "+
		"on both sides and rerun the command, or pass --again --merge, which replaces all of the target's settings", collection, someSettings(names))}
}

// checkSettings returns a *ConflictError if the target does not support the input's settings, or if they would replace its own.
// The applier repeats both checks for each schema line, because the settings can change during a run.
func (p *Plan) checkSettings(ctx context.Context, there listing) error {
	for _, name := range p.in.Collections() {
		err := checkSupported(name, p.in.schemas[name], p.syncs)
		if err != nil {
			return err
		}

		target, exists := there.schemas[name]
		switch {
		case !exists:
		case p.Resumes && !p.in.isFile():
			err = p.checkResumedSettings(ctx, name)
		case !p.Resumes && !p.options.Merge:
			err = checkMerge(name, nil, p.in.schemas[name], target)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkResumedSettings compares a collection's settings in the source and in the target of a copy that resumes.
func (p *Plan) checkResumedSettings(ctx context.Context, collection string) error {
	at, err := parseCursor(p.stored.Mark)
	if err != nil {
		return err
	}
	source, err := p.in.settings(ctx, collection)
	if err != nil || source == nil {
		return err
	}
	target, err := p.target.settings(ctx, collection)
	if err != nil || target == nil {
		return err
	}
	base, err := p.loadBase(ctx, collection)
	if err != nil {
		return err
	}

	if len(base) > 0 {
		if isUnchanged := position.Passed(at.log, source.Version); isUnchanged {
			return nil
		}
		return checkMerge(collection, base, schemaOf(source), schemaOf(target))
	}

	received, err := p.received(ctx, collection)
	if err != nil {
		return err
	}
	if !received || !at.begun(collection) {
		return checkMerge(collection, nil, schemaOf(source), schemaOf(target))
	}

	// tidalctl 0.8.0 stored no merge base. Only settings that are equal on both sides can become one.
	sent := schemaOf(source)
	if at.filling(collection) {
		sent = relaxed(sent)
	}
	if differing := differences(sent, schemaOf(target)); len(differing) > 0 {
		return &ConflictError{ConflictSettings, fmt.Sprintf("an earlier release began this copy, so it is unknown which side has changed these settings "+
			"of %q: %s; give them the same values on both sides and rerun the command, or pass --again --merge, which replaces the target's settings",
			collection, someSettings(differing))}
	}
	p.missingBases[collection] = fingerprintsOf(sent)
	return nil
}

// checkMerge returns a *ConflictError if source and target have changed the same setting since base.
func checkMerge(collection string, base fingerprints, source, target api.Schema) error {
	m := newMerge(base, target)
	m.merge(source, target)
	if len(m.conflicts) > 0 {
		return settingsConflict(collection, m.conflicts)
	}
	return nil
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
