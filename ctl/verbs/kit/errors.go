package kit

import (
	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// BadArgument refuses a command line, with lines that are right.
func BadArgument(detail string, try ...string) error {
	return &ctl.UsageError{Code: "bad_argument", Detail: detail, Try: try}
}

// ExitWith sets the exit code of a command that has printed its data.
func ExitWith(code int) error {
	if code == ctl.ExitOK {
		return nil
	}
	return &ctl.ConditionError{Exit: code}
}

// RefusedUnless returns the exit code for a change, or a dry run, whose checks failed.
func RefusedUnless(ok bool) error {
	if ok {
		return nil
	}
	return ExitWith(ctl.ExitRefused)
}

// Refusal is the error of a request that the member at source would refuse with p.
func Refusal(source client.Source, p *api.Problem) error {
	return &client.ProblemError{Endpoint: source.Endpoint, Member: source.Member, Problem: p}
}

// Halfway is ctl.Failed for a command that has changed something before it failed. done says what.
func Halfway(what string, err error, done string) error {
	return &ctl.ActionError{What: what, Err: err, Effect: api.EffectApplied, State: "changed, but not completely: " + done}
}
