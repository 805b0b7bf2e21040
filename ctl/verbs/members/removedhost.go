package members

import (
	"context"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/restoration"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// removedHostTimeout limits the login to a removed member's host, which is often dead.
const removedHostTimeout = 5 * time.Second

// recordRemoval takes a removed member off the cluster directory's list, if the context has a directory.
func recordRemoval(ctx context.Context, f *kit.Factory, done api.MemberChanged) {
	var removed bundle.Member
	if d, err := f.Dirs().Open(""); err == nil {
		removed, _ = d.Member(done.Name)
	}

	ids := kit.NamesOf(done.Removed, func(m api.RemovedMember) string { return m.ID })
	if !f.Dirs().RecordRemovals(ctx, "", append(ids, done.ID)...) {
		return
	}
	f.Note("the cluster directory is updated; the hosts get the new member list with the next change, or with tidalctl hosts sync")

	if removed.Name != "" && expectsBackups(ctx, f) {
		retireBackupJobs(ctx, f, removed)
	}
}

func expectsBackups(ctx context.Context, f *kit.Factory) bool {
	c, err := f.Connect()
	if err != nil {
		return false
	}
	s := kit.ReadHealth(ctx, c)
	if s == nil {
		return false
	}

	record, _ := s.BackupRecord()
	return record.Job.EveryMS != 0 || record.Follower.Following
}

// retireBackupJobs turns off the backup jobs on the host of a member that has left. That host gets no new keys or
// certificates, so its jobs would fail at some later time, when nobody remembers why.
func retireBackupJobs(ctx context.Context, f *kit.Factory, m bundle.Member) {
	d, err := f.Dirs().Open("")
	if err != nil {
		return
	}
	if _, hasNamesake := d.Member(m.Name); hasNamesake {
		return
	}

	var response restoration.Response
	hosts, err := f.Hosts().Runner(d)
	if err == nil {
		hosts.AskPassword = nil // The removal is done, and must not wait at a prompt.
		hosts.ResponseTimeout = removedHostTimeout
		response, err = restoration.Over(hosts).Do(ctx, m, restoration.Retire, restoration.Request{Member: m.Name})
	}

	const enable = "unless another member's host runs them already, run this there: sudo tidalctl backup enable STORE"
	switch {
	case err != nil:
		f.Caution("backups_unchecked", "could not check "+m.Name+"'s host for backup jobs; if it ran them, turn them off, and, "+enable)
	case response.Report.RunsBackups:
		f.Caution("backups_off", "the backup jobs on "+m.Name+"'s host are now off; "+enable)
	}
}
