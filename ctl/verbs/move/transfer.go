package move

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/ctl/data/transfer"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// showEvery is the interval between progress lines when stderr is not a terminal.
const showEvery = 10 * time.Second

// maxShownRefusals limits how many rejected lines are printed.
const maxShownRefusals = 20

// transferCluster connects to f's cluster and returns it with its id. side is its label in messages, such as
// "the source".
func transferCluster(ctx context.Context, f *kit.Factory, meter *kit.Meter, side string) (*transfer.Cluster, string, error) {
	c, err := f.Client(0)
	if err != nil {
		return nil, "", err
	}

	var latest atomic.Value
	lost := func(err error) {
		note := fmt.Sprintf("a request to %s failed, trying again: %v", side, err)
		if silent, ok := errors.AsType[*client.UnreachableError](err); ok && len(silent.Tried) == 1 && len(c.Endpoints()) > 1 {
			note = fmt.Sprintf("a member of %s did not respond, trying another: %s", side, silent.Tried[0])
		}
		if latest.Swap(note) != note { // Each stream tries a dead member anew.
			meter.Note(note)
		}
	}
	cluster := &transfer.Cluster{Client: c, Patience: f.Timeout(0), Lost: lost}
	id, err := cluster.ID(ctx)
	return cluster, id, err
}

// transferError converts an error from package transfer to one with the right exit code.
func transferError(err error) error {
	if e, ok := errors.AsType[*transfer.UnknownCollectionError](err); ok {
		return unknownCollection(e)
	}
	if e, ok := errors.AsType[*transfer.ConflictError](err); ok {
		return &cmderr.RefusedError{Code: e.Reason, Detail: e.Detail}
	}
	if e, ok := errors.AsType[*transfer.FormatError](err); ok {
		return &cmderr.RefusedError{Code: "bad_export", Detail: e.Detail}
	}
	if _, ok := errors.AsType[*load.MovedError](err); ok {
		return fmt.Errorf("the same command is running elsewhere, or the target's collection %q was deleted: %w", api.DefaultCollection, err)
	}
	return err
}

// unknownCollection explains e. A key that is limited to collections cannot tell whether any others exist.
func unknownCollection(e *transfer.UnknownCollectionError) error {
	notFound := &cmderr.NotFoundError{Kind: "collection", Name: e.Name, Nearest: api.Nearest(e.Name, e.Known)}

	// The default collection always exists, so only such a key gets a listing without it.
	isLimited := len(e.Known) > 0 && !slices.Contains(e.Known, api.DefaultCollection)
	if !isLimited {
		return notFound
	}
	return fmt.Errorf("this API key can read only %s; among those, %w", kit.CollectionList(e.Known), notFound)
}

// transferFlags holds the flags shared by "copy" and "import export".
type transferFlags struct {
	transfer.Options
	yes bool
}

func (t *transferFlags) addTo(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.BoolVar(&t.Merge, "merge", false, "also write into collections that have data; items with the same ids are replaced")
	flags.BoolVar(&t.Again, "again", false, "start over instead of resuming an earlier run")
	flags.BoolVar(&t.NoInteractions, "no-personal-feeds", false, "omit user interaction histories")
	flags.StringVar(&t.UnknownItems, "unknown-items", "", "the `action` for items if --merge cannot tell whether the source deleted them: keep or delete")
	flags.BoolVar(&t.yes, "yes", false, "do not ask before --merge replaces data")
}

// check returns a usage error if a flag has an invalid value.
func (t *transferFlags) check() error {
	if slices.Contains([]string{"", transfer.UnknownKeep, transfer.UnknownDelete}, t.UnknownItems) {
		return nil
	}
	return kit.BadArgument(fmt.Sprintf("--unknown-items %q: expected %s or %s", t.UnknownItems, transfer.UnknownKeep, transfer.UnknownDelete))
}

// transferJob is a transfer that has been validated against its target and is ready to run.
type transferJob struct {
	plan        *transfer.Plan
	collections []string
	target      *kit.Factory
	meter       *kit.Meter
	lines       uint64 // the file's line count, or 0 if the source is a cluster
	restart     string // the command that starts a copy over; empty for an import
	follows     bool   // the job runs until it is interrupted
}

// preview returns the checks of a dry run. passed is the command's own check, and what is "the copy" or "the import".
func (j transferJob) preview(passed api.Check, what string) []api.Check {
	checks := []api.Check{passed}
	for _, text := range j.plan.Warnings {
		checks = append(checks, api.Check{Code: "side_effect", OK: true, Warning: true, Detail: text})
	}
	checks = append(checks, j.effect(what))
	if j.plan.Deletes > 0 {
		checks = append(checks, kit.Effect("%s would delete %s", what, j.deletedItems()))
	}
	return checks
}

// deletedItems describes the items that a merge deletes.
func (j transferJob) deletedItems() string {
	return words.Plural(j.plan.Deletes, "item") + " that came from the source and that it has since deleted"
}

// effect describes the job for a dry run. what is "the copy" or "the import".
func (j transferJob) effect(what string) api.Check {
	names := strings.Join(j.collections, ", ")
	switch {
	case j.plan.Resumes:
		return kit.Effect("%s would continue where an earlier run stopped, for the collections %s", what, names)
	case len(j.plan.Filled) > 0:
		return kit.Effect("%s would write the collections %s, and be merged with the data in %s", what, names, strings.Join(j.plan.Filled, ", "))
	}
	return kit.Effect("%s would write the collections %s, which have no data in the target", what, names)
}

// warn shows a warning about the target. The commands in text get the target's context, because they would otherwise
// get the command line's, which is the source of a copy.
func (j transferJob) warn(text string) {
	j.meter.Caution(transfer.CodeInexact, j.target.Commands(text))
}

// count shows the progress of a copy.
func (j transferJob) count(lines uint64) {
	if j.lines == 0 {
		j.meter.Update(kit.Work{Unit: "lines", Done: lines})
	}
}

// reached shows progress through a file, where cursors are line numbers. The count includes skipped lines and
// lines loaded by earlier runs.
func (j transferJob) reached(first, cursor string) {
	earlier, _ := strconv.ParseUint(first, 10, 64) // A new import has no cursor.
	if done, err := strconv.ParseUint(cursor, 10, 64); err == nil && j.lines > 0 {
		j.meter.Update(kit.Work{Unit: "lines", Done: done, Total: j.lines, Earlier: earlier})
	}
}

// transferAnswer is the output of "import export" and "copy".
type transferAnswer struct {
	Collections []string `json:"collections"`
	Resumed     bool     `json:"resumed"` // an earlier run had loaded some or all of the data
	Lines       uint64   `json:"lines"`   // lines loaded by this run
	Refused     uint64   `json:"refused"` // rejected lines, including those from earlier runs
}

// run asks for confirmation if data would be replaced, applies the input, and prints the result. what is "the
// copy" or "the import".
func (j transferJob) run(ctx context.Context, f *kit.Factory, yes bool, what string) error {
	replaces := !j.plan.Resumes && len(j.plan.Filled) > 0
	var effects []string
	if replaces {
		effects = append(effects, "The settings of "+strings.Join(j.plan.Filled, ", ")+" will be replaced, as will items with the same ids.",
			"An item's signal totals and embedding are replaced if the source has some, and are otherwise kept.",
			"Replacing totals loses the signals that only the target has, which count again if they are resent after the merge.",
			"Users who were deleted in the source will lose the history and hidden items that they had before their deletion.")
	}
	if j.plan.Deletes > 0 {
		effects = append(effects, "The merge will delete "+j.deletedItems()+".")
	}
	if err := j.target.Confirm(ctx, yes || len(effects) == 0, "Merge?", ctl.Lines(effects...)); err != nil {
		return ctl.Failed(what+" was not started", err)
	}
	if j.plan.Resumes {
		j.meter.Note("continuing where an earlier run stopped")
	}
	for _, warning := range j.plan.Warnings {
		j.warn(warning)
	}

	shown := 0
	refused := func(why string) {
		shown++
		if shown <= maxShownRefusals {
			j.meter.Note("refused: " + why)
		}
	}
	result, err := j.plan.Run(ctx, transfer.Observer{Progress: j.count, Reached: j.reached, Warn: j.warn, Note: j.meter.Note, Refused: refused})
	j.meter.Clear()
	if err == nil && ctx.Err() == nil {
		err = j.plan.CheckWhole(ctx)
	}
	if client.HasCode(err, api.CodeCompacted, api.CodeHistoryChanged) {
		return j.cannotContinue(what, err, result)
	}
	if interrupted, ok := errors.AsType[*ctl.InterruptedError](err); ok && j.follows && f.Printer().Format.Name == output.Table {
		f.Note("stopped following; to finish the copy, stop the writes to the source, and run it again without --follow")
		return &ctl.ConditionError{Exit: interrupted.Exit()}
	}
	if err != nil {
		return transferStopped(what, err)
	}
	a := transferAnswer{Collections: j.collections, Resumed: j.plan.Resumes, Lines: result.Lines, Refused: result.Refused}
	d := output.Document{Kind: "transfer", Value: a, Names: a.Collections, View: func(bool) output.View {
		headline := fmt.Sprintf("%s is complete: %s lines from %s", what, words.Count(a.Lines), strings.Join(a.Collections, ", "))
		switch {
		case a.Refused > 0:
			headline = fmt.Sprintf("%s has finished, but the target refused %s lines", what, words.Count(a.Refused))
		case a.Resumed && a.Lines == 0:
			headline = what + " was already complete; use --again to start over"
		}
		return output.View{Headline: headline}
	}}
	if a.Refused > 0 {
		d.Exit = exitcode.Partial
	}
	return f.Finish(d)
}

// cannotContinue wraps err, which says that the source's log does not continue from the stored cursor.
func (j transferJob) cannotContinue(what string, err error, result transfer.Result) error {
	cause := "the source no longer has the changes that it needs"
	if client.HasCode(err, api.CodeHistoryChanged) {
		cause = "a shard reset, recovery or restore has changed the source's history"
	}

	stopped := &ctl.ActionError{
		What:   what + " cannot continue, because " + cause,
		Err:    err,
		Effect: api.EffectApplied,
		State:  "the target keeps what was written so far, and lacks later changes, including deletions; a merge catches up",
		Try:    []string{},
	}
	if j.plan.Resumes && result.Lines == 0 {
		stopped.Effect = api.EffectNone
	}
	if j.restart != "" {
		stopped.Try = []string{j.restart}
	}
	return stopped
}

// transferStopped wraps err for a job that had already started writing.
func transferStopped(what string, err error) error {
	stopped := &ctl.ActionError{What: what + " has stopped; run the same command to resume it", Err: transferError(err), Effect: api.EffectUnknown}
	conflict, ok := errors.AsType[*transfer.ConflictError](err)
	if ok {
		stopped.What = what + " has stopped"
		stopped.Exit = exitcode.Failed // ExitRefused would imply that nothing changed.
		stopped.Effect = api.EffectApplied
		stopped.State = "the target keeps what was written so far"
	}
	if ok && conflict.Reason == transfer.ConflictSignals {
		stopped.What = what + " transferred all data, but counts may be wrong"
		stopped.Exit = exitcode.Partial
		stopped.State = "the target has all the input rows"
	}
	return stopped
}
