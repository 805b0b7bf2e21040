package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/url"
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// DefaultMaxMissing is the share of a collection's items that ReplaceAll may withdraw unless you pass MaxMissing.
const DefaultMaxMissing = 0.1

// Replaced is the result of ReplaceAll.
type Replaced struct {
	Written
	Created   int // items that the collection lacked, including withdrawn items that have returned
	Updated   int
	Unchanged int
	Withdrawn int
}

// TooManyMissingError reports that ReplaceAll wrote nothing, because the catalogue lacks too many of the collection's items.
type TooManyMissingError struct {
	Missing    int // the items that would have been withdrawn
	Stored     int // all items of the collection
	MaxMissing float64
}

func (e *TooManyMissingError) Error() string {
	return fmt.Sprintf("the catalogue lacks %d of the collection's %d items, but MaxMissing is %v; if the catalogue is complete, raise MaxMissing",
		e.Missing, e.Stored, e.MaxMissing)
}

// ReplaceOption configures ReplaceAll.
type ReplaceOption func(*replaceOptions)

type replaceOptions struct {
	maxMissing float64
}

// MaxMissing sets the largest share of the collection's items that ReplaceAll may withdraw, from 0 (none) to 1 (all).
func MaxMissing(share float64) ReplaceOption {
	return func(o *replaceOptions) { o.maxMissing = share }
}

// ReplaceAll syncs the collection with a complete catalogue of any size. It writes the items that are new or changed, and then
// withdraws the items that the catalogue lacks. A withdrawn item is gone for every reader, but its totals, its embedding and its
// places in users' histories count again when it returns.
//
// ReplaceAll reads the whole catalogue before it writes. It writes nothing if an item is invalid, if an id occurs twice, or if it
// would withdraw more than MaxMissing allows, which is a *TooManyMissingError. If the source of items fails, cancel ctx before
// ending the iteration, so that the part that was read is not mistaken for the whole catalogue.
//
// The sync is not atomic. After an error, the result counts the acknowledged writes, and calling ReplaceAll again completes the
// sync. If a member refuses items, the others are written, nothing is withdrawn, and the *RefusedError has their positions in items.
func (c *Collection[T]) ReplaceAll(ctx context.Context, items iter.Seq[Item[T]], opts ...ReplaceOption) (Replaced, error) {
	options := replaceOptions{maxMissing: DefaultMaxMissing}
	for _, apply := range opts {
		apply(&options)
	}
	if isShare := options.maxMissing >= 0 && options.maxMissing <= 1; !isShare {
		return Replaced{}, api.BadField("MaxMissing", "%v is not a fraction from 0 to 1", options.maxMissing)
	}

	stored, err := c.digests(ctx)
	if err != nil {
		return Replaced{}, err
	}

	diff := catalogueDiff{collection: c.name, missing: stored, positions: map[string]int{}}
	storedCount := len(stored)
	for item := range items {
		if ctx.Err() != nil {
			break
		}
		if err := diff.add(item.ID, item.Attrs); err != nil {
			return Replaced{}, err
		}
	}
	if ctx.Err() != nil {
		return Replaced{}, context.Cause(ctx)
	}

	missing := slices.Sorted(maps.Keys(diff.missing))
	if len(missing) > 0 && float64(len(missing))/float64(storedCount) > options.maxMissing {
		return Replaced{}, &TooManyMissingError{Missing: len(missing), Stored: storedCount, MaxMissing: options.maxMissing}
	}

	result := Replaced{Unchanged: len(diff.positions) - len(diff.changed)}
	if err := c.putChanged(ctx, diff.changed, &result); err != nil {
		return result, err
	}
	err = c.withdraw(ctx, missing, &result)
	return result, err
}

// digests returns the digest of each stored item by its id. A stale read could hide a difference, so it reads linearizably.
func (c *Collection[T]) digests(ctx context.Context) (map[string]digest, error) {
	raw := NewCollection[json.RawMessage](c.client, c.name).Linearizable()
	digests := map[string]digest{}
	query := ListQuery{Limit: api.MaxListLimit}
	for {
		page, err := raw.List(ctx, query)
		if query.Next == "" && HasCode(err, api.CodeUnknownCollection) {
			return digests, nil // The writes report it, as they do for PutItems.
		}
		if err != nil {
			return nil, err
		}

		for _, item := range page.Items {
			sum, err := digestOf(item.Attrs)
			if err != nil {
				return nil, fmt.Errorf("read the stored item %q: %w", item.ID, err)
			}
			digests[item.ID] = sum
		}
		if page.Next == "" {
			return digests, nil
		}
		query.Next = page.Next
	}
}

// putChanged writes items in as many requests as they need, and counts them in result.
func (c *Collection[T]) putChanged(ctx context.Context, items []changedItem, result *Replaced) error {
	var refusals []api.Refusal
	for len(items) > 0 {
		records := firstBatch(items)
		written, err := c.post(ctx, "/items", url.Values{"attrs": {"nested"}}, records, nil)

		isRefused := map[int]bool{}
		if partial, ok := errors.AsType[*RefusedError](err); ok {
			for _, refusal := range partial.Refused {
				isRefused[refusal.Record] = true
				refusal.Record = items[refusal.Record].position
				refusals = append(refusals, refusal)
			}
		} else if err != nil {
			return err
		}

		result.Index = max(result.Index, written.Index)
		for i, item := range items[:len(records)] {
			switch {
			case isRefused[i]:
			case item.isNew:
				result.Created++
			default:
				result.Updated++
			}
		}
		items = items[len(records):]
	}

	if len(refusals) > 0 {
		return &RefusedError{Accepted: result.Created + result.Updated, Refused: refusals}
	}
	return nil
}

// firstBatch returns the records of as many leading items as fit in one request.
func firstBatch(items []changedItem) (records []any) {
	size := len("[]")
	for _, item := range items {
		size += len(item.record) + len(",")
		if size > api.MaxBodyBytes || len(records) == api.MaxRecords {
			break
		}
		records = append(records, item.record)
	}
	return records
}
