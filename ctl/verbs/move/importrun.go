package move

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/importer"
	"github.com/tidaldb/tidal/ctl/load"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

const (
	// previewRows is the number of rows in the preview of an import.
	previewRows = 3
	// sampleRows is the number of rows that the hints of the preview are taken from.
	sampleRows = 100
)

// importRun is one import: the file as it was understood, and the collection.
type importRun struct {
	*tableImport
	f          *kit.Factory
	client     *client.Client
	collection *client.Collection[json.RawMessage]

	in      *tableInput
	meter   *tableMeter
	file    *importer.File
	survey  *importer.Survey // nil unless the file has signals
	types   importer.Types
	plan    importer.Plan
	earlier api.Source // the import that this one continues; zero: there is none
	answer  importAnswer
}

// run understands the file, shows the preview, and imports the file if that is confirmed.
func (t *tableImport) run(ctx context.Context, f *kit.Factory, path string) (err error) {
	r := &importRun{tableImport: t, f: f}
	r.client, err = f.Connect()
	if err != nil {
		return err
	}
	r.collection = client.NewCollection[json.RawMessage](r.client, t.choices.Collection).Linearizable()
	r.in, err = openTableInput(f, path)
	if err != nil {
		return err
	}
	defer r.in.close()
	defer context.AfterFunc(ctx, r.in.interrupt)()
	if r.in.is(t.refused) {
		return kit.BadArgument("--refused names the file that is imported, which would be overwritten")
	}

	if err := r.understand(ctx); err != nil {
		return r.withRemedy(err)
	}
	if t.dryRun {
		return f.Finish(importDocument(r.answer))
	}
	preview := r.answer.preview()
	summary := ctl.Lines(preview...)
	if f.IO.Notes == f.IO.Err { // The preview is also shown with --yes, unless notes are discarded.
		for _, line := range preview {
			f.Note(line)
		}
		summary = ctl.Lines()
	}
	if err := f.Confirm(ctx, t.yes, fmt.Sprintf("Import the %s into %q?", t.kind, t.choices.Collection), summary); err != nil {
		return err
	}
	if err := r.send(ctx, path); err != nil {
		return err
	}
	return f.Finish(importDocument(r.answer))
}

// understand reads the beginning of the file, or all of a file of signals, and plans the import. It changes nothing.
func (r *importRun) understand(ctx context.Context) error {
	bytes, err := r.in.first(r.kind == importer.Signals)
	if err != nil {
		return err
	}
	r.meter = &tableMeter{ctx: ctx, r: bytes, size: r.in.size}
	r.file, err = importer.Open(r.meter, r.in.name, r.form, r.kind, r.choices)
	if err != nil {
		return r.unreadable(err)
	}
	rows, bad, err := r.file.Sample(sampleRows)
	if err != nil {
		return r.unreadable(err)
	}
	have, err := r.settings(ctx)
	if err != nil {
		return err
	}
	if r.kind == importer.Signals {
		r.meter.start(r.f, "phase 1 of 2, checking")
		r.survey, err = r.file.Survey(time.Now())
		if r.meter.clear(); err != nil {
			return err
		}
		// The plan replaces all settings, so it must not start from those before a long survey.
		have, err = r.settings(ctx)
		if err != nil {
			return err
		}
		var declared map[string]api.SignalType
		if have != nil {
			declared = have.Signals
		}
		r.types, bad = r.file.Types(r.survey, declared), r.survey.FirstRefused
	}
	r.plan, err = importer.MakePlan(have, r.survey, r.types, r.halfLife)
	if err != nil {
		return err
	}
	if r.survey != nil && !r.plan.Create && !r.again {
		if err := r.findEarlier(ctx); err != nil {
			return err
		}
	}
	r.answer = r.describe(rows, bad)
	if r.survey != nil {
		return r.checkItems(ctx)
	}
	return nil
}

// reopen begins another pass over a file of signals.
func (r *importRun) reopen(ctx context.Context) (*importer.File, error) {
	bytes, err := r.in.second()
	if err != nil {
		return nil, err
	}
	r.meter = &tableMeter{ctx: ctx, r: bytes, size: r.in.size}
	return importer.Open(r.meter, r.in.name, r.form, r.kind, r.choices)
}

// findEarlier compares a file of signals with earlier imports. With --source, the user has said which one it continues.
func (r *importRun) findEarlier(ctx context.Context) error {
	file, err := r.reopen(ctx)
	if err != nil {
		return err
	}
	job, aliases := load.Job{Collection: r.choices.Collection, Source: load.ByContent}, r.survey.Probes
	if r.source != "" {
		job.Source, aliases = r.source, nil
	}
	r.meter.start(r.f, "phase 1 of 2, comparing")
	defer r.meter.clear()
	r.earlier, err = load.Earlier(ctx, r.client, job, aliases, file.Lines(r.types, func(importer.Refusal) error { return nil }))
	if err != nil || r.earlier.Lines == 0 || r.earlier.Lines >= r.survey.Events {
		return err
	}
	return r.checkAppended(ctx)
}

// checkAppended refuses a file whose further events are in the place of rows that the earlier import has refused.
func (r *importRun) checkAppended(ctx context.Context) error {
	tail, err := importer.StoredTail(ctx, r.client, r.earlier)
	if err != nil || tail.Refused == 0 {
		return err
	}
	file, err := r.reopen(ctx)
	if err != nil {
		return err
	}
	line, err := tail.Corrected(file, r.types)
	if err != nil || line == 0 {
		return err
	}
	return sourceDiffers(fmt.Errorf("line %d is in the place of a row that an earlier import of this file has refused", line))
}

// sourceDiffers explains an error about a file that does not continue an earlier import of it.
func sourceDiffers(err error) error {
	return &ctl.RefusedError{Code: "source_differs", Detail: err.Error() + "; rows were changed, or other flags read them differently" +
		"; import only the new or corrected rows, or all into a new --collection, or pass --source with a new name if all rows are other events, or --again to count them all once more"}
}

// unreadable makes a usage error of a file whose form is unknown or ambiguous. The text of err names the flag that helps.
func (r *importRun) unreadable(err error) error {
	if _, columns := errors.AsType[*importer.ColumnError](err); columns || r.meter.failed {
		return err
	}
	return kit.BadArgument(err.Error())
}

// settings reads the collection, and returns nil if it does not exist.
func (r *importRun) settings(ctx context.Context) (*api.CollectionAnswer, error) {
	ctx, cancel := r.f.Within(ctx, client.ReadTimeout)
	defer cancel()
	have, err := r.collection.Settings(ctx)
	if client.HasCode(err, api.CodeUnknownCollection, api.CodeNotFound) {
		return nil, nil
	}
	return &have, err
}

// checkItems warns if most of a sample of signals name items that do not exist. Such signals are taken, so ids that are
// spelled differently in two files would otherwise only show as an empty feed.
func (r *importRun) checkItems(ctx context.Context) error {
	exists, missing, example := map[string]bool{}, 0, ""
	for _, id := range r.survey.Items {
		if _, known := exists[id]; !known && !r.plan.Create {
			_, err := r.collection.Item(ctx, id)
			exists[id] = err == nil
			if err != nil && !client.IsNotFound(err) {
				return err
			}
		}
		if !exists[id] {
			missing, example = missing+1, cmp.Or(example, id)
		}
	}
	if n := len(r.survey.Items); 2*missing > n {
		r.answer.Warnings = append(r.answer.Warnings, fmt.Sprintf(
			"most signals name items that do not exist in %q (%d of a sample of %d, such as %q); they count once the items are imported with exactly these ids",
			r.choices.Collection, missing, n, example))
	}
	return nil
}

// withRemedy gives the errors of the importer their exit codes and commands.
func (r *importRun) withRemedy(err error) error {
	if e, ok := errors.AsType[*importer.ColumnError](err); ok {
		return kit.BadArgument(r.in.name + ": " + e.Detail)
	}
	if _, differs := errors.AsType[*load.DiffersError](err); differs {
		return sourceDiffers(err)
	}
	e, ok := errors.AsType[*importer.HalfLifeError](err)
	if !ok {
		return err
	}
	halfLife := "--half-life " + importer.Duration(e.Suitable)
	refused := &ctl.RefusedError{Code: string(api.CodeSchemaInUse), Detail: e.Detail}
	if e.Weightless {
		refused.Code = "events_weightless"
	}
	if e.InUse {
		refused.Detail += "; or change the half-life first, or import into a new --collection"
		refused.Try = []string{"tidalctl collections set " + words.Quote(r.choices.Collection) + " " + halfLife}
	} else {
		refused.Detail += ", or " + halfLife + " so that they count"
	}
	return refused
}

// send declares the collection and streams the rows. It completes r.answer.
func (r *importRun) send(ctx context.Context, path string) error {
	phase := "importing"
	job := load.Job{Collection: r.choices.Collection, Nested: r.kind == importer.Items, Again: r.again, Interrupt: r.in.interrupt}
	if r.kind == importer.Signals {
		phase, job.Source = "phase 2 of 2, importing", cmp.Or(r.source, r.earlier.Name, load.ByContent)
		file, err := r.reopen(ctx)
		if err != nil {
			return err
		}
		r.file, r.meter.total, job.Aliases = file, r.survey.Events, r.survey.Aliases
	}
	if r.plan.Declare {
		if _, err := r.collection.Declare(ctx, r.plan.Schema); err != nil {
			return err
		}
	}

	refused := &importer.RefusedFile{Path: cmp.Or(r.refused, refusedName(path, r.kind)), Replace: r.refused != "", Form: r.file.Form()}
	refuse := func(row importer.Refusal) error {
		if err := refused.Add(row); err != nil {
			return fmt.Errorf("write the refused rows (--refused names another file): %w", err)
		}
		return nil
	}
	job.Refused = func(line load.Refusal) error { return refuse(importer.RefusalOf(line)) }
	job.Progress = func(so load.Result) { r.meter.settled(so.Lines) }
	job.Warn = func(warning string) {
		r.meter.clear()
		r.f.Note("warning: " + warning)
	}
	start := time.Now()
	r.meter.start(r.f, phase)
	var tail importer.Tail
	result, err := load.Run(ctx, r.client, job, tail.Lines(r.file, r.types, refuse))
	if err == nil && result.Source != "" {
		err = tail.Store(ctx, r.client, job.Collection, result.Source)
	}
	r.meter.clear()
	err = cmp.Or(err, refused.Close())
	if err != nil {
		return r.stopped(err, result, refused)
	}
	r.answer.complete(result, refused, time.Since(start))
	return nil
}

// stopped explains an import that ended early.
func (r *importRun) stopped(err error, result load.Result, refused *importer.RefusedFile) error {
	if _, differs := errors.AsType[*load.DiffersError](err); differs {
		return sourceDiffers(err)
	}
	what := fmt.Sprintf("the import stopped after %s %s; it is safe to run it again", words.Count(result.Applied+result.Skipped), r.kind)
	if refused.Count > 0 {
		what += fmt.Sprintf(" (refused so far: %s, see %s)", words.Count(refused.Count), refused.Path)
	}
	stopped := &ctl.ActionError{What: what, Err: err}
	if result.Applied > 0 || r.plan.Declare {
		stopped.Effect = api.EffectApplied
	} else if _, signaled := errors.AsType[*ctl.InterruptedError](err); signaled {
		stopped.Effect = api.EffectUnknown // Rows may be on their way.
	}
	return stopped
}

// refusedName returns the default name of the file of refused rows: ratings.refused.csv for data/ratings.csv.gz.
func refusedName(path string, kind importer.Kind) string {
	if path == "-" {
		path = string(kind)
	}
	name := strings.TrimSuffix(filepath.Base(path), ".gz")
	return strings.TrimSuffix(name, filepath.Ext(name)) + ".refused.csv"
}
