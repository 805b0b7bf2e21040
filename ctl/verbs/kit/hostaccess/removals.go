package hostaccess

import (
	"context"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/daemon/api"
)

// RecordRemovals stores the removals and rejoins in the cluster's roster in the cluster directory at path, or in
// the context's directory if path is empty. It reports whether that changed the directory. removed holds the
// ids of members that were removed so recently that a follower may still list them.
//
// It never connects to a host. A failure is at most a warning, because every job on the hosts does the same.
func (dirs Directories) RecordRemovals(ctx context.Context, path string, removed ...string) bool {
	// The bundles of 0.4.0 must be compared with the members before they are rewritten.
	tx, err := dirs.Begin(path)
	if err != nil || !tx.Recorded {
		return false
	}

	changed, err := dirs.recordRemovals(ctx, tx, removed)
	if err != nil && len(removed) > 0 {
		dirs.Note("warning: the removal was not recorded in " + tx.Path + ": " + err.Error() + "; to record it, run tidalctl hosts sync")
	}
	return changed
}

func (dirs Directories) recordRemovals(ctx context.Context, tx *setup.Tx, removed []string) (changed bool, _ error) {
	c, err := dirs.Client(client.ReadTimeout)
	if err != nil {
		return false, err
	}
	members, _, err := c.Members(ctx)
	if err != nil {
		return false, err
	}

	// --endpoint may name another cluster than the directory's.
	isListed := func(m api.Member) bool {
		listed, found := tx.Member(m.Name)
		return found && listed.HTTPAddr == m.HTTPAddr
	}
	if !slices.ContainsFunc(members.Members, isListed) {
		return false, nil
	}

	former := slices.Clone(tx.Members)
	changed, err = tx.FollowRemovals(withoutMembers(members.Roster, removed), time.Now())
	if err != nil || !changed {
		return false, err
	}
	if err := tx.Publish(); err != nil {
		return false, err
	}

	dirs.FollowMembers(tx.Dir, former)
	return true, nil
}

// withoutMembers returns roster with tombstones in place of the members that have the given ids.
func withoutMembers(roster api.Roster, ids []string) api.Roster {
	next := api.Roster{Tombstones: slices.Clone(roster.Tombstones)}
	for _, m := range roster.Members {
		if slices.Contains(ids, m.ID) {
			next.Tombstones = append(next.Tombstones, api.Tombstone{ID: m.ID, Name: m.Name, Incarnation: m.Incarnation})
		} else {
			next.Members = append(next.Members, m)
		}
	}
	return next
}
