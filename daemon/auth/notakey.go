package auth

import (
	"encoding/base64"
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

const uuid = `(?i:[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})`

var (
	noLetterOrDigit = regexp.MustCompile(`^[^A-Za-z0-9]*$`)
	bracketed       = regexp.MustCompile(`^(?:\[+` + words + `\]+|<+/?` + words + `/?>+|\$?\{+` + words + `\}+|\(` + words + `\)):?$`)

	hexOrUUID = regexp.MustCompile(`^(?:[0-9a-f]+|[0-9A-F]+|` + uuid + `)$`)
	// hexRun matches a secret in hexadecimal within longer text. Random base64 has one about once in 100 million keys.
	hexRun = regexp.MustCompile(`[0-9a-f]{16}|[0-9A-F]{16}|` + uuid)
	// nameAndRole matches the start of a key file line that has lost its spaces.
	nameAndRole   = regexp.MustCompile(`^[A-Z]?[a-z0-9_-]*(?:` + anyRole() + `)`)
	base32Text    = regexp.MustCompile(`^[A-Z2-7]{26,}=*$`)
	base64Text    = regexp.MustCompile(`^[A-Za-z0-9+/_-]+=*$`)
	onlyWords     = regexp.MustCompile(`^` + words + `$`)
	paddedHeading = regexp.MustCompile(`^(?:(?:[A-Z]?[a-z]{3,}|[A-Z]{3,})[-_]?){1,3}=+$`)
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

// anyRole returns a pattern that matches the name of any role.
func anyRole() string {
	var names []string
	for _, role := range Roles() {
		names = append(names, string(role))
	}
	return strings.Join(names, "|")
}

// looksGenerated reports whether all of secret looks like random bytes in hexadecimal, base32 or base64, or like a
// UUID. It errs towards false, because a line with a name and roles accepts any secret.
func looksGenerated(secret string) bool {
	switch {
	case hexOrUUID.MatchString(secret):
		return isRandomHex(secret)
	case base32Text.MatchString(secret):
		return !onlyWords.MatchString(secret)
	case hexRun.MatchString(secret), nameAndRole.MatchString(secret): // A label or a name is attached to the secret.
		return false
	}
	return isRandomBase64(secret)
}

// isRandomBase64 reports whether text is base64, with or without padding, and does not consist of words.
func isRandomBase64(text string) bool {
	const (
		minFragments = 3  // 32 random bytes in base64 have about 16
		longSecret   = 32 // characters; from here on, a secret may lack digits or have fewer fragments
	)

	parts := strings.FieldsFunc(text, func(c rune) bool { return strings.ContainsRune("+/_-=", c) })
	isRole := func(part string) bool { return slices.Contains(Roles(), Role(part)) }
	if !base64Text.MatchString(text) || slices.ContainsFunc(parts, isRole) {
		return false
	}

	if strings.HasSuffix(text, "=") { // Text that an encoder has not produced rarely has the right padding.
		_, err := base64.StdEncoding.Strict().DecodeString(strings.NewReplacer("-", "+", "_", "/").Replace(text))
		return err == nil && !paddedHeading.MatchString(text)
	}

	fragments := countFragments(parts)
	if len(text) < longSecret {
		return strings.ContainsAny(text, "0123456789") && fragments >= minFragments
	}

	hasBothCases := text != strings.ToLower(text) && text != strings.ToUpper(text)
	isIrregular := strings.Contains(text, "+") || fragments > 0 && !onlyWords.MatchString(text)
	return fragments >= minFragments || hasBothCases && isIrregular
}

// isRandomHex reports whether text, which is hexadecimal, is neither a number nor filler such as 0000aaaa.
func isRandomHex(text string) bool {
	const minDistinct = 6

	isMixed := strings.ContainsAny(text, "0123456789") && strings.ContainsAny(text, "abcdefABCDEF")
	distinct := len(slices.Compact(slices.Sorted(slices.Values([]byte(text)))))
	return isMixed && distinct >= minDistinct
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
