package hosts

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/hosts/hoststep"
	"github.com/tidaldb/tidal/ctl/hosts/job"
	"github.com/tidaldb/tidal/ctl/hosts/ssh"
	"github.com/tidaldb/tidal/daemon/base/aside"
)

// checkHost refuses a host that is unreachable or belongs to another member, before it gets any secret.
func (o *addOptions) checkHost(ctx context.Context, j *job.Job) error {
	host := j.Probe(ctx, o.Member)
	if err := context.Cause(ctx); err != nil {
		return err
	}
	if host.State == job.Empty {
		return o.checkContents(ctx, j)
	}

	unusable := &cmderr.RefusedError{Code: codeNoHost, Detail: host.Host + ": " + host.Detail}
	if host.State != job.Unreached {
		unusable.Detail += "; the host needs the Tidal package, and must have no other member"
		return unusable
	}

	unusable.Retryable = true
	unusable.Try = []string{o.Command() + " --via 'ssh USER@{host} sudo'  # if this host needs another login"}
	return &ctl.ActionError{What: notAdded, Err: unusable, Exit: exitcode.Unreachable}
}

// checkContents refuses a host whose release or data would keep its member from joining. Once started, that member
// would keep running, and might serve another cluster's data.
func (o *addOptions) checkContents(ctx context.Context, j *job.Job) error {
	if _, running := j.Roster.Reporting().Named(o.Member.Name); running {
		return nil
	}

	// A host that does not run the member as a system service cannot be inspected. The join still checks it.
	response, err := hoststep.Call[hoststep.Inspection](ctx, j.Runner, o.Member, hoststep.Inspect, struct{}{})
	if err != nil && !errors.Is(err, hoststep.ErrTooOld) {
		return context.Cause(ctx)
	}
	report := response.Report

	isLacking := func(capability string) bool { return !slices.Contains(report.Capabilities, capability) }
	if slices.ContainsFunc(o.requiredCapabilities(ctx), isLacking) {
		return &cmderr.RefusedError{
			Code: "capability_missing", Try: []string{"tidalctl version  # shows the members' version"},
			Detail: o.Member.Host() + " has an earlier release than the cluster requires; install the members' version of Tidal there",
		}
	}

	if _, belongs := j.Roster.Named(o.Member.Name); report.HasData && !belongs {
		return &cmderr.RefusedError{
			Code: "has_data", Try: []string{moveAside(report.DataDir, time.Now()) + "  # on that host; then rerun the command"},
			Detail: report.DataDir + " on " + o.Member.Host() + " has the data of a removed member or of another cluster",
		}
	}
	return nil
}

// moveAside returns the command that moves a host's data to where its next member recognizes it as old data, and so
// reports that it may hold deleted users.
func moveAside(dataDir string, now time.Time) string {
	oldData := aside.Path(dataDir, false, aside.OldDataPrefix+now.UTC().Format("20060102T150405Z"))
	return "sudo systemctl stop tidald && sudo mv -T " + words.Quote(dataDir) + " " + words.Quote(oldData)
}

// requiredCapabilities returns what the cluster's log uses, or nil if that cannot be read.
func (o *addOptions) requiredCapabilities(ctx context.Context) []string {
	c, err := o.f.Connect()
	if err != nil {
		return nil
	}

	local, _, err := c.LocalStatus(ctx)
	if err != nil || local.Upgrade == nil {
		return nil
	}
	return local.Upgrade.Active
}

// withdraw stops the member after its join was refused, and reports whether it is known to be stopped.
func (o *addOptions) withdraw(ctx context.Context, hosts *ssh.Runner) bool {
	_, err := hoststep.Call[struct{}](ctx, hosts, o.Member, hoststep.Withdraw, struct{}{})
	return err == nil
}
