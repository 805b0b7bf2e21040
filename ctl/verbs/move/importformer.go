package move

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"time"

	"github.com/tidaldb/tidal/ctl/data/importer"
)

// The cluster recognizes a signals file by the lines that were sent. If an earlier release read the file by
// other rules, the import must keep those rules, or it could neither resume nor skip the imported events.

// findEarlierByFormerRules looks for an import of the file by an earlier release, and continues with that
// release's rules if there is one. If not, it returns current, the error from findEarlier.
func (r *importRun) findEarlierByFormerRules(ctx context.Context, current error) error {
	var candidates []importer.Choices
	former := r.choices
	former.LiteralIDs = true
	if r.file.HasDecodedIDs() {
		candidates = append(candidates, former)
	}
	former.AsBefore = true
	if r.file.DiffersFromBefore(r.survey) {
		candidates = append(candidates, former)
	}
	if r.file.HasNotSet() {
		former.NotSetIsID = true
		candidates = append(candidates, former)
	}

	for _, choices := range candidates {
		options, trial := *r.tableImport, *r
		options.choices, trial.tableImport = choices, &options

		err := trial.surveyAgain(ctx)
		if _, unreadable := errors.AsType[*importer.ColumnError](err); unreadable {
			continue // The earlier release would have refused the file.
		}
		if err == nil {
			err = trial.findEarlier(ctx)
		}
		if trial.earlier.Lines == 0 {
			current = cmp.Or(current, err)
			continue
		}

		if choices.AsBefore && r.file.DiffersFromBefore(r.survey) {
			trial.survey.Warnings = append(trial.survey.Warnings,
				"the file keeps the signal types of its earlier import, so that no event counts twice; a new --collection would get other types")
		}
		*r = trial
		return err
	}
	return current
}

// checkWithoutSignalColumn returns an error if the file was imported before without --signal-column. That flag refuses the
// rows that have no type, and if those are the first ones, findEarlier does not recognize the file.
func (r *importRun) checkWithoutSignalColumn(ctx context.Context) error {
	if r.choices.Columns[importer.Signal] == "" || r.survey.Refused == 0 || r.source != "" {
		return nil
	}

	options := *r.tableImport
	options.choices.Columns = maps.Clone(r.choices.Columns)
	options.choices.Columns[importer.Signal] = ""
	trial := *r
	trial.tableImport = &options
	if err := trial.surveyAgain(ctx); err != nil {
		return context.Cause(ctx) // If the file cannot be read that way, it was not imported that way.
	}

	err := trial.findEarlier(ctx)
	if err == nil && trial.earlier.Lines > 0 {
		return sourceDiffers(errors.New("this file was imported before without --signal-column"))
	}
	return err
}

// surveyAgain repeats the first pass and the plan with the current r.choices.
func (r *importRun) surveyAgain(ctx context.Context) (err error) {
	r.file, err = r.reopen(ctx)
	if err != nil {
		return err
	}

	r.meter.start(r.f, "phase 1 of 2, comparing")
	r.survey, err = r.file.Survey(time.Now())
	r.meter.clear()
	if err != nil {
		return err
	}
	return r.makePlan(ctx)
}
