package reach

import (
	"path/filepath"
	"slices"
	"strings"
)

// is reports whether word invokes program.
func is(word, program string) bool {
	return strings.TrimSuffix(filepath.Base(word), ".exe") == program
}

// withSSHOptions adds options that make ssh time out on a dead host and pass binary data unchanged. Unless
// attended is set, they also disable prompts. The operator's own options are kept, and commands other than
// ssh are left unchanged.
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
		// With cached credentials, sudo would pass the password line on to the command. -k ignores the cache.
		added = []string{"-S", "-k", "--prompt="}
	case at == 0:
		// Only a local sudo has a terminal to prompt on.
		added = []string{"-n"}
	}
	return slices.Concat(words[:at+1], added, words[at+1:])
}
