package hosts

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/job"
	"github.com/tidaldb/tidal/ctl/hosts/memberlist"
	"github.com/tidaldb/tidal/ctl/hosts/restoration"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/hosts/ssh"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

const clusterIDSetting = "cluster_id"

// restoreFiles implements restoration.Files with host jobs.
type restoreFiles struct {
	f      *kit.Factory
	runner *ssh.Runner
	// original is the directory as the command found it.
	original *setup.Dir
	restore  *restoration.Restore
	// job is a dry run until Refresh is called.
	job *job.Job
}

func (files *restoreFiles) open(ctx context.Context, options job.Options) (err error) {
	files.job, err = files.f.Hosts().OpenJob(ctx, files.original, options)
	if err != nil {
		return err
	}
	return files.job.FollowRoster()
}

// survey refreshes the directory in memory, and describes the cluster.
func (files *restoreFiles) survey(ctx context.Context) (c restoration.Cluster, _ error) {
	options := files.f.Hosts().JobOptions(files.runner, true)
	options.Note = func(string) {} // Refresh prints the same notes.
	if err := files.open(ctx, options); err != nil {
		return c, err
	}

	c, err := clusterOf(files.job)
	if err != nil {
		return c, err
	}
	c.List, err = files.withShardHolders(ctx, c.List)
	return c, err
}

// requireStopped refuses the restore with the given advice if one of the named members responds.
func (files *restoreFiles) requireStopped(names []string, advice string) error {
	for _, name := range names {
		if _, responds := files.job.Roster.Reporting().Named(name); responds {
			detail := name + " is still running, and would keep the others from creating a new cluster; " + advice
			return &cmderr.RefusedError{Code: "still_running", Detail: detail}
		}
	}
	return nil
}

// clusterOf returns the members of j's cluster. If the roster is available, it decides membership and roles.
func clusterOf(j *job.Job) (c restoration.Cluster, _ error) {
	settings := j.Dir.Written(bundle.Settings)
	list, err := memberlist.Cut(settings)
	if err != nil {
		return c, err
	}

	for _, m := range j.Dir.Members {
		current, inRoster := j.Roster.Named(m.Name)
		hasLeft := j.RosterErr == nil && !inRoster
		if hasLeft {
			list, err = memberlist.Remove(list, m.Name)
		} else {
			c.Members = append(c.Members, m)
			list, err = withRole(list, m.Name, current.Role)
		}
		if err != nil {
			return c, err
		}
	}

	c.List = string(list)
	c.PinsCluster = restoration.PinsCluster(settings)
	return c, nil
}

// withRole sets the named member's role in list, unless role is unknown or transitional.
func withRole(list []byte, name, role string) ([]byte, error) {
	entry, listed := memberlist.Find(list, name)
	isSettled := role == api.RoleVoter || role == api.RoleNonVoter
	if !listed || !isSettled {
		return list, nil
	}

	entry.NonVoter = role == api.RoleNonVoter
	return memberlist.Set(list, entry)
}

// withShardHolders notes in list which non-voters hold shards, so that they ask for that again when they join.
func (files *restoreFiles) withShardHolders(ctx context.Context, list string) (string, error) {
	hasNonVoter := slices.ContainsFunc(files.job.Roster, func(m survey.Member) bool { return m.Role == api.RoleNonVoter })
	if !hasNonVoter {
		return list, nil
	}

	c, err := files.f.Client(client.ReadTimeout)
	if err != nil {
		return "", err
	}
	roster, _, err := c.Members(ctx)
	if err != nil {
		files.f.Note("warning: any non-voter that holds shards rejoins without them, because the members were not listed: " + err.Error())
		return list, nil
	}

	text := []byte(list)
	for _, m := range roster.Members {
		if m.Role == api.RoleNonVoter && err == nil {
			text, err = memberlist.HoldShards(text, m.Name, m.HoldShards)
		}
	}
	return string(text), err
}

// withoutRoster makes a job rely on the hosts' files alone.
type withoutRoster struct{ survey.Cluster }

func (withoutRoster) Status(context.Context) (api.Status, client.Source, error) {
	return api.Status{}, client.Source{}, survey.ErrNoCluster
}

func (files *restoreFiles) Refresh(ctx context.Context) error {
	options := files.f.Hosts().JobOptions(files.runner, false)
	if files.restore.Continues() {
		// A non-voter that has yet to join the new cluster would look as if it had been removed.
		options.Connect = func(*setup.Dir) (survey.Cluster, error) { return withoutRoster{}, nil }
	}
	if err := files.open(ctx, options); err != nil {
		return err
	}

	if files.restore.HasEnded() {
		return nil
	}
	if err := files.checkMembers(); err != nil {
		return err
	}
	return files.adapt()
}

// checkMembers refuses a new restore if a member has joined or left since the operator confirmed it.
func (files *restoreFiles) checkMembers() error {
	r := files.restore
	now, err := clusterOf(files.job)
	if err != nil || r.Continues() || r.Found.IsUnfinished() && !r.HasLeader {
		return err
	}

	members := slices.DeleteFunc(now.Members, func(m bundle.Member) bool { return slices.Contains(r.Without, m.Name) })
	hasNew := slices.ContainsFunc(members, func(m bundle.Member) bool { return !r.Plan.Has(m.Name) })
	if hasNew || len(members) != len(r.Plan.Members) {
		return &cmderr.RefusedError{Code: "members_changed", Detail: "the members changed while the backup was being copied; rerun the command", Retryable: true}
	}
	return nil
}

// adapt changes the directory, in memory, to describe the new cluster.
func (files *restoreFiles) adapt() error {
	j, r := files.job, files.restore
	now := time.Now()

	if err := files.list(r.Plan.Cluster); err != nil {
		return err
	}
	for _, m := range slices.Clone(j.Dir.Members) {
		if r.Plan.Has(m.Name) {
			continue
		}
		if err := j.Tx.Remove(m.Name); err != nil {
			return err
		}
		j.Tx.NewEdition() // The new roster has no tombstone from which other operators could learn of this.
	}

	if err := files.renewExpired(now); err != nil {
		return err
	}

	j.Tx.NoteCreated(now)
	if restoration.PinsCluster(j.Dir.Written(bundle.Settings)) {
		if _, err := j.Configure([]job.Setting{{Key: clusterIDSetting}}, true); err != nil {
			return err
		}
	}
	return j.Dir.Check(now)
}

// list adds the members of c that the directory lacks.
func (files *restoreFiles) list(c restoration.Cluster) error {
	j := files.job
	for _, m := range c.Members {
		if _, listed := j.Dir.Member(m.Name); listed {
			continue
		}
		if err := j.Tx.Add(m, files.original.Written(setup.CertificateFile(m.Name))); err != nil {
			return err
		}
		if err := j.Tx.SetRole(m.Name, !c.Votes(m.Name)); err != nil {
			return err
		}
	}
	return nil
}

// renewExpired replaces the members' certificates that are no longer valid, as in a directory that has itself come out of
// an old backup.
func (files *restoreFiles) renewExpired(now time.Time) error {
	j := files.job
	for _, m := range j.Dir.Members {
		present := j.Dir.Written(setup.CertificateFile(m.Name))
		invalid := m.Verify(present, j.Dir.Written(bundle.Authorities), now)
		if invalid == nil || j.Dir.IsSpare(m.Name) {
			continue
		}

		issued, err := j.Dir.NewCertificate(m, "", bundle.NamesIn(present), now)
		if err != nil {
			cause := fmt.Errorf("its certificate is unusable (%v), and no new one could be issued: %w", invalid, err)
			uncertified := restoration.HostsError{m.Name: cause}
			return &restoration.RefusedError{Code: restoration.CodeNoCertificate, Detail: uncertified.Error(), Hosts: uncertified}
		}

		j.Tx.PutCertificate(m.Name, issued)
		j.Note(m.Name + " gets a new certificate, because the one in " + j.Dir.Path + " is unusable: " + invalid.Error())
	}
	return nil
}

func (files *restoreFiles) Publish() error {
	if err := files.job.Tx.Publish(); err != nil {
		return err
	}

	files.f.Dirs().FollowMembers(files.job.Dir, files.original.Members)
	return nil
}

func (files *restoreFiles) Bundle(m bundle.Member) ([]byte, error) {
	b, err := files.job.Dir.Bundle(m)
	if err != nil {
		return nil, err
	}

	// The voters bootstrap only if their lists are identical, even if two operators have started them.
	b.List = files.restore.Plan.List
	return b.Encode()
}

func (files *restoreFiles) Pin(ctx context.Context, clusterID string) error {
	if err := files.open(ctx, files.f.Hosts().JobOptions(files.runner, false)); err != nil {
		return err
	}
	if _, err := files.job.Configure([]job.Setting{{Key: clusterIDSetting, Value: strconv.Quote(clusterID)}}, true); err != nil {
		return err
	}
	return files.deliver(ctx, clusterIDSetting)
}

func (files *restoreFiles) Relist(ctx context.Context, c restoration.Cluster) error {
	if err := files.open(ctx, files.f.Hosts().JobOptions(files.runner, false)); err != nil {
		return err
	}
	if err := files.list(c); err != nil {
		return err
	}

	files.job.Tx.NewEdition()
	if err := files.Publish(); err != nil {
		return err
	}
	return files.deliver(ctx, "the member list")
}

// deliver installs the directory's change to what on the hosts. It fails only for those that take part in the restore.
func (files *restoreFiles) deliver(ctx context.Context, what string) error {
	outcomes, err := files.job.Deliver(ctx)
	left := slices.DeleteFunc(outcomes, func(o job.Outcome) bool {
		takesPart := slices.ContainsFunc(files.restore.Members, func(m bundle.Member) bool { return m.Name == o.Member })
		return o.Done() || o.State == job.Empty || !takesPart
	})
	if err == nil && len(left) > 0 {
		return errors.New(what + " is not set on all hosts: " + describe(left))
	}
	return err
}
