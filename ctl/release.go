package ctl

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
)

// CodeReleaseUnsupported is the error code for a member that is older than client.OldestRelease.
const CodeReleaseUnsupported = "release_unsupported"

// anyReleaseCommands skip the version check, as do their subcommands. An operator needs them to inspect and back up an
// old cluster before upgrading it.
var anyReleaseCommands = []string{"version", "status", "wait", "upgrade", "backup save", "backup follow"}

// acceptsAnyRelease reports whether cmd skips the version check.
func acceptsAnyRelease(cmd *cobra.Command) bool {
	path := strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name()+" ") + " "
	return slices.ContainsFunc(anyReleaseCommands, func(name string) bool { return strings.HasPrefix(path, name+" ") })
}

// blameRelease adds a *client.ReleaseError to err if the cluster did not understand a request because it runs an
// unsupported release. It covers the commands that read no status, at no cost when they succeed.
func (f *Factory) blameRelease(ctx context.Context, err error) error {
	if f.detached || !client.HasCode(err, api.CodeNoRoute, api.CodeMethodNotAllowed, api.CodeBadRequest) {
		return err
	}

	c, unusable := f.Client(client.EndpointTimeout)
	if unusable != nil {
		return err
	}
	if outdated := c.CheckRelease(ctx); outdated != nil {
		return errors.Join(err, outdated)
	}
	return err
}

// explainRelease fills f for a member that runs an unsupported release, and returns the lines that say why.
func explainRelease(f *Fault, e *client.ReleaseError) []string {
	f.Exit = exitcode.Refused
	f.Code = CodeReleaseUnsupported
	f.Details = map[string]any{"member": e.Member, "oldest_release": client.OldestRelease}
	f.Try = []string{"tidalctl version", "tidalctl backup save STORE  # before the upgrade"}

	if len(e.Upgraded) > 0 {
		f.Try = []string{"tidalctl explain skipped_release", "tidalctl status"}
		return []string{e.Error()}
	}

	return []string{
		e.Error(),
		"to avoid downtime, upgrade to " + client.OldestRelease + " first, with the tidalctl and the manual of that release",
		"or stop all members, install this release, and start them again",
		"until then, use the tidalctl of the cluster's own release",
	}
}
