package viewmodel

import "strings"

// Matcher returns a predicate for a row's lower-case text. The text matches if it contains filter or, for
// "!x", if it does not contain x. The filters "" and "!" match everything.
func Matcher(filter string) func(text string) bool {
	filter, negated := strings.CutPrefix(strings.ToLower(filter), "!")
	return func(text string) bool { return filter == "" || strings.Contains(text, filter) != negated }
}
