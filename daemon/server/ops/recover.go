package ops

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/cluster/inspect"
	"github.com/tidaldb/tidal/daemon/cluster/lifecycle"
	"github.com/tidaldb/tidal/daemon/cluster/recovery"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/daemon/server/status"
)

// RecoverView returns how far this member's disk goes.
func (o Repair) RecoverView() (api.RecoverView, error) {
	s, err := o.opts.Member.Extent()
	if err != nil {
		return api.RecoverView{}, err
	}
	v := status.DiskOf(s)
	v.Running = true
	if s.LastIntact.Index != 0 {
		v.LastIntact = new(entryRef(s.LastIntact))
	}
	if s.LastWritten != nil {
		v.LastWritten = new(entryRef(*s.LastWritten))
	}
	v.LogEndUnknown = s.Quarantine != nil && s.LastWritten == nil

	if r, err := o.opts.Replica(); err == nil {
		local := o.opts.Self.Local()
		v.Copies = slices.DeleteFunc(v.Copies, func(n int) bool { c, _ := copyIn(local, n); return c.State != api.CopyReady })
		for _, x := range local.Shards {
			if x.InLog {
				v.InLog = append(v.InLog, x.Shard)
			}
		}

		rs := r.Status()
		v.CommitIndex = rs.Commit
		v.LeaderLast, _ = status.LastContact(rs, o.opts.Now())
	}
	return v, nil
}

// RecoverErasures returns the user tombstones on this member's disk. It needs no leader.
func (o Repair) RecoverErasures() (api.RecoverErasures, error) {
	salt, users, err := o.opts.Member.Tombstones()
	if err != nil {
		return api.RecoverErasures{}, err
	}
	return api.RecoverErasures{Salt: salt[:], Users: users.Encode()}, nil
}

// RecoverLog returns the entries after an index in the log on this member's disk. It needs neither a leader nor a state.
func (o Repair) RecoverLog(after uint64) (api.RecoverLog, error) {
	var encoded []byte
	tail, err := o.opts.Member.LogTail(after)
	if err == nil {
		encoded, err = recovery.EncodeTail(tail)
	}

	if errors.Is(err, inspect.ErrTailTooLarge) {
		return api.RecoverLog{}, api.BadField("after_index", "the entries after index %d do not fit in a plan, which holds %d MiB of entries and %d MiB after compression; "+
			"start a member that is less far behind and make a new plan, or restore a backup",
			after, recovery.MaxTailBytes>>20, api.MaxRecoverLogBytes>>20)
	}
	if _, isMissing := errors.AsType[*inspect.NotFoundError](err); isMissing {
		return api.RecoverLog{}, lifecycle.ErrNoData
	}
	if err != nil {
		return api.RecoverLog{}, err
	}

	log := api.RecoverLog{Member: o.name, After: entryRef(tail.After), Last: entryRef(tail.Last()), Entries: encoded}
	if roster := tail.Roster(); roster.Version > 0 {
		log.Roster = new(status.RosterOf(roster))
	}
	return log, nil
}

func entryRef(id ident.EntryID) api.EntryRef { return api.EntryRef{Term: id.Term, Index: id.Index} }

// Recover carries out a plan that names this member as the survivor.
func (o Repair) Recover(ctx context.Context, p api.RecoverPlan) (api.RecoverAnswer, error) {
	plan, err := planOf(p)
	if err != nil {
		return api.RecoverAnswer{}, err
	}
	ended := o.record(ctx, journal.OperationStarted{Verb: "recover", Name: o.name})
	r, err := o.opts.Member.Recover(ctx, plan)
	if err != nil {
		ended(outcome{}, err)
		return api.RecoverAnswer{}, err
	}

	o.awaitRecovered(ctx, r.Index)

	answer := api.RecoverAnswer{
		Member: o.name, History: r.History.String(), Last: entryRef(r.Last), Index: r.Index, Already: r.Already,
	}
	ended(outcome{result: answer, unchanged: r.Unchanged}, nil)
	return answer, nil
}

// awaitRecovered waits until the recovery's entries are applied, so that a read after the response does not find the
// users that they erase. The recovery has succeeded either way, so a slow member is no error.
func (o Repair) awaitRecovered(ctx context.Context, index uint64) {
	const limit = 10 * time.Second
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	if r, err := o.opts.Replica(); err == nil {
		_ = r.WaitApplied(ctx, index)
	}
}

// planOf reads a plan.
func planOf(p api.RecoverPlan) (recovery.Plan, error) {
	out := recovery.Plan{
		Term: p.Term, Last: ident.EntryID{Term: p.Last.Term, Index: p.Last.Index}, Roster: p.RosterVersion, Above: p.AboveTerm,
		Quarantine: lifecycle.Cause(p.Quarantine),
	}
	bad := func(field string, err error) (recovery.Plan, error) {
		return recovery.Plan{}, api.BadField(field, "%v", err)
	}
	if p.Schema != api.RecoverPlanSchema {
		return bad("schema", fmt.Errorf("is %q, and this member supports %q", p.Schema, api.RecoverPlanSchema))
	}
	if p.Group != api.LogGroup {
		return bad("group", fmt.Errorf("is %q, expected %q", p.Group, api.LogGroup))
	}
	var err error
	if out.Cluster, err = ident.ParseClusterID(p.ClusterID); err != nil {
		return bad("cluster_id", err)
	}
	if out.Survivor, err = ident.ParseMemberID(p.Survivor.ID); err != nil {
		return bad("survivor.id", err)
	}
	if out.Incarnation, err = ident.ParseIncarnation(p.Survivor.Incarnation); err != nil {
		return bad("survivor.incarnation", err)
	}
	if out.Was, err = ident.ParseHistory(p.HistoryWas); err != nil {
		return bad("history_was", err)
	}
	if out.History, err = ident.ParseHistory(p.History); err != nil {
		return bad("history", err)
	}
	if len(p.Erasures) > 0 {
		out.Erasures, err = entity.DecodeErasures(p.Erasures)
		if err != nil {
			return bad("erasures", err)
		}
	}
	if p.Log != nil {
		out.Tail, err = recovery.DecodeTail(p.Log.Entries)
		if err != nil {
			return bad("log.entries", err)
		}
		if entryRef(out.Tail.Last()) != p.Log.Last {
			return bad("log.last", fmt.Errorf("is not the last of the entries, which is %s", out.Tail.Last()))
		}
	}
	if len(p.GivesUp) == 0 && p.Quarantine == "" {
		return bad("gives_up", fmt.Errorf("is empty: no member is lost"))
	}
	for i, m := range p.GivesUp {
		id, err := ident.ParseMemberID(m.ID)
		if err != nil {
			return bad(fmt.Sprintf("gives_up[%d].id", i), err)
		}
		out.GivesUp = append(out.GivesUp, id)
	}
	for i, m := range p.Keeps {
		id, err := ident.ParseMemberID(m.ID)
		if err != nil {
			return bad(fmt.Sprintf("keeps[%d].id", i), err)
		}
		out.Keeps = append(out.Keeps, id)
	}
	return out, nil
}
