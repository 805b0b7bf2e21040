package transfer

import (
	"context"
	"fmt"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// Options controls how an input is applied.
type Options struct {
	// Merge allows writing to target collections that already contain data.
	Merge bool
	// Again ignores the cursor that the target has stored.
	Again bool
	// NoInteractions omits the users' interaction histories.
	NoInteractions bool
	// UnknownItems decides what a merge does with items that the source may or may not have deleted. It is UnknownKeep,
	// UnknownDelete, or empty to refuse such a merge.
	UnknownItems string
}

// These are values of ConflictError.Reason.
const (
	ConflictData     = "target_has_data"
	ConflictSharding = "sharding_differs"
	ConflictSalt     = "salt_differs"
	ConflictSettings = "settings_conflict"
)

// CodeInexact is the code of a warning that the target may end up different from the input.
const CodeInexact = "inexact_transfer"

// ConflictError reports that the input conflicts with the target's state.
type ConflictError struct{ Reason, Detail string }

func (e *ConflictError) Error() string { return e.Detail }

// Plan is an input that has been checked against its target. Creating a Plan changes nothing.
type Plan struct {
	// Resumes is true if the target already contains some or all of the input.
	Resumes bool
	// Filled lists the input's collections that already contain data in the target.
	Filled []string
	// Deletes counts the items that a merge deletes because the source has deleted them. It includes reused ids.
	Deletes int
	// Warnings describes possible harm that does not prevent the Plan from running. The caller shows them.
	Warnings []string

	target     *Cluster
	in         Input
	options    Options
	cursorHome string // the target collection that stores the cursor
	stored     api.Source
	needsSalt  bool
	syncs      bool     // the target uses api.CapabilitySync
	leftovers  []string // see leftovers.go
	recordsIDs bool     // the runs that this one resumes have stored the id of each collection that they wrote to
	checkedAt  string   // the target's log position just before Filled was computed

	sweeps       map[string]provenance   // the collections that the merge sweeps; see sweep.go
	missingBases map[string]fingerprints // the merge bases that the run stores first; see checkResumedSettings
}

// NewPlan checks that the input in can be applied to target, and returns a *ConflictError if it cannot.
func NewPlan(ctx context.Context, target *Cluster, in Input, o Options) (*Plan, error) {
	if err := target.Client.CheckRelease(ctx); err != nil {
		return nil, err
	}

	home, stored, err := target.findCursor(ctx, in)
	if err != nil {
		return nil, err
	}

	p := &Plan{target: target, in: in, options: o, cursorHome: home, stored: stored, missingBases: map[string]fingerprints{}}
	p.syncs, err = target.uses(ctx, api.CapabilitySync)
	if err != nil {
		return nil, err
	}
	least, err := target.committed(ctx)
	if err != nil {
		return nil, err
	}
	there, err := target.list(ctx, least)
	if err != nil {
		return nil, err
	}
	p.checkedAt = there.begin
	otherSharding, endangered := "", ""
	for _, name := range in.Collections() {
		schema, ok := there.schemas[name]
		if !ok {
			// The listing also omits collections that the API key may not use. Fail before anything is written.
			if _, err := target.settings(ctx, name); err != nil {
				return nil, err
			}
			continue
		}
		if schema.Sharded != in.sharded[name] {
			otherSharding = name
		}
		if filled, err := target.hasData(ctx, name, least); err != nil {
			return nil, err
		} else if filled || hasOwnRules(rulesOf(schema), rulesOf(in.schemas[name])) {
			p.Filled = append(p.Filled, name)
			if _, deleted := in.deletes[name]; deleted {
				endangered = name
			}
		}
	}
	salt, err := target.saltState(ctx)
	if err != nil {
		return nil, err
	}
	p.needsSalt = salt.fingerprint == api.NoSalt && !o.NoInteractions

	p.leftovers, err = p.findLeftovers(ctx, there, least)
	if err != nil {
		return nil, err
	}
	p.Resumes, err = p.canResume(ctx)
	if err != nil {
		return nil, err
	}

	if p.Resumes && len(p.leftovers) > 0 {
		p.Warnings = append(p.Warnings, fmt.Sprintf("the source no longer lists %s; if it was deleted there, the copy deletes it in the target too, "+
			"including anything that only the target has", quoted(p.leftovers)))
	}

	sendsHistories := in.salt != "" && !o.NoInteractions
	lostCounts, err := target.repeatsWarnings(ctx, sendsHistories && in.repeats)
	if err != nil {
		return nil, err
	}
	p.Warnings = append(p.Warnings, lostCounts...)

	switch {
	case p.Resumes:
		if err := p.checkIDs(ctx); err != nil {
			return nil, err
		}
		return p, p.checkSettings(ctx, there)
	case otherSharding != "":
		kinds := map[bool]string{true: "sharded", false: "replicated"}
		return nil, &ConflictError{ConflictSharding, fmt.Sprintf("the collection %q is %s, but %s in the target, which cannot change; delete it there first",
			otherSharding, kinds[in.sharded[otherSharding]], kinds[!in.sharded[otherSharding]])}
	case endangered != "":
		return nil, p.ownDataConflict(endangered)
	case len(p.Filled) > 0 && !o.Merge:
		return nil, &ConflictError{ConflictData, fmt.Sprintf("the target has data in %s; delete it there, or pass --merge, which replaces the settings and rules, "+
			"and the attributes, totals and embeddings of items with the same ids, and keeps the target's own items", quoted(p.Filled))}
	case sendsHistories && salt.fingerprint == api.NoAdoptableSalt:
		return nil, errSaltBlocked
	case sendsHistories && salt.rejects(in.salt):
		return nil, saltConflict(omitHistories)
	}

	if err := p.checkSettings(ctx, there); err != nil {
		return nil, err
	}

	if len(p.Filled) > 0 && !in.unhides {
		p.Warnings = append(p.Warnings, withoutUnhides)
	}
	if err := p.planSweeps(ctx); err != nil {
		return nil, err
	}
	return p, nil
}

// canResume reports whether the stored cursor describes the target's data.
func (p *Plan) canResume(ctx context.Context) (bool, error) {
	switch {
	case p.stored.Lines == 0, p.options.Again:
		return false, nil
	case len(p.Filled) > 0:
		return true, nil
	case len(p.leftovers) > 0:
		return p.onlyLeftoversRemain(ctx)
	}

	// A cursor without any data is left over from collections that have since been deleted, so starting over
	// cannot count anything twice.
	return false, nil
}

func quoted(names []string) string {
	all := make([]string, len(names))
	for i, name := range names {
		all[i] = fmt.Sprintf("%q", name)
	}
	return strings.Join(all, ", ")
}
