package importer

import (
	"bytes"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/data/table"
	"github.com/tidaldb/tidal/ctl/data/table/formula"
)

// notSet is Google Analytics' placeholder for a missing id.
const notSet = "(not set)"

// isPlaceholder reports whether f stands for a missing id.
func (m *Mapping) isPlaceholder(f *table.Field, role Role) bool {
	isID := role == ID || role == Item || role == User
	switch {
	case f == nil || !isID:
		return false
	case string(f.Text) == notSet:
		return !m.choices.NotSetIsID
	case m.Kind != Signals || m.choices.LiteralIDs:
		return false
	case role == User:
		return m.choices.IsAnonymous(string(f.Text))
	}
	return isSQLNull(f.Text) // A product can be named None or undefined.
}

func isSQLNull(text []byte) bool { return string(text) == "NULL" || string(text) == `\N` }

// IsAnonymous reports whether a value of the user column means that the event has no user.
func (c *Choices) IsAnonymous(user string) bool {
	if c.Anonymous != nil && len(c.Anonymous) == 0 {
		return false
	}

	isName := mayMeanNoUser([]byte(user)) || strings.EqualFold(user, "nat")
	return slices.Contains(c.Anonymous, user) || table.IsMissing([]byte(user)) && !isName
}

// mayMeanNoUser reports whether user is a placeholder in some files, and a name or initials in others.
func mayMeanNoUser(user []byte) bool {
	switch string(user) {
	case "NA", "na", "Na", "nan", "Nan", "NAN", "none", "NONE":
		return true
	}
	return false
}

// checkUnclearUsers records a doubt about the events whose user satisfies mayMeanNoUser.
func (m *Mapping) checkUnclearUsers(t Tally) {
	if t.Count > 0 && m.choices.Anonymous == nil {
		m.doubt("the user %q on line %d may stand for a missing user (%s); pass --anonymous=%[1]s if it does, or --anonymous= if every value is a real user",
			t.Value, t.Line, words.Plural(t.Count, "such event"))
	}
}

// noteFormerIDs records whether an earlier release would have read the ids of an event differently.
func (f *File) noteFormerIDs(row table.Row) {
	for _, role := range [...]Role{Item, User} {
		id := row.Field(f.Columns[role])
		switch {
		case id == nil:
		case string(id.Text) == notSet:
			f.hasNotSet = true
		case f.isPlaceholder(id, role):
			f.hasDecodedIDs = true
		case bytes.IndexByte(row.Raw, '\'') >= 0 && formula.Guard(string(id.Text)) != string(id.Text):
			f.hasDecodedIDs = true
		}
	}
}

// checkQuotations records a doubt about the first value whose apostrophe may or may not be a formula guard.
func (f *File) checkQuotations(row table.Row) {
	if !f.detectsGuards {
		return
	}

	for _, field := range row.Fields {
		isString := field.JSON[0] == '"'
		if isString && bytes.IndexByte(field.Text, '\'') >= 0 && formula.MayBeQuotation(string(field.Text)) {
			f.doubt("the apostrophe in column %q on line %d could be a quote, or an export's guard against formulas; pass --unguard to remove guards, or --unguard=false to keep all apostrophes",
				field.Name, row.Line)
			f.detectsGuards = false
			return
		}
	}
}
