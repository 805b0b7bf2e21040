package hostaccess

import (
	"cmp"
	"fmt"
	"net/url"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/judge"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
)

// CodeStaleDirectory is the error code for a cluster directory that is missing the cluster's latest change.
const CodeStaleDirectory = "stale_directory"

// RefreshFrom returns a shell command that rebuilds the cluster directory from a host's files. An empty host
// or cluster becomes a placeholder.
func RefreshFrom(host, cluster string) string {
	host = cmp.Or(host, "HOST")
	return packCommand(host) + " && " + collectCommand(host) + " | tidalctl init " + words.Quote(cmp.Or(cluster, "NAME")) + " --from -"
}

// packCommand returns a shell command that archives a host's files in the operator's home directory there.
// The archive cannot go to stdout, because sudo needs a terminal to ask for a password.
func packCommand(host string) string {
	return "ssh -t " + words.Quote(host) + " 'umask 077; sudo tar -chC " + bundle.SystemDir + " . > " + archiveOf(host) + "'"
}

// collectCommand returns a shell command that prints and deletes the archive that packCommand creates.
func collectCommand(host string) string {
	return fmt.Sprintf("ssh %s 'cat %s && rm %[2]s'", words.Quote(host), archiveOf(host))
}

// archiveOf returns a file name that needs no quoting. It differs between hosts, which may share a home
// directory.
func archiveOf(host string) string { return "tidal-" + url.QueryEscape(host) + ".tar" }

// RefreshFromAll is like RefreshFrom, but combines the files from several hosts.
func RefreshFromAll(hosts []string, cluster string) []string {
	if len(hosts) < 2 {
		return []string{RefreshFrom(cmp.Or(hosts...), cluster)}
	}

	var pack string
	line := "tidalctl init " + words.Quote(cluster)
	for _, host := range hosts {
		pack += packCommand(host) + " && "
		line += fmt.Sprintf(" --from <(%s)", collectCommand(host))
	}
	return []string{pack + line + "  # in bash or zsh"}
}

// RefreshCommand is like RefreshFrom for the existing directory d. host defaults to the first member's host.
func RefreshCommand(d *setup.Dir, host string) string {
	if host == "" && len(d.Members) > 0 {
		host = d.Members[0].Host()
	}
	return RefreshFrom(host, d.Name) + " --dir " + words.Quote(d.Path)
}

// Outdated returns the error for a command that would write bundles from a stale cluster directory.
func Outdated(d *setup.Dir, stale *judge.Refusal) error {
	return &cmderr.RefusedError{
		Code: CodeStaleDirectory, Detail: stale.Error(),
		Try: []string{"tidalctl hosts sync  # then redo your change", RefreshCommand(d, stale.Source()) + "  # or by hand"},
	}
}
