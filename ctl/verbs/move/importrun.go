package move

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/data/importer"
	"github.com/tidaldb/tidal/ctl/data/load"
	tabular "github.com/tidaldb/tidal/ctl/data/table"
	"github.com/tidaldb/tidal/ctl/data/transfer"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// previewRows is the number of rows in the preview of an import.
	previewRows = 3
	// sampleRows is the number of rows sampled for the preview's hints.
	sampleRows = 100
)

// importRun holds the state of one import: the parsed file and the target collection.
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
	earlier api.Source        // the import being resumed, or zero
	overlap *importer.Overlap // nil unless --overlap skip leaves out events
	omitted importer.Omitted  // the events that --overlap skip left out of the earlier import
	doubts  []string          // the ambiguities that stop the import
	answer  importAnswer

	catalog       *importer.Catalog    // nil if the file has signals
	comparison    *importer.Comparison // nil unless the file has items that were compared with the collection
	newestVersion uint64               // of the compared items; a read at this index includes the unchanged ones
	sample        importer.Stock       // existing items, sampled when importing a delimited item file
	kept          map[string]tabular.Type
	wrapped       bool                 // keep Extended JSON values as objects
	idSpellings   importer.IDSpellings // how to read ids such as 12901.0
	spellings     importer.Spellings   // of the compared items
	guesses       importer.Guesses     // guesses about the format, from this file and earlier ones
}

// run analyses the file at path, shows a preview, and imports the file once the user confirms.
func (t *tableImport) run(ctx context.Context, f *kit.Factory, path string) (err error) {
	r := &importRun{tableImport: t, f: f}
	r.client, err = f.Connect()
	if err != nil {
		return err
	}
	r.collection = client.NewCollection[json.RawMessage](r.client, t.choices.Collection).Linearizable()
	r.in, err = openTableInput(ctx, f, path)
	if err != nil {
		return err
	}
	defer r.in.close()
	defer context.AfterFunc(ctx, r.in.interrupt)()
	if t.refused != iostreams.Standard && r.in.is(t.refused) {
		return kit.BadArgument("--refused points to the input file, which would be overwritten")
	}

	if err := r.understand(ctx); err != nil {
		return r.withRemedy(err)
	}
	if len(r.doubts) > 0 {
		return r.refuseAmbiguous()
	}
	if t.dryRun {
		return f.Finish(importDocument(r.answer))
	}
	preview := r.answer.preview()
	summary := ctl.Lines(preview...)
	if f.IO.Notes != io.Discard { // The preview is also shown with --yes, unless notes are discarded.
		for _, line := range preview {
			f.Note(line)
		}
		summary = ctl.Lines()
	}
	deletes := r.comparison != nil && len(r.comparison.Missing) > 0
	if deletes {
		err = r.confirmDeletion(ctx, summary)
	} else {
		err = f.Confirm(ctx, t.yes || t.confirmed != "", r.question(), summary)
	}
	if err == nil {
		err = r.send(ctx, path)
	}
	if err == nil && deletes {
		err = r.deleteMissing(ctx)
	}
	if err != nil {
		return err
	}
	if r.printsRefused() {
		return f.FinishBesideFile(importDocument(r.answer))
	}
	return f.Finish(importDocument(r.answer))
}

// printsRefused reports whether rejected rows are written to standard output as CSV. With a machine-readable
// -o format, they are included in the document instead.
func (r *importRun) printsRefused() bool {
	format := r.f.Printer().Format.Name
	return r.refused == iostreams.Standard && (format == output.Table || format == output.Wide)
}

// refusedFile returns the destination for rows rejected from the file at path.
func (r *importRun) refusedFile(path string) *importer.RefusedFile {
	switch {
	case r.printsRefused():
		return &importer.RefusedFile{Path: "standard output", Out: r.f.IO.Out, Terminal: r.f.IO.OutTTY, Form: r.file.Form()}
	case r.refused == iostreams.Standard:
		return &importer.RefusedFile{KeepAll: true}
	}
	return &importer.RefusedFile{Path: cmp.Or(r.refused, refusedName(path, r.kind)), Replace: r.refused != "", Form: r.file.Form()}
}

func (r *importRun) question() string {
	question := fmt.Sprintf("Import the %s into %q", r.kind, r.choices.Collection)
	if c := r.comparison; c != nil && c.Losing > 0 {
		question += ", and drop attributes from " + words.Plural(c.Losing, "item")
	}
	return question + "?"
}

// understand reads the whole file, compares it with the collection, and plans the import. It changes nothing.
func (r *importRun) understand(ctx context.Context) error {
	if err := r.open(ctx); err != nil {
		return err
	}
	rows, err := r.file.Sample(sampleRows)
	if err != nil {
		return r.unreadable(err)
	}
	r.meter.start(r.f, "phase 1 of 2, checking")
	if r.kind == importer.Signals {
		r.survey, err = r.file.Survey(time.Now())
	} else {
		r.catalog, err = r.file.Catalog()
	}
	if r.meter.clear(); err != nil {
		return err
	}
	var warnings []string
	if r.kind == importer.Items {
		warnings, err = r.checkCatalog(ctx)
		if err != nil {
			return err
		}
	}
	if err := r.makePlan(ctx); err != nil {
		return err
	}
	if r.survey != nil && !r.plan.Create && !r.again {
		if err := r.findPosition(ctx); err != nil {
			return err
		}
	}
	file, err := r.reopen(ctx)
	if err != nil {
		return err
	}
	sample, err := file.Preview(r.types, previewRows)
	if err != nil {
		return err
	}
	var contradictions []string
	r.guesses, contradictions = r.choices.Earlier.With(r.fileGuesses())
	r.answer = r.describe(rows, sample, append(warnings, contradictions...))
	r.collectDoubts()
	if r.survey == nil {
		return nil
	}
	if err := r.checkOverlap(ctx); err != nil {
		return err
	}
	return r.checkItems(ctx)
}

// fileGuesses returns the decisions about this file that must agree with those about earlier files.
func (r *importRun) fileGuesses() []tabular.Guess {
	guesses := r.file.Guesses(r.survey, r.types)

	// An export calls its id column "id", whatever the name was in the file that the items came from.
	hasStoredIDs := r.comparison != nil && r.comparison.Existing == r.catalog.Len()
	if !hasStoredIDs || r.file.Columns[importer.ID] != "id" || r.choices.Earlier["id-column"] == "" {
		return guesses
	}
	return slices.DeleteFunc(guesses, func(g tabular.Guess) bool { return g.Flag == "id-column" && !g.Given })
}

// makePlan decides the signal types and the settings, after the first pass.
func (r *importRun) makePlan(ctx context.Context) error {
	// Reread the settings. The plan replaces all of them, and they may have changed during a long first pass.
	have, err := r.settings(ctx)
	if err != nil {
		return err
	}
	if r.survey != nil {
		var declared map[string]api.SignalType
		if have != nil {
			declared = have.Signals
		}
		r.types = r.file.Types(r.survey, declared)
	}
	r.plan, err = importer.MakePlan(have, r.survey, r.types, r.halfLife)
	return err
}

// open starts the first pass, interpreting the file consistently with earlier imports into the collection.
func (r *importRun) open(ctx context.Context) error {
	have, err := r.settings(ctx)
	if err == nil && have != nil {
		r.choices.Earlier, err = importer.StoredGuesses(ctx, r.client, r.choices.Collection, r.kind)
	}
	if err == nil && have != nil && r.kind == importer.Signals {
		r.choices.FormerName, err = r.cluster().FormerName(ctx, r.choices.Collection)
	}
	if err != nil {
		return err
	}
	if err := r.openFile(ctx); err != nil {
		return err
	}
	if have != nil && r.kind == importer.Items && r.file.Form().Delimiter != "" {
		r.kept, err = r.earlierTypes(ctx, have)
	}
	if have != nil && r.kind == importer.Items && r.file.SawWrappers() {
		r.wrapped, err = r.hasWrappers(ctx)
	}
	if err == nil && have != nil {
		r.idSpellings, err = r.file.StoredIDSpellings(ctx, r.lookUpID(have))
	}
	r.keepForms(r.file)
	return err
}

// keepForms makes file produce the same value types as the collection's existing items.
func (r *importRun) keepForms(file *importer.File) {
	file.KeepTypes(r.kept)
	file.KeepIDSpellings(r.idSpellings)
	file.KeepSpellings(r.spellings)
	if r.wrapped {
		file.KeepWrappers()
	}
}

// openFile starts the first pass using the current r.choices.
func (r *importRun) openFile(ctx context.Context) error {
	bytes, err := r.in.first()
	if err != nil {
		return err
	}
	r.meter = &tableMeter{ctx: ctx, r: bytes, size: r.in.size}
	r.file, err = importer.Open(r.meter, r.in.name, r.form, r.kind, r.choices)
	if err != nil {
		return r.unreadable(err)
	}
	return nil
}

// reopen begins another pass over the file.
func (r *importRun) reopen(ctx context.Context) (*importer.File, error) {
	bytes, err := r.in.second()
	if err != nil {
		return nil, err
	}
	r.meter = &tableMeter{ctx: ctx, r: bytes, size: r.in.size}
	file, err := importer.Open(r.meter, r.in.name, r.form, r.kind, r.choices)
	if err == nil {
		r.keepForms(file)
		file.Follow(r.catalog)
	}
	return file, err
}

func (r *importRun) cluster() *transfer.Cluster { return &transfer.Cluster{Client: r.client} }

// findPosition calls findEarlier to find where to resume. It returns an error if the stored position might
// not match the events that are actually in the collection.
func (r *importRun) findPosition(ctx context.Context) error {
	if err := r.cluster().CheckSettled(ctx, r.choices.Collection); err != nil {
		return transferError(err)
	}
	err := r.findEarlier(ctx)
	if r.earlier.Lines == 0 {
		err = r.findEarlierByFormerRules(ctx, err)
	}
	if err == nil && r.earlier.Lines == 0 {
		err = r.checkWithoutSignalColumn(ctx)
	}
	if err != nil {
		return err
	}

	if r.earlier.Lines > 0 {
		if err := r.checkOmitted(ctx); err != nil {
			return err
		}
		return transferError(r.cluster().CheckComplete(ctx, r.choices.Collection, r.earlier))
	}
	if r.source != "" {
		return nil
	}
	return transferError(r.cluster().CheckKnown(ctx, r.choices.Collection, r.survey.Oldest))
}

// findEarlier sets r.earlier to the previous import that this signals file continues, if any. It matches by
// content unless --source was given.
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

// checkAppended returns an error if the file's new events replace rows that the earlier import rejected,
// rather than being appended.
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
	return sourceDiffers(fmt.Errorf("line %d replaces a row that was refused in an earlier import of this file", line))
}

// sourceDiffers wraps err with advice for a file that no longer matches its earlier import.
func sourceDiffers(err error) error {
	return &cmderr.RefusedError{Code: "source_differs", Detail: err.Error() + "; either rows were changed, or different flags changed how they are read" +
		"; import only the new or corrected rows, import everything into a new --collection, or pass --again to count them all again" +
		"; if this is another file, pass --source with a new name, and --overlap skip if it repeats events"}
}

// unreadable converts an error about an unknown or ambiguous file format to a usage error. err already
// mentions the flag to use.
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

// checkItems warns if most sampled signals refer to items that do not exist. The cluster accepts such
// signals, so an id mismatch between two files would otherwise show up only as an empty feed.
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
			"most signals refer to items that do not exist in %q (%d of a sample of %d, such as %q); they count once the items are imported with exactly these ids",
			r.choices.Collection, missing, n, example))
	}
	return nil
}

// withRemedy converts an importer error to one with an exit code and suggested commands.
func (r *importRun) withRemedy(err error) error {
	if e, ok := errors.AsType[*importer.ColumnError](err); ok {
		return kit.BadArgument(r.in.name + ": " + e.Detail)
	}
	if _, ok := errors.AsType[*tabular.EncodingError](err); ok {
		return kit.BadArgument(err.Error())
	}
	if _, differs := errors.AsType[*load.DiffersError](err); differs {
		// The earlier encoding is no remedy for a file that has been converted to Unicode since.
		earlier, current := r.choices.Earlier["encoding"], r.file.Form().Encoding
		if earlier != "" && earlier != current && !strings.HasPrefix(current, "utf") {
			err = fmt.Errorf("%w; earlier files were read with --encoding %s", err, words.Quote(earlier))
		}
		return sourceDiffers(err)
	}
	e, ok := errors.AsType[*importer.HalfLifeError](err)
	if !ok {
		return err
	}
	halfLife := "--half-life " + importer.Duration(e.Suitable)
	refused := &cmderr.RefusedError{Code: string(api.CodeSchemaInUse), Detail: e.Detail}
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

// send prepares the collection and streams the rows. It completes r.answer.
func (r *importRun) send(ctx context.Context, path string) error {
	if err := r.storeOmitted(ctx); err != nil {
		return err
	}

	job := load.Job{Collection: r.choices.Collection, Nested: r.kind == importer.Items, Merge: r.choices.Merge, Again: r.again}
	file, err := r.reopen(ctx)
	if err != nil {
		return err
	}
	r.file = file
	if r.choices.FormerName != "" {
		job.Rewrite = r.choices.WithoutFormerName
	}
	if r.choices.LiteralIDs { // The lines must match the earlier import's, but new events need no placeholder user.
		job.Rewrite = (&anonymizer{isDeleted: r.choices.IsAnonymous}).rewriting(job.Rewrite)
	}
	var repeated uint64
	if r.survey != nil {
		job.Source, job.Aliases, r.meter.total = cmp.Or(r.source, r.earlier.Name, load.ByContent), r.survey.Aliases, r.survey.Events
	} else {
		if r.choices.Merge { // Without --merge, only the last row for each id is sent.
			repeated = r.catalog.Repeated.Count
		}
		r.meter.total = r.catalog.Len() + repeated
	}
	if err := r.prepare(ctx); err != nil {
		return err
	}
	anonymous, err := r.keepDeletedUsersOut(ctx, &job)
	if err != nil {
		return err
	}

	r.leaveOutOverlap(&job)

	refused := r.refusedFile(path)
	refuse := func(row importer.Refusal) error { return unwritten(refused.Add(row)) }
	job.Refused = func(line load.Refusal) error { return refuse(importer.RefusalOf(line)) }
	job.RefusedEarlier = func(line load.Refusal) error { return unwritten(refused.AddEarlier(importer.RefusalOf(line))) }
	job.Progress = r.meter.settled
	start := time.Now()
	r.meter.start(r.f, "phase 2 of 2, importing")
	var tail importer.Tail
	lines := tail.Lines(r.file, r.types, refuse)
	if anonymous != nil {
		lines = anonymous.counting(lines, r.earlier.Lines)
	}
	if r.comparison != nil {
		lines = r.comparison.Changed(lines)
		job.Progress = func(sent load.Result) {
			sent.Lines += r.comparison.Unchanged()
			r.meter.settled(sent)
		}
	}
	result, err := load.Run(ctx, r.client, job, lines)
	if err == nil && result.Source != "" {
		err = tail.Store(ctx, r.client, job.Collection, result.Source)
	}
	r.meter.clear()
	err = cmp.Or(err, refused.Close())
	if err != nil {
		return r.stopped(err, result, refused)
	}
	result.Applied -= min(repeated, result.Applied) // An item counts once, however many rows have its id.
	var overlapping uint64
	if r.overlap != nil {
		overlapping = min(r.overlap.Count, result.Applied)
		result.Applied, result.Skipped = result.Applied-overlapping, result.Skipped+overlapping
	}

	r.answer.complete(result, refused, time.Since(start))
	r.answer.Result.overlapping, r.answer.Result.omittedEarlier = overlapping, r.omitted.Any()
	if r.comparison != nil {
		r.answer.Result.Unchanged = r.comparison.Unchanged()
		r.answer.Result.Imported += r.answer.Result.Unchanged
		r.answer.Result.Index = max(r.answer.Result.Index, r.newestVersion)
	}
	if anonymous != nil {
		r.answer.Result.Anonymized = anonymous.count
	}
	return nil
}

// unwritten wraps an error from writing the rejected rows. It returns nil if err is nil.
func unwritten(err error) error {
	if err != nil {
		return fmt.Errorf("write the refused rows (use --refused to choose another file): %w", err)
	}
	return nil
}

// prepare declares the collection and stores the metadata that later imports are checked against. It runs
// before any rows are sent, so that the metadata exists even if this import is interrupted.
func (r *importRun) prepare(ctx context.Context) error {
	if r.plan.Declare {
		if _, err := r.collection.Declare(ctx, r.plan.Schema); err != nil {
			return err
		}
	}
	if r.meter.total == 0 {
		return nil
	}
	if err := r.storePeriod(ctx); err != nil {
		return err
	}
	return r.guesses.Store(ctx, r.client, r.choices.Collection, r.kind)
}

// stopped wraps err for an import that stopped partway through.
func (r *importRun) stopped(err error, result load.Result, refused *importer.RefusedFile) error {
	if _, differs := errors.AsType[*load.DiffersError](err); differs {
		return sourceDiffers(err)
	}
	what := fmt.Sprintf("the import stopped after %s %s; it is safe to run it again", words.Count(result.Applied+result.Skipped), r.kind)
	if refused.Count > 0 && !refused.KeepAll {
		what += fmt.Sprintf(" (refused so far: %s, see %s)", words.Count(refused.Count), refused.Path)
	}
	stopped := &ctl.ActionError{What: what, Err: err}
	if result.Applied > 0 || r.plan.Declare {
		stopped.Effect = api.EffectApplied
	} else if _, signaled := errors.AsType[*ctl.InterruptedError](err); signaled {
		stopped.Effect = api.EffectUnknown // Rows may be in flight.
	}
	return stopped
}

// refusedName returns the default file name for rejected rows, such as ratings.refused.csv for
// data/ratings.csv.gz.
func refusedName(path string, kind importer.Kind) string {
	if path == iostreams.Standard {
		path = string(kind)
	}
	name := strings.TrimSuffix(filepath.Base(path), ".gz")
	return strings.TrimSuffix(name, filepath.Ext(name)) + ".refused.csv"
}
