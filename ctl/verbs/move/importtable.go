package move

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/importer"
	tabular "github.com/tidaldb/tidal/ctl/importer/table"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// importCommands returns the commands that import a table.
func importCommands(f *kit.Factory) []*cobra.Command {
	const refused = `

Rows that cannot be imported go to a file with their line and the reason, and the exit
code is then 3. The collection is created if it does not exist.`
	return []*cobra.Command{
		newImportTableCmd(f, importer.Items, &cobra.Command{
			Short: "Load items from a table",
			Long: `Load an item from each row. The id is the column id, or one such as item_id, movieId or
SKU, and stays exactly as it is written. The other columns are the attributes. Numbers
become numbers, but 007 stays text. Further rows with the same id, as shops export
them for variants and pictures, continue the item.

An item that exists is replaced, and the preview names the attributes that it loses.
--merge changes only those that the file gives. --delete-missing also deletes the items
that the file lacks; confirm it with their number, which --dry-run shows.` + refused,
			Example: `  tidalctl import items movies.csv --collection movies --list genres
  tidalctl import items products.csv.gz --id-column ean --text zip --dry-run
  tidalctl import items prices.csv --merge
  tidalctl import items products.csv --delete-missing --confirm=12`,
		}),
		newImportTableCmd(f, importer.Signals, &cobra.Command{
			Short: "Load events or ratings from a table, each of them once",
			Long: `Load a signal from each row. The collection gets the signal types that the file has. A
high rating shows interest, and a low one is a dislike.

The cluster stores how far it has got in the file. Run the command again after an
interruption, or after rows were appended: each event counts once.` + refused,
			Example: `  tidalctl import signals ratings.csv --collection movies
  tidalctl import signals orders.csv --signal purchase --date-order dmy --half-life 90d
  tidalctl import signals events.ndjson --item-column properties.product_id
  tidalctl import signals ga4.ndjson --item-column 'items.*.item_id' --user-column user_id,user_pseudo_id
  zcat events-*.ndjson.gz | tidalctl import signals - --yes`,
		}),
		newImportTableCmd(f, importer.Embeddings, &cobra.Command{
			Short: "Load the embeddings of items from a table",
			Long: `Load an embedding from each row. The vector is one column, such as [0.1, 0.7], or has a
numbered column for each component, such as d0 and d1.` + refused,
			Example: "  tidalctl import embeddings vectors.ndjson --collection movies",
		}),
	}
}

// tableImport is the command line of one import.
type tableImport struct {
	kind     importer.Kind
	form     tabular.Options
	choices  importer.Choices
	halfLife time.Duration // 0: not given

	source, refused, confirmed string
	again, dryRun, yes         bool
}

func newImportTableCmd(f *kit.Factory, kind importer.Kind, cmd *cobra.Command) *cobra.Command {
	f.Prints("import", "How a file was understood, and what became of its rows: import items, signals, embeddings.", importAnswer{})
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
	flags.StringVar(&t.refused, "refused", "", "the file for refused rows; - is standard output (default: NAME.refused.csv in this directory, or else in the temporary one)")
	flags.BoolVar(&t.dryRun, "dry-run", false, "show what was understood, and change nothing")
	flags.BoolVar(&t.yes, "yes", false, "do not ask for a confirmation")
	f.OfferCollections().Complete(cmd, "collection")
	kit.FlagFiles(cmd, "refused")
	switch kind {
	case importer.Items:
		flags.BoolVar(&t.choices.Merge, "merge", false, "change only the attributes that the file gives, and keep the others")
		flags.StringSliceVar(&t.choices.ClearEmpty, "clear-empty", nil, "with --merge, columns whose empty cells remove the attribute, separated by commas")
		flags.BoolVar(&t.choices.DeleteMissing, "delete-missing", false, "delete the items of the collection that the file lacks")
		flags.StringVar(&t.confirmed, "confirm", "", "confirm --delete-missing with the `number` of items instead of typing it")
	case importer.Signals:
		flags.StringVar(&t.source, "source", "", "the name under which the cluster stores its position in the file (default: from the first event)")
		flags.BoolVar(&t.again, "again", false, "count all events, even if they were imported before")
	}
	t.addReadingFlags(cmd)
	return cmd
}

// addReadingFlags adds the flags that say how a file is read.
func (t *tableImport) addReadingFlags(cmd *cobra.Command) {
	flags, kind := cmd.Flags(), t.kind
	for i, role := range kind.Roles() {
		usage := fmt.Sprintf("the column or JSON path of the %s (default: by its name)", role)
		if i > 0 {
			usage = fmt.Sprintf(`the column or JSON path of the %s, or "" for none (default: by its name)`, role)
		}
		flags.String(string(role)+"-column", "", usage)
	}

	flags.StringVar(&t.form.Format, "format", "", "csv, tsv, json or ndjson (default: detected)")
	flags.StringVar(&t.form.Delimiter, "delimiter", "", "the character between cells, or tab (default: detected)")
	flags.StringVar(&t.form.Quote, "quote", "", "the quotes around cells: double, single, or none if they are text (default: double)")
	flags.StringVar(&t.form.Escape, "escape", "", `backslash if cells have escapes such as \" and \n, or none (default: none)`)
	flags.StringVar(&t.form.Encoding, "encoding", "", "such as utf-16le, windows-1252, shift_jis or gbk (default: detected)")
	flags.StringVar(&t.form.Decimal, "decimal", "", `the decimal mark, "." or "," (default: detected)`)
	flags.IntVar(&t.form.HeaderLine, "header-line", 0, "the line with the names of the columns (default: detected)")
	flags.StringSliceVar(&t.form.Header, "header", nil, "the names of the columns of a file without a header, separated by commas")
	flags.StringVar(&t.form.Array, "array", "", "the member of a JSON object that has the rows")
	flags.BoolVar(&t.form.Unguard, "unguard", false, "remove the apostrophe that protects a cell such as '=1+1 in a spreadsheet")
	flags.StringSliceVar(&t.form.Notations, "notation", nil, "decode what other programs write into cells: "+strings.Join(tabular.Notations(), ", "))
	kit.FlagWords(cmd, "notation", tabular.Notations()...)
	kit.FlagWords(cmd, "format", "csv", "tsv", "json", "ndjson")
	kit.FlagWords(cmd, "quote", "double", "single", "none")
	kit.FlagWords(cmd, "escape", "backslash", "none")
	if kind != importer.Embeddings {
		flags.StringVar(&t.form.DateOrder, "date-order", "", "dmy, mdy or ymd, for dates such as 03/04/2025")
		flags.String("time-zone", "UTC", "the zone of times without an offset, such as Europe/Berlin or Local")
		kit.FlagWords(cmd, "date-order", "dmy", "mdy", "ymd")
	}
	switch kind {
	case importer.Items:
		flags.StringVar(&t.choices.Repeats, "repeated-ids", "", "rows with the same id are variants of one item, or the last counts (default: by their empty cells)")
		kit.FlagWords(cmd, "repeated-ids", importer.RepeatsVariants, importer.RepeatsLast)
		flags.StringSliceVar(&t.form.Lists, "list", nil, "columns whose cells are lists such as Drama|Crime, separated by commas")
		flags.StringVar(&t.form.ListSeparator, "list-separator", "|", "the text between the elements of a list")
		flags.StringSliceVar(&t.form.Text, "text", nil, "columns that stay text, separated by commas")
		flags.StringSliceVar(&t.form.Numbers, "number", nil, "columns in which anything but a number is refused, separated by commas")
		flags.BoolVar(&t.form.KeepCase, "keep-case", false, "keep names such as Title and TITLE, which otherwise become title")
	case importer.Signals:
		flags.StringVar(&t.choices.Signal, "signal", "", "the signal type of all rows (default: from a column, or view)")
		flags.Float64("dislike-up-to", 0, "the highest rating that is a dislike (default: 2 of 5, 4 of 10)")
		flags.StringVar(&t.form.TimeUnit, "time-unit", "", "s, ms, us, ns or excel, for times that are numbers (default: detected)")
		kit.FlagWords(cmd, "time-unit", "s", "ms", "us", "ns", "excel")
	}
}

// readFlags checks and converts the flags that have no field of their own type.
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
	if t.choices.ClearEmpty != nil && !t.choices.Merge {
		return kit.BadArgument("--clear-empty is for --merge; other imports remove the attribute of every empty cell")
	}
	if flags.Changed("confirm") && !t.choices.DeleteMissing {
		return kit.BadArgument("--confirm is for --delete-missing; other imports take --yes")
	}
	if !flags.Changed("list-separator") {
		t.form.ListSeparator = "" // That of earlier files holds.
	}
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

// timeZone returns the zone of --time-zone.
func timeZone(name string) (*time.Location, error) {
	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil, kit.BadArgument(fmt.Sprintf("--time-zone: %q is not a known zone; expected a name such as Europe/Berlin, UTC or Local", name))
	}
	return zone, nil
}
