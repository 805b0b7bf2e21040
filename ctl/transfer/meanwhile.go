package transfer

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/load"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/change/position"
)

// Clients can write to a collection while a restore fills it. The restored totals of an item replace the signals that have arrived
// before them, but the receipts of their keys remain, so the clients cannot send them again. The restore therefore finds those
// signals in the log, and applies them once more.

// Meanwhile describes the signals that clients have sent to a collection during its restore.
type Meanwhile struct {
	Signals uint64
	// Kept reports that each of them counts once. Otherwise, a signal counts only if it arrived after the totals of its item.
	Kept bool
	// Unknown is the reason why the log was not read, or nil.
	Unknown error
}

// Meanwhile returns what clients have sent during the restore. The caller has called Run.
func (r *Restore) Meanwhile() Meanwhile { return r.meanwhile }

// numberedSignal is a signal with its number among those that the collection has received since the restore began. The number is
// the same in every run.
type numberedSignal struct {
	number uint64
	api.Change
}

// keepClientSignals applies the signals again that restored totals have replaced, each exactly once. All rows have been decided.
func (r *Restore) keepClientSignals(ctx context.Context) error {
	stored, err := r.to.cluster.storedSource(ctx, r.to.Name, signalsSource)
	if err != nil {
		return err
	}

	// Most collections get no signals during a restore, which shows without reading all their totals.
	var signals uint64
	err = r.changesSinceBegin(ctx, api.KindSignal, func(api.Change) { signals++ })
	var replaced []numberedSignal
	if err == nil && signals > 0 && r.facts {
		replaced, err = r.replacedSignals(ctx)
	}

	logIsGone := client.HasCode(err, api.CodeCompacted, api.CodeHistoryChanged)
	if err != nil && r.facts && !logIsGone {
		return err
	}
	r.meanwhile = Meanwhile{Signals: signals - min(signals, stored.Lines), Kept: r.facts && err == nil, Unknown: err}
	return r.applyAgain(ctx, stored, replaced)
}

// replacedSignals returns the signals that restored totals have replaced and do not include, in the order of the log.
func (r *Restore) replacedSignals(ctx context.Context) ([]numberedSignal, error) {
	var number uint64
	counting := map[string][]numberedSignal{} // by item
	replaced := map[string][]numberedSignal{}
	err := r.changesSinceBegin(ctx, api.KindSignal+","+api.KindTotals+","+api.KindDelete, func(c api.Change) {
		switch c.Kind {
		case api.KindSignal:
			number++
			c.Applied = nil
			counting[c.Item] = append(counting[c.Item], numberedSignal{number, c})
		case api.KindTotals:
			if earlier, ok := counting[c.Item]; ok {
				replaced[c.Item] = append(replaced[c.Item], earlier...)
				delete(counting, c.Item)
			}
		case api.KindDelete: // The signals of an item are deleted with it.
			delete(counting, c.Item)
			delete(replaced, c.Item)
		}
	})
	if err != nil || len(replaced) == 0 {
		return nil, err
	}

	all := slices.Concat(slices.Collect(maps.Values(replaced))...)
	slices.SortFunc(all, func(a, b numberedSignal) int { return cmp.Compare(a.number, b.number) })

	// If the backup has the key of a signal, the restored totals include that signal.
	inBackup := map[string]bool{}
	for _, signal := range all {
		inBackup[signal.KeyHash] = false
	}
	err = r.receipts(ctx, func(row api.Change) error {
		hash := row.Applied[0].Key.Hash
		if _, used := inBackup[hash]; used {
			inBackup[hash] = true
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(all, func(s numberedSignal) bool { return inBackup[s.KeyHash] }), nil
}

// applyAgain sends the signals that follow the stored position.
func (r *Restore) applyAgain(ctx context.Context, stored api.Source, signals []numberedSignal) error {
	last, _ := strconv.ParseUint(stored.Mark, 10, 64) // A new source has no mark.
	signals = slices.DeleteFunc(signals, func(s numberedSignal) bool { return s.number <= last })
	if len(signals) == 0 {
		return nil
	}

	job := r.to.cluster.note(r.to.Name, signalsSource)
	job.From = &stored.SourcePosition
	job.Feed = true
	result, err := load.Run(ctx, r.to.cluster.Client, job, func(yield func(load.Line, error) bool) {
		for _, signal := range signals {
			// The receipt of the key would drop the signal, and the interaction of its user was not replaced.
			signal.KeyHash = ""
			signal.User = ""

			text, err := json.Marshal(signal.Change)
			if !yield(load.Line{Text: text, Cursor: strconv.FormatUint(signal.number, 10)}, err) {
				return
			}
		}
	})
	if err != nil {
		return fmt.Errorf("apply the signals that clients sent during the restore: %w", err)
	}
	r.meanwhile.Kept = stored.Refused+result.Refused == 0
	return nil
}

// changesSinceBegin passes the changes of the collection from the beginning of the restore up to now to visit. kinds is a list with
// commas. Errors: those of package client, also if the log no longer reaches back.
func (r *Restore) changesSinceBegin(ctx context.Context, kinds string, visit func(api.Change)) error {
	c := r.to.cluster
	end, err := c.committed(ctx)
	if err != nil {
		return err
	}

	query := selecting(r.to.Name)
	query.Set("kind", kinds)
	query.Set("limit", strconv.Itoa(maxPageLimit))
	if r.facts {
		query.Set("applied", "true")
	}

	for at := r.to.claim.Began; !position.Passed(at, end) && err == nil; {
		query.Set("after", at)
		err = c.retry(ctx, func() error {
			page, _, err := c.Client.Changes(ctx, api.DefaultFeed, query)
			if err != nil {
				return err
			}
			if page.Position == "" || page.Position == at {
				return errBehind
			}
			for _, change := range page.Changes {
				if change.Collection == r.to.Name && change.Kind != api.KindApplied && !change.IsMessage() {
					visit(change)
				}
			}
			at = page.Position
			return nil
		})
	}
	return err
}
