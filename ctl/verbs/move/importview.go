package move

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/charmbracelet/x/ansi"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/importer"
	"github.com/tidaldb/tidal/ctl/data/load"
	tabular "github.com/tidaldb/tidal/ctl/data/table"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// importAnswer is the output of an import: how the file was interpreted, and the outcome for its rows.
type importAnswer struct {
	OK         bool        `json:"ok"` // no row was refused, or the dry run has passed
	DryRun     bool        `json:"dry_run"`
	Checks     []api.Check `json:"checks"`
	Kind       string      `json:"kind"` // items, signals or embeddings
	File       string      `json:"file"`
	Collection string      `json:"collection"`
	Created    bool        `json:"created"` // the collection did not exist
	HalfLifeMS int64       `json:"half_life_ms"`

	Form    tabular.Description `json:"form"`
	Columns map[string]string   `json:"columns"` // maps each role, such as "user", to its column
	Unused  []string            `json:"unused"`  // columns that are not imported
	Sample  []string            `json:"sample"`  // the first rows as they are sent, each a JSON object
	// Notes describes how the rows are interpreted. Changes lists the changes to the collection's settings.
	Notes    []string `json:"notes"`
	Changes  []string `json:"changes"`
	Warnings []string `json:"warnings"`

	// Signals maps each signal type to the number of rows that become it, including rows that were imported
	// before. It is empty unless the file has signals.
	Signals map[string]uint64 `json:"signals"`

	Items  *importItems  `json:"items"`  // null unless the file has items that were compared with the collection
	Result *importResult `json:"result"` // null in a dry run

	keepsID bool // the id column is also an attribute
}

// importResult counts the rows of an import.
type importResult struct {
	Imported uint64 `json:"imported"`
	// Unchanged counts the imported items that were already stored as they are, and were not written again.
	Unchanged uint64 `json:"unchanged"`
	Skipped   uint64 `json:"skipped"` // already sent by an earlier import, or left out by --overlap skip
	Refused   uint64 `json:"refused"`
	Deleted   uint64 `json:"deleted"` // items deleted by --delete-missing
	// Anonymized counts the signals without a timestamp that were imported without their user, who has been deleted.
	Anonymized uint64 `json:"anonymized"`
	// RefusedEarlier counts the skipped rows that were rejected in the earlier import. RefusedFile includes
	// the ones that the cluster still has a record of.
	RefusedEarlier uint64             `json:"refused_earlier"`
	RefusedFile    *string            `json:"refused_file"` // null if no file was written
	FirstRefused   []importer.Refusal `json:"first_refused"`
	Index          uint64             `json:"index"` // a read with this min_index includes the import
	TookMS         int64              `json:"took_ms"`

	listedAgain uint64 // the rows of RefusedEarlier that are in RefusedFile

	overlapping    uint64 // the rows of Skipped that this run left out because of --overlap skip
	omittedEarlier bool   // an earlier run left out some of the other skipped rows
}

// describe builds the import preview. rows are the file's first rows, and sample holds the first lines that
// would be sent.
func (r *importRun) describe(rows []tabular.Row, sample, warnings []string) importAnswer {
	m, s := r.file.Mapping, r.survey
	a := importAnswer{
		OK: true, DryRun: r.dryRun, Kind: string(r.kind), File: r.in.name, Collection: r.choices.Collection, Created: r.plan.Create,
		HalfLifeMS: r.plan.HalfLife.Milliseconds(), Form: r.file.Form(), Columns: map[string]string{}, Unused: append([]string{}, m.Unused...),
		Sample: append([]string{}, sample...), Notes: []string{},
		Changes: append([]string{}, r.plan.Changes...), Warnings: append([]string{}, r.plan.Warnings...),
		Signals: map[string]uint64{}, keepsID: m.KeepsID,
	}
	maps.Copy(a.Signals, r.types.Counts)
	for role, column := range m.Columns {
		a.Columns[string(role)] = column
	}
	note := func(format string, args ...any) { a.Notes = append(a.Notes, fmt.Sprintf(format, args...)) }
	warn := func(format string, args ...any) { a.Warnings = append(a.Warnings, fmt.Sprintf(format, args...)) }
	if n := len(m.Components); n > 0 {
		note("the vector is the %d columns from %s to %s", n, m.Components[0], m.Components[n-1])
	}
	if idNote := m.IDNote(); idNote != "" {
		note("%s", idNote)
	}
	a.Notes = append(a.Notes, r.file.ListNotes(rows)...)
	a.Warnings = append(append(a.Warnings, m.Warnings...), warnings...)
	warnOfRefused := func(refused, all uint64, first *tabular.RowError) {
		if all == 0 {
			warn("the file has no rows")
		} else if refused > 0 {
			warn("%s of %s rows will be refused; the first is %v", words.Count(refused), words.Count(all), first)
		}
	}
	if c := r.catalog; c != nil {
		warnOfRefused(c.Refused, c.Rows, c.FirstRefused)
		a.Warnings = append(a.Warnings, c.Warnings()...)
	}
	if r.comparison != nil {
		a.Items = r.describeItems()
	}
	if s != nil {
		warnOfRefused(s.Refused, s.Refused+s.Events, s.FirstRefused)
		a.Warnings = append(a.Warnings, s.Warnings...)
		if s.Newest.IsZero() {
			note("%s", words.Plural(s.Events, "event"))
		} else {
			note("%s from %s to %s", words.Plural(s.Events, "event"), s.Oldest.UTC().Format(time.DateOnly), s.Newest.UTC().Format(time.DateOnly))
		}
		switch n, at := r.earlier.Lines, r.earlier.At.UTC().Format(time.RFC3339); {
		case n == 0:
		case r.omitted.Any():
			note("earlier runs imported or left out %s of %s by %s, so those will be skipped", words.Count(n), words.Plural(s.Events, "event"), at)
			note("%s", r.describeOmitted())
		case s.Events == 1:
			note("it was imported by %s, and will be skipped unless you pass --again", at)
		case n == s.Events:
			note("all %s events were imported by %s, and will be skipped unless you pass --again", words.Count(n), at)
		default:
			note("the first %s of %s events were imported by %s, and will be skipped unless you pass --again", words.Count(n), words.Count(s.Events), at)
		}
		if t := s.Future; t.Count > 0 {
			warn("%s of %s events are in the future, and the cluster will refuse them; the first is line %d with %q (--time-zone, --time-unit, --date-order)",
				words.Count(t.Count), words.Count(s.Events), t.Line, t.Value)
		}
		if warning := m.WithoutUsers(s); warning != "" {
			warn("%s", warning)
		}
		if meaning := r.types.Explain(m); meaning != "" {
			note("%s", meaning)
		}
		if _, chosen := r.choices.Columns[importer.User]; !chosen && m.Columns[importer.User] == "" {
			warn("no user column was detected, so the signals will not personalize any feed (--user-column)")
		}
		if _, chosen := r.choices.Columns[importer.Time]; !chosen && m.Columns[importer.Time] == "" {
			warn("no timestamp column was detected, so the events are recorded at the current time (--time-column)")
		}
	}
	a.Checks = []api.Check{kit.Passed("columns", "%s", a.columns())}
	if r.dryRun {
		a.Checks = append(a.Checks, kit.Effect("the %s in %s would be imported into the collection %q", r.kind, a.File, a.Collection))
	}
	return a
}

// complete adds the result of the import.
func (a *importAnswer) complete(sent load.Result, refused *importer.RefusedFile, took time.Duration) {
	a.Result = &importResult{
		Imported: sent.Applied, Skipped: sent.Skipped, Refused: refused.Count + sent.Unlisted, RefusedEarlier: sent.RefusedEarlier,
		FirstRefused: append([]importer.Refusal{}, refused.First...), Index: sent.Index, TookMS: took.Milliseconds(),
	}
	if refused.Count+refused.Earlier > 0 && !refused.KeepAll {
		a.Result.RefusedFile = &refused.Path
		a.Result.listedAgain = refused.Earlier
	}
	a.OK = a.Result.Refused+a.Result.RefusedEarlier == 0
}

// columns describes each column's role and the attributes' types.
func (a *importAnswer) columns() string {
	var parts, attributes []string
	kind := importer.Kind(a.Kind)
	for _, role := range kind.Roles() {
		if column, ok := a.Columns[string(role)]; ok {
			parts = append(parts, fmt.Sprintf("%s = %s", role, column))
		}
	}
	s := strings.Join(parts, ", ")
	for _, c := range a.Form.Columns {
		switch {
		case kind != importer.Items || c.Name == a.Columns[string(importer.ID)] && !a.keepsID:
		case c.Type == tabular.Any:
			attributes = append(attributes, c.Name)
		default:
			attributes = append(attributes, fmt.Sprintf("%s (%s)", c.Name, c.Type))
		}
	}
	if attributes != nil {
		s += "; attributes: " + strings.Join(attributes, ", ")
	}
	if len(a.Unused) > 0 {
		s += "; not imported: " + strings.Join(a.Unused, ", ")
	}
	return s
}

// preview returns the lines that show how the file was interpreted.
func (a *importAnswer) preview() (lines []string) {
	part := func(label string, texts ...string) {
		for _, text := range texts {
			lines, label = append(lines, fmt.Sprintf("%-10s  %s", label, text)), ""
		}
	}
	form := a.File + ": " + a.Form.Format + ", " + a.Form.Encoding
	if a.Form.Gzip {
		form += ", gzip"
	}
	if a.Form.Delimiter != "" && a.Form.Delimiter != "," {
		form += fmt.Sprintf(", delimiter %q", a.Form.Delimiter)
	}
	if a.Form.Decimal == "," {
		form += ", decimal comma"
	}
	part("file", append([]string{form}, a.Form.Notes...)...)
	part("columns", append([]string{a.columns()}, a.Notes...)...)
	part("first rows", kit.NamesOf(a.Sample, func(row string) string { return ansi.Truncate(row, 140, "...") })...)
	collection := a.Collection
	if a.Created {
		collection += " (new)"
	}
	collection += ", half-life " + importer.Duration(time.Duration(a.HalfLifeMS)*time.Millisecond)
	part("collection", append([]string{collection}, a.Changes...)...)
	if a.Items != nil {
		part("items", a.Items.preview()...)
	}
	part("signals", a.signalCounts()...)
	for _, warning := range a.Warnings {
		part("warning", warning)
	}
	return lines
}

// signalCounts returns a line of the preview for each signal type, the most frequent first.
func (a *importAnswer) signalCounts() (lines []string) {
	names := slices.SortedFunc(maps.Keys(a.Signals), func(x, y string) int {
		return cmp.Or(cmp.Compare(a.Signals[y], a.Signals[x]), cmp.Compare(x, y))
	})
	for _, name := range names {
		lines = append(lines, fmt.Sprintf("%s as %q", words.Plural(a.Signals[name], "row"), name))
	}
	return lines
}

func importDocument(a importAnswer) output.Document {
	d := output.Document{Kind: "import", Value: a, Names: []string{a.Collection}, View: func(bool) output.View {
		r := a.Result
		if r == nil {
			return output.View{Headline: kit.DryRunNote("import", true), Sections: []output.Section{{Lines: a.preview()}}}
		}
		v := output.View{Headline: fmt.Sprintf("imported %s into %q in %s", words.Plural(r.Imported, strings.TrimSuffix(a.Kind, "s")), a.Collection, kit.Age(r.TookMS))}
		if a.Items != nil && a.Items.Losing > 0 {
			v.Notes = append(v.Notes, "dropped attributes from "+words.Plural(a.Items.Losing, "item"))
		}
		if r.Unchanged > 0 {
			v.Notes = append(v.Notes, fmt.Sprintf("wrote %s, and left %s unchanged", words.Count(r.Imported-r.Unchanged), words.Count(r.Unchanged)))
		}
		if r.Deleted > 0 {
			v.Notes = append(v.Notes, fmt.Sprintf("deleted %s missing from the file", words.Plural(r.Deleted, "item")))
		}
		if r.Anonymized > 0 {
			v.Notes = append(v.Notes, fmt.Sprintf("counted %s of deleted users anonymously, because the file has no timestamps", words.Plural(r.Anonymized, "signal")))
		}
		switch earlier := r.Skipped - r.overlapping; {
		case earlier == 0:
		case r.omittedEarlier:
			v.Notes = append(v.Notes, fmt.Sprintf("skipped %s that an earlier run imported or left out", words.Count(earlier)))
		default:
			v.Notes = append(v.Notes, fmt.Sprintf("skipped %s that were imported before (--again counts them once more)", words.Count(earlier)))
		}
		if r.RefusedEarlier > 0 {
			v.Notes = append(v.Notes, fmt.Sprintf("the cluster refused %s of those at the time", words.Count(r.RefusedEarlier)))
		}
		if r.listedAgain > 0 {
			v.Notes = append(v.Notes, fmt.Sprintf("%s lists %s of them again", *r.RefusedFile, words.Count(r.listedAgain)))
		}
		if r.overlapping > 0 {
			v.Notes = append(v.Notes, fmt.Sprintf("skipped %s within the time ranges of earlier files (--overlap skip)", words.Count(r.overlapping)))
		}
		if r.Refused == 0 {
			return v
		}
		refused := output.Section{Title: "refused rows: " + words.Count(r.Refused)}
		if r.RefusedFile != nil {
			refused.Title += ", see " + *r.RefusedFile
		}
		for _, row := range r.FirstRefused {
			refused.Lines = append(refused.Lines, fmt.Sprintf("line %d: %s", row.Line, row.Reason))
		}
		if a.Kind == string(importer.Signals) && r.RefusedFile != nil {
			v.Notes = append(v.Notes, "correct the rows in the refused-rows file, and import only that file")
		}
		v.Sections = []output.Section{refused}
		return v
	}}
	if !a.OK {
		d.Exit = exitcode.Partial
	}
	return d
}
