package viewmodel

import "strings"

// Matcher returns a function that reports whether the text of a row, in lower case, passes a filter of a list. It passes if it
// contains the filter or, for "!x", if it does not contain x. Every text passes the filters "" and "!".
func Matcher(filter string) func(text string) bool {
	filter, negated := strings.CutPrefix(strings.ToLower(filter), "!")
	return func(text string) bool { return filter == "" || strings.Contains(text, filter) != negated }
}
