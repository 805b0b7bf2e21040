package ssh

import (
	"path/filepath"
	"slices"
	"strings"
)

const (
	// sshFailed is the exit code with which ssh reports its own errors.
	sshFailed = 255
	// sshValueOptions lists the ssh options that take a value.
	sshValueOptions = "BbcDEeFIiJLlmOoPpQRSWw"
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

	// The keepalives also stop a firewall or NAT gateway from dropping a shared connection that is idle.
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

// remoteCommandAt returns the position at which the remote command begins in an ssh command line, or
// len(words) if it has none. ssh accepts options both before and after the destination.
func remoteCommandAt(words []string) int {
	hasDestination := false
	for i := 1; i < len(words); i++ {
		word := words[i]
		switch {
		case strings.HasPrefix(word, "-"):
			valueFollows := strings.IndexAny(word, sshValueOptions) == len(word)-1
			if valueFollows {
				i++
			}
		case hasDestination:
			return i
		default:
			hasDestination = true
		}
	}
	return len(words)
}

// promptMayHelp reports whether a login that failed in batch mode might succeed if ssh could ask for a
// password, a passphrase or the confirmation of a host key. OpenSSH does not translate its messages.
func promptMayHelp(result Result) bool {
	unreachable := containsAny(result.Stderr, "connect to host", "resolve hostname", "connect failed", "timed out")
	return result.Exit == sshFailed && !unreachable
}

func containsAny(text string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}
