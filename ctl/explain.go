package ctl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup/crypt"
)

// Fault is an error as it is shown.
type Fault struct {
	Exit      int
	Code      string   // stable
	What      string   // did not happen
	Why       []string // with numbers and limits
	State     string   // what is left
	Try       []string // commands to paste
	Effect    api.Effect
	Retryable bool
	Details   any // for JSON; nil: none
}

// Explain is the one place where errors become words and exit codes. impact is that of the command
// that failed: one that only reads has changed nothing, whatever went wrong.
func Explain(err error, impact Impact) Fault {
	f := Fault{Exit: exitcode.Failed, Code: "failed", What: err.Error(), Effect: api.EffectNone}
	cause := err
	action, _ := errors.AsType[*ActionError](err)
	if action != nil {
		f.What, cause = action.What, action.Err
	}
	why := func(lines ...string) {
		if f.What != lines[0] {
			f.Why = lines
		}
	}
	why(cause.Error())

	// The order matters where one error wraps another: what the user did comes before what the
	// network did.
	if e, ok := errors.AsType[*cmderr.UsageError](err); ok {
		f.Exit, f.Code, f.Try = exitcode.Usage, e.Code, e.Try
	} else if e, ok := errors.AsType[*output.FormatError](err); ok {
		f.Exit, f.Code, f.Try = exitcode.Usage, "unknown_format", []string{"tidalctl help formatting"}
		f.Details = map[string]any{"formats": output.Formats()}
		why(e.Error())
	} else if e, ok := errors.AsType[*FaultsRemainError](err); ok {
		f.Exit, f.Code, f.Effect, f.Retryable = exitcode.FaultsRemain, "faults_remain", api.EffectUnknown, true
		f.Details = map[string]any{"faults_until": e.Until.UTC()}
		f.Try = []string{"tidalctl faults list", "tidalctl heal --all"}
		f.State = fmt.Sprintf("faults may remain until %s (%s), when they end automatically", e.Until.UTC().Format(time.RFC3339), words.Age(max(time.Until(e.Until), 0)))
		why(e.Why...)
	} else if _, ok := errors.AsType[*cmderr.ConfigError](err); ok {
		f.Exit, f.Code, f.Try = exitcode.Config, "bad_config", []string{"tidalctl help environment"}
	} else if e, ok := errors.AsType[*InterruptedError](err); ok {
		f.Exit, f.Code, f.Retryable = e.Exit(), "interrupted", true
		why(e.Error())
	} else if e, ok := errors.AsType[*client.ReleaseError](err); ok {
		why(explainRelease(&f, e)...)
	} else if e, ok := errors.AsType[*TimeoutError](err); ok {
		f.Exit, f.Code, f.Try, f.Retryable = exitcode.Timeout, "timeout", e.Try, true
	} else if e, ok := errors.AsType[*cmderr.NotFoundError](err); ok {
		f.Exit, f.Code, f.Try = exitcode.NotFound, strings.ReplaceAll(e.Kind, " ", "_")+"_not_found", e.Try
		f.Details = map[string]any{"name": e.Name, "nearest": nonNil(e.Nearest)}
	} else if e, ok := errors.AsType[*cmderr.RefusedError](err); ok {
		f.Exit, f.Code, f.Try, f.Retryable = exitcode.Refused, e.Code, e.Try, e.Retryable
	} else if _, ok := errors.AsType[*crypt.RecipientsError](err); ok {
		f.Exit, f.Code = exitcode.Refused, "recipients_differ"
	} else if e, ok := errors.AsType[*ConditionError](err); ok {
		f.Exit, f.Code = e.Exit, exitcode.ClassOf(e.Exit)
	} else if e, ok := errors.AsType[*bugError](err); ok {
		f.Exit, f.Code, f.Effect = exitcode.Bug, "panic", api.EffectUnknown
		f.What = "tidalctl stopped because of a bug"
		f.Why = append([]string{e.Error()}, e.report...)
	} else if _, ok := errors.AsType[*DeclinedError](err); ok {
		f.Code = "declined"
	} else if e, ok := errors.AsType[*UnknownError](err); ok {
		f.Exit, f.Code, f.Effect = exitcode.Unknown, string(api.CodeOutcomeUnknown), api.EffectUnknown
		f.Details = map[string]any{"operation": e.Operation}
		f.Try = []string{"tidalctl ops show " + e.Operation, "tidalctl status"}
		why(e.Err.Error(), fmt.Sprintf("looking up operation %s failed: %v", e.Operation, e.Asked))
	} else if e, ok := errors.AsType[*client.LostError](err); ok {
		f.Exit, f.Code, f.Effect = exitcode.Unknown, string(api.CodeOutcomeUnknown), api.EffectUnknown
		f.Try = []string{"tidalctl status"}
		if e.Operation != "" {
			f.Try = append([]string{"tidalctl ops show " + e.Operation}, f.Try...)
		}
		why(e.Error())
	} else if e, ok := errors.AsType[*client.UnreachableError](err); ok {
		why(explainUnreachable(&f, e)...)
	} else if e, ok := errors.AsType[*client.ProblemError](err); ok {
		explainProblem(&f, e)
	} else if errors.Is(err, context.DeadlineExceeded) {
		f.Exit, f.Code, f.Retryable = exitcode.Timeout, "timeout", true
		why("no response in time; --timeout sets a longer limit")
	} else if errors.Is(err, syscall.EACCES) && os.Geteuid() > 0 { // In a container, nothing else shows the user.
		f.Why = append(f.Why, fmt.Sprintf("tidalctl runs as user %d and group %d, which need access to that path", os.Geteuid(), os.Getegid()))
	}
	if impact == ImpactRead {
		f.Effect = api.EffectNone
	}
	if action != nil {
		if action.Effect != "" {
			f.Effect = action.Effect
		}
		if action.State != "" {
			f.State = action.State
		}
		if action.Try != nil {
			f.Try = action.Try
		}
		if action.Exit != 0 {
			f.Exit = action.Exit
		}
	}
	if f.State == "" {
		f.State = stateOf(f.Effect)
	}
	return f
}

// admit corrects f if it denies a change that the command's requests have made or may have made. err is the error that f
// explains. A command that states its own effect is believed, unless it has only failed to print its result.
func (f *Fault) admit(recorded api.Effect, err error) {
	if recorded == api.EffectNone {
		return
	}

	if unprinted, ok := errors.AsType[*output.PrintError](err); ok {
		f.What = "the result was not printed"
		f.Why = []string{unprinted.Error()}
		f.Effect = recorded
		f.State = stateOf(recorded)
		f.Retryable = false
		if recorded == api.EffectApplied {
			f.State = "the cluster has accepted the change"
		}
		return
	}

	action, _ := errors.AsType[*ActionError](err)
	if f.Effect != api.EffectNone || action != nil && action.Effect != "" {
		return
	}

	if f.State == stateOf(api.EffectNone) {
		f.State = stateOf(recorded)
	}
	f.Effect = recorded
}

// admitUnprinted corrects f if it denies the work of a command that has only failed to print its result. Changes to files,
// stores and hosts are not recorded, so they must be presumed.
func (f *Fault) admitUnprinted(err error) {
	unprinted, ok := errors.AsType[*output.PrintError](err)
	if !ok || f.Effect != api.EffectNone {
		return
	}

	f.What = "the result was not printed"
	f.Why = []string{unprinted.Error()}
	f.Effect = api.EffectUnknown
	f.State = "the command ran to its end, and any changes that it made remain"
	f.Retryable = false
}

// explainProblem fills f from what a member answered.
func explainProblem(f *Fault, e *client.ProblemError) {
	p := e.Problem
	f.Exit, f.Code, f.Effect, f.Retryable = exitOf(p), string(p.Code), p.Effect, p.Retryable
	detail := p.Detail
	if detail == "" {
		detail = p.Title
	}
	who := e.Member
	if who == "" {
		who = e.Endpoint
	}
	f.Why = []string{who + ": " + detail}
	details := map[string]any{"member": e.Member, "endpoint": e.Endpoint}
	if p.Measured != nil && p.Threshold != nil {
		f.Why = append(f.Why, "measured "+words.Quantity(*p.Measured, p.Unit)+", limit "+words.Quantity(*p.Threshold, p.Unit))
		details["measured"], details["threshold"], details["unit"] = *p.Measured, *p.Threshold, p.Unit
	}
	for _, c := range p.Checks {
		if !c.OK && c.Detail != detail {
			f.Why = append(f.Why, "check "+c.Code+": "+c.Detail)
		}
	}
	if len(p.Checks) > 0 {
		details["checks"] = p.Checks
	}
	if p.Leader != "" {
		f.Why = append(f.Why, "the leader is "+p.Leader)
		details["leader"] = p.Leader
	}
	if p.RetryAfterMS > 0 {
		f.Why = append(f.Why, "try again in "+words.Age(time.Duration(p.RetryAfterMS)*time.Millisecond))
		details["retry_after_ms"] = p.RetryAfterMS
	}
	if p.RequestID != "" {
		details["request_id"] = p.RequestID
	}
	if p.RequestID != "" && p.Status >= 500 { // The member's log may have the cause.
		f.Why = append(f.Why, "request id "+p.RequestID)
	}
	f.Details = details
	switch {
	case p.Try != "":
		f.Try = []string{p.Try}
	case p.Code == api.CodeUnauthorized, p.Code == api.CodeNotAllowed:
		f.Try = []string{"TIDALCTL_TOKEN_FILE=FILE tidalctl status"}
	case p.Code == api.CodeInternal && p.RequestID != "":
		f.Try = []string{"tidalctl requests " + words.Quote(p.RequestID)}
	case f.Exit == exitcode.NoLeader:
		f.Try = []string{"tidalctl status"}
	}
}

func stateOf(e api.Effect) string {
	switch e {
	case api.EffectUnknown:
		return "unknown: the change may have taken effect, or still may"
	case api.EffectApplied:
		return "partially applied"
	}
	return "nothing changed"
}

// text writes f for people.
func (f Fault) text(w io.Writer, color, ascii bool) {
	var b strings.Builder
	word := "error:"
	if color {
		word = "\x1b[1;31m" + word + "\x1b[0m"
	}
	clean := func(s string) string { return words.Clean(s, ascii) }
	fmt.Fprintf(&b, "%s %s  [%s: %s]\n", word, clean(f.What), exitcode.ClassOf(f.Exit), clean(f.Code))
	part := func(label string, lines ...string) {
		for i, line := range lines {
			if i > 0 {
				label = ""
			}
			fmt.Fprintf(&b, "  %-5s  %s\n", label, clean(line))
		}
	}
	part("why", f.Why...)
	part("state", f.State)
	part("try", f.Try...)
	io.WriteString(w, b.String()) // there is no other place to report an error of this write
}

// json writes f as one line.
func (f Fault) json(w io.Writer) {
	p := output.Printer{Out: w, Format: output.Format{Name: output.JSON}, Compact: true}
	_ = p.Print(output.Document{Kind: "error", Value: ErrorDocument{ // as above
		f.Code, exitcode.ClassOf(f.Exit), f.Exit, f.What, strings.Join(f.Why, "\n"), f.State,
		f.Effect, f.Retryable, f.Details, nonNil(f.Try),
	}})
}

// ErrorDocument is a Fault for programs.
type ErrorDocument struct {
	Code      string     `json:"code"`
	Class     string     `json:"class"`
	Exit      int        `json:"exit"`
	Message   string     `json:"message"`
	Why       string     `json:"why"`
	State     string     `json:"state"`
	Effect    api.Effect `json:"effect"`
	Retryable bool       `json:"retryable"`
	Details   any        `json:"details"` // depends on the code; null: none
	Try       []string   `json:"try"`
}

// nonNil returns an empty list for nil, so that JSON shows [].
func nonNil(list []string) []string {
	if list == nil {
		return []string{}
	}
	return list
}
