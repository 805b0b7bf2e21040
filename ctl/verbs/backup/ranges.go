package backup

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
)

// splitTarget splits the argument STORE@TARGET.
func splitTarget(argument string) (string, archive.Target, error) {
	place, t, err := archive.Split(argument)
	if err != nil {
		return "", t, kit.BadArgument(err.Error(), "tidalctl backup restore --help")
	}
	return place, t, nil
}

// splitExplicitTarget is like splitTarget, but refuses an empty target, so that an unset variable does not choose the
// latest point.
func splitExplicitTarget(argument string) (string, archive.Target, error) {
	place, t, err := splitTarget(argument)
	if err == nil && strings.HasSuffix(argument, "@") {
		err = kit.BadArgument("nothing follows the @; expected a timestamp with a time zone, index=N, latest, or a backup id", "tidalctl backup log "+words.Quote(place))
	}
	return place, t, err
}

// planRestore returns the backup and log segments needed to restore to t, along with the resolved target. If
// the target is a full backup, the plan has no segments.
//
// It rejects the same targets as a member would, with one exception. Only the log shows whether clock skew
// makes a timestamp ambiguous, so that check is left to the member unless read is set and the log can be
// decrypted.
func (o *backupOptions) planRestore(ctx context.Context, store backup.Store, place string, t archive.Target, read bool) (archive.Plan, archive.Target, error) {
	l, err := archive.Locate(ctx, store, t)
	if err == nil && !t.Moment.IsZero() {
		if !read || o.Keys.MustDecrypt(ctx, store) != nil {
			o.f.Note("the log was not read, so the members may still refuse this target if the cluster's clocks disagreed at that time")
		} else if _, unresolved := archive.Resolve(ctx, store, t); !isDamage(unresolved) { // The caller reports corruption when it checks the files.
			err = unresolved
		}
	}
	if err != nil || !l.Target.NeedsLog() {
		return l.Plan, l.Target, refuseUncovered(place, t, err)
	}

	o.ambiguity = l.Ambiguity()
	return l.To(l.Target), l.Target, nil
}

// refuseUncovered turns err into a refusal if it means that the store at place does not cover t.
func refuseUncovered(place string, t archive.Target, err error) error {
	_, uncovered := errors.AsType[*archive.UncoveredError](err)
	_, doubtful := errors.AsType[*archive.DoubtError](err)
	if doubtful || uncovered && (!t.Latest || !isDamage(err)) { // A corrupt manifest may belong to the latest backup.
		return &cmderr.RefusedError{Code: "not_covered", Detail: err.Error(), Try: []string{"tidalctl backup list " + words.Quote(place)}}
	}
	return err
}

func isDamage(err error) bool {
	_, damaged := errors.AsType[*backup.DamagedError](err)
	return damaged
}

// restoreError gives a corruption error the exit code exitcode.Differs, and suggests verifying the store at
// place. It returns other errors unchanged.
func restoreError(notDone, place string, err error) error {
	if !isDamage(err) {
		return err
	}
	return &ctl.ActionError{What: notDone, Err: err, Effect: api.EffectNone, Exit: exitcode.Differs, Try: []string{"tidalctl backup verify " + words.Quote(place)}}
}

// rangesTable lists ranges, formatting the times so that they can be used as restore targets.
func rangesTable(title string, ranges []archive.Range) output.Section {
	t := kit.Table("from", "to", "first index>", "last index>", "cluster", "history")
	t.Title, t.Remark = title, true
	for _, r := range ranges {
		from, to := r.Seconds()
		kit.AddRow(&t, from.Format(time.RFC3339Nano), to.Format(time.RFC3339Nano), words.Count(r.FirstIndex), words.Count(r.LastIndex),
			r.ClusterID[:min(8, len(r.ClusterID))], api.ShortHistory(r.History))
	}
	return t
}

// rangeLines returns one line per range, with before as its prefix and after as its suffix.
func rangeLines(before string, ranges []archive.Range, after string) []string {
	return kit.NamesOf(ranges, func(r archive.Range) string { return before + r.String() + after })
}

// warnOfHistories warns if planRestore has found the target's index in several histories.
func (o *backupOptions) warnOfHistories() {
	if o.ambiguity != "" {
		o.f.Caution("ambiguous_target", o.ambiguity)
	}
}

// confirmHistory asks an operator at a terminal whether they mean the newest of several histories. Scripts keep that default.
func (o *backupOptions) confirmHistory(ctx context.Context) error {
	o.warnOfHistories()

	isSettled := o.ambiguity == "" || o.Yes || !o.f.CanAsk()
	return o.f.Confirm(ctx, isSettled, "Use the newest history?", ctl.Lines())
}
