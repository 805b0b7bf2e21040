package move

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/importer"
	"github.com/tidaldb/tidal/ctl/data/load"
)

// The values of --overlap.
const (
	overlapSkip  = "skip"
	overlapCount = "count"
)

// checkOverlap looks for events within the time ranges of earlier files that had the same signal type. The
// cluster does not store individual events, so only the user can tell whether they are duplicates.
func (r *importRun) checkOverlap(ctx context.Context) error {
	countsAll := r.again || r.onOverlap == overlapCount || r.file.ListsRefusedRows()
	hasNewEvents := !r.survey.Newest.IsZero() && r.earlier.Lines < r.survey.Events
	if countsAll || !hasNewEvents || r.plan.Create {
		return nil
	}

	signals := slices.DeleteFunc(slices.Sorted(maps.Keys(r.types.Used)), func(name string) bool { return slices.Contains(r.plan.NewTypes, name) })
	isOtherFile := r.source != "" && r.earlier.Lines == 0
	periods, err := r.survey.Period().Overlapping(ctx, r.client, r.choices.Collection, signals, isOtherFile)
	if err != nil || len(periods) == 0 {
		return err
	}

	file, err := r.reopen(ctx)
	if err != nil {
		return err
	}
	r.meter.start(r.f, "phase 1 of 2, comparing")
	defer r.meter.clear()
	overlap, err := file.Overlap(r.survey.Period(), periods, r.types, r.earlier.Lines)
	if err != nil || overlap.Count == 0 {
		return err
	}

	found := fmt.Sprintf("%s of %s events, from %s to %s, overlap in time with files imported before (the first is line %d)",
		words.Count(overlap.Count), words.Count(r.survey.Events), overlap.From.Format(time.RFC3339), overlap.To.Format(time.RFC3339), overlap.Line)
	if r.onOverlap == overlapSkip {
		r.overlap = overlap
		r.answer.Notes = append(r.answer.Notes, found+", and will be skipped")
		return nil
	}

	r.doubts = append(r.doubts, found+"; pass --overlap skip if those files had these events, or --overlap count if they are other events")
	return nil
}

// checkOmitted looks up the events that earlier runs left out of the import that r resumes. The cluster's position has
// passed them, so it returns an error if --overlap count can only be meant for these events.
func (r *importRun) checkOmitted(ctx context.Context) (err error) {
	r.omitted, err = importer.StoredOmitted(ctx, r.client, r.earlier)
	hasNewEvents := r.earlier.Lines < r.survey.Events
	if err != nil || !r.omitted.Any() || r.onOverlap != overlapCount || hasNewEvents {
		return err
	}

	return &cmderr.RefusedError{Code: "source_differs", Detail: r.describeOmitted() + ", and they can no longer be imported from this file" +
		"; to count them, copy only their rows to another file, and import it with --overlap count and --source with a new name"}
}

func (r *importRun) describeOmitted() string {
	return fmt.Sprintf("an earlier run with --overlap skip left out the events that overlapped other files, from %s to %s",
		r.omitted.From.Format(time.RFC3339), r.omitted.To.Format(time.RFC3339))
}

// storeOmitted records the events that this run and earlier ones leave out of the file. It also clears the record of an
// import that --again starts over. It begins a pass over the file, so no other may be in progress.
func (r *importRun) storeOmitted(ctx context.Context) error {
	if r.survey == nil || r.survey.Newest.IsZero() || r.plan.Create {
		return nil
	}

	source := cmp.Or(r.source, r.earlier.Name)
	if source == "" {
		file, err := r.reopen(ctx)
		if err != nil {
			return err
		}
		for first, err := range file.Lines(r.types, func(importer.Refusal) error { return nil }) {
			if err != nil {
				return err
			}
			source = load.ContentName(first)
			break
		}
	}
	return r.omitted.With(r.overlap).Store(ctx, r.client, r.choices.Collection, source)
}

// leaveOutOverlap makes job skip the events that --overlap skip applies to.
func (r *importRun) leaveOutOverlap(job *load.Job) {
	if r.overlap == nil {
		return
	}

	rewrite := job.Rewrite
	job.Rewrite = func(lines []byte) []byte {
		if rewrite != nil {
			lines = rewrite(lines)
		}
		return r.overlap.Periods.Without(lines)
	}
}

// storePeriod records the time range of the events that the import sends, if they have timestamps.
func (r *importRun) storePeriod(ctx context.Context) error {
	if r.survey == nil || r.survey.Newest.IsZero() {
		return nil
	}

	// If the earlier file's import was interrupted, its next run must still send the events that this one skips.
	period := r.survey.Period()
	if r.overlap != nil {
		period = r.overlap.Rest
	}
	if period.From > period.To {
		return nil
	}
	return period.Store(ctx, r.client, r.choices.Collection, r.types)
}
