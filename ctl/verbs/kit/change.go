package kit

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/waits"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// Cluster is what the outcome of a change is found with. *client.Client implements it.
type Cluster interface {
	Status(context.Context) (api.Status, client.Source, error)
	Operation(ctx context.Context, id string) (api.Operation, client.Source, error)
}

// ChangeFlags are the flags that commands share which change the cluster.
type ChangeFlags struct {
	f      *Factory
	within time.Duration // the time limit where --timeout is not given

	DryRun, NoWait bool
	Yes            bool
	Confirmed      string // the name of the target
}

// ChangeFlags returns the flags for a new command. within is its time limit where --timeout is not given.
func (f *Factory) ChangeFlags(within time.Duration) *ChangeFlags {
	return &ChangeFlags{f: f, within: within}
}

// The usages of flags that several commands have.
const (
	UsageYes    = "skip the confirmation prompt"
	UsageDryRun = "show the checks and change nothing"
	usageNoWait = "print the operation id and return"
	UsageName   = "confirm with the member's `name` instead of typing it"
)

// Flags adds --dry-run, --no-wait, and the confirmation that the impact of cmd demands.
func (o *ChangeFlags) Flags(cmd *cobra.Command) {
	if impact, _ := ctl.ImpactOf(cmd); impact == ctl.ImpactDestroy {
		cmd.Flags().StringVar(&o.Confirmed, "confirm", "", UsageName)
	} else {
		cmd.Flags().BoolVar(&o.Yes, "yes", false, UsageYes)
	}
	cmd.Flags().BoolVar(&o.DryRun, "dry-run", false, UsageDryRun)
	cmd.Flags().BoolVar(&o.NoWait, "no-wait", false, usageNoWait)
}

// Change is one command that changes the cluster, as an operation with an id: it is sent once; a lost answer
// is looked up by the id on every member before the command reports an unknown outcome. T is what the
// members answer.
type Change[T any] struct {
	// NotDone says what did not happen, Doubt what is not known where the command cannot say, or stops watching.
	NotDone, Doubt string
	Operation      string
	Timeout        time.Duration // of asking, and of the answer; what Watch follows has its own end
	Dry, NoWait    bool
	Note           func(string) // progress

	// NeedsLeader is set if the member that gets the request passes it on to the leader.
	NeedsLeader bool

	// Question is to be answered with yes, or Target to be typed. Both empty: the command does not ask.
	Question, Target string
	// Summary says above the question what happens, and how to undo it. The status is nil if no member responded.
	Summary func(context.Context, *api.Status) []string

	// Do asks for it and returns its outcome. Its answer may be lost, to be looked up.
	Do func(context.Context) (T, client.Source, error)
	// Begin asks for it and does not wait. nil: there is no --no-wait.
	Begin func(context.Context) (api.Operation, client.Source, error)
	// Watch follows what Begin began to its end, in the place of Do. nil: Do waits.
	Watch func(context.Context, api.Operation) (T, error)
	// Seen checks whether the change took effect, if no member knows the operation. nil: that cannot be seen.
	Seen func(context.Context) (T, client.Source, bool)
	// Unknown returns the error if no member knows the outcome. nil: a *ctl.UnknownError.
	Unknown func(lost *client.LostError, asked error) error

	Document func(T, client.Source, *api.Status) output.Document
	// Exit judges an answer that was printed; nil: all is well.
	Exit func(T) error
}

// Perform asks for the confirmation and carries out the change that plan returns. operation is the id for the request.
func Perform[T any](cmd *cobra.Command, o *ChangeFlags, notDone string, plan func(c *client.Client, operation string) Change[T]) error {
	ctx := cmd.Context()
	members, err := o.f.Client(client.ReadTimeout)
	if err != nil {
		return ctl.Failed(notDone, err)
	}
	// Each attempt is an operation of its own: a member remembers the refusal of the earlier one, and a look-up could find that.
	attempt := func() Change[T] {
		operation := client.NewOperationID()
		c := plan(members, operation)
		c.NotDone, c.Operation, c.Timeout = notDone, cmp.Or(c.Operation, operation), cmp.Or(c.Timeout, o.f.Timeout(o.within))
		c.Dry, c.NoWait, c.Note = o.DryRun, o.NoWait, o.f.Note
		return c
	}
	c := attempt()
	if c.Dry {
		WouldAsk(ctx, c.Target)
	} else if err := c.confirm(ctx, o, members); err != nil {
		return ctl.Failed(notDone, err)
	}
	start, limit, noted := time.Now(), c.Timeout, ""
	for redirected := false; ; {
		err := c.run(ctx, members, o.f.Printer())
		busy, ok := errors.AsType[*client.ProblemError](err)
		if ok && !redirected && knowsBetter(ctx, members, busy) {
			redirected = true
			c = attempt()
			continue
		}

		// The second half of the time is left for the change itself.
		if !ok || busy.Problem.Code != api.CodeChangeInProgress || time.Since(start)+busyPause > limit/2 {
			return withNearest(cmd, members, err)
		}
		if busy.Problem.Detail != noted {
			noted = busy.Problem.Detail
			c.Note("waiting: " + noted)
		}
		if err := client.Sleep(ctx, busyPause); err != nil {
			return ctl.Failed(notDone, err)
		}
		c = attempt()
		c.Timeout = limit - time.Since(start)
	}
}

// knowsBetter reports whether a change was refused by a member that is cut off from the leader, while another endpoint has a leader
// with a majority. The client then prefers that endpoint.
func knowsBetter(ctx context.Context, members Cluster, refused *client.ProblemError) bool {
	if !slices.Contains([]api.Code{api.CodeNotLeader, api.CodeNoLeader, api.CodeLeaderUnreached}, refused.Problem.Code) {
		return false
	}

	s, source, err := members.Status(ctx)
	return err == nil && s.Leader != nil && s.Quorum.Up >= s.Quorum.Needed && source.Endpoint != refused.Endpoint
}

// busyPause is the pause before a change is requested again that was refused because another one is in progress.
const busyPause = 200 * time.Millisecond

func (c Change[T]) confirm(ctx context.Context, o *ChangeFlags, members Cluster) error {
	summary := func(ctx context.Context) []string {
		ctx, cancel := context.WithTimeout(ctx, c.Timeout)
		defer cancel()
		s, _, err := members.Status(ctx)
		if err != nil {
			return append([]string{notAnswered(err)}, c.Summary(ctx, nil)...)
		}
		return append([]string{HealthLine(s)}, c.Summary(ctx, &s)...)
	}
	switch {
	case c.Target != "":
		return o.f.ConfirmName(ctx, o.Confirmed, c.Target, summary)
	case c.Question != "":
		return o.f.Confirm(ctx, o.Yes, c.Question, summary)
	}
	return nil
}

// notAnswered is shown instead if the status could not be read.
func notAnswered(err error) string { return "The cluster did not respond: " + err.Error() }

// run carries the change out, confirmed by now, and prints what came of it.
func (c Change[T]) run(ctx context.Context, members Cluster, out *output.Printer) error {
	deadline, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	if c.NeedsLeader {
		if err := preferForwarder(deadline, members, c.Timeout/4); err != nil {
			return c.failed(err)
		}
	}

	var done T
	var source client.Source
	var err error
	if c.Begin != nil && !c.Dry && (c.NoWait || c.Watch != nil) {
		var op api.Operation
		if op, source, err = c.begin(ctx, deadline, members); err != nil {
			return c.failed(err)
		}
		if c.NoWait {
			return out.Print(OperationDocument(op))
		}
		if done, err = c.Watch(ctx, op); err != nil {
			// The request only began the operation, so its acceptance says nothing about what has changed.
			if ended, ok := errors.AsType[*client.ProblemError](err); ok {
				return &ctl.ActionError{What: c.NotDone, Err: err, Effect: ended.Problem.Effect}
			}
			return c.doubtful(err)
		}
	} else if done, source, err = c.ask(ctx, deadline, members); err != nil {
		return c.failed(err)
	}
	if err := out.Print(c.Document(done, source, ReadHealth(ctx, members))); err != nil {
		return err
	}
	if c.Exit == nil {
		return nil
	}
	return c.Exit(done)
}

// preferForwarder reads the status for at most limit, because that makes the client prefer an endpoint which reaches the leader.
// A member whose link with the leader loses the request could only report an unknown outcome.
//
// It returns a *client.ReleaseError if the cluster runs an unsupported release, whose leader would skip safety checks.
// The change itself reports all other failures.
func preferForwarder(ctx context.Context, members Cluster, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	_, _, err := members.Status(ctx)
	if outdated, ok := errors.AsType[*client.ReleaseError](err); ok {
		return outdated
	}
	return nil
}

// failed says what did not happen, or what is not known where it was sent.
func (c Change[T]) failed(err error) error {
	_, unknown := errors.AsType[*ctl.UnknownError](err)
	_, lost := errors.AsType[*client.LostError](err)
	_, late := errors.AsType[*ctl.TimeoutError](err)
	_, remain := errors.AsType[*ctl.FaultsRemainError](err)
	switch {
	case c.Dry: // whatever happened to the request
		return &ctl.ActionError{What: c.NotDone, Err: err, Effect: api.EffectNone}
	case remain: // it says itself what is left, and what to do
		return ctl.Failed(c.Doubt, err)
	case unknown, lost, late:
		return c.doubtful(err)
	}
	return ctl.Failed(c.NotDone, err)
}

// doubtful returns an error that says that the change may be done or still continue, and how to find out.
func (c Change[T]) doubtful(err error) error {
	return ctl.Doubtful(c.Doubt, err, "tidalctl ops show "+c.Operation, "tidalctl status")
}

// begin asks for it without waiting, or finds what was begun.
func (c Change[T]) begin(ctx, deadline context.Context, members Cluster) (api.Operation, client.Source, error) {
	op, source, err := c.Begin(deadline)
	lost, ok := errors.AsType[*client.LostError](err)
	if !ok {
		return op, source, err
	}
	if op, source, err = members.Operation(ctx, c.Operation); err != nil {
		return op, source, c.unknown(lost, err)
	}
	return op, source, nil
}

// ask sends the request and waits for the response.
func (c Change[T]) ask(ctx, deadline context.Context, members Cluster) (T, client.Source, error) {
	remark := func(ctx context.Context) string { return c.remark(ctx, members) }
	done, source, err := c.Do(waits.WithRemark(deadline, remark))

	// A dry run is safe to repeat, and a new connection may fare better.
	_, isLost := errors.AsType[*client.LostError](err)
	lacksResponse := isLost || client.HasCode(err, api.CodeOutcomeUnknown)
	if c.Dry && lacksResponse && deadline.Err() == nil {
		done, source, err = c.Do(waits.WithRemark(deadline, remark))
	}

	lost, ok := errors.AsType[*client.LostError](err)
	switch {
	case !ok:
		return done, source, err
	case c.Dry:
		return done, source, fmt.Errorf("the response was lost, and a dry run changes nothing: %w", lost.Err)
	case ctx.Err() != nil && c.Unknown == nil: // the operation continues
		c.Note("operation " + c.Operation + " continues; to see it: tidalctl ops show " + c.Operation)
		return done, source, c.doubtful(context.Cause(ctx))
	}
	return c.lookUp(ctx, deadline, members, lost)
}

// remark returns what a line about a missing response adds. The health can be the reason.
func (c Change[T]) remark(ctx context.Context, members Cluster) string {
	remark := fmt.Sprintf("operation %s, for at most %s", c.Operation, c.Timeout.Round(time.Second))
	if s := ReadHealth(ctx, members); s != nil {
		remark += "; " + HealthLine(*s)
	}
	return remark
}

// lookUp determines the outcome of a change whose response was lost: from the operation or, if the member that ran it
// has lost that, from the effect of the change. It uses the rest of the time, and at least enough for one request.
func (c Change[T]) lookUp(ctx, deadline context.Context, members Cluster, lost *client.LostError) (done T, source client.Source, err error) {
	if ctx.Err() != nil {
		return done, source, c.unknown(lost, context.Cause(ctx))
	}
	c.Note("the response was lost; looking up operation " + c.Operation)
	until, _ := deadline.Deadline()
	ctx, cancel := context.WithTimeout(ctx, max(time.Until(until), client.ReadTimeout))
	defer cancel()
	op, source, err := AwaitOperation(ctx, members, c.Operation, func(_ api.Operation, err error) bool { return err == nil })
	switch {
	case err != nil && op.State == api.OperationRunning:
		return done, source, &ctl.TimeoutError{After: c.Timeout, Last: op.Member + " is still running it"}
	case err != nil && c.Seen != nil:
		if done, source, seen := c.Seen(ctx); seen {
			return done, source, nil
		}
	case err != nil:
	case op.Problem != nil:
		return done, source, &client.ProblemError{Endpoint: source.Endpoint, Member: op.Member, Problem: op.Problem}
	case json.Unmarshal(op.Result, &done) == nil:
		return done, source, nil
	default:
		err = fmt.Errorf("%s reports the state %q", op.Member, op.State)
	}
	return done, source, c.unknown(lost, err)
}

func (c Change[T]) unknown(lost *client.LostError, asked error) error {
	if c.Unknown != nil {
		return c.Unknown(lost, asked)
	}
	return &ctl.UnknownError{Operation: c.Operation, Err: lost, Asked: asked}
}

// FaultsRemain is the error of a change of faults whose outcome no member knows.
func FaultsRemain(operation string, longest time.Duration) func(*client.LostError, error) error {
	return func(lost *client.LostError, asked error) error {
		return &ctl.FaultsRemainError{Lost: lost, Until: time.Now().Add(longest), Why: []string{lost.Error(), fmt.Sprintf("looking up operation %s failed: %v", operation, asked)}}
	}
}

// Sending returns the Do or the Begin of a change that sends req with a method of a client.
func Sending[R, T any](send func(context.Context, R) (T, client.Source, error), req R) func(context.Context) (T, client.Source, error) {
	return func(ctx context.Context) (T, client.Source, error) { return send(ctx, req) }
}
