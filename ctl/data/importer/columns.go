// Package importer converts table rows into POST /ingest lines. It determines what each column means, which
// settings the collection needs, and how the rows affect existing items. Its only requests read and store
// notes about earlier imports.
package importer

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/table"
	"github.com/tidaldb/tidal/daemon/api"
)

// Kind is the type of data in a file's rows.
type Kind string

// Kind values, as written on the command line.
const (
	Items      Kind = "items"
	Signals    Kind = "signals"
	Embeddings Kind = "embeddings"
)

// Role is the meaning of a column. The flag --ROLE-column assigns it.
type Role string

// Column roles.
const (
	ID     Role = "id"
	Item   Role = "item"
	User   Role = "user"
	Signal Role = "signal"
	Rating Role = "rating"
	Weight Role = "weight"
	Time   Role = "time"
	Vector Role = "vector"
)

func (r Role) flag() string { return string(r) + "-column" }

// Roles returns the column roles for a file of kind k. The first is required.
func (k Kind) Roles() []Role {
	switch k {
	case Items:
		return []Role{ID}
	case Signals:
		return []Role{Item, User, Signal, Rating, Weight, Time}
	}
	return []Role{Item, Vector}
}

// usualNames returns the recognized column names for role, grouped by priority. An earlier group wins over a
// later one, and two columns from the same group are ambiguous.
func usualNames(k Kind, role Role) [][]string {
	item := []string{"itemid", "item"}
	product := strings.Fields(`sku movieid filmid productid articleid bookid songid trackid videoid postid gameid animeid recipeid
		listingid contentid documentid docid asin isbn stockcode productcode itemcode itemno itemnumber`)
	switch role {
	case ID:
		return [][]string{{"id"}, item, product, {"uuid", "objectid"}, {"handle", "urlhandle"}}
	case Item:
		if k == Embeddings {
			return usualNames(k, ID)
		}
		// In an event file, "id" identifies the event rather than the item.
		return [][]string{item, product, strings.Fields("product movie film article book song track video")}
	case User:
		return [][]string{
			{"userid", "user"},
			strings.Fields("customerid customer visitorid visitor memberid accountid clientid reviewerid personid uid username distinctid"),
		}
	case Signal:
		return [][]string{strings.Fields("signal signaltype"), strings.Fields("event eventtype eventname action interaction interactiontype"), {"type"}}
	case Rating:
		return [][]string{{"rating"}, strings.Fields("stars starrating userrating bookrating")}
	case Weight:
		return [][]string{{"weight"}, strings.Fields("count plays playcount")}
	case Time:
		return [][]string{
			strings.Fields("timestamp ts datetime eventtime eventtimestamp"),
			strings.Fields("time date eventdate createdat created occurredat ratedat viewedat orderdate invoicedate unixtime timestampms"),
		}
	}
	return [][]string{strings.Fields("vector embedding embeddings vec emb"), {"values"}}
}

// Choices holds the options that the user set with flags.
type Choices struct {
	Collection string
	// FormerName is the collection's original name, if it was restored under a new one. The digests of
	// earlier signal imports include that name, so lines are encoded with it and must be sent through
	// WithoutFormerName.
	FormerName string
	// Columns assigns columns to roles explicitly. An empty name disables the role.
	Columns map[Role]string
	// Signal is the type of all signals. If it is set, no signal or rating column is used.
	Signal string
	// DislikeUpTo is the highest rating that counts as a dislike. If nil, it is inferred from the file's
	// highest rating.
	DislikeUpTo *float64
	// Unrated lists the values of the rating column that mean "not rated". If there are any, those rows and
	// the rows without a rating become views. If nil, the choice for earlier files applies.
	Unrated []string

	// Anonymous lists the values of the user column that mean "no user", besides the usual placeholders. If it
	// is empty but not nil, every value is a user.
	Anonymous []string

	// KeepID decides whether the id column also becomes an attribute. If nil, it does so if it holds names.
	KeepID *bool

	// Repeats is RepeatsVariants, RepeatsLast or empty. By default, a row continues the item above it if it
	// has the same id and leaves at least one of that item's attributes empty. If it could also be a
	// duplicate, that is recorded in Mapping.Doubts.
	Repeats string
	// Merge keeps attributes that are missing from the file, and DeleteMissing deletes items that are missing
	// from it.
	Merge, DeleteMissing bool
	// MaxMissing, if set, is the largest share of the items or variants that may lose an attribute that nearly all of them have.
	MaxMissing *float64
	// Replace confirms that items lose the attributes and variants that the file lacks.
	Replace bool

	// ClearEmpty lists the columns in which an empty cell is meant to remove the attribute, even during a merge, and from
	// any number of items.
	ClearEmpty []string

	// LiteralIDs keeps placeholders and formula guards in ids, as releases up to 0.8.0 did. It is needed to
	// resume an import that they started.
	LiteralIDs bool
	// NotSetIsID treats "(not set)" as an ordinary id, as earlier releases did. It is needed to resume an
	// import that they started.
	NotSetIsID bool
	// AsBefore decides the signal types as earlier releases did, to resume an import that they started. It
	// ignores likely signal columns, sentinel ratings and an inherited Unrated.
	AsBefore bool

	// Earlier holds the decisions made for earlier files. They apply unless a flag overrides them.
	Earlier Guesses
}

// ColumnError reports that a file's columns cannot be mapped. Its message suggests a flag.
type ColumnError struct{ Detail string }

func (e *ColumnError) Error() string { return e.Detail }

func columnError(format string, args ...any) error {
	return &ColumnError{fmt.Sprintf(format, args...)}
}

// Mapping assigns roles to the columns of one file.
type Mapping struct {
	Kind Kind
	// Columns maps each role in the file to its column.
	Columns map[Role]string
	// Components lists the columns of a vector that is stored with one dimension per column.
	Components []string
	// Unused lists the columns that are not imported.
	Unused []string
	// Warnings describes column choices that the user may want to override.
	Warnings []string
	// Doubts describes the ambiguities that could make the import store wrong data, each with the flag that
	// decides it. It is complete after the first pass over the file.
	Doubts []string
	// KeepsID is set if the id column is also an attribute.
	KeepsID bool

	unrated      unratedValues
	likelySignal bool        // findLikelySignal chose the signal column
	woo          *wooColumns // nil unless the file is a WooCommerce export

	choices Choices
	isJSON  bool
	present []string // columns seen in the look-ahead, plus nested paths in the first row
	listing string   // present, formatted for messages
	columns []string // set for a delimited file, where a missing value is an empty cell
	cleared []string // in a merge, Choices.ClearEmpty as spelled in the file
}

// Map assigns roles to r's columns and sets their types. It must be called before any rows are read. It
// returns a *ColumnError if a required column is missing or several columns fit the same role.
func Map(r *table.Reader, kind Kind, choices Choices) (*Mapping, error) {
	m := &Mapping{Kind: kind, Columns: map[Role]string{}, choices: choices}
	m.isJSON = strings.HasSuffix(r.Describe().Format, "json")

	var free []string
	for _, c := range r.Describe().Columns {
		if !slices.Contains(r.Absent(), c.Name) {
			free = append(free, c.Name)
		}
	}
	all := quoted(free)
	if paths := r.Paths(); paths != nil && kind != Embeddings {
		all += ", and within them " + quoted(paths)
	}
	m.present, m.listing = slices.Concat(free, r.Paths()), all
	take := func(role Role, name string) {
		m.Columns[role] = name
		free = slices.DeleteFunc(free, func(s string) bool { return s == name })
	}

	// Apply flags first, so that an explicitly assigned column is not also matched to another role by name.
	for _, role := range kind.Roles() {
		if given := choices.Columns[role]; given != "" {
			name, ok := r.Expect(given)
			if !ok {
				return nil, m.noColumn(role, firstMissing(r, given))
			}
			take(role, name)
		}
	}
	if m.has(Signal) && m.has(Rating) || choices.Signal != "" && (m.has(Signal) || m.has(Rating)) {
		return nil, columnError("--signal, --signal-column and --rating-column each set the signal type; pass only one of them")
	}
	for _, role := range kind.Roles() {
		earlier := choices.Earlier[role.flag()]
		if earlier == "" || m.decided(role) {
			continue
		}
		name, ok := r.Find(earlier)
		mayComeLate := role == User && !r.SawAll() && fitting(free, usualNames(kind, role)) == nil
		if !ok && (mayComeLate || hasAny(r, earlier)) {
			name, ok = r.Expect(earlier)
		}
		if !ok || slices.Contains(slices.Collect(maps.Values(m.Columns)), name) {
			continue
		}
		if fit := usualColumns(r, free, kind, role); len(fit) == 1 && fit[0] != name {
			m.Warnings = append(m.Warnings, fmt.Sprintf("the %s is the column %q, as in earlier files, and not %q (--%s)", role, name, fit[0], role.flag()))
		}
		take(role, name)
	}
	for _, role := range kind.Roles() {
		if m.decided(role) {
			continue
		}
		fit := usualColumns(r, free, kind, role)
		if role == Signal && len(fit) > 0 && bare(fit[0]) == "type" && m.mayHaveRating(free) {
			// Next to a rating, "type" more often describes the item than the event.
			if holdsSignalTypes(r.Distinct(fit[0])) {
				m.doubtRatingOr(fit[0], fitting(free, usualNames(kind, Rating))[0])
			}
			continue
		}
		switch len(fit) {
		case 0:
		case 1:
			take(role, fit[0])
		default:
			return nil, columnError("the columns %s could each be the %s; choose one with --%s-column", quoted(fit), role, role)
		}
	}
	if m.has(Signal) && m.mayHaveRating(free) {
		if rating := fitting(free, usualNames(kind, Rating))[0]; r.Distinct(rating).Numbers > 0 {
			m.doubtRatingOr(m.Columns[Signal], rating)
		}
	}
	if name := m.findLikelySignal(r, free); name != "" {
		take(Signal, name)
		m.likelySignal = true
	}
	if first := kind.Roles()[0]; !m.has(first) {
		return nil, columnError("no column has a recognized name for the %s, such as item_id or sku; the file has %s; choose one with --%s-column", first, all, first)
	}
	if kind == Embeddings && !m.has(Vector) {
		m.Components = components(free)
		if m.Components == nil {
			return nil, columnError("no column has a recognized name for the vector, such as embedding, and none are numbered like d0, d1; the file has %s; choose one with --vector-column", all)
		}
	}
	if kind != Items {
		m.Unused = slices.DeleteFunc(free, func(name string) bool { return slices.Contains(m.Components, name) })
	}
	if err := m.setTypes(r); err != nil {
		return nil, err
	}
	for _, name := range m.Columns { // A role's source columns are marked as skipped, but should not be reported as unused.
		sources := r.Sources(name)
		m.Unused = slices.DeleteFunc(m.Unused, func(unused string) bool { return slices.Contains(sources, unused) })
	}

	if r.SawAll() {
		if _, err := m.checkAbsent(r); err != nil {
			return nil, err
		}
	}
	if err := m.setUnrated(r); err != nil {
		return nil, err
	}
	m.decideKeepID(r)

	m.checkFirstElement(r)
	m.checkSplitTime(r)
	m.checkTypedNames(free)
	m.checkAllViews(r)
	m.checkUnmapped(r)
	return m, m.findCleared(r, all)
}

// usualColumns returns the columns in free whose names suggest role.
func usualColumns(r *table.Reader, free []string, kind Kind, role Role) []string {
	names := usualNames(kind, role)
	if role == ID && hasRowsOfVariants(r) { // The SKU then identifies a variant.
		names = slices.Concat([][]string{{"id"}, {"handle", "urlhandle"}}, names)
	}
	return fitting(free, names)
}

// hasRowsOfVariants reports whether some rows have a handle but no title, which is how shops export a
// product's additional variants. A Shopify product export is recognized even if its first products have only
// one variant each.
func hasRowsOfVariants(r *table.Reader) bool {
	titles, handles := r.Filled("title"), max(r.Filled("handle"), r.Filled("url handle"))
	_, hasOptions := r.Find("option1 name")
	return titles > 0 && (handles > titles || hasOptions && r.Filled("url handle") > 0)
}

// hasAny reports whether any of the fallback columns in list appears in the look-ahead.
func hasAny(r *table.Reader, list string) bool {
	return slices.ContainsFunc(alternativesIn(list), func(name string) bool { return r.Filled(name) > 0 || r.HasPath(name) })
}

// checkFirstElement warns if the item path selects only the first element of an array that sometimes has
// more.
func (m *Mapping) checkFirstElement(r *table.Reader) {
	for path := range strings.SplitSeq(m.Columns[Item], ",") {
		path = strings.NewReplacer("[", ".", "]", "").Replace(strings.TrimSpace(path))
		array, rest, first := strings.Cut(path+".", ".0.")
		element := func(name string) string { return strings.TrimSuffix(array+"."+name+"."+rest, ".") }
		if first && m.Kind == Signals && r.HasPath(element("1")) {
			m.Warnings = append(m.Warnings, fmt.Sprintf("only the first element of %q is imported, and some rows have more; %s in --item-column creates an event for each",
				array, words.Quote(element("*"))))
		}
	}
}

// findCleared resolves the columns in Choices.ClearEmpty. all lists the file's columns, for error messages.
func (m *Mapping) findCleared(r *table.Reader, all string) error {
	if form := r.Describe(); form.Delimiter != "" {
		for _, c := range form.Columns {
			m.columns = append(m.columns, c.Name)
		}
	}

	if !m.choices.Merge {
		return nil // See isOptional.
	}

	for _, given := range m.choices.ClearEmpty {
		name, ok := r.Find(given)
		if !ok || name == m.idColumn() {
			return columnError("--clear-empty: there is no attribute %q; the file has %s", given, all)
		}
		if !slices.Contains(m.cleared, name) {
			m.cleared = append(m.cleared, name)
		}
	}
	return nil
}

// isOptional reports whether any number of items or variants may lose an attribute, or a field such as "price.was".
// Naming an object covers its fields. The file need not have the attribute, because JSON exports omit empty fields.
func (m *Mapping) isOptional(path string) bool {
	// An attribute and its copy in the variants count as one.
	inItem := func(path string) string { return bare(strings.TrimPrefix(path, variantsName+".")) }

	for {
		if slices.ContainsFunc(m.choices.ClearEmpty, func(given string) bool { return inItem(given) == inItem(path) }) {
			return true
		}

		parent, _, isNested := strings.CutLast(path, ".")
		if !isNested {
			return false
		}
		path = parent
	}
}

// anonymousColumn returns an unused column that holds an anonymous visitor id from an analytics tool, or "".
func (m *Mapping) anonymousColumn() string {
	fit := fitting(m.Unused, [][]string{strings.Fields("anonymousid userpseudoid visitorid deviceid clientid distinctid cookieid"), {"sessionid"}})
	return cmp.Or(fit...)
}

// WithoutUsers returns a warning about the events in s that have no user, or "" if there are none.
func (m *Mapping) WithoutUsers(s *Survey) string {
	if s.Anonymous.Count == 0 {
		return ""
	}
	return fmt.Sprintf("%s of %s events have no user (the first is line %d), so they count only for popularity; --user-column %s falls back to a second column when the first is empty",
		words.Count(s.Anonymous.Count), words.Count(s.Events), s.Anonymous.Line, words.Quote(m.Columns[User]+","+cmp.Or(m.anonymousColumn(), "OTHER")))
}

func (m *Mapping) doubt(format string, args ...any) {
	m.Doubts = append(m.Doubts, fmt.Sprintf(format, args...))
}

// isChosen reports whether a flag has decided role, for this file or an earlier one.
func (m *Mapping) isChosen(role Role) bool {
	_, given := m.choices.Columns[role]
	return given || m.has(role) && m.choices.Earlier[role.flag()] == m.Columns[role]
}

func (m *Mapping) has(role Role) bool { return m.Columns[role] != "" }

// decided reports whether role has been assigned a column or ruled out.
func (m *Mapping) decided(role Role) bool {
	_, given := m.choices.Columns[role]
	typed := m.choices.Signal != "" || m.has(Signal) || m.has(Rating)
	return given || m.has(role) || typed && (role == Signal || role == Rating)
}

// idColumn returns the column that holds the item id.
func (m *Mapping) idColumn() string { return cmp.Or(m.Columns[ID], m.Columns[Item]) }

// mayHaveRating reports whether any of columns is named like a rating, and --rating-column was not set.
func (m *Mapping) mayHaveRating(columns []string) bool {
	_, given := m.choices.Columns[Rating]
	return !given && fitting(columns, usualNames(m.Kind, Rating)) != nil
}

// setTypes sets each column's type in r according to its role. Ids are read as strings, so that values such
// as 007 are preserved exactly in every file.
func (m *Mapping) setTypes(r *table.Reader) error {
	types := map[string]table.Type{}
	for _, name := range m.Unused {
		types[name] = table.Skip
	}
	for _, name := range m.Components {
		types[name] = table.Number
	}
	for _, role := range m.Kind.Roles() {
		if name := m.Columns[role]; name != "" {
			switch role {
			case Rating, Weight:
				types[name] = table.Number
			case Time:
				types[name] = table.Time
			case Vector:
				types[name] = table.Vector
			default:
				types[name] = table.ID
			}
		}
	}
	for name, t := range types {
		if err := r.SetType(name, t); err != nil {
			return err
		}
	}
	return nil
}

// fitting returns the columns that match the first group of names with any match.
func fitting(columns []string, groups [][]string) (fit []string) {
	for _, names := range groups {
		for _, c := range columns {
			if slices.Contains(names, bare(c)) {
				fit = append(fit, c)
			}
		}
		if fit != nil {
			break
		}
	}
	return fit
}

// bare lower-cases name and strips its separators, so that movieId, movie_id and "Movie ID" compare equal.
func bare(name string) string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune(" _-.@", r) {
			return -1
		}
		return r
	}, strings.ToLower(name))
}

// components returns the largest set of columns whose names differ only in a numeric suffix, sorted by that
// suffix. It returns nil if there are no two such columns.
func components(columns []string) (largest []string) {
	sets := map[string][]string{}
	for _, c := range columns {
		if stem := strings.TrimRight(c, "0123456789"); stem != c {
			sets[stem] = append(sets[stem], c)
			if len(sets[stem]) > max(len(largest), 1) {
				largest = sets[stem]
			}
		}
	}
	slices.SortFunc(largest, func(a, b string) int {
		if len(a) != len(b) {
			return len(a) - len(b)
		}
		return strings.Compare(a, b)
	})
	return largest
}

// quoted formats names as a quoted list for a message, truncating it if it is long.
func quoted(names []string) string {
	const most = 20
	var list []string
	for _, name := range names[:min(len(names), most)] {
		list = append(list, fmt.Sprintf("%q", api.Shortened(name)))
	}
	if len(names) > most {
		list = append(list, fmt.Sprintf("and %d more", len(names)-most))
	}
	return strings.Join(list, ", ")
}

// firstMissing returns the first fallback column in list that r lacks, or list itself if none is missing.
func firstMissing(r *table.Reader, list string) string {
	for _, name := range alternativesIn(list) {
		if _, ok := r.Find(name); !ok {
			return name
		}
	}
	return list
}
