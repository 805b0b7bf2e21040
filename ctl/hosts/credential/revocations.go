package credential

import (
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/auth"
)

// WithRevocationsOf returns f with only those edits from draft that remove a key's secret or role. All of
// draft's lines for such a key are copied, so that a replaced secret gets its successor. Other lines, and the
// key named except, are unchanged. A key that f limits to collections gains no access.
func (f KeyFile) WithRevocationsOf(draft KeyFile, except string) KeyFile {
	reduced := map[string]bool{}
	for _, line := range f.lines() {
		if line.name != except && draft.takesFrom(line) {
			reduced[line.name] = true
		}
	}

	var out strings.Builder
	dropped := map[string]bool{}
	for text := range strings.Lines(string(f)) {
		if line, ok := parseKeyLine(text); ok && reduced[line.name] {
			dropped[line.secret] = true
			continue
		}
		out.WriteString(withLineFeed(text))
	}
	if len(dropped) == 0 {
		return f
	}

	for text := range strings.Lines(string(draft)) {
		if line, ok := parseKeyLine(text); ok && (reduced[line.name] || dropped[line.secret]) {
			out.WriteString(withLineFeed(text))
		}
	}
	return KeyFile(out.String()).NarrowedTo(f).WithFormersOf(draft)
}

// HalfDeleted returns the names of the keys whose main line was deleted from previous, while f still has the
// line with their other secret from a rotation.
func (f KeyFile) HalfDeleted(previous KeyFile) (names []string) {
	for _, name := range f.Names() {
		main := previous.Secrets(name)[""]
		left := f.Secrets(name)
		isDeleted := main != "" && left[""] == "" && !f.Has(main)
		hasOther := previous.Has(left[auth.NextSuffix]) || previous.Has(left[auth.OldSuffix])
		if isDeleted && hasOther {
			names = append(names, name)
		}
	}
	return names
}

// takesFrom reports whether f removes before's secret or one of its roles. A line that merely has a typo does
// not count as a removal.
func (f KeyFile) takesFrom(before keyLine) bool {
	for text := range strings.Lines(string(f)) {
		fields := strings.Fields(text)
		if !slices.Contains(fields, before.secret) || strings.HasPrefix(fields[0], "#") {
			continue
		}

		after, _ := parseKeyLine(text) // ParseKeys decides whether the line is valid.
		if _, err := auth.ParseKeys([]byte(text)); err != nil {
			return false
		}
		return slices.ContainsFunc(before.roleList(), func(role string) bool { return !covers(after.roleList(), role) })
	}
	return true
}

// HasSameKeys reports whether f and other contain the same keys, ignoring comments, whitespace and line
// order.
func (f KeyFile) HasSameKeys(other KeyFile) bool {
	own, theirs := f.lines(), other.lines()
	return len(own) == len(theirs) && !slices.ContainsFunc(own, func(line keyLine) bool { return !slices.Contains(theirs, line) })
}

func withLineFeed(line string) string { return strings.TrimSuffix(line, "\n") + "\n" }
