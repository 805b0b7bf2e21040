package backup

import (
	"context"
	"errors"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/output"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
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

// planRestore returns the backup and the log that lead to a target in the store at place. A full backup has no segments.
func planRestore(ctx context.Context, store backup.Store, place string, t archive.Target) (archive.Plan, error) {
	if !t.NeedsLog() {
		b, err := backup.Find(ctx, store, t.ID)
		return archive.Plan{Backup: b}, err
	}
	segments, err := archive.List(ctx, store)
	if err != nil {
		return archive.Plan{}, err
	}
	backups, err := backup.List(ctx, store)
	// A damaged description may be that of the latest backup. Any other target says itself whether it was reached.
	if _, damaged := errors.AsType[*backup.DamagedError](err); err != nil && (!damaged || t.Latest) {
		return archive.Plan{}, err
	}
	p, err := archive.Choose(backups, segments, t)
	if _, uncovered := errors.AsType[*archive.UncoveredError](err); uncovered {
		err = &ctl.RefusedError{Code: "not_covered", Detail: err.Error(), Try: []string{"tidalctl backup list " + words.Quote(place)}}
	}
	return p.To(t), err
}

// rangesTable shows ranges with times that can be given after the @.
func rangesTable(title string, ranges []archive.Range) output.Section {
	t := kit.Table("from", "to", "first index>", "last index>", "cluster")
	t.Title = title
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
