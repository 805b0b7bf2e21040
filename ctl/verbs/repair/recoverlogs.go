package repair

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor/recovery"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// checkNewerLog is the refusal code, and the name for --override, of the check that a plan includes the newest log.
const checkNewerLog = "newer_log"

// logTimeout is the default limit for reading a member's log entries, for which it scans its whole log.
const logTimeout = time.Minute

// planAroundForks is recovery.Plan after recovery.MarkForks. It also returns the marked views.
func planAroundForks(ctx context.Context, f *kit.Factory, views []api.RecoverView) (api.RecoverPlan, []api.RecoverView, error) {
	p, err := recovery.Plan(views, nonce(), time.Now())
	if err != nil {
		return p, views, err
	}

	survivor := survivorView(p, views)
	views, hasFork := recovery.MarkForks(views, survivor, func(entry api.EntryRef) bool {
		c, err := f.Client(f.Timeout(logTimeout))
		if err != nil {
			return false
		}
		log, err := c.RecoverLog(ctx, survivor.Name, entry.Index)
		return err == nil && log.After == entry
	})
	if hasFork {
		p, err = recovery.Plan(views, nonce(), time.Now())
	}
	return p, views, err
}

// includeNewestLog returns p, remade with the newest log entries that any member can supply, and the logs that it still
// lacks.
func includeNewestLog(ctx context.Context, f *kit.Factory, p api.RecoverPlan, views []api.RecoverView) (api.RecoverPlan, []recovery.LeftOut) {
	survivor := survivorView(p, views)
	newer := recovery.NewerLogs(p, survivor, views)

	failures := make([]error, len(newer))
	for i, source := range newer {
		if !recovery.HasMoreReadable(source, p) {
			break
		}

		log, err := readLog(ctx, f, source, survivor)
		if err != nil {
			failures[i] = err
			continue
		}

		// A corrupt log may supply only some of its entries, so an older log can still be better.
		withLog, err := recovery.PlanWithLog(views, source, log, nonce(), time.Now())
		failures[i] = err
		if err == nil && recovery.KeepsMore(withLog, p) {
			p = withLog
		}
	}

	// Logs that are corrupt in different places fill each other's gaps.
	for hasGrown := p.Log != nil; hasGrown; {
		hasGrown = false
		for i, source := range newer {
			if !source.Running || !recovery.HasMoreReadable(source, p) {
				continue
			}

			longer, err := extendPlan(ctx, f, p, source, views)
			if err == nil {
				p = longer
				hasGrown = true
			}
			if isCorrupt := source.LastIntact != nil; isCorrupt {
				failures[i] = err
			}
		}
	}

	var leftOut []recovery.LeftOut
	for i, source := range newer {
		if recovery.HasMore(source, p) {
			why := cmp.Or(failures[i], recovery.CorruptAfter(p.End()))
			detail := fmt.Sprintf("%s; the plan cannot include them: %v", recovery.Lacks(p, source), why)
			leftOut = append(leftOut, recovery.LeftOut{Member: source.Name, Detail: detail})
		}
	}
	return p, leftOut
}

// extendPlan returns p, remade with the entries of source's log that follow those in p.Log.
func extendPlan(ctx context.Context, f *kit.Factory, p api.RecoverPlan, source api.RecoverView, views []api.RecoverView) (api.RecoverPlan, error) {
	c, err := f.Client(f.Timeout(logTimeout))
	if err != nil {
		return p, err
	}
	next, err := c.RecoverLog(ctx, source.Name, p.End().Index)
	if err != nil {
		return p, err
	}

	log, err := recovery.Join(*p.Log, next)
	if err != nil {
		return p, err
	}
	return recovery.PlanWithLog(views, source, log, nonce(), time.Now())
}

// readLog returns the entries of source's log that survivor lacks.
func readLog(ctx context.Context, f *kit.Factory, source, survivor api.RecoverView) (api.RecoverLog, error) {
	if q := source.Quarantine; !source.Running && q != nil && preventsStart(q.Cause) {
		return api.RecoverLog{}, fmt.Errorf("it cannot be started (%s)", q.Detail)
	}
	if !source.Running {
		return api.RecoverLog{}, errors.New("it is not running; start it, even though its state is corrupt, and make a new plan")
	}

	c, err := f.Client(f.Timeout(logTimeout))
	if err != nil {
		return api.RecoverLog{}, err
	}
	return readMissingEntries(ctx, c, source.Name, survivor)
}

func readMissingEntries(ctx context.Context, c *client.Client, member string, survivor api.RecoverView) (api.RecoverLog, error) {
	log, err := c.RecoverLog(ctx, member, survivor.Last.Index)
	if err != nil || log.After == survivor.Last {
		return log, err
	}

	// A later leader has replaced some of the survivor's uncommitted entries.
	return c.RecoverLog(ctx, member, min(survivor.CommitIndex, survivor.Last.Index))
}

// unreadLogs describes the logs of the running members that did not report where their logs end.
func unreadLogs(p api.RecoverPlan, running []api.LocalStatus) (leftOut []recovery.LeftOut) {
	for _, name := range recovery.UnreadLogs(p, running) {
		detail := name + "'s log may have acknowledged writes that the survivor lacks, but it did not report where its log ends; " +
			"upgrade it if it runs an older tidald, or stop it and pass its inspection with --inspection"
		leftOut = append(leftOut, recovery.LeftOut{Member: name, Detail: detail})
	}
	return leftOut
}

// discardLogs returns p with the loss of the logs in leftOut stated, or a refusal unless override accepts that loss.
func discardLogs(p api.RecoverPlan, leftOut []recovery.LeftOut, override []string) (api.RecoverPlan, error) {
	if len(leftOut) > 0 && !slices.Contains(override, checkNewerLog) {
		details := kit.NamesOf(leftOut, func(log recovery.LeftOut) string { return log.Detail })
		return p, &cmderr.RefusedError{
			Code:   checkNewerLog,
			Detail: strings.Join(details, "; ") + ". Do not empty that data directory. To recover without those writes, pass --override=" + checkNewerLog,
			Try:    []string{"tidalctl backup list STORE  # a restore may keep those writes"},
		}
	}

	for _, log := range leftOut {
		p = recovery.Discard(p, log)
	}
	return p, nil
}

// logNotes says which log entries a plan adds to the survivor's, if any.
func logNotes(p api.RecoverPlan) []string {
	if p.Log == nil {
		return nil
	}
	return []string{fmt.Sprintf("The recovery adds %s's log entries up to index %d, which the plan contains. Keep that member's data directory until the recovery has succeeded.",
		p.Log.Member, p.Log.Last.Index)}
}
