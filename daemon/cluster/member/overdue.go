package member

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.etcd.io/raft/v3"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/base/metric"
	"github.com/tidaldb/tidal/daemon/state"
)

// maxAbsence caps the grace period before the leader reports a member that has not applied a deletion. It may
// just be starting or joining.
const maxAbsence = 30 * time.Minute

// overdue tracks the reasons why deleted users are retained beyond replication.erase_within.
type overdue struct {
	holds  atomic.Value // []api.ErasureHold
	gauges *prometheus.GaugeVec
	absent map[ident.MemberID]time.Time // when each member went missing; owned by watchErasures
}

func (o *overdue) export(reg prometheus.Registerer) {
	set := metric.Set{Registerer: reg}
	o.gauges = set.Gauges("tidal_member_erasure_overdue", "1 while this cause delays the erasure of a deleted user beyond replication.erase_within.", "cause")
	o.set(nil)
}

func (o *overdue) set(holds []api.ErasureHold) {
	o.holds.Store(holds)
	for _, cause := range []string{
		api.HeldByFeed, api.HeldByMember, api.HeldByShards, api.HeldBySnapshot, api.HeldByRead, api.HeldByDisk, api.HeldByKept, api.HeldByBacklog,
	} {
		held := slices.ContainsFunc(holds, func(h api.ErasureHold) bool { return h.Cause == cause })
		o.gauges.WithLabelValues(cause).Set(metric.Truth(held))
	}
}

// OverdueErasures returns the value of api.Upkeep.OverdueErasures. It does not block.
func (m *Member) OverdueErasures() []api.ErasureHold {
	return m.overdue.holds.Load().([]api.ErasureHold)
}

// watchErasures looks for overdue erasures, and for the directories of restores that can cause them, until ctx ends.
func (m *Member) watchErasures(ctx context.Context) {
	for range m.opts.Beat.Ticks(ctx, reclaimEvery) {
		m.asides.refresh()
		if m.opts.Retention.EraseWithin == 0 {
			continue
		}

		holds, err := m.findOverdue()
		if err == nil {
			m.overdue.set(holds)
		} else if !errors.Is(err, state.ErrClosed) {
			m.log.Warn("overdue erasures not checked", slog.Any("err", err))
		}
	}
}

// findOverdue checks everything that stores user data against the latest deletion whose deadline has passed.
// Later deletions do not affect the result.
func (m *Member) findOverdue() ([]api.ErasureHold, error) {
	o, maintainer := m.sound(), m.maintainer()
	if o == nil || maintainer == nil {
		return nil, nil // The leader reports this member.
	}
	deadline := m.opts.Now().Add(-m.opts.Retention.EraseWithin)
	index, deleted, err := o.Store.LastDeletion(deadline)
	if index == 0 || err != nil {
		return nil, err
	}

	holds, logErr := maintainer.LogHolds(o, index)
	isOverdue := func(deletion time.Time) bool { return !deletion.IsZero() && !deletion.After(deadline) }
	addCause := func(cause string) {
		if hold := (api.ErasureHold{Cause: cause}); !slices.Contains(holds, hold) {
			holds = append(holds, hold)
		}
	}

	late := index >= o.Log.FirstIndex() && len(holds) == 0
	for _, store := range m.stores() {
		u := store.Unerased()
		switch {
		case !isOverdue(u.Since):
		case u.HeldBy == "":
			late = true
		default:
			addCause(u.HeldBy)
		}
		if isOverdue(u.Retained) {
			addCause(api.HeldByRead)
		}
	}
	if late && m.space.Now().Full {
		holds = append(holds, api.ErasureHold{Cause: api.HeldByDisk})
	} else if late {
		holds = append(holds, api.ErasureHold{Cause: api.HeldByBacklog})
	}

	// Files last modified before this time may still contain the user's data.
	erased := deleted.Add(2 * m.opts.Retention.ErasureStep())
	data, _ := maintainer.Status()
	copies, keptErr := m.copies.Kept()
	for _, k := range slices.Concat(data.Kept, copies, m.asides.now()) {
		if k.Since < erased.UnixMilli() {
			holds = append(holds, api.ErasureHold{Cause: api.HeldByKept, Name: k.Name})
		}
	}

	if absent := m.absentMembers(index, erased); data.Replica.State == raft.StateLeader { // Only the leader is in contact with every member.
		holds = append(holds, absent...)
	}
	return holds, errors.Join(logErr, keptErr)
}

// absentMembers returns a hold for each peer that has not applied the deletion at index, or has been out of
// contact since before the time erased. A peer is only reported after a grace period; see maxAbsence.
func (m *Member) absentMembers(index uint64, erased time.Time) (holds []api.ErasureHold) {
	now, seen := m.opts.Now(), m.contacts.Seen()
	absent := map[ident.MemberID]time.Time{}
	for _, x := range m.Roster().Members {
		done := seen[x.ID].Applied >= index && seen[x.ID].LastContact.After(erased)
		if done || x.ID == m.opts.Dir.Member().ID {
			continue
		}
		absent[x.ID] = cmp.Or(m.overdue.absent[x.ID], now)
		if now.Sub(absent[x.ID]) >= min(m.opts.Retention.ErasureStep(), maxAbsence) {
			holds = append(holds, api.ErasureHold{Cause: api.HeldByMember, Name: x.Name})
		}
	}
	m.overdue.absent = absent
	return holds
}
