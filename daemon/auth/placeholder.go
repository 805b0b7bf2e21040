package auth

import (
	"regexp"
	"strings"
)

// The patterns here match what examples and templates leave in the place of a key. Like those for headings, they need
// ordinary words, so that no random key matches them, not even one in base64 that begins with a slash.
var (
	variable = regexp.MustCompile(`^(?:` +
		`%` + words + `%|@` + words + `@|\$\(` + words + `\)|\$env:` + words + `|` +
		`\$[A-Z]+(?:_[A-Z0-9]+)+|__[A-Z]+(?:_[A-Z0-9]+)+__|` +
		`\$\{` + words + `:?[-?=](?:` + words + `)?\}|` + // with a default
		`\$?\{\{-?\$?\.?` + words + `(?:\|\w+)*-?\}\})$`) // Helm, Jinja, GitHub Actions
	filePath = regexp.MustCompile(`^(?:` +
		`(?:/(?:etc|var|run|home|root|opt|srv|usr|mnt|tmp|path|secrets|keys|Users)|~|\.\.?)/\.?` + words + `|` +
		`/` + words + `\.(?:keys?|txt|pem|token|secret|env)|` +
		`[A-Za-z]:(?:\\\.?` + words + `)+)$`)
	blankedOut = regexp.MustCompile(`^(?i:x[-_.x]*)$`)

	// An instruction has only words of a small vocabulary, or a form that a passphrase does not have by chance.
	instructionWords = regexp.MustCompile(`^(?i:(?:(?:` + prompts + `|please|put|add|enter|set|me|this|it|with|in|to|a|an|the|own|real|actual|random|new|` +
		`tidal|api|key|secret|token|password|value|goes|before|use|production)[-_.!]*)+)$`)
	prompt          = regexp.MustCompile(`(?i:` + prompts + `)`)
	instructionForm = regexp.MustCompile(`^(?i:replace[-_]with[-_](?:[a-z]+[-_])*(?:key|secret|token)|(?:[a-z]+[-_])+(?:key|secret|token)[-_](?:goes[-_])?here)$`)
	// reminder matches words that could also be part of a passphrase, or a prefix of a random key.
	reminder = regexp.MustCompile(`(?i:(?:change|replace)[-_]?me|placeholder)`)
)

const prompts = `replace|change|insert|paste|your|here|placeholder|todo|fixme`

// placeholder describes the kind of placeholder that field is, ignoring quotes, or returns "" if it may be a
// key.
func placeholder(field string) string {
	field = unquoted(field)
	switch {
	case variable.MatchString(field):
		return "a variable that was not expanded"
	case filePath.MatchString(field):
		return "a file path"
	case blankedOut.MatchString(field), instructionForm.MatchString(field), instructionWords.MatchString(field) && prompt.MatchString(field):
		return "a placeholder"
	}
	return ""
}

// unquoted returns a field without the pair of quotes around it, if it has one.
func unquoted(field string) string {
	if last := len(field) - 1; last > 0 && field[0] == field[last] && strings.ContainsRune("\"'`", rune(field[0])) {
		return field[1:last]
	}
	return field
}

// doubt returns a warning if key is probably not what its author intended, and "" otherwise. Such a key stays
// valid, because clients may be sending it as written.
func doubt(key string) string {
	switch {
	case unquoted(key) != key:
		return "the quotes are part of the key, so clients must send them; remove them unless that is intended"
	case reminder.MatchString(key):
		return "the key looks like a placeholder; generate a real one with openssl rand -hex 32"
	}
	return ""
}
