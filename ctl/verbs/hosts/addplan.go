package hosts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/job"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/hosts/ssh"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

const notAdded = "no member was added"

// prepare validates the command line and sets o.Member. It returns the cluster directory, and a runner that
// also reaches the new host.
func (o *addOptions) prepare(host string) (*setup.Dir, *ssh.Runner, error) {
	m, err := bundle.ParseMember(host)
	if err := errors.Join(err, o.Way.Check()); err != nil {
		return nil, nil, kit.BadArgument(err.Error())
	}
	if o.HoldShards && !o.NonVoter {
		return nil, nil, kit.BadArgument("--hold-shards needs --non-voter: every voter holds shards")
	}
	if o.Stall <= 0 {
		return nil, nil, kit.BadArgument(fmt.Sprintf("--stall-timeout is %s; expected a positive duration", o.Stall))
	}

	d, err := o.f.Dirs().Open("")
	if missing, ok := errors.AsType[*cmderr.UsageError](err); ok {
		missing.Try = append([]string{"tidalctl join --seed URL  # on the new host; it needs no cluster directory"}, missing.Try...)
	}
	if err != nil {
		return nil, nil, err
	}

	// A known member's name stands for its address.
	o.Member = m
	if known, err := memberNamed(d, host); err == nil {
		o.Member = known
	}
	o.Member.Plain = d.Plain()

	hosts, err := o.f.Hosts().Runner(d)
	if err != nil {
		return nil, nil, err
	}
	hosts.Ways = o.withWay(hosts.Ways)
	return d, hosts, nil
}

// withWay returns ways with --via applied to the new member.
func (o *addOptions) withWay(ways ssh.Ways) ssh.Ways {
	if ways.Members == nil {
		ways.Members = map[string]ssh.Way{}
	}

	way := ways.Members[o.Member.Name]
	way.Via = cmp.Or(o.Way.Via, way.Via)
	ways.Members[o.Member.Name] = way
	return ways
}

// plan refreshes the directory, checks that the member can be added, and sets o.Seeds. The job's transaction
// includes the member. No host changes.
func (o *addOptions) plan(ctx context.Context, d *setup.Dir, options job.Options) (*job.Job, error) {
	j, err := o.task().open(ctx, d, options)
	if err != nil {
		return nil, err
	}
	if !j.DryRun {
		o.f.Dirs().FollowMembers(j.Dir, d.Members)
	}
	if j.RosterErr != nil {
		return nil, j.RosterErr
	}

	if err := o.checkName(j); err != nil {
		return nil, err
	}
	if err := o.enlist(j); err != nil {
		return nil, err
	}
	if err := o.checkHost(ctx, j); err != nil {
		return nil, err
	}

	for _, name := range j.Roster.Reporting().Names() {
		seed, listed := j.Dir.Member(name)
		if listed && name != o.Member.Name && len(o.Seeds) < api.MaxSeeds {
			o.Seeds = append(o.Seeds, seed.URL())
		}
	}
	return j, nil
}

// checkName refuses a member whose name, address or role conflicts with a current or removed member.
func (o *addOptions) checkName(j *job.Job) error {
	m := o.Member
	listed, _ := j.Dir.Member(m.Name)
	present, belongs := j.Roster.Named(m.Name)

	switch {
	case j.Dir.Removals().Has(m.Name) && !o.Rejoin:
		return &cmderr.RefusedError{
			Code: string(api.CodeRemoved), Detail: m.Name + " was removed from the cluster",
			Try: []string{o.Command() + " --rejoin  # once its data directory is empty"},
		}
	case belongs && listed.Spec() != m.Spec():
		return kit.BadArgument(m.Name + " is the name of the member at " + listed.HTTPAddr + "; choose another one with NAME=HOST")
	case present.Role == api.RoleVoter && o.NonVoter:
		return &cmderr.RefusedError{Code: "other_role", Detail: m.Name + " has already joined as a voter", Try: []string{"tidalctl members demote " + m.Name}}
	}

	others := slices.DeleteFunc(slices.Clone(j.Dir.Members), func(other bundle.Member) bool { return other.Name == m.Name })
	if err := setup.CheckDistinct(append(others, m)); err != nil {
		return kit.BadArgument(err.Error())
	}
	return nil
}

// enlist adds the member and its certificate to j's transaction, unless the directory already has both.
func (o *addOptions) enlist(j *job.Job) error {
	m := o.Member
	listed, _ := j.Dir.Member(m.Name)
	_, running := j.Roster.Reporting().Named(m.Name)
	certified := m.Verify(j.Dir.Written(setup.CertificateFile(m.Name)), j.Dir.Written(bundle.Authorities), time.Now()) == nil
	if listed == m && (running || certified) {
		return nil
	}

	certificate, err := j.Dir.NewCertificate(m, o.Certs, nil, time.Now())
	switch noAuthority := errors.Is(err, setup.ErrNoAuthority); {
	case noAuthority && m.Plain:
	case err != nil:
		return &cmderr.ConfigError{Where: j.Dir.Path, Err: err}
	}

	if err := j.Tx.Add(m, certificate); err != nil || !o.NonVoter {
		return err
	}
	return j.Tx.SetRole(m.Name, true)
}

// effect describes the change for the prompt and the dry run.
func (o *addOptions) effect(j *job.Job) string {
	m := o.Member
	if _, belongs := j.Roster.Named(m.Name); belongs {
		return m.Name + " is already in the cluster; it would be started, joined and updated as needed"
	}

	role := "a voter"
	if o.NonVoter {
		role = "a non-voter"
	}
	return fmt.Sprintf("%s would get the cluster's keys, start at %s, and join as %s", m.Name, m.URL(), role)
}
