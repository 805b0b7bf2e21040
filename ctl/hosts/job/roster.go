package job

import (
	"context"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/memberlist"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
)

// followRemovals applies the roster's tombstones to the directory.
func (j *Job) followRemovals(ctx context.Context, cluster survey.Cluster) error {
	if j.Tx == nil || j.RosterErr != nil {
		return nil
	}

	// A revocation must not fail because of this request, and the next job repeats it.
	members, _, err := cluster.Members(ctx)
	if err != nil {
		j.Note("warning: could not check for removed members: " + err.Error())
		return nil
	}

	changed, err := j.Tx.FollowRemovals(members.Roster, time.Now())
	if err != nil {
		return err
	}
	j.relisted = j.relisted || changed

	// A member that was down during a removal reports a stale roster.
	for _, name := range j.Roster.Names() {
		if j.Dir.Removals().Has(name) {
			j.Note("warning: skipping " + name + ", which was removed, although the member that responded still lists it")
		}
	}
	j.Roster = slices.DeleteFunc(j.Roster, func(m survey.Member) bool { return j.Dir.Removals().Has(m.Name) })
	return nil
}

// hasStaleList reports whether h has the directory's edition, but its member list contains a removed member or
// lacks j.Added.
func (j *Job) hasStaleList(h *host) bool {
	if h.err != nil || h.files.Edition != j.Dir.Lineage().Edition {
		return false
	}

	lists := func(name string) bool {
		_, found := memberlist.Find([]byte(h.files.List), name)
		return found
	}
	lacksAdded := j.Added != "" && !lists(j.Added)
	return lacksAdded || slices.ContainsFunc(j.Dir.Removals().Names(), lists)
}

// shareList creates an edition if a host's member list is stale. When no member responds, the hosts are the
// only place where another operator can find the current list.
func (j *Job) shareList() {
	if slices.ContainsFunc(j.targets, j.hasStaleList) {
		j.Tx.NewEdition()
		j.changed = true
	}
}

// Probe returns the state of the host on which m is about to be started. It is Empty if the host is usable,
// which includes a host that already has m's own files.
func (j *Job) Probe(ctx context.Context, m bundle.Member) Outcome {
	o := j.outcomeOf(m)
	o.State = Empty
	if err := j.readHost(ctx, &host{Member: m}); err != nil {
		o.fail(err)
	}
	return o
}
