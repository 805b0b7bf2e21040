package backup

import (
	"context"
	"errors"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/output"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/backup"
	"github.com/tidaldb/tidal/daemon/backup/archive"
	"github.com/tidaldb/tidal/tui/words"
)

// splitTarget splits the argument STORE@TARGET.
func splitTarget(argument string) (string, archive.Target, error) {
	place, t, err := archive.Split(argument)
	if err != nil {
		return "", t, kit.BadArgument(err.Error(), "tidalctl backup restore --help")
	}
	return place, t, nil
}

// planRestore returns the backup and the log that lead to a target in the store at place, and the target as the store understands
// it. A full backup has no segments. It refuses what a member would refuse. Only the log shows whether the time of the writes around a
// moment is certain, so that is left to the member unless read is set and the log can be decrypted.
func (o *backupOptions) planRestore(ctx context.Context, store backup.Store, place string, t archive.Target, read bool) (archive.Plan, archive.Target, error) {
	l, err := archive.Locate(ctx, store, t)
	if err == nil && !t.Moment.IsZero() {
		if !read || o.Keys.MustDecrypt(ctx, store) != nil {
			o.f.Note("the log was not read, so the members may still refuse this target if the cluster's clocks disagreed at that time")
		} else if _, unresolved := archive.Resolve(ctx, store, t); !isDamage(unresolved) { // The caller reports damage with the files.
			err = unresolved
		}
	}
	_, uncovered := errors.AsType[*archive.UncoveredError](err)
	_, doubtful := errors.AsType[*archive.DoubtError](err)
	if doubtful || uncovered && (!t.Latest || !isDamage(err)) { // A damaged description may be that of the latest backup.
		err = &ctl.RefusedError{Code: "not_covered", Detail: err.Error(), Try: []string{"tidalctl backup list " + words.Quote(place)}}
	}
	if err != nil || !l.Target.NeedsLog() {
		return l.Plan, l.Target, err
	}
	return l.To(l.Target), l.Target, nil
}

func isDamage(err error) bool {
	_, damaged := errors.AsType[*backup.DamagedError](err)
	return damaged
}

// restoreError gives damage in the store at place the exit code that backup restore has for damage. It returns other errors as they are.
func restoreError(notDone, place string, err error) error {
	if !isDamage(err) {
		return err
	}
	return &ctl.ActionError{What: notDone, Err: err, Effect: api.EffectNone, Exit: ctl.ExitDiffers, Try: []string{"tidalctl backup verify " + words.Quote(place)}}
}

// rangesTable shows ranges with times that can be given after the @.
func rangesTable(title string, ranges []archive.Range) output.Section {
	t := kit.Table("from", "to", "first index>", "last index>", "cluster")
	t.Title, t.Remark = title, true
	for _, r := range ranges {
		from, to := r.Seconds()
		kit.AddRow(&t, from.Format(time.RFC3339Nano), to.Format(time.RFC3339Nano), words.Count(r.FirstIndex), words.Count(r.LastIndex), r.ClusterID[:min(8, len(r.ClusterID))])
	}
	return t
}

// rangeLines returns a line for each range, between two texts.
func rangeLines(before string, ranges []archive.Range, after string) []string {
	return kit.NamesOf(ranges, func(r archive.Range) string { return before + r.String() + after })
}
