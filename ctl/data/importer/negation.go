package importer

import (
	"regexp"
	"strings"
)

var (
	// wordStart matches the boundary between two words in camel case.
	wordStart = regexp.MustCompile(`(\p{Ll})(\p{Lu})`)
	// negation matches a negating word in a lower-case name.
	negation = regexp.MustCompile(`(?:^|\PL)(?:no|not|non|never|(?:do|did|does|wo|would)n['’]?t)\PL|^not(?:like|interest|click|view)`)
	// approval matches a word for a good opinion.
	approval = regexp.MustCompile(`like|love|interest|recommend|relevant|helpful|useful|good|want|forme|thanks`)
	// disapproval matches a bare name for a bad opinion.
	disapproval = regexp.MustCompile(`^(?:lowrating|negative(?:feedback)?|hated?|irrelevant|uninterested|showless|(?:hide|hidden|block(?:ed)?)(?:item|product|post)?)$|` +
		`^(?:item|product|post|video|user)?(?:dislike|thumbs?down|downvote|votedown)`)
)

// isNegated reports whether a signal type's name says that something did not happen or is not so, as no_click
// and notLiked do.
func isNegated(name string) bool {
	return negation.MatchString(strings.ToLower(wordStart.ReplaceAllString(name, "$1 $2")))
}

// isDislike reports whether a signal type's name expresses a bad opinion, rather than undoing one.
func isDislike(name string) bool {
	if isNegated(name) {
		return approval.MatchString(bare(name))
	}
	return disapproval.MatchString(bare(name)) && !showsNoInterest.MatchString(bare(name))
}
