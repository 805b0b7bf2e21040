package data

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// Widths in a preview, which fits in 80 columns.
const (
	textWidth      = 78 // of an indented line
	labelWidth     = 27 // of the text before an item's mark
	stackedIDWidth = 34 // of an id on a line of its own
	shortIDWidth   = 10 // of the longest id that leaves room for a title on the same line
	cutMark        = "~"
)

// ruleLayout lays out a rule and its preview.
type ruleLayout struct {
	// clean escapes users' text as the printer does. Widths can only be measured after that.
	clean func(string) string
	wide  bool // ids and titles are not shortened
}

// fields lists the fields of the rule after a change, each with its earlier value if that differs. before is nil for a new rule.
func (l ruleLayout) fields(before, after *api.Rule) (lines []string) {
	const nameWidth = len("filter  ")
	was, is := fieldTexts(before), fieldTexts(after)

	for _, field := range ruleFields {
		text := is[field]
		if before != nil && was[field] != text {
			text = cmp.Or(text, "none") + " (was " + cmp.Or(was[field], "none") + ")"
		}
		if text == "" {
			continue
		}

		name := field
		for _, line := range l.wrap(text, textWidth-nameWidth) {
			lines = append(lines, padded(name, nameWidth)+line)
			name = ""
		}
	}
	return lines
}

// sections returns the two pages of p side by side under the given headings, followed by the warnings among checks. The
// warnings come last, so that they are still on the screen at the prompt.
func (l ruleLayout) sections(name string, p rulePreview, beforeHeading, afterHeading string, checks []api.Check) []output.Section {
	pages := l.pages(p, beforeHeading, afterHeading)
	pages.Title = "First page of " + p.searchText()

	var details []string
	if !p.At.IsZero() {
		details = append(details, "with the rules in force at "+timeText(p.At))
	}
	if others := slices.DeleteFunc(slices.Clone(p.After.Rules), func(other string) bool { return other == name }); len(others) > 0 {
		details = append(details, "other rules that apply: "+someOf(others))
	}
	if len(pages.Rows) == 0 {
		pages.Columns = nil
		details = append(details, "no results")
	}
	pages.Lines = l.wrapAll(details)

	sections := []output.Section{pages}
	if warnings := warningTexts(checks); len(warnings) > 0 {
		sections = append(sections, output.Section{Title: "Warnings", Lines: l.wrapAll(warnings)})
	}
	return sections
}

// searchText describes p's search.
func (p rulePreview) searchText() string {
	text := conditionsText(api.Rule{Query: &p.Query, Filter: p.Filter})
	if p.Query == "" && p.Filter != "" {
		text = p.Filter
	}
	if p.Distinct != "" {
		text += ", one result per " + p.Distinct
	}
	return text
}

// pages returns the table of p's results. If the ids are long, each goes on a line of its own below the title.
func (l ruleLayout) pages(p rulePreview, beforeHeading, afterHeading string) output.Section {
	t := kit.Table("#>", beforeHeading, afterHeading)
	t.Uncut = l.wide

	all := slices.Concat(p.Before.Results, p.After.Results)
	idWidth := widest(kit.NamesOf(all, func(r previewResult) string { return l.clean(r.ID) }))
	hasTitles := slices.ContainsFunc(all, func(r previewResult) bool { return r.Title != "" })
	isStacked := hasTitles && idWidth > shortIDWidth && !l.wide

	label := func(r previewResult) string {
		switch {
		case isStacked:
			return l.fit(r.Title)
		case r.Title == "":
			return l.fitID(r.ID, labelWidth)
		}
		return l.fit(padded(l.clean(r.ID), idWidth) + " " + r.Title)
	}
	markColumn := widest(kit.NamesOf(all, label)) + len("  ")
	marked := func(r previewResult) string { return padded(label(r), markColumn) + r.Mark }

	for i := range max(len(p.Before.Results), len(p.After.Results)) {
		before, after := resultAt(p.Before, i), resultAt(p.After, i)
		kit.AddRow(&t, strconv.Itoa(i+1), marked(before), marked(after))
		if isStacked {
			kit.AddRow(&t, "", "  "+l.fitID(before.ID, stackedIDWidth), "  "+l.fitID(after.ID, stackedIDWidth))
		}
	}
	return t
}

// resultAt returns the result with index i, or an empty one if the page is shorter.
func resultAt(page previewPage, i int) previewResult {
	if i >= len(page.Results) {
		return previewResult{}
	}
	return page.Results[i]
}

// widest returns the number of columns that the widest of texts takes up.
func widest(texts []string) (width int) {
	for _, text := range texts {
		width = max(width, ansi.StringWidth(text))
	}
	return width
}

// padded fills text with spaces up to width columns.
func padded(text string, width int) string {
	return text + strings.Repeat(" ", max(width-ansi.StringWidth(text), 0))
}

// fit cuts the end off a text that is wider than labelWidth.
func (l ruleLayout) fit(text string) string {
	text = l.clean(text)
	if l.wide {
		return text
	}
	return ansi.Truncate(text, labelWidth, cutMark)
}

// fitID cuts the middle out of an id that is wider than limit, because a product's variants often differ only at the end.
func (l ruleLayout) fitID(id string, limit int) string {
	id = l.clean(id)
	width := ansi.StringWidth(id)
	if l.wide || width <= limit {
		return id
	}

	end := ansi.TruncateLeft(id, width-limit/2, "")
	return ansi.Truncate(id, limit-ansi.StringWidth(end), cutMark) + end
}

// wrap breaks text into lines at its spaces.
func (l ruleLayout) wrap(text string, width int) []string {
	return strings.Split(words.Wrap(l.clean(text), width), "\n")
}

// wrapAll wraps each of texts, and indents its continuation lines.
func (l ruleLayout) wrapAll(texts []string) (lines []string) {
	const indent = "  "
	for _, text := range texts {
		wrapped := l.wrap(text, textWidth-len(indent))
		lines = append(lines, wrapped[0])
		for _, line := range wrapped[1:] {
			lines = append(lines, indent+line)
		}
	}
	return lines
}
