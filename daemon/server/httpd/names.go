package httpd

import (
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/filter"
)

// entries returns the comma-separated entries of param or, if that is empty, the elements of the request body's array.
// The result is nil if there are none.
func (p params) entries(param string, array []string) (entries []string) {
	if list := p[param]; list != "" {
		return filter.SplitEntries(list)
	}
	if slices.Equal(array, []string{""}) {
		return nil
	}

	for _, element := range array {
		entries = append(entries, strings.TrimSpace(element))
	}
	return entries
}

// attributes returns the names in a parameter that lists attributes. See entries for array.
func (p params) attributes(param string, array []string) (names []string, _ error) {
	for _, entry := range p.entries(param, array) {
		e, err := parseEntry(param, entry, noOption)
		if err != nil {
			return nil, err
		}
		names = append(names, e.attribute)
	}
	return names, nil
}

// entry is an attribute's name with the option that follows its colon, as in price:asc.
type entry struct {
	attribute, option   string
	isQuoted, hasOption bool
}

// A colonFinder returns the index of the colon that ends the unquoted name in an entry, or -1 if there is none.
type colonFinder func(entry string) int

func noOption(string) int { return -1 }

func lastColon(entry string) int { return strings.LastIndexByte(entry, ':') }

// parseEntry parses one entry of a parameter that names attributes. As in a filter, a name may be in double quotes, and
// the spaces around it are ignored.
func parseEntry(param, text string, findColon colonFinder) (e entry, _ error) {
	text = strings.TrimLeft(text, " \t")
	if !strings.HasPrefix(text, `"`) {
		e.attribute = text
		if colon := findColon(text); colon >= 0 {
			e = entry{attribute: text[:colon], option: text[colon+1:], hasOption: true}
		}
		e.attribute = strings.TrimSpace(e.attribute)
		return e, nil
	}

	name, rest, isClosed := filter.CutQuoted(text)
	option, hasOption := strings.CutPrefix(rest, ":")
	switch {
	case !isClosed:
		return e, api.BadField(param, `%s has an unclosed quote; close it, and write \" for a quote within quotes`, quoted(api.Shortened(text)))
	case rest != "" && (!hasOption || findColon(rest) < 0):
		return e, api.BadField(param, "%s continues after its closing quote; to quote a path, quote all of it", quoted(api.Shortened(text)))
	}
	return entry{attribute: name, option: option, isQuoted: true, hasOption: hasOption}, nil
}

// checkAttributes refuses more than limit names, and any name that is reserved or is no id. purpose ends the sentence that says which
// attributes to name instead.
func checkAttributes(param string, names []string, limit int, purpose string, reserved ...string) error {
	if n := len(names); n > limit {
		return api.BadField(param, "%d attributes, limit %d", n, limit).Exceeds(float64(n), float64(limit), "attributes")
	}

	advice := "list the attributes"
	if limit == 1 {
		advice = "name the attribute"
	}
	for _, name := range names {
		if slices.Contains(reserved, name) {
			return api.BadField(param, "%q is not an attribute; %s %s", name, advice, purpose)
		}
		if err := api.CheckID(param, name); err != nil {
			return err
		}
	}
	return nil
}
