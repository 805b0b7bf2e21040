package auth

import (
	"regexp"
	"slices"
	"strings"
)

// word and words match ordinary text in headings and placeholders. A random key matches none of the patterns
// that are built from them, whichever punctuation it has.
const (
	word  = `(?:(?:[A-Z]?[a-z]{2,}|[A-Z]{2,})+[0-9]*|[0-9]+|[a-zA-Z][0-9]*)`
	words = word + `(?:[-_./:,&']+` + word + `)*`
)

var (
	noLetterOrDigit = regexp.MustCompile(`^[^A-Za-z0-9]*$`)
	bracketed       = regexp.MustCompile(`^(?:\[+` + words + `\]+|<+/?` + words + `/?>+|\$?\{+` + words + `\}+|\(` + words + `\)):?$`)

	hexOrUUID  = regexp.MustCompile(`^(?:[0-9a-f-]+|[0-9A-F-]+)$`)
	base32Text = regexp.MustCompile(`^[A-Z2-7]{26,}=*$`)
	base64Text = regexp.MustCompile(`^[A-Za-z0-9+/_-]+=*$`)
	onlyWords  = regexp.MustCompile(`^` + words + `$`)
	// letterRun matches letters that could be one word, in lower case, capitalized or in upper case.
	letterRun = regexp.MustCompile(`[A-Z]?[a-z]{2,}|[A-Z]+|[a-z]`)
)

// notAKey describes what field is if it cannot be a key, and returns "" otherwise. alone means that it is the
// only field on its line. Such a key has all roles, so a heading must not pass for one.
func notAKey(field string, alone bool) string {
	if what := placeholder(field); what != "" {
		return what
	}
	switch {
	case noLetterOrDigit.MatchString(field):
		return "a line of punctuation"
	case bracketed.MatchString(unquoted(field)):
		return "a heading or a placeholder"
	case alone && len(field) >= minKeyBytes && !looksGenerated(field): // checkKey reports a shorter one.
		return "a single field that does not look like a generated secret"
	}
	return ""
}

// looksGenerated reports whether secret looks like random bytes in hexadecimal, base32 or base64, or like a UUID.
// It errs towards false, because a line with a name and roles accepts any secret.
func looksGenerated(secret string) bool {
	const (
		minFragments = 3  // 32 random bytes in base64 have about 16
		longSecret   = 40 // characters; from here on, a secret may lack digits
	)

	hasDigit := strings.ContainsAny(secret, "0123456789")
	parts := strings.FieldsFunc(secret, func(c rune) bool { return strings.ContainsRune("+/_-=", c) })
	isRole := func(part string) bool { return slices.Contains(Roles(), Role(part)) }

	switch {
	case !base64Text.MatchString(secret), slices.ContainsFunc(parts, isRole):
		return false
	case isRandomHex(secret), slices.ContainsFunc(parts, isRandomHex): // The secret may have a label, such as sk_live_.
		return true
	case base32Text.MatchString(secret):
		return !onlyWords.MatchString(secret)
	}
	return (hasDigit || len(secret) >= longSecret) && countFragments(parts) >= minFragments
}

// isRandomHex reports whether text is hexadecimal and long enough for a key, and is neither a date nor filler such
// as 0000aaaa.
func isRandomHex(text string) bool {
	const minDistinct = 6

	isMixed := strings.ContainsAny(text, "0123456789") && strings.ContainsAny(text, "abcdefABCDEF")
	distinct := len(slices.Compact(slices.Sorted(slices.Values([]byte(text)))))
	return len(text) >= minKeyBytes && hexOrUUID.MatchString(text) && isMixed && distinct >= minDistinct
}

// countFragments counts the runs of one or two letters in parts. Random text changes between cases and digits
// too often to form longer runs, whereas a heading consists of words. Short parts, such as k8s, do not count.
func countFragments(parts []string) (fragments int) {
	const (
		minPartBytes     = 6
		maxFragmentBytes = 2
	)

	for _, part := range parts {
		if len(part) < minPartBytes {
			continue
		}
		for _, run := range letterRun.FindAllString(part, -1) {
			if len(run) <= maxFragmentBytes {
				fragments++
			}
		}
	}
	return fragments
}
