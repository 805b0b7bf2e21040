package move

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/data/importer"
	tabular "github.com/tidaldb/tidal/ctl/data/table"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// importCommands returns the commands that import a table.
func importCommands(f *kit.Factory) []*cobra.Command {
	const refused = `

Rows that cannot be imported are written to a separate file with their line numbers and the
reason, and the command exits with 3. The collection is created if it does not exist.`
	return []*cobra.Command{
		newImportTableCmd(f, importer.Items, &cobra.Command{
			Short: "Load items from a CSV or JSON file",
			Long: `Load one item per row. The id comes from a column named id, item_id, movieId, SKU or similar,
and is kept exactly as written. The other columns become attributes. Numeric values are stored
as numbers, but 007 stays a string. Additional rows with the same id, which shop exports use
for variants and images, are merged into the item.

Existing items are replaced. If the file has no column for one of their attributes, pass --merge
to keep it, or --replace to drop it. --replace is also required if most items would lose the
same attribute, or most variants would be removed. Items that would not change are not written
again.

--delete-missing also deletes items that are not in the file. Their signals and embeddings
stay, and count again if they return. So that a truncated file cannot empty the collection,
limit their share with --max-missing, or confirm their number, which --dry-run shows.` + refused,
			Example: `  tidalctl import items movies.csv --collection movies --list genres
  tidalctl import items products.csv.gz --id-column ean --text zip --dry-run
  tidalctl import items prices.csv --merge
  tidalctl import items products.csv --delete-missing --max-missing 5% --yes`,
		}),
		newImportTableCmd(f, importer.Signals, &cobra.Command{
			Short: "Load events or ratings from a file, exactly once",
			Long: `Load one signal (a user interaction) per row. The signal types in the file are added to the
collection. A high rating counts as interest, and a low one as a dislike. If a rating such as
0 could mean "not rated", the import stops until --unrated decides.

The cluster records its position in the file, so you can run the command again after an
interruption or after appending rows. Each event is counted only once. If the file overlaps in
time with another one, pass --overlap.` + refused,
			Example: `  tidalctl import signals ratings.csv --collection movies
  tidalctl import signals orders.csv --signal purchase --date-order dmy --half-life 90d
  tidalctl import signals events.ndjson --item-column properties.product_id
  tidalctl import signals ga4.ndjson --item-column 'items.*.item_id' --user-column user_id,user_pseudo_id
  zcat events-*.ndjson.gz | tidalctl import signals - --yes`,
		}),
		newImportTableCmd(f, importer.Embeddings, &cobra.Command{
			Short: "Load item embeddings from a file",
			Long: `Load one embedding per row. The vector can be a single column, such as [0.1, 0.7], or one
numbered column per component, such as d0 and d1.` + refused,
			Example: "  tidalctl import embeddings vectors.ndjson --collection movies",
		}),
	}
}

// tableImport holds the options for one import command.
type tableImport struct {
	kind       importer.Kind
	form       tabular.Options
	choices    importer.Choices
	halfLife   time.Duration // 0 if not given
	maxMissing share

	source, refused, confirmed string
	onOverlap                  string // overlapSkip, overlapCount or empty
	again, dryRun, yes         bool
}

func newImportTableCmd(f *kit.Factory, kind importer.Kind, cmd *cobra.Command) *cobra.Command {
	f.Prints("import", "How a file was interpreted, and the outcome for its rows: import items, signals, embeddings.", importAnswer{})
	t := &tableImport{kind: kind}
	cmd.Use, cmd.Args, cmd.Annotations = string(kind)+" FILE", cobra.ExactArgs(1), ctl.ImpactChange.Annotation()
	cmd.ValidArgsFunction = kit.FirstArgument(kit.Files)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		err := t.readFlags(cmd)
		if given := cmd.Flag("half-life"); err == nil && given.Changed {
			t.halfLife, err = parseHalfLife(given.Value.String())
		}
		if err == nil {
			err = t.run(cmd.Context(), f, args[0])
		}
		if _, printed := errors.AsType[*ctl.ConditionError](err); err == nil || printed {
			return err
		}
		return ctl.Failed("the "+string(kind)+" were not imported", err)
	}

	flags := cmd.Flags()
	flags.StringVar(&t.choices.Collection, "collection", api.DefaultCollection, "the collection, which is created if it does not exist")
	flags.String("half-life", "", "the half-life of a collection that has no signals yet, such as 30d")
	flags.StringVar(&t.refused, "refused", "", "write refused rows to this file, or - for standard output (default: NAME.refused.csv in the current directory, or else the temporary directory)")
	flags.BoolVar(&t.dryRun, "dry-run", false, "preview the import and change nothing")
	flags.BoolVar(&t.yes, "yes", false, "skip the confirmation prompt")
	f.OfferCollections().Complete(cmd, "collection")
	kit.FlagFiles(cmd, "refused")
	switch kind {
	case importer.Items:
		flags.BoolVar(&t.choices.Merge, "merge", false, "update only the attributes in the file, and keep the rest")
		flags.BoolVar(&t.choices.Replace, "replace", false, "drop the attributes and variants of existing items that the file lacks, however many there are")
		flags.StringSliceVar(&t.choices.ClearEmpty, "clear-empty", nil, "columns whose empty cells remove the attribute, also with --merge or from most items, separated by commas")
		flags.BoolVar(&t.choices.DeleteMissing, "delete-missing", false, "delete items that are not in the file, but keep their signals in case they return")
		flags.Var(&t.maxMissing, "max-missing", "with --delete-missing, refuse the file if it lacks more than this share of the items or variants, such as 5%")
		flags.StringVar(&t.confirmed, "confirm", "", "confirm --delete-missing with the `number` of items instead of typing it")
	case importer.Signals:
		flags.StringVar(&t.source, "source", "", "the name under which the cluster tracks its position in the file (default: derived from the first event)")
		flags.StringVar(&t.onOverlap, "overlap", "", "skip or count the events within the time ranges of earlier files (default: stop)")
		kit.FlagWords(cmd, "overlap", overlapSkip, overlapCount)
		flags.BoolVar(&t.again, "again", false, "count all events, even if they were imported before")
	}
	t.addReadingFlags(cmd)
	return cmd
}

// addReadingFlags adds the flags that control how the file is parsed.
func (t *tableImport) addReadingFlags(cmd *cobra.Command) {
	flags, kind := cmd.Flags(), t.kind
	for i, role := range kind.Roles() {
		usage := fmt.Sprintf("the column or JSON path of the %s (default: detected by name)", role)
		if i > 0 {
			usage = fmt.Sprintf(`the column or JSON path of the %s, or "" for none (default: detected by name)`, role)
		}
		flags.String(string(role)+"-column", "", usage)
	}

	flags.StringVar(&t.form.Format, "format", "", "csv, tsv, json or ndjson (default: detected)")
	flags.StringVar(&t.form.Delimiter, "delimiter", "", "the delimiter character, or tab (default: detected)")
	flags.StringVar(&t.form.Quote, "quote", "", "the quoting style: double, single, or none to treat quotes as text (default: double)")
	flags.StringVar(&t.form.Escape, "escape", "", `backslash if cells have escapes such as \" and \n, or none to keep all backslashes (default: only \n in prose)`)
	flags.StringSliceVar(&t.form.Text, "text", nil, "comma-separated columns to keep as strings")
	flags.StringVar(&t.form.Encoding, "encoding", "", "the character encoding, such as windows-1252, windows-1250 or shift_jis, of a file without a byte order mark (default: utf-8)")
	flags.StringVar(&t.form.Decimal, "decimal", "", `the decimal mark, "." or "," (default: detected)`)
	flags.IntVar(&t.form.HeaderLine, "header-line", 0, "the line number of the header row (default: detected)")
	flags.StringSliceVar(&t.form.Header, "header", nil, "comma-separated column names, for a file with no header row")
	flags.StringVar(&t.form.Array, "array", "", "the JSON field that contains the array of rows")
	flags.BoolVar(&t.form.Unguard, "unguard", false, "remove the apostrophe that protects a cell such as '=1+1 in a spreadsheet (default: unless it could be a quote)")
	flags.StringSliceVar(&t.form.Notations, "notation", nil, "decode these notations in cells: "+strings.Join(tabular.Notations(), ", "))
	kit.FlagWords(cmd, "notation", tabular.Notations()...)
	kit.FlagWords(cmd, "format", "csv", "tsv", "json", "ndjson")
	kit.FlagWords(cmd, "quote", "double", "single", "none")
	kit.FlagWords(cmd, "escape", "backslash", "none")
	if kind != importer.Embeddings {
		flags.StringVar(&t.form.DateOrder, "date-order", "", "dmy, mdy or ymd, for dates such as 03/04/2025")
		flags.String("time-zone", "UTC", "the time zone for timestamps without an offset, such as Europe/Berlin or Local")
		kit.FlagWords(cmd, "date-order", "dmy", "mdy", "ymd")
	}
	switch kind {
	case importer.Items:
		flags.StringVar(&t.choices.Repeats, "repeated-ids", "", "how to treat rows with the same id: variants merges them, last keeps the last one (default: detected from empty cells)")
		kit.FlagWords(cmd, "repeated-ids", importer.RepeatsVariants, importer.RepeatsLast)
		flags.StringSliceVar(&t.form.Lists, "list", nil, "columns whose cells are lists such as Drama|Crime, separated by commas")
		flags.StringVar(&t.form.ListSeparator, "list-separator", "|", "the separator between list elements")
		flags.StringSliceVar(&t.form.Numbers, "number", nil, "comma-separated columns that must contain numbers")
		flags.BoolVar(&t.form.KeepCase, "keep-case", false, "keep the case of column names such as Title and TITLE, which otherwise become title")
		flags.StringSliceVar(&t.form.Dates, "date", nil, "comma-separated columns that must contain dates")
		flags.Bool("keep-id", false, "also store the id column as a searchable attribute (default: if its values are words)")
	case importer.Signals:
		flags.StringSliceVar(&t.choices.Unrated, "unrated", nil, `ratings that mean "not rated", such as 0,-1 or empty; these rows and rows without a rating become views`)
		flags.StringSliceVar(&t.choices.Anonymous, "anonymous", nil, `user ids that mean "no user", such as 0,guest, besides placeholders such as NULL; "" makes every value a user`)
		flags.StringVar(&t.choices.Signal, "signal", "", "the signal type of all rows (default: from a column, or view)")
		flags.Float64("dislike-up-to", 0, "the highest rating that counts as a dislike (default: 2 out of 5, or 4 out of 10)")
		flags.StringVar(&t.form.TimeUnit, "time-unit", "", "the unit of numeric timestamps: s, ms, us, ns or excel (default: detected)")
		kit.FlagWords(cmd, "time-unit", "s", "ms", "us", "ns", "excel")
	}
}

// readFlags validates the flags, and converts those that are not bound directly to a field.
func (t *tableImport) readFlags(cmd *cobra.Command) (err error) {
	flags := cmd.Flags()
	value := func(name string) string { return flags.Lookup(name).Value.String() }
	if err := api.CheckID("--collection", t.choices.Collection); err != nil {
		return kit.BadArgument(api.ProblemOf(err).Detail)
	}
	if flags.Changed("signal") {
		if err := api.CheckID("--signal", t.choices.Signal); err != nil {
			return kit.BadArgument(api.ProblemOf(err).Detail)
		}
	}
	if r := t.choices.Repeats; r != "" && r != importer.RepeatsVariants && r != importer.RepeatsLast {
		return kit.BadArgument(fmt.Sprintf("--repeated-ids: %q is unknown; use variants or last", r))
	}
	if o := t.onOverlap; o != "" && o != overlapSkip && o != overlapCount {
		return kit.BadArgument(fmt.Sprintf("--overlap: %q is unknown; use skip or count", o))
	}
	if t.onOverlap == overlapSkip && t.again {
		return kit.BadArgument("--again counts all events, so it cannot be combined with --overlap skip")
	}
	if t.maxMissing.isGiven && !t.choices.DeleteMissing {
		return kit.BadArgument("--max-missing is for --delete-missing")
	}
	if t.maxMissing.isGiven {
		t.choices.MaxMissing = new(t.maxMissing.percent / 100)
	}
	if flags.Changed("confirm") && !t.choices.DeleteMissing {
		return kit.BadArgument("--confirm is for --delete-missing; other imports take --yes")
	}
	if !flags.Changed("list-separator") {
		t.form.ListSeparator = "" // Use the separator from earlier imports.
	}
	t.form.DetectGuards = !flags.Changed("unguard")
	t.choices.Columns = map[importer.Role]string{}
	for _, role := range t.kind.Roles() {
		if name := string(role) + "-column"; flags.Changed(name) {
			t.choices.Columns[role] = strings.TrimSpace(value(name))
		}
	}
	if flags.Changed("dislike-up-to") {
		limit, _ := flags.GetFloat64("dislike-up-to") // The flag exists.
		t.choices.DislikeUpTo = &limit
	}
	if flags.Changed("keep-id") {
		keep, _ := flags.GetBool("keep-id") // The flag exists.
		t.choices.KeepID = &keep
	}
	if flags.Changed("time-zone") {
		t.form.Location, err = timeZone(value("time-zone"))
	}
	return err
}

func parseHalfLife(text string) (time.Duration, error) {
	d, err := api.ParseDuration(text)
	if err != nil || d < time.Second || d > 36500*24*time.Hour || d%time.Millisecond != 0 {
		return 0, kit.BadArgument(fmt.Sprintf("--half-life: %q is not a duration from 1s to 36500d, such as 12h or 30d", text))
	}
	return d, nil
}

// timeZone parses --time-zone.
func timeZone(name string) (*time.Location, error) {
	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil, kit.BadArgument(fmt.Sprintf("--time-zone: %q is not a known zone; expected a name such as Europe/Berlin, UTC or Local", name))
	}
	return zone, nil
}
