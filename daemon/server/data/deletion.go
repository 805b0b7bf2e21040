package data

import (
	"context"
	"errors"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/model/filter"
	"github.com/tidaldb/tidal/daemon/replication/apply"
	"github.com/tidaldb/tidal/daemon/transport/proxy"
)

// DeletionRequest deletes items by id or by filter.
type DeletionRequest struct {
	Collection string
	IDs        []string      // at most api.MaxDeleted
	Filter     filter.Filter // required if there are no IDs
	Page       Page          // with Filter: where to continue
	DryRun     bool
	Key        *[16]byte       // with IDs: optional hash of an idempotency key
	Hasher     *command.Hasher // the hasher that produced Key
}

// Delete deletes items in a single write, and must run on the leader. The returned write is nil if none was
// needed. It fails in the same cases as Items and Write.
func (d *Data) Delete(ctx context.Context, req DeletionRequest) (api.Deletion, *proxy.Written, error) {
	list := ListRequest{Collection: req.Collection, Limit: api.MaxDeleted, Read: Read{Linearizable: true}, Page: req.Page}
	list.Page.Fields = []string{}
	list.IDs = slices.Compact(slices.Sorted(slices.Values(req.IDs)))
	if len(list.IDs) == 0 {
		list.Filter = req.Filter
	}
	switch {
	case req.DryRun:
		list.Limit = api.MaxCounted
		found, ref, err := d.itemsToDelete(ctx, list)
		return api.Deletion{DryRun: true, Matched: len(found.Items), Next: found.Next, Index: ref.AppliedIndex}, nil, err
	case len(list.IDs) > 0:
		return d.deleteIDs(ctx, list, req)
	}
	return d.deleteMatches(ctx, list)
}

// itemsToDelete is like Items, but refuses a filter with a negation that does not fit the stored values. Such a
// condition is probably a mistake, and would match the very items that it was meant to spare.
func (d *Data) itemsToDelete(ctx context.Context, list ListRequest) (api.ItemList, Reflected, error) {
	found, ref, err := d.Items(ctx, list)
	if err != nil {
		return found, ref, err
	}

	// Only the first page is checked, because it may delete the last items that have the attribute.
	isContinued := list.Page.Next != ""
	matchesNothing := len(found.Items) == 0 && found.Next == ""
	if isContinued || matchesNothing {
		return found, ref, nil
	}

	for _, check := range list.Filter.NegationChecks() {
		if err := d.checkNegation(ctx, list.Collection, check, list.Read); err != nil {
			return api.ItemList{}, ref, err
		}
	}
	return found, ref, nil
}

// maxSpellingChecks is how many items are searched for another spelling of a negated string. Without a limit, a correct
// deletion whose negated string does not occur would have to read the whole collection in its first request.
const maxSpellingChecks = 50_000

// checkNegation passes the collection's items to check, and returns an error if it finds a mistake. It lists the items
// rather than searching them, so that the result covers those that are not indexed yet, and an unavailable shard is an error.
func (d *Data) checkNegation(ctx context.Context, collection string, check *filter.NegationCheck, read Read) error {
	list := ListRequest{Collection: collection, Limit: 1, Read: read} // The first item often decides.
	list.Filter = filter.Filter{{Attribute: check.Attribute, Any: true}}
	list.Page.Fields = []string{check.Attribute}

	observed := 0
	for more := true; more; more = list.Page.Next != "" {
		found, _, err := d.Items(ctx, list)
		if err != nil {
			return err
		}

		for _, item := range found.Items {
			check.Observe(item.ID, item.Attrs)
		}
		observed += len(found.Items)

		// An apparent mistake never ends the scan, because a later item may have the right value.
		isSpellingChecked := !check.HasAbsentStrings() || observed >= maxSpellingChecks
		if isSpellingChecked && negationProblem(check) == nil {
			return nil
		}

		list.Page.Next = found.Next
		list.Limit = api.MaxDeleted
	}
	return negationProblem(check)
}

// negationProblem describes the mistake that check has found so far. It returns nil if there is none.
func negationProblem(check *filter.NegationCheck) error {
	const advice = "or remove the condition (id:* matches all items)"
	path := api.Shortened(check.Attribute)
	literal, stored, isMisspelled := check.Misspelling()

	switch {
	case !check.HasValues():
		return api.BadField("filter", "negates %q, but no item has a value there; correct the name, %s", path, advice)
	case !check.IsComparable():
		return api.BadField("filter", "negates %q, but no item has a value of the compared type there; "+
			"check whether the values are numbers, timestamps, booleans or strings, %s", path, advice)
	case isMisspelled:
		return api.BadField("filter", "negates %q, but no item has %q there, and some have %q; correct the case or spacing, %s",
			path, api.Shortened(literal), api.Shortened(stored), advice)
	}
	return nil
}

// deleteIDs writes a deletion for every id, because signals and embeddings can exist without their item. It
// reads the items only to count them.
func (d *Data) deleteIDs(ctx context.Context, list ListRequest, req DeletionRequest) (api.Deletion, *proxy.Written, error) {
	found, ref, err := d.Items(ctx, list)
	if err != nil {
		return api.Deletion{}, nil, err
	}
	var b command.Builder
	for _, id := range list.IDs {
		b.Add(command.Delete{Collection: list.Collection, ID: id})
	}
	encoded := b.Bytes()
	if req.Key != nil {
		encoded = req.Hasher.AddOtherKeys(b.Keyed(*req.Key))
	}
	res, err := d.Write(ctx, proxy.Write{Data: encoded, Ack: api.AckQuorum})
	out := api.Deletion{Matched: len(found.Items), Index: res.ID.Index}
	if res.ID.Index > ref.AppliedIndex { // otherwise this is a retry
		out.Deleted = out.Matched
	}
	return out, &res, err
}

// DeletionsAtOnce returns the maximum number of items to delete in one write. See space.Disk.ItemsAtOnce.
func (d *Data) DeletionsAtOnce() int {
	if d.opts.Disk == nil {
		return api.MaxRecords
	}
	return int(d.opts.Disk().ItemsAtOnce())
}

// Replaced estimates the size of the stored items that write, which must be valid, deletes or replaces. It
// returns 0 if this member has no replica.
func (d *Data) Replaced(write []byte) int {
	r, err := d.opts.Replica()
	if err != nil {
		return 0
	}
	return apply.Replaced(r.View, write)
}

// deleteMatches deletes one page of the items that match list. It skips any that are written between the read
// and the deletion, since they may no longer match.
func (d *Data) deleteMatches(ctx context.Context, list ListRequest) (api.Deletion, *proxy.Written, error) {
	w, err := d.watch(ctx, watched{collection: list.Collection})
	if err != nil {
		return api.Deletion{}, nil, err
	}
	defer d.watches.remove(w)
	list.Read = Read{MinIndex: w.barrier.Index}
	list.Limit = min(list.Limit, d.DeletionsAtOnce())
	found, _, err := d.itemsToDelete(ctx, list)
	if err != nil {
		return api.Deletion{}, nil, err
	}
	out := api.Deletion{Matched: len(found.Items), Next: found.Next, Index: w.barrier.Index}
	ids := make([]string, len(found.Items))
	for i, item := range found.Items {
		ids[i] = item.ID
	}
	wait, n, err := d.beginUnwritten(ctx, w, nil, ids, func(id string) command.Record {
		return command.Delete{Collection: list.Collection, ID: id}
	})
	if errors.Is(err, errWritten) {
		return out, nil, nil
	}
	if err != nil {
		return api.Deletion{}, nil, err
	}
	res, err := wait()
	out.Deleted, out.Index = n, res.ID.Index
	return out, &res, err
}
