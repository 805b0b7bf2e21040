package job

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/ssh"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
	"github.com/tidaldb/tidal/daemon/auth"
)

const pollInterval = 250 * time.Millisecond

// State is a member's progress in a job.
type State string

// Member states.
const (
	Current   State = "current"    // it is using the directory's files
	Installed State = "installed"  // its host has them, but the member does not respond
	Started   State = "started"    // its service is running
	Behind    State = "behind"     // its host has outdated files
	Ahead     State = "ahead"      // its host has a change that the directory lacks
	NotInUse  State = "not_in_use" // its host has the files, but the member was not seen to use them
	Empty     State = "empty"      // its host has no member
	Restoring State = "restoring"  // its host has the files, but a restore of the cluster is unfinished
	Unreached State = "unreached"  // no command could be run on its host
	Failed    State = "failed"     // its host is reachable, but has another member's files or rejected a command
)

// Outcome is the state of one member.
type Outcome struct {
	Member string `json:"member"`
	Host   string `json:"host"`
	Via    string `json:"via"`
	State  State  `json:"state"`
	// Changed is set if this run has changed the host.
	Changed bool   `json:"changed"`
	Detail  string `json:"detail,omitempty"`
	// Edited lists the files that were edited on the host.
	Edited []string `json:"edited,omitempty"`
}

// Done reports whether nothing is left to do for the member. A stopped member counts as done, because it
// reads its files when it starts.
func (o Outcome) Done() bool { return o.State == Current || o.State == Installed || o.State == Started }

func (o *Outcome) fail(err error) {
	o.State = Failed
	if ssh.IsUnreached(err) {
		o.State = Unreached
	}
	if errors.Is(err, errEmpty) {
		o.State = Empty
	}
	o.Detail = err.Error()
}

func (j *Job) outcomeOf(m bundle.Member) Outcome {
	return Outcome{Member: m.Name, Host: m.Host(), Via: j.Runner.Ways.To(m.Name).Via}
}

// States compares the files that were read from each host with the directory.
func (j *Job) States() (all []Outcome) {
	for _, h := range j.targets {
		o := j.outcomeOf(h.Member)
		o.Edited = j.edits(h)
		switch {
		case h.err != nil:
			o.fail(h.err)
		case h.files.Origin != "" && !j.Dir.Lineage().Knows(h.files.Edition):
			o.State = Ahead
		case j.changed, h.incomplete, h.files.Inferred, h.files.Edition != j.Dir.Lineage().Edition, j.Overwrite && len(o.Edited) > 0:
			o.State = Behind
		case j.hasStaleList(h):
			o.State = Behind
		default:
			o.State = Current
		}
		all = append(all, o)
	}
	return all
}

// Deliver stores the change, installs a bundle on each host that is behind, and waits until the members are
// using their files. A failure on one host is reported in its outcome and does not stop the others. The
// outcomes are valid even after an interruption. Deliver may be called again after another change.
func (j *Job) Deliver(ctx context.Context) ([]Outcome, error) {
	j.absorbComments()
	j.shareList()

	outcomes := j.States()
	var behind []bundle.Member
	for i, o := range outcomes {
		if o.State == Behind {
			m, _ := j.Dir.Member(j.targets[i].Name) // FollowRoster has added it.
			behind = append(behind, m)
		}
	}

	// Update the directory first, so that the next run has the change even if this one fails.
	if j.changed || len(behind) > 0 {
		if err := j.Tx.Publish(); err != nil {
			return nil, err
		}
		j.changed = false
	}

	warnings := make([][]string, len(behind))
	j.Runner.Each(behind, func(i int, m bundle.Member) {
		o := &outcomes[slices.IndexFunc(j.targets, func(h *host) bool { return h.Name == m.Name })]
		archive, err := j.archive(m)
		if err == nil {
			warnings[i], err = j.Runner.Install(ctx, m, archive, j.Overwrite)
		}
		if err != nil {
			o.fail(err)
			return
		}

		o.State = Current
		o.Changed = true
		if j.Overwrite {
			o.Edited = nil
		}
	})
	j.relay(behind, warnings)
	j.failHarmfulEdits(outcomes)

	if err := context.Cause(ctx); err != nil {
		return outcomes, err
	}
	return outcomes, j.await(ctx, outcomes)
}

// Start starts the members with their bundles.
func (j *Job) Start(ctx context.Context, members []bundle.Member) ([]Outcome, error) {
	outcomes := make([]Outcome, len(members))
	warnings := make([][]string, len(members))
	j.Runner.Each(members, func(i int, m bundle.Member) {
		o := &outcomes[i]
		*o = j.outcomeOf(m)
		archive, err := j.archive(m)
		if err == nil {
			warnings[i], err = j.Runner.Start(ctx, m, archive)
		}
		if err != nil {
			o.fail(err)
			return
		}

		o.State = Started
		o.Changed = true
	})

	j.relay(members, warnings)
	return outcomes, context.Cause(ctx)
}

func (j *Job) archive(m bundle.Member) ([]byte, error) {
	b, err := j.Dir.Bundle(m)
	if err != nil {
		return nil, err
	}
	return b.Encode()
}

// relay prints the hosts' warnings.
func (j *Job) relay(members []bundle.Member, warnings [][]string) {
	for i, m := range members {
		for _, warning := range warnings[i] {
			j.Note("warning: " + m.Name + ": " + warning)
		}
	}
}

// await waits until the members are using the installed files, and updates the outcome of any member that is
// not.
func (j *Job) await(ctx context.Context, outcomes []Outcome) error {
	cluster, err := j.Connect(j.Dir)
	if err != nil {
		return err
	}

	var awaited []*Outcome
	for i := range outcomes {
		if outcomes[i].State == Current {
			awaited = append(awaited, &outcomes[i])
		}
	}

	deadline := time.Now().Add(j.Timeout)
	for len(awaited) > 0 {
		members, err := survey.InUse(ctx, cluster)
		var lagging []string
		for _, o := range awaited {
			o.State, o.Detail = j.judge(*o, members, err)
			if !o.Done() {
				lagging = append(lagging, o.Member)
			}
		}
		if len(lagging) == 0 || time.Now().After(deadline) {
			break
		}

		if j.Waiting != nil {
			j.Waiting(lagging)
		}
		if client.Sleep(ctx, pollInterval) != nil {
			break
		}
	}
	return context.Cause(ctx)
}

// judge returns the state of a member whose host has the directory's files. members and err are the result of
// a survey.
func (j *Job) judge(o Outcome, members survey.Members, err error) (State, string) {
	if _, silent := errors.AsType[*client.UnreachableError](err); silent {
		return NotInUse, "its host has the files, but no member responds to this machine"
	}
	if err != nil {
		return NotInUse, "its host has the files, but the members could not be queried: " + err.Error()
	}

	// Such a member is running with different keys than its files contain.
	if m, _ := members.Named(o.Member); survey.RefusesKey(m.Err) {
		return NotInUse, "its host has the files, but the member refuses this tidalctl's key"
	}

	m, belongs := members.Reporting().Named(o.Member)
	if !belongs {
		// If the member responded when the job started, its silence now is a failure.
		_, responded := j.Roster.Reporting().Named(o.Member)
		if responded || j.needsAll {
			return NotInUse, "its host has the files, but the member does not respond"
		}
		return Installed, "the member does not respond, and will load the files when it starts"
	}

	if lacking := j.lacking(o, m); lacking != "" {
		return NotInUse, lacking
	}
	return Current, ""
}

// lacking describes what m has not loaded yet. It returns an empty string if m is up to date.
func (j *Job) lacking(o Outcome, m survey.Member) string {
	if j.lacks != nil {
		if lacking := j.lacks(m); lacking != "" {
			return lacking
		}
	}

	// A manually installed certificate is left in place, so wait only for one that came from the bundle.
	own, err := j.Dir.Certificate(m.Name)
	brought := o.Changed && err == nil && !j.Dir.IsSpare(m.Name) && len(m.Setup.Chain) > 0 && own.NotBefore.After(m.Setup.Chain[0].ValidFrom)
	if brought && m.Setup.Chain[0].Fingerprint != auth.CertificateFingerprint(own) {
		return "it still presents its previous certificate"
	}

	// A host with edited credentials will never match the directory.
	if slices.ContainsFunc(o.Edited, func(name string) bool { return name != bundle.Settings }) {
		return ""
	}
	var differences []string
	for _, c := range j.Dir.Shared().Credentials().Compare(m.Setup) {
		differences = append(differences, c.Action+" "+c.What)
	}
	if j.keys().HasFormerBeyond(m.Setup) {
		differences = append(differences, "read a former secret")
	}
	if len(differences) > 0 {
		return "it has yet to " + strings.Join(differences, ", and ")
	}
	return ""
}
