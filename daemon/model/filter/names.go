package filter

import "strings"

// Other parameters name attributes as filters do. In a list such as price:asc,"size (w,h)":desc, each entry starts with a
// name, which is in double quotes if it contains a separator.

// SplitEntries splits list at the commas that are not within a quoted name, and trims the spaces around each entry.
func SplitEntries(list string) (entries []string) {
	for {
		list = strings.TrimSpace(list)
		nameEnd := 0
		if _, rest, isQuoted := CutQuoted(list); isQuoted {
			nameEnd = len(list) - len(rest)
		}

		tail, rest, hasMore := strings.Cut(list[nameEnd:], ",")
		entries = append(entries, strings.TrimSpace(list[:nameEnd]+tail))
		if !hasMore {
			return entries
		}
		list = rest
	}
}

// CutQuoted returns the quoted name at the start of entry, and the text that follows it after any spaces. isQuoted is
// false if entry does not start with a quote, or never closes it.
func CutQuoted(entry string) (name, rest string, isQuoted bool) {
	if !strings.HasPrefix(entry, `"`) {
		return "", entry, false
	}

	p := parser{s: entry}
	name, err := p.quotedText()
	if err != nil {
		return "", entry, false
	}
	return name, entry[p.at:], true
}
