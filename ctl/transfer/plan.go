package transfer

import (
	"context"
	"fmt"
	"strings"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// cursorCollection stores the cursors in the target, because it always exists.
const cursorCollection = api.DefaultCollection

// Options say how an input is applied.
type Options struct {
	// Merge allows collections of the target that have data already.
	Merge bool
	// Again ignores the cursor that the target has stored.
	Again bool
	// NoInteractions leaves out what users have interacted with.
	NoInteractions bool
}

// Reasons of a ConflictError.
const (
	ConflictData     = "target_has_data"
	ConflictSharding = "sharding_differs"
	ConflictSalt     = "salt_differs"
)

// ConflictError reports that the input does not fit what the target has.
type ConflictError struct{ Reason, Detail string }

func (e *ConflictError) Error() string { return e.Detail }

func saltConflict() error {
	return &ConflictError{ConflictSalt, "the target has already received user signals and hashes user ids with its own salt, so it cannot accept " +
		"another cluster's personalized feeds; use a new cluster, or pass --no-personal-feeds to transfer everything else"}
}

// Plan is an input that was checked against its target. Making it changes nothing.
type Plan struct {
	// Resumes reports that the target has a part of the input already, or all of it.
	Resumes bool
	// Filled are the collections of the input that have data in the target.
	Filled []string

	target    *Cluster
	in        Input
	options   Options
	stored    api.Source
	needsSalt bool
	checkedAt string // a position in the log of the target from before Filled was found
}

// NewPlan checks whether target can take in. Errors: *ConflictError, those of package client.
func NewPlan(ctx context.Context, target *Cluster, in Input, o Options) (*Plan, error) {
	p := &Plan{target: target, in: in, options: o}
	err := target.retry(ctx, func() (err error) {
		p.stored, err = target.Client.StoredSource(ctx, cursorCollection, in.name)
		if client.HasCode(err, api.CodeNoRoute) { // an earlier release, of which Run warns
			return nil
		}
		return err
	})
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
			continue
		}
		if schema.Sharded != in.sharded[name] {
			otherSharding = name
		}
		if filled, err := target.hasData(ctx, name, least); err != nil {
			return nil, err
		} else if filled {
			p.Filled = append(p.Filled, name)
			if _, deleted := in.deletes[name]; deleted {
				endangered = name
			}
		}
	}
	salt, err := target.salt(ctx, least)
	if err != nil {
		return nil, err
	}
	p.needsSalt = salt == "" && !o.NoInteractions

	// A cursor without any data is left from collections that were deleted since. Nothing can count twice then.
	p.Resumes = p.stored.Lines > 0 && !o.Again && len(p.Filled) > 0
	switch {
	case p.Resumes:
		return p, p.checkIDs(ctx)
	case otherSharding != "":
		kinds := map[bool]string{true: "sharded", false: "replicated"}
		return nil, &ConflictError{ConflictSharding, fmt.Sprintf("the collection %q is %s, but %s in the target, which cannot change; delete it there first",
			otherSharding, kinds[in.sharded[otherSharding]], kinds[!in.sharded[otherSharding]])}
	case endangered != "":
		return nil, p.ownDataConflict(endangered)
	case len(p.Filled) > 0 && !o.Merge:
		return nil, &ConflictError{ConflictData, fmt.Sprintf("the target has data in %s; delete it there, or pass --merge, which replaces the settings, "+
			"and the attributes, totals and embeddings of items with the same ids, and leaves other items as they are", quoted(p.Filled))}
	case salt != "" && in.salt != "" && salt != in.salt && !o.NoInteractions:
		return nil, saltConflict()
	}
	return p, nil
}

func quoted(names []string) string {
	all := make([]string, len(names))
	for i, name := range names {
		all[i] = fmt.Sprintf("%q", name)
	}
	return strings.Join(all, ", ")
}
