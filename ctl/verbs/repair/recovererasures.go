package repair

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

// complete adds what the backup stores have to a plan. It never fails, because no store may hold up a recovery.
func (s storeSearch) complete(ctx context.Context, f *kit.Factory, c *client.Client, p api.RecoverPlan, views []api.RecoverView, running []api.LocalStatus) planAnswer {
	survivor := survivorView(p, views)
	survivor.Last = p.End()
	places := s.places(f, p, running)

	// The survivor is asked first, because a store may use up the command's timeout.
	var known tombstones
	if len(places) > 0 && survivor.CanErase && survivor.Running {
		known = askTombstones(ctx, f, c, p)
	}

	reports := storeReader{f: f, keys: s.keys, survivor: survivor, watches: true}.readAll(ctx, places)
	answer := withStores(p, survivor.CanErase, known, reports)

	if queued := queuedOn(p.ClusterID, running); len(queued) > 0 && answer.Plan.StoreIndex > 0 {
		answer.Plan.MayLose = append(answer.Plan.MayLose,
			"If you restore instead, the queued ack=local writes on "+strings.Join(queued, " and ")+", because a restored cluster never receives them.")
	}
	return answer
}

// queuedOn returns the names of a cluster's running members that have queued ack=local writes.
func queuedOn(clusterID string, running []api.LocalStatus) (names []string) {
	for _, s := range running {
		if s.ClusterID == clusterID && s.Outbox.Pending > 0 {
			names = append(names, s.Name)
		}
	}
	return names
}

// survivorView returns the view that p was made from. A running member's view takes precedence over an inspection.
func survivorView(p api.RecoverPlan, views []api.RecoverView) (survivor api.RecoverView) {
	for _, v := range views {
		isSurvivor := v.ID == p.Survivor.ID && v.Incarnation == p.Survivor.Incarnation && v.History == p.HistoryWas
		if isSurvivor && !survivor.Running {
			survivor = v
		}
	}
	return survivor
}

// tombstones are the user deletions that a survivor already has. With the zero value, the plan carries all deletions
// from the stores, and the survivor selects those that it lacks.
type tombstones struct {
	salt  entity.Salt
	users entity.Erasures
}

func askTombstones(ctx context.Context, f *kit.Factory, c *client.Client, p api.RecoverPlan) (known tombstones) {
	found, err := c.RecoverErasures(ctx, p)
	if err == nil {
		known.users, err = entity.DecodeErasures(found.Users)
	}
	if err != nil {
		f.Note(fmt.Sprintf("the plan includes the users that %s has already erased, because it did not list them: %v", p.Survivor.Name, err))
		return tombstones{}
	}

	copy(known.salt[:], found.Salt)
	return known
}

// withStores adds the deletions that the survivor lacks to p, and describes what remains lost.
func withStores(p api.RecoverPlan, canErase bool, known tombstones, reports []storeReport) planAnswer {
	var sets [][]entity.Erasure
	for _, r := range reports {
		sets = append(sets, r.users)
		if r.Ahead != nil {
			p.StoreIndex = max(p.StoreIndex, r.Ahead.Index)
		}
	}
	p.QuietStores = quietStores(reports)

	missing := entity.MergeErasures(sets...).For(known.salt).Without(known.users)

	room := api.MaxRecoverErasureBytes
	if p.Log != nil {
		room -= len(p.Log.Entries)
	}
	erased := newestWithin(missing, room)
	if len(erased) > 0 {
		p.Erasures = erased.Encode()
	}

	p.MayLose = slices.Concat(p.MayLose, storeLosses(p, reports), []string{deletionLosses(p, canErase, reports)})
	if omitted := missing.Without(erased); len(omitted) > 0 {
		p.MayLose = append(p.MayLose, fmt.Sprintf("The deletions of %s up to %s, which do not fit in a plan. A restore would repeat them.",
			words.Plural(omitted.Users(), "user"), timestamp(time.UnixMilli(omitted.Latest().Millis()))))
	}
	return planAnswer{Plan: p, ErasedUsers: erased.Users(), Stores: reports}
}

// newestWithin returns the most recent deletions whose encoding has at most limit bytes. The survivor is least likely to
// have those.
func newestWithin(all entity.Erasures, limit int) entity.Erasures {
	newestFirst := slices.SortedFunc(slices.Values(all), func(a, b entity.Erasure) int { return cmp.Compare(b.Stamp, a.Stamp) })

	header := len(entity.Erasures{}.Encode())
	size := header
	for i, e := range newestFirst {
		size += len(entity.Erasures{e}.Encode()) - header
		if size > limit {
			return entity.MergeErasures(newestFirst[:i])
		}
	}
	return all
}

// storeLosses describes what the stores have, or may have, that the recovery does not keep.
func storeLosses(p api.RecoverPlan, reports []storeReport) (lines []string) {
	for _, r := range reports {
		if r.Ahead != nil {
			advice := "To keep them, restore the cluster instead: " + r.Ahead.Restore
			if r.isOutdated(reports) {
				advice = "Another store is more recent."
			}
			lines = append(lines, fmt.Sprintf("The backup store %s has writes that %s lacks, up to index %d at %s. %s",
				r.Store, p.Survivor.Name, r.Ahead.Index, timestamp(r.Ahead.Until), advice))
		}

		unread := "the backup store " + r.Store
		if len(r.users) > 0 || !r.KnownUntil.IsZero() {
			unread = "a part of " + unread
		}
		for _, why := range r.Unread {
			lines = append(lines, fmt.Sprintf("User deletions that only %s has. It was not read: %s.", unread, why))
		}
	}
	return lines
}

// deletionLosses describes the user deletions that the recovery cannot repeat.
func deletionLosses(p api.RecoverPlan, canErase bool, reports []storeReport) string {
	switch {
	case len(reports) == 0:
		return fmt.Sprintf("User deletions that did not reach %s, because no backup store is known. If the cluster has one, pass it with --store.", p.Survivor.Name)
	case !canErase:
		return fmt.Sprintf("User deletions that did not reach %s, even if a backup store has them. A recovery cannot erase those users, "+
			"because the cluster's upgrade from 0.8.0 is not complete. A restore can.", p.Survivor.Name)
	}
	return fmt.Sprintf("User deletions that reached neither %s nor a backup store. Delete those users again from your own records.", p.Survivor.Name)
}

// erasureNotes says how many users a plan erases, if any.
func erasureNotes(p api.RecoverPlan) []string {
	users, err := entity.DecodeErasures(p.Erasures)
	if err != nil || len(users) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("The recovery erases %s whose deletion is in a backup store.", words.Plural(users.Users(), "user"))}
}

// storeNotes says how far each store that was read knows of deletions.
func (a planAnswer) storeNotes() (lines []string) {
	for _, r := range a.Stores {
		if !r.KnownUntil.IsZero() {
			lines = append(lines, fmt.Sprintf("The backup store %s knows of user deletions up to %s.", r.Store, timestamp(r.KnownUntil)))
		}
	}

	if len(lines) > 0 && a.ErasedUsers == 0 {
		lines = append(lines, fmt.Sprintf("The recovery erases no users, because %s has all of those deletions.", a.Plan.Survivor.Name))
	}
	return lines
}

func timestamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }
