package hosts

import (
	"context"
	"os"

	"github.com/tidaldb/tidal/ctl/hosts/rotation"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
)

// refresh returns a transaction on dir after updating it with the hosts' latest change.
func (o *rotateOptions) refresh(ctx context.Context, dir *setup.Dir) (_ *setup.Tx, err error) {
	o.hosts, err = o.f.Hosts().Runner(dir)
	if err != nil {
		return nil, err
	}
	options := o.f.Hosts().JobOptions(o.hosts, o.DryRun)
	options.Rotating = o.Key
	j, err := o.f.Hosts().OpenJob(ctx, dir, options)
	if err != nil {
		return nil, err
	}
	if err := j.FollowRoster(); err != nil {
		return nil, err
	}
	for _, warning := range j.EditWarnings() {
		o.f.Note("warning: " + warning)
	}

	if !o.DryRun {
		o.f.Dirs().FollowMembers(j.Dir, dir.Members)
	}
	return j.Tx, nil
}

// install installs the bundle of a member that a rotation step is waiting for.
func (o *rotateOptions) install(ctx context.Context, dir *setup.Dir, lag rotation.Lag) error {
	archive, err := os.ReadFile(lag.Bundle)
	if err != nil {
		return err
	}

	m, _ := dir.Member(lag.Member) // Only a member of the directory has a bundle.
	warnings, err := o.hosts.Install(ctx, m, archive, false)
	for _, warning := range warnings {
		o.f.Note("warning: " + m.Name + ": " + warning)
	}
	return err
}
