package ctl

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"

	"github.com/tidaldb/tidal/ctl/client"
)

// ActionError says what did not happen, in the user's words; the cause says why. A verb wraps the
// error of what it set out to do with Failed.
type ActionError struct {
	What string // "the status was not read"
	Err  error

	// Effect is what the command left behind, if the command knows that better than its cause. Empty: as the cause
	// says.
	Effect api.Effect
	// State says what is left in the command's own words. Empty: those that belong to the effect.
	State string
	// Try are commands to paste, in the place of those that belong to the cause. nil: those.
	Try []string
	// Exit replaces the exit code that belongs to the cause. 0: that one.
	Exit int
}

func (e *ActionError) Error() string { return e.What + ": " + e.Err.Error() }

// Unwrap returns the cause.
func (e *ActionError) Unwrap() error { return e.Err }

// Failed wraps err, which must not be nil, with what did not happen.
func Failed(what string, err error) error {
	if _, wrapped := errors.AsType[*ActionError](err); wrapped {
		return err // the inner text is more specific
	}
	return &ActionError{What: what, Err: err}
}

// Doubtful wraps err, which must not be nil, with what is unknown: the work has begun, and may be done or continue.
// try are commands that show its state.
func Doubtful(what string, err error, try ...string) error {
	return &ActionError{What: what, Err: err, Effect: api.EffectUnknown, Try: try}
}

// DeclinedError: the question was answered with no.
type DeclinedError struct{}

func (*DeclinedError) Error() string { return "you did not confirm it" }

// UnknownError: a change was sent and its response was lost, and no member could report the outcome.
type UnknownError struct {
	Operation string
	Err       error // of sending it
	Asked     error // of asking for it
}

func (e *UnknownError) Error() string {
	return fmt.Sprintf("%v; looking up operation %s failed: %v", e.Err, e.Operation, e.Asked)
}

// Unwrap returns the cause.
func (e *UnknownError) Unwrap() error { return e.Err }

// FaultsRemainError: members may keep up faults of a drill, until then at the latest.
type FaultsRemainError struct {
	Until time.Time
	Why   []string
	Lost  *client.LostError // the request whose response was lost; nil: there was a response
}

func (e *FaultsRemainError) Error() string {
	return fmt.Sprintf("faults may remain until %s: %s", e.Until.UTC().Format(time.RFC3339), strings.Join(e.Why, "; "))
}

// TimeoutError: what was waited for did not come in time.
type TimeoutError struct {
	After time.Duration
	Last  string // what was seen last
	Try   []string
}

func (e *TimeoutError) Error() string {
	return fmt.Sprintf("timed out after %s; last state: %s", e.After, e.Last)
}

// InterruptedError is the cause of a context that a signal ended.
type InterruptedError struct{ Signal os.Signal }

func (e *InterruptedError) Error() string {
	// Signal.String gives descriptions such as "terminated".
	names := map[os.Signal]string{syscall.SIGINT: "SIGINT", syscall.SIGTERM: "SIGTERM", syscall.SIGQUIT: "SIGQUIT", syscall.SIGHUP: "SIGHUP"}
	return "stopped by " + cmp.Or(names[e.Signal], e.Signal.String())
}

// Exit returns the code a shell gives to a program that the signal killed.
func (e *InterruptedError) Exit() int {
	if e.Signal == syscall.SIGTERM {
		return exitcode.Terminated
	}
	return exitcode.Interrupted
}

// ConditionError only sets the exit code: the printed data already shows the reason.
type ConditionError struct{ Exit int }

func (e *ConditionError) Error() string { return exitcode.ClassOf(e.Exit) }

// bugError is a panic that Run caught.
type bugError struct {
	value  any
	report []string // where the stack is kept, or the stack
}

func (e *bugError) Error() string { return fmt.Sprint(e.value) }
