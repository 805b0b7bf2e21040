package members

import (
	"context"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/backupagent"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// agentsWithin is how long it takes every backup agent to contact a new leader.
	agentsWithin = 3 * api.BackupOfferEvery
	agentsPoll   = 500 * time.Millisecond
)

// recordRemoval takes a removed member off the cluster directory's list, if the context has a directory.
func recordRemoval(ctx context.Context, f *kit.Factory, done api.MemberChanged) {
	ids := kit.NamesOf(done.Removed, func(m api.RemovedMember) string { return m.ID })
	if f.Dirs().RecordRemovals(ctx, "", append(ids, done.ID)...) {
		f.Note("the cluster directory is updated; the hosts get the new member list with the next change, or with tidalctl hosts sync")
	}
}

// warnOfStrandedStores names the backup directories that only a removed member's host has. That host gets no new keys or
// certificates, so its backups would fail at some later time.
func warnOfStrandedStores(ctx context.Context, f *kit.Factory, removed string) {
	c, err := f.Connect()
	if err != nil {
		return
	}

	var stranded []string
	for began := time.Now(); time.Since(began) < agentsWithin; {
		if s := kit.ReadHealth(ctx, c); s != nil {
			stranded = strandedStores(*s, removed)
		}
		if len(stranded) == 0 || client.Sleep(ctx, agentsPoll) != nil {
			break
		}
	}

	for _, store := range stranded {
		f.Caution("backups_stranded", "only "+removed+"'s host has the backups in "+store+", and they stop when it goes; "+
			"to continue them, copy the directory to another member's host, and run this there: sudo tidalctl backup enable "+words.Quote(store))
	}
}

// strandedStores returns the directory stores on the removed member's host that no other agent is known to see.
func strandedStores(s api.Status, removed string) (stranded []string) {
	hasNamesake := slices.ContainsFunc(s.Regions, func(r api.Region) bool { return r.Name == removed && r.Role != api.RoleRemoved })
	if hasNamesake {
		return nil
	}

	for _, store := range s.BackupStores() {
		p := store.Policy
		isOnHost := p.Host == removed || store.Progress.Agent == removed
		isShared := slices.ContainsFunc(backupagent.Able(s, p), func(agent string) bool { return agent != removed })
		if p.IsDirectory() && !store.Paused && isOnHost && !isShared {
			stranded = append(stranded, p.Store)
		}
	}
	return stranded
}
