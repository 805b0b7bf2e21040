package hosts

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/rotationplan"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/job"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
)

// NewKeysCmds makes "tidalctl keys issue" and "tidalctl keys revoke".
func NewKeysCmds(f *kit.Factory) []*cobra.Command {
	return []*cobra.Command{newIssueCmd(f), newRevokeCmd(f)}
}

func newIssueCmd(f *kit.Factory) *cobra.Command {
	var flags kit.KeyFlags
	cmd := &cobra.Command{
		Use:   "issue NAME --roles LIST",
		Short: "Add an API key on all hosts",
		Long: `Add an API key on all hosts. Its secret is written to keys/NAME.key in the cluster directory
and is not printed. If the key already exists with these roles and collections, it keeps its secret.
No member is restarted. With --collections, the key can use only those collections, which need not
exist yet.` + jobHelp,
		Example:           "  tidalctl keys issue gateway --roles read,write\n  tidalctl keys issue blog --roles read,write --collections posts,comments",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	flags.AddTo(f, cmd)

	return newTaskCmd(f, cmd, func(args []string) (*task, error) {
		key, err := flags.Key(args[0])
		if err != nil {
			return nil, err
		}
		return issueTask(f, key), nil
	})
}

func issueTask(f *kit.Factory, key auth.Principal) *task {
	name := key.Name
	t := &task{
		f: f, notDone: "the key " + name + " was not issued", unfinished: "not all members accept the key " + name,
		again: []string{"keys", "issue", name, "--roles", strings.Join(kit.RoleNames(key.Roles), ",")},
	}
	effect := "all members would accept the key " + name
	if key.Limited() {
		list := kit.CollectionList(key.Collections)
		t.again = append(t.again, "--collections", list)
		effect += ", limited to " + list
	}

	t.change = func(_ context.Context, j *job.Job) (string, error) {
		return effect, j.IssueKey(key)
	}
	t.deliver = func(ctx context.Context, j *job.Job, a *answer) error {
		a.KeyFile = j.Dir.File(rotationplan.KeyFile(name))
		a.headline = "the members accept the key " + name + ", which is in " + a.KeyFile
		return t.install(ctx, j, a)
	}
	return t
}

func newRevokeCmd(f *kit.Factory) *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use:   "revoke NAME",
		Short: "Remove an API key from all hosts",
		Long: `Remove an API key from all hosts, including both of its secrets if it is being rotated. This also
invalidates its scoped tokens. The prompt shows when the key was last used. No member is restarted.` + jobHelp,
		Example:           "  tidalctl keys revoke contractor\n  tidalctl keys revoke contractor --yes",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: offerKeys(f).First,
	}
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")

	return newTaskCmd(f, cmd, func(args []string) (*task, error) {
		if !auth.IsKeyName(args[0]) {
			return nil, kit.BadArgument(fmt.Sprintf("invalid key name %q; expected up to 63 letters, digits, dashes, dots and underscores", args[0]), "tidalctl keys list")
		}
		return revokeTask(f, args[0], yes), nil
	})
}

func revokeTask(f *kit.Factory, name string, yes bool) *task {
	t := &task{
		f: f, notDone: "the key " + name + " was not revoked", unfinished: "the key " + name + " is not revoked on all hosts",
		again: []string{"keys", "revoke", name},
	}
	t.change = func(ctx context.Context, j *job.Job) (string, error) {
		credentials, _ := f.Selection().Credentials() // The job has connected with them.
		if err := j.RevokeKey(name, credentials.Token, time.Now()); err != nil {
			return "", revocationError(name, err)
		}

		use := "no member has seen it since starting"
		if idle := j.LastUse(name); idle != nil {
			use = "it was last used " + words.AgeOf(idle) + " ago"
		} else if j.RosterErr != nil {
			use = "its last use is unknown"
		}
		effect := "the key " + name + " would be revoked on all hosts; " + use
		if j.DryRun || !j.Changed() {
			return effect, nil
		}
		return effect, f.Confirm(ctx, yes, "Revoke it?", ctl.Lines(effect))
	}
	t.deliver = func(ctx context.Context, j *job.Job, a *answer) error {
		a.headline = "the key " + name + " is revoked"
		if err := t.install(ctx, j, a); err != nil {
			return err
		}
		return j.DiscardKey(ctx, name)
	}
	return t
}

func revocationError(name string, err error) error {
	if unknown, ok := errors.AsType[*job.UnknownKeyError](err); ok {
		return &cmderr.NotFoundError{Kind: "key", Name: name, Nearest: api.Nearest(name, unknown.Known), Try: []string{"tidalctl keys list"}}
	}
	if refused, ok := errors.AsType[*job.RefusedError](err); ok && refused.Code == job.CodeOperatorKey {
		return &cmderr.RefusedError{Code: refused.Code, Detail: refused.Detail, Try: []string{"tidalctl rotate api-key " + name + " --now --install  # replaces its secret"}}
	}
	return err
}

// offerKeys completes the names of the keys in the cluster directory.
func offerKeys(f *kit.Factory) kit.Names {
	return func(ctx context.Context) []kit.Offer {
		d, err := f.Dirs().Open("")
		if err != nil {
			return nil
		}
		return kit.Fixed(credential.KeyFileOf(d.Written(bundle.APIKeys)).Names()...)(ctx)
	}
}
