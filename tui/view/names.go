package view

import (
	"slices"
	"strings"
	"unicode"

	"github.com/tidaldb/tidal/ctl/base/words"
)

// leastName is the minimum width to which a name is shortened to make a sentence fit.
const leastName = 10

// nameSet is a set of names that must remain distinguishable when shortened. It caches their short forms by
// width.
type nameSet struct {
	all   []string // sanitized
	short map[int]map[string]string
}

// nameSetOf sanitizes names and returns them as a set.
func (f *frame) nameSetOf(names []string) *nameSet {
	set := &nameSet{short: map[int]map[string]string{}}
	for _, name := range names {
		name, _ = f.clean(name)
		set.all = append(set.all, name)
	}
	return set
}

// shorten fits name, which must be in set, into width columns.
func (f *frame) shorten(set *nameSet, name string, width int) string {
	if set.short[width] == nil {
		set.short[width] = words.ShortNames(set.all, width, f.More)
	}
	return set.short[width][name]
}

// setWith returns the set that contains the sanitized name, or nil. Member names form a set in every frame,
// so that a member is always abbreviated in the same way at a given width.
func (f *frame) setWith(name string) *nameSet {
	if f.memberNames == nil {
		var names []string
		for _, r := range f.Links.Rows {
			names = append(names, r.Name)
		}
		f.memberNames = f.nameSetOf(names)
	}
	if name == "" {
		return nil
	}
	for _, set := range []*nameSet{f.memberNames, f.rowNames} {
		if set != nil && slices.Contains(set.all, name) {
			return set
		}
	}
	return nil
}

// name fits s into width columns. If s is not in one of the frame's sets, it is kept distinct from the names
// in others, which is called only in that case and may be nil.
func (f *frame) name(s string, width int, others func() *nameSet) string {
	s, w := f.clean(s)
	if w <= width {
		return s
	}
	set := f.setWith(s)
	if set == nil && others != nil {
		set = others()
	}
	if set == nil || !slices.Contains(set.all, s) {
		set = f.nameSetOf([]string{s})
	}
	return f.shorten(set, s, width)
}

// looksLikeName reports whether word appears to be a long name, such as a feed or member name in a headline.
// Timestamps, paths and addresses do not count.
func looksLikeName(word string) bool {
	const longestWord, longestName = 16, 255
	foreign := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-_.", r)
	}
	return len(word) <= longestName && textWidth(word) > longestWord && strings.ContainsAny(word, "-_.0123456789") && !strings.ContainsFunc(word, foreign)
}

// squeeze shortens the names in sanitized text to a common width, so that it fits in width columns. The
// result may still be too wide, because a name within a sentence is never made narrower than least.
func (f *frame) squeeze(text string, width, least int) string {
	if set := f.setWith(text); set != nil {
		return f.shorten(set, text, width)
	}
	parts := strings.Split(text, " ")
	var places []int
	rest := textWidth(text)
	bare := func(i int) string { return strings.TrimRight(parts[i], ".,:;") }
	for i := range parts {
		if w := textWidth(bare(i)); looksLikeName(bare(i)) || w > min(least, width-3) && f.setWith(bare(i)) != nil {
			places, rest = append(places, i), rest-w
		}
	}
	if len(places) == 0 {
		return text
	}
	room := (width - rest) / len(places)
	if rest > 3 { // more than a symbol or a short word such as "to"
		room = max(room, least)
	}
	for _, i := range places {
		parts[i] = f.name(bare(i), max(1, room), nil) + parts[i][len(bare(i)):]
	}
	return strings.Join(parts, " ")
}
