package restoration

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/hoststep"
	"github.com/tidaldb/tidal/ctl/hosts/ssh"
)

// Hosts runs steps on the hosts.
type Hosts interface {
	// Each calls do with each member and its index, possibly concurrently, to run step.
	Each(step Step, members []bundle.Member, do func(int, bundle.Member))
	// Do runs step on m's host. After an error, the step may or may not have taken effect.
	Do(ctx context.Context, m bundle.Member, step Step, request Request) (Response, error)
}

// transferTimeout limits a step whose duration depends on the amount of data. ssh's keepalives detect a dead host much sooner.
const transferTimeout = 24 * time.Hour

type remoteHosts struct{ runner *ssh.Runner }

// Over returns Hosts that run the steps over SSH. runner must not be used for anything else during a step.
func Over(runner *ssh.Runner) Hosts { return remoteHosts{runner} }

func (h remoteHosts) Each(step Step, members []bundle.Member, do func(int, bundle.Member)) {
	usual := h.runner.Timeout
	defer func() { h.runner.Timeout = usual }()

	if slices.Contains([]Step{Locate, Copy, Send, Receive, Stage}, step) {
		h.runner.Timeout = max(usual, transferTimeout)
	}
	h.runner.Each(members, do)
}

func (h remoteHosts) Do(ctx context.Context, m bundle.Member, step Step, request Request) (Response, error) {
	return hoststep.Call[Response](ctx, h.runner, m, string(step), request)
}

// HostsError holds the errors of the hosts on which a step failed, by member name.
type HostsError map[string]error

// Error names each distinct cause once, because the hosts often fail in the same way.
func (e HostsError) Error() string {
	var causes []string
	members := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(e)) {
		cause := e[name].Error()
		if members[cause] == nil {
			causes = append(causes, cause)
		}
		members[cause] = append(members[cause], name)
	}

	for i, cause := range causes {
		causes[i] = strings.Join(members[cause], ", ") + ": " + cause
	}
	return strings.Join(causes, "; ")
}

// failuresIn returns the HostsError in err, or nil if there is none.
func failuresIn(err error) HostsError {
	failures, _ := errors.AsType[HostsError](err)
	return failures
}

// refusal converts a HostsError to a *RefusedError, and returns other errors unchanged.
func refusal(code string, err error) error {
	failures := failuresIn(err)
	if failures == nil {
		return err
	}
	return &RefusedError{Code: code, Detail: failures.Error(), Hosts: failures}
}

// onEach runs step on the members' hosts, returns the successful responses by member name, and keeps any reports in
// them. complete, which may be nil, adds the step's own input to a request. Any error is a HostsError, unless ctx is done.
func (r *Restore) onEach(ctx context.Context, members []bundle.Member, step Step, complete func(*Request)) (map[string]Response, error) {
	responses := make([]Response, len(members))
	errs := make([]error, len(members))
	r.Hosts.Each(step, members, func(i int, m bundle.Member) {
		seen := r.Report(m)
		request := Request{Member: m.Name, Plan: r.Plan, Former: seen.Record.Plan.ID, HadData: seen.HasData}
		if complete != nil {
			complete(&request)
		}
		responses[i], errs[i] = r.Hosts.Do(ctx, m, step, request)
	})

	succeeded := map[string]Response{}
	failures := HostsError{}
	for i, m := range members {
		if errs[i] != nil {
			failures[m.Name] = errs[i]
			continue
		}

		succeeded[m.Name] = responses[i]
		if report := responses[i].Report; report.DataDir != "" {
			r.reports[m.Name] = report
		}
		if step != Locate { // Only the chosen target's warnings apply.
			r.warn(m.Name+": ", responses[i].Warnings)
		}
	}

	if ctx.Err() != nil || len(failures) == 0 {
		return succeeded, context.Cause(ctx)
	}
	return succeeded, failures
}

// warn prints the warnings that have not been printed yet.
func (r *Restore) warn(prefix string, warnings []string) {
	for _, warning := range warnings {
		line := "warning: " + prefix + warning
		if !slices.Contains(r.warned, line) {
			r.warned = append(r.warned, line)
			r.Note(line)
		}
	}
}

func namesOf(members []bundle.Member) string {
	var names []string
	for _, m := range members {
		names = append(names, m.Name)
	}
	return strings.Join(names, ", ")
}
