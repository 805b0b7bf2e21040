package reach

import (
	"path/filepath"
	"slices"
	"strings"
)

// is reports whether a word names a program.
func is(word, program string) bool {
	return strings.TrimSuffix(filepath.Base(word), ".exe") == program
}

// withSSHOptions makes ssh give up on a dead host, and pass archives unchanged. Unless a person attends, ssh must not ask a question
// either. An option that the operator has given stays. Other programs than ssh get no options.
func withSSHOptions(words []string, attended bool) []string {
	if !is(words[0], "ssh") {
		return words
	}

	options := []string{"ConnectTimeout=10", "ServerAliveInterval=10", "RequestTTY=no"}
	if !attended {
		options = append(options, "BatchMode=yes")
	}

	given := strings.ToLower(strings.Join(words, " "))
	var added []string
	for _, option := range options {
		name, _, _ := strings.Cut(option, "=")
		if !strings.Contains(given, strings.ToLower(name)) {
			added = append(added, "-o", option)
		}
	}
	return slices.Concat(words[:1], added, words[1:])
}

// sudoAt returns the position of sudo in a command, or -1.
func sudoAt(words []string) int {
	return slices.IndexFunc(words, func(word string) bool { return is(word, "sudo") })
}

// withSudoOptions makes sudo read its password from the first line of stdin or, without a password, fail if it needs one.
func withSudoOptions(words []string, hasPassword bool) []string {
	var added []string
	at := sudoAt(words)
	switch {
	case at < 0:
	case hasPassword:
		// With a cached login, sudo would leave the line to the command. -k ignores the cache.
		added = []string{"-S", "-k", "--prompt="}
	case at == 0:
		// Only on this machine does sudo have a terminal on which it could ask.
		added = []string{"-n"}
	}
	return slices.Concat(words[:at+1], added, words[at+1:])
}
