package kit

import (
	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// BadArgument returns a usage error. try lists command lines to suggest instead.
func BadArgument(detail string, try ...string) error {
	return &cmderr.UsageError{Code: "bad_argument", Detail: detail, Try: try}
}

// ExitWith returns an error that only sets the exit code, for a command that has already printed its output.
// It returns nil for exitcode.OK.
func ExitWith(code int) error {
	if code == exitcode.OK {
		return nil
	}
	return &ctl.ConditionError{Exit: code}
}

// RefusedUnless returns nil if ok is true, and otherwise an error that sets the exit code to exitcode.Refused.
func RefusedUnless(ok bool) error {
	if ok {
		return nil
	}
	return ExitWith(exitcode.Refused)
}

// Refusal returns the error that the client would report if the member at source had responded with p.
func Refusal(source client.Source, p *api.Problem) error {
	return &client.ProblemError{Endpoint: source.Endpoint, Member: source.Member, Problem: p}
}

// Halfway is like ctl.Failed for a command that failed partway through. done describes the changes it had
// already made.
func Halfway(what string, err error, done string) error {
	return &ctl.ActionError{What: what, Err: err, Effect: api.EffectApplied, State: "partially applied: " + done}
}
