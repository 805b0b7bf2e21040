package repair

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor/recovery"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// recoverTimeout is the default timeout for "recover apply". The survivor needs time to try the lost members
// once more and to reopen its replica.
const recoverTimeout = time.Minute

// NewRecoverCmd returns the "tidalctl recover" command.
func NewRecoverCmd(f *kit.Factory) *cobra.Command {
	return kit.Noun(&cobra.Command{
		Use:   "recover",
		Short: "Recover a cluster that has permanently lost quorum",
		Long: `Recover a cluster that has permanently lost quorum (a majority of its voters).

If you can still restart a majority of the voters, do that instead, and nothing will be lost.
If their disks are gone, "plan" finds the member with the most recent log and writes a
recovery plan to a file. Review the plan, then run "apply" to rebuild the cluster from that
member. The lost members are removed from the cluster, and are rejected if they come back.`,
		Example: "  tidalctl recover plan --out plan.json\n  tidalctl recover apply plan.json",
	}, newRecoverPlanCmd(f), newRecoverApplyCmd(f))
}

func newRecoverPlanCmd(f *kit.Factory) *cobra.Command {
	f.Prints("recover-plan", "A recovery plan: recover plan.", planAnswer{})
	var file string
	var inspections, override []string
	var search storeSearch
	cmd := &cobra.Command{
		Use:   "plan --out FILE",
		Short: "Write a recovery plan and show what may be lost",
		Long: `Write a recovery plan and show what may be lost. This does not change the cluster.

The command asks every reachable member where its log ends. For a member that cannot be
started, run "tidald inspect -o json DIR" and pass the output with --inspection. The plan
lists the survivor (the member with the most recent log), the members to keep, and the
members to give up because they neither responded nor were inspected. The survivor may be a
quarantined member. In that case the plan shows which entries may be missing, and the
recovery lifts the quarantine.

A member whose state is corrupt cannot be the survivor, but its log may be the most recent.
Start it before you make the plan, which then includes the entries that the survivor lacks.
The same goes for the intact entries in a corrupt log. If such a log may have entries that the
plan cannot include, the command fails, unless you accept their loss with --override=newer_log.

The command also fails if it would give up a running member that has the only copy of queued
ack=local writes. Copy them with "tidalctl reconcile", or pass --override=last_copy.

The plan also lists shards that have no replica on any remaining member. Such a shard is
rebuilt automatically if a log still contains its whole history. Otherwise it rejects writes
until you restore it from a backup with "tidald restore-shard", or run "tidalctl shards
reset", which keeps only the writes that are still in the logs.

The command reads the cluster's backup stores, so that the recovery erases the users whose
deletions only a store has. It reads the stores that backup commands have reported to the
members, the context's store, those that you add with --store, and any that these stores name.
If a store cannot be read within 30s (or --timeout), the plan is made without it and says so.
If a store has writes that the survivor lacks, the plan shows the command that restores them
instead. If a store shows that the cluster has gone on without the survivor, because a majority
is running out of reach or has been recovered already, the command fails, unless you pass
--override=split_brain.

In a container with no writable directory, use "--out -" to write the plan to standard output
and its summary to standard error. "--inspection -" reads any number of inspections from
standard input.

Exit 0: the plan was written. 6: there is nothing to recover or to recover from, or the plan
would discard a newer log or queued writes, or split the cluster. 7: no member with a log
responded.`,
		Example: `  tidalctl recover plan --out plan.json
  tidalctl recover plan --out plan.json --inspection us-west.json
  tidalctl recover plan --out plan.json --store /mnt/backups/orders --identity key.txt
  tidalctl recover plan --out -`,
		Annotations: ctl.ImpactRead.Annotation(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if file == "" {
				return kit.BadArgument("--out is required: the file for the plan", "tidalctl recover plan --out plan.json")
			}
			return runRecoverPlan(cmd.Context(), f, file, inspections, override, search)
		},
	}
	cmd.Flags().StringVar(&file, "out", "", "write the plan to this file, which must not exist; - is standard output")
	cmd.Flags().StringSliceVar(&inspections, "inspection", nil, "output `file` of tidald inspect -o json, for a member that is not running (repeatable)")
	cmd.Flags().StringArrayVar(&search.extra, "store", nil, "also read user deletions from this backup `store` (repeatable)")
	kit.OverrideFlag(cmd, &override, checkNewerLog, api.CheckLastCopy, checkSplitBrain)
	kit.FlagFiles(cmd, "inspection", "out", "store")
	return search.keys.AddIdentity(cmd)
}

func newRecoverApplyCmd(f *kit.Factory) *cobra.Command {
	f.Prints("recovered", "The result of a recovery: recover apply.", api.RecoverAnswer{})
	var confirmed string
	cmd := &cobra.Command{
		Use:   "apply FILE",
		Short: "Apply a recovery plan on the surviving member",
		Long: `Apply a recovery plan on its survivor, which must be running. Every entry in the survivor's
log is committed, and the members that the plan gives up are removed. This cannot be undone.

The command fails without changing anything if one of those members responds, if any member
has a leader, or if the survivor or one of the cluster's backup stores has changed since the
plan was made. Applying the same plan twice is harmless. Afterwards, restore or reset each
shard that the command lists, and add members with "tidalctl join". To reuse a removed
member's name, join with an empty data directory and --rejoin.

A removed member stops as soon as it contacts the recovered cluster. Until then, split brain
is possible: if a majority of the old members start up on their own, they can elect a leader
and accept writes, which will be lost. If one of them is recovered too, either cluster may
stop the other, or both may keep running. Keep those machines off, or delete their data
directories and join them again.

If FILE is "-", the plan is read from standard input, and you must pass the survivor's name
with --confirm.

Exit 0: done. 6: refused. 9: the response was lost; apply the plan again.`,
		Example:           "  tidalctl recover apply plan.json\n  tidalctl recover apply - --confirm=us-east",
		Annotations:       ctl.ImpactDestroy.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: kit.FirstArgument(kit.Files),
		RunE: func(cmd *cobra.Command, args []string) error {
			return runRecoverApply(cmd.Context(), f, args[0], confirmed)
		},
	}
	cmd.Flags().StringVar(&confirmed, "confirm", "", "confirm with the survivor's `name` instead of typing it")
	f.OfferMembers().Complete(cmd, "confirm")
	return f.WithPreview(cmd, previewRecover(f))
}

func runRecoverPlan(ctx context.Context, f *kit.Factory, file string, inspections, override []string, search storeSearch) error {
	const notMade = "no plan was made"
	if err := search.validate(); err != nil {
		return ctl.Failed(notMade, err)
	}
	views, err := readInspections(f.IO, inspections)
	if err != nil {
		return ctl.Failed(notMade, err)
	}
	c, err := f.Client(f.Timeout(client.ReadTimeout))
	if err != nil {
		return ctl.Failed(notMade, err)
	}
	found, running, err := askMembers(ctx, c)
	if stuck := recovery.StuckMembers(slices.Concat(views, found), running); len(stuck) > 0 {
		return ctl.Failed(notMade, stuckRefusal(stuck[0]))
	}
	if err != nil && len(views)+len(found) == 0 && recovery.NoneHasLog(running) {
		return &ctl.ActionError{What: notMade + ", because no member that responds has a log", Err: err, Try: []string{
			"tidalctl status  # first start the members that still have their data",
			"tidald inspect -o json DIR  # for a disk that still exists; pass the output with --inspection",
			"tidalctl backup restore --help  # if all disks are lost",
		}}
	}
	if err != nil && (len(views) == 0 || len(found) > 0) { // Inspections can stand in only for members that are down.
		return ctl.Failed(notMade, err)
	}
	p, views, err := planAroundForks(ctx, f, append(views, found...))
	if err != nil {
		return ctl.Failed(notMade, &cmderr.RefusedError{Code: "no_plan", Detail: err.Error()})
	}

	p, leftOut := includeNewestLog(ctx, f, p, views)
	if err := refuseDuringRestore(p, running); err != nil {
		return ctl.Failed(notMade, err)
	}

	// The queues come first, because the remedy for a log may be to stop its member.
	p, err = discardQueues(p, loneQueues(ctx, c, p, running), override)
	if err != nil {
		return ctl.Failed(notMade, err)
	}
	leftOut = slices.Concat(leftOut, unreadLogs(p, running), recovery.MissingLogs(p, views, running), recovery.ForkedLogs(p, views))
	p, err = discardLogs(p, leftOut, override)
	if err != nil {
		return ctl.Failed(notMade, err)
	}

	p = recovery.ExplainRunning(p, running)
	answer := search.complete(ctx, f, c, p, views, running)
	if errors.Is(ctx.Err(), context.Canceled) {
		return ctl.Failed(notMade, context.Cause(ctx))
	}
	if err := refuseSecondCluster(p, answer.Stores, override); err != nil {
		return ctl.Failed(notMade, err)
	}

	if err := writePlan(f.IO.Out, file, answer.Plan); err != nil {
		return ctl.Failed(notMade, err)
	}

	var stop string
	if members := recovery.ToStop(p, running); len(members) > 0 {
		stop = "stop " + strings.Join(members, " and ") + ", "
	}
	if file == iostreams.Standard {
		f.Note("read the plan, " + stop + "and then pass the plan to: tidalctl recover apply - --confirm=" + words.Quote(p.Survivor.Name))
		return f.FinishBesideFile(planDocument(answer))
	}
	f.Note("wrote " + file + "; read it, " + stop + "and then run: tidalctl recover apply " + words.Quote(file))
	return f.Printer().Print(planDocument(answer))
}

// stuckRefusal returns the refusal of a plan that would give up a member only because it is stuck.
func stuckRefusal(member string) error {
	return &cmderr.RefusedError{
		Code: "no_plan",
		Detail: member + " is stuck and did not report its log, but it may have the newest data; " +
			"repair its disk or restart it, or stop it if its data is lost",
		Try: []string{"tidalctl why " + words.Quote(member)},
	}
}

// refuseDuringRestore returns a refusal if p gives up a voter whose data an unfinished restore has only moved aside.
func refuseDuringRestore(p api.RecoverPlan, running []api.LocalStatus) error {
	id, voter := recovery.UnfinishedRestore(p, running)
	if id == "" {
		return nil
	}
	return &cmderr.RefusedError{
		Code: "restore_unfinished", Detail: "the restore " + id + " has moved the data of " + voter + " aside, and is unfinished; rerun or abandon it",
		Try: []string{"tidalctl hosts restore --abandon --dry-run"},
	}
}

// askMembers returns the views of the members that have a log, and the statuses of all that are running. The error is that of
// RecoverViews. It asks for both at once, because each waits for the members that are down.
func askMembers(ctx context.Context, c *client.Client) (views []api.RecoverView, running []api.LocalStatus, err error) {
	var asking sync.WaitGroup
	asking.Go(func() { running = c.LocalStatuses(ctx) })
	views, err = c.RecoverViews(ctx)
	asking.Wait()
	return views, running, err
}

// nonce returns a random value that makes the plan's new history id unique.
func nonce() uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails
	return binary.LittleEndian.Uint64(b[:])
}

// readInput returns the contents of a file or of stdin, and what to call it in a message.
func readInput(streams *iostreams.Streams, path string) (text []byte, name string, err error) {
	in, err := streams.Open(path)
	if err != nil {
		return nil, path, err
	}
	defer in.Close()

	text, err = io.ReadAll(in)
	return text, in.Name, err
}

// writePlan writes the plan to stdout or to a new file, which no other user may read.
func writePlan(stdout io.Writer, path string, p api.RecoverPlan) error {
	b, err := json.MarshalIndent(p, "", "  ")
	if err != nil {
		return err
	}
	if path == iostreams.Standard {
		_, err = stdout.Write(append(b, '\n'))
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, os.ErrExist) {
		return fmt.Errorf("%s exists, and may be the record of an earlier recovery; choose another file with --out", path)
	}
	if err != nil {
		return fmt.Errorf("%w; without a writable directory, use --out -", err)
	}
	_, err = f.Write(append(b, '\n'))
	if closed := f.Close(); err == nil {
		err = closed
	}
	return err
}

func runRecoverApply(ctx context.Context, f *kit.Factory, file, confirmed string) error {
	const notDone = "the plan was not applied"
	p, err := readPlan(f.IO, file)
	if err != nil {
		return ctl.Failed(notDone, err)
	}
	c, err := f.Client(f.Timeout(recoverTimeout))
	if err != nil {
		return ctl.Failed(notDone, err)
	}
	if err := f.ConfirmName(ctx, confirmed, p.Survivor.Name, ctl.Lines(planSummary(p)...)); err != nil {
		return ctl.Failed(notDone, err)
	}

	if err := checkFromHere(ctx, f, c, p); err != nil {
		return ctl.Failed(notDone, err)
	}
	// A survivor of the last release would reject these fields.
	p.StoreIndex = 0
	p.QuietStores = nil

	ctx, cancel := f.Within(ctx, recoverTimeout)
	defer cancel()
	answer, err := c.Recover(ctx, p)
	_, lost := errors.AsType[*client.LostError](err)
	if lost && ctx.Err() == nil {
		f.Note("the response was lost; sending the plan again, which is safe")
		answer, err = c.Recover(ctx, p)
	}
	if lost && err != nil { // The first request may have succeeded even though the retry failed.
		return &ctl.ActionError{
			What: "it is unknown whether the cluster was recovered", Err: err, Effect: api.EffectUnknown, Exit: exitcode.Unknown,
			Try: []string{"tidalctl recover apply " + words.Quote(file)},
		}
	}
	if refused, ok := errors.AsType[*client.ProblemError](err); ok && refused.Problem.Code == api.CodeNotReady {
		refused.Problem.Detail += "; the survivor may be applying a colleague's plan"
	}
	if err != nil {
		return ctl.Failed(notDone, err)
	}
	return f.Printer().Print(recoveredDocument(answer, p))
}

// readPlan parses a plan as strictly as the survivor will. The survivor still does the final validation.
func readPlan(streams *iostreams.Streams, path string) (api.RecoverPlan, error) {
	b, name, err := readInput(streams, path)
	if err != nil {
		return api.RecoverPlan{}, err
	}
	var p api.RecoverPlan
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	if err := d.Decode(&p); err != nil || p.Schema != api.RecoverPlanSchema || p.Survivor.HTTPAddr == "" {
		detail := name + " is not a plan"
		if len(b) == 0 && path == iostreams.Standard {
			detail += ": it is empty; kubectl exec and docker exec forward standard input only with -i"
		} else if err != nil {
			detail += ": " + err.Error()
		}
		return api.RecoverPlan{}, kit.BadArgument(detail, "tidalctl recover plan --out "+words.Quote(path))
	}
	return p, nil
}

// mayBeLost is the heading for the list of possible data loss.
const mayBeLost = "What may be lost:"

// feedsExpire warns that a recovery starts a new history, which invalidates all change feed positions.
const feedsExpire = "Every change feed expires: its consumer has to read the data again."

// planSummary describes what the plan does.
func planSummary(p api.RecoverPlan) []string {
	survivor := recovery.Label(p, p.Survivor)
	lines := []string{fmt.Sprintf("The cluster continues from %s, whose log ends at index %d in term %d.", survivor, p.Last.Index, p.Last.Term)}
	lines = append(lines, logNotes(p)...)
	if names := planNames(p, p.Keeps); names != "" {
		lines = append(lines, "Also kept: "+names+".")
	}
	lines = append(lines, "Removed permanently: "+planNames(p, p.GivesUp)+".")
	lines = append(append(lines, mayBeLost), p.MayLose...)
	lines = append(lines, erasureNotes(p)...)
	return append(lines, feedsExpire, "This cannot be undone.")
}

func planNames(p api.RecoverPlan, members []api.RecoverMember) string {
	return strings.Join(kit.NamesOf(members, func(m api.RecoverMember) string { return recovery.Label(p, m) }), ", ")
}

func planDocument(answer planAnswer) output.Document {
	p := answer.Plan
	return output.Document{Kind: "recover-plan", Value: answer, Names: []string{p.Survivor.Name}, View: func(bool) output.View {
		t := kit.AdviceTable("member", "becomes", "why")
		row := func(m api.RecoverMember, becomes string) {
			kit.AddRow(&t, recovery.Label(p, m), becomes, m.Why)
		}
		row(p.Survivor, "survivor")
		for _, m := range p.Keeps {
			row(m, "kept")
		}
		for _, m := range p.GivesUp {
			row(m, "given up")
		}
		return output.View{Headline: "history " + p.HistoryWas + " becomes " + p.History, Sections: []output.Section{t}, Notes: slices.Concat(logNotes(p), []string{
			"If you can restart enough of the members marked as given up, do that instead, and nothing will be lost.",
			"If a member that does not respond still has its disk, start it and make a new plan, even if its data is corrupt.", mayBeLost}, p.MayLose, []string{feedsExpire}, erasureNotes(p), answer.storeNotes(), recovery.ShardNotes(p))}
	}}
}

// planAnswer is the output of "recover plan". The plan is nested because it has a schema field of its own,
// for the file format.
type planAnswer struct {
	Plan api.RecoverPlan `json:"plan"`
	// ErasedUsers is the number of users in Plan.Erasures.
	ErasedUsers int           `json:"erased_users"`
	Stores      []storeReport `json:"stores,omitempty"`
}

func recoveredDocument(a api.RecoverAnswer, p api.RecoverPlan) output.Document {
	return output.Document{Kind: "recovered", Value: a, Names: []string{a.Member}, View: func(bool) output.View {
		t := kit.Table("what", "value")
		t.Rows = [][]string{
			{"survivor", a.Member},
			{"history", a.History},
			{"last index before the recovery", strconv.FormatUint(a.Last.Index, 10)},
		}
		if a.Already { // This request wrote nothing, so the answer has no index.
			kit.AddRow(&t, "note", "the plan had already been applied")
		} else {
			kit.AddRow(&t, "last index after the recovery", strconv.FormatUint(a.Index, 10))
		}
		return output.View{Notes: slices.Concat(
			[]string{"next: wait until it is the leader:", "tidalctl wait --for=leader=" + a.Member},
			recovery.ShardNotes(p),
			[]string{
				"then add new members, each with an empty data directory: with tidalctl members add, or by starting them with --seed",
				"a member that reuses a removed member's name also needs --rejoin",
			},
		), Sections: []output.Section{t}}
	}}
}
