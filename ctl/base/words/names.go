package words

import (
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/charmbracelet/x/ansi"
)

// ShortNames maps each name to a form that is at most width columns wide. Names that fit are unchanged. A
// longer name keeps, in order of priority, the parts that distinguish it from the others, its end and its
// beginning. Omitted parts are replaced by more, an ellipsis that must be one column wide: tidal…eu-0.
//
// If the distinguishing parts do not fit, a number is used instead: ti…#2. Distinct names therefore stay
// distinct as long as width has room for "#" and that number. The names may be in any order, and must have
// been passed through Clean.
func ShortNames(names []string, width int, more string) map[string]string {
	sorted := slices.Compact(slices.Sorted(slices.Values(names)))
	short, uses := make(map[string]string, len(sorted)), map[string]int{}
	letters := make([][]rune, len(sorted))
	shared := make([]int, len(sorted)) // length of the prefix shared with the previous name
	for i, name := range sorted {
		letters[i] = []rune(name)
		for i > 0 && shared[i] < min(len(letters[i-1]), len(letters[i])) && letters[i-1][shared[i]] == letters[i][shared[i]] {
			shared[i]++
		}
	}
	for i, name := range sorted {
		short[name] = name
		if ansi.StringWidth(name) > width {
			short[name] = abridge(letters[i], forks(shared, i), width, more)
		}
		uses[short[name]]++
	}
	for i, name := range sorted {
		tag := "#" + strconv.Itoa(i+1)
		if short[name] == name || uses[short[name]] == 1 || len(tag) > width {
			continue
		}
		// A name can itself look like a numbered one. Then a shorter beginning is tried.
		for room := width - len(tag); room >= 0; room-- {
			if numbered := ansi.Truncate(name, room, more) + tag; uses[numbered] == 0 {
				short[name], uses[numbered] = numbered, 1
				break
			}
		}
	}
	return short
}

// forks returns, in descending order, the positions at which the ith sorted name first differs from each of
// the others. shared is the list's longest common prefix (LCP) array.
func forks(shared []int, i int) []int {
	var found []int
	note := func(position int) {
		if len(found) == 0 || found[len(found)-1] != position {
			found = append(found, position)
		}
	}
	for j, least := i, shared[i]; j > 0; j-- {
		least = min(least, shared[j])
		note(least)
	}
	if i+1 < len(shared) {
		for j, least := i+1, shared[i+1]; j < len(shared); j++ {
			least = min(least, shared[j])
			note(least)
		}
	}
	slices.Sort(found)
	slices.Reverse(found)
	return slices.Compact(found)
}

// abridgement tracks which characters of a name are kept.
type abridgement struct {
	name  []rune
	kept  []bool
	width int
	more  string
}

// abridge shortens name to width, keeping its most distinctive characters first.
func abridge(name []rune, forks []int, width int, more string) string {
	if width <= 0 || len(name) == 0 {
		return ""
	}
	a := abridgement{name, make([]bool, len(name)), width, more}
	last := len(name) - 1
	for i := range forks {
		forks[i] = min(forks[i], last) // A name that is a prefix of another is distinguished by its end.
		a.keep(forks[i], forks[i]+1)
	}
	for _, at := range forks {
		if from, to := a.word(at); !a.keep(from, to) && a.kept[at] {
			a.grow(at, min(to, at+width/2))
		}
	}
	// The last two words and the first help to identify a name, even among names that are not on the screen.
	from, _ := a.word(last)
	if a.keep(from, len(name)) && from > 1 {
		before, _ := a.word(from - 2)
		a.keep(before, len(name))
	} else if len(forks) == 0 {
		a.keep(max(0, len(name)-max(1, width/3)), len(name))
	}
	a.grow(0, len(name))
	return a.String()
}

// word returns the bounds of the letters, or of the digits, around a position.
func (a abridgement) word(at int) (from, to int) {
	alike := func(r rune) bool {
		return unicode.IsDigit(r) && unicode.IsDigit(a.name[at]) || unicode.IsLetter(r) && unicode.IsLetter(a.name[at])
	}
	from, to = at, at+1
	for from > 0 && alike(a.name[from-1]) {
		from--
	}
	for to < len(a.name) && alike(a.name[to]) {
		to++
	}
	return from, to
}

// keep adds a range of characters if all of them fit, and reports whether they do.
func (a abridgement) keep(from, to int) bool {
	for to < len(a.name) && unicode.IsMark(a.name[to]) { // An accent stays with its letter.
		to++
	}
	for from > 0 && unicode.IsMark(a.name[from]) {
		from--
	}
	before := slices.Clone(a.kept[from:to])
	for i := from; i < to; i++ {
		a.kept[i] = true
	}
	if ansi.StringWidth(a.String()) <= a.width {
		return true
	}
	copy(a.kept[from:], before)
	return false
}

// grow adds as much of the beginning of a range as fits.
func (a abridgement) grow(from, to int) {
	for from < to && a.keep(from, from+1) {
		from++
	}
}

// String returns the kept characters. A gap of one narrow character shows that character, which takes no more room.
func (a abridgement) String() string {
	var b strings.Builder
	for i, r := range a.name {
		begins, ends := i == 0 || a.kept[i-1], i == len(a.name)-1 || a.kept[i+1]
		switch {
		case a.kept[i], begins && ends && r < unicode.MaxASCII:
			b.WriteRune(r)
		case begins:
			b.WriteString(a.more)
		}
	}
	return b.String()
}
