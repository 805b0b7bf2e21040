package install

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/judge"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/hostaccess"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
)

type writeOptions struct {
	f *kit.Factory

	Path     string
	Yes      bool
	Override []string
}

func newBundleWriteCmd(f *kit.Factory) *cobra.Command {
	o := &writeOptions{f: f}
	cmd := &cobra.Command{
		Use:   "write",
		Short: "Rewrite all bundles after you edit the settings or keys",
		Long: `Validate tidal.yaml and api.keys in the cluster directory, and rewrite every member's bundle.
Afterwards, run "tidalctl bundle install" on each host. Other commands ignore your edits to
these files, except for edits that revoke an API key or a role.

The command first compares the directory with the members, and shows what the bundles add and remove.
If no member responds, it reports that and continues. On a terminal, it asks before removing
access from a key that was used in the last five minutes.

Exit 6: the members have a change that is missing from the directory, so its bundles would
undo that change. Refresh the directory with "tidalctl init NAME --from". The command also
refuses an edit that reinstates a revoked credential or role, unless you pass
--override=revoked_credential. If that edit revokes another API key too, the command writes
only the revocation, and exits with 0.`,
		Example:     "  tidalctl bundle write\n  tidalctl bundle write --dry-run",
		Annotations: ctl.ImpactChange.Annotation(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := o.run(cmd.Context()); err != nil {
				return ctl.Failed("the bundles were not written", err)
			}
			return nil
		},
	}
	dirFlag(cmd, &o.Path)
	cmd.Flags().BoolVar(&o.Yes, "yes", false, "do not ask for confirmation")
	kit.OverrideFlag(cmd, &o.Override, hostaccess.CodeRevoked)
	return f.WithPreview(cmd, func(ctx context.Context, _ []string) ([]api.Check, error) {
		tx, compared, err := o.plan(ctx)
		if err != nil {
			return nil, err
		}
		checks := compared.checks(tx)
		for _, line := range remarksOnEdits(tx, compared) {
			checks = append(checks, kit.Passed("files", "%s", line))
		}
		return append(checks, kit.Effect("the bundles in %s would be rewritten", tx.Path)), nil
	})
}

// plan returns the directory with the operator's edits, and writes nothing.
func (o *writeOptions) plan(ctx context.Context) (*setup.Tx, *comparison, error) {
	tx, err := o.f.Dirs().Begin(o.Path)
	if err != nil {
		return nil, nil, err
	}

	compared := askAbout(ctx, o.f, tx.Dir)
	if err := tx.TakeEdits(); err != nil {
		return nil, nil, unusable(tx.Dir, err)
	}

	// Check for staleness first. An old copy may also have expired certificates, but renewing them is not the
	// fix.
	if err := compared.check(ctx, tx, judge.Write); err != nil {
		return nil, nil, err
	}

	reinstated := tx.Returning(tx.Shared().Credentials())
	if refusal := hostaccess.CheckRevoked(reinstated, o.Override, "your edit", "remove it"); refusal != nil {
		return o.planRevocations(ctx, compared, refusal)
	}

	if err := tx.Check(time.Now()); err != nil {
		return nil, nil, unusable(tx.Dir, err)
	}
	return tx, compared, unusable(tx.Dir, tx.CheckKeyFiles())
}

// planRevocations is like plan, but takes only the edits that revoke an API key or a role, because a
// revocation must not fail over the rest of the edit. It returns refusal if there are no such edits.
func (o *writeOptions) planRevocations(ctx context.Context, compared *comparison, refusal error) (*setup.Tx, *comparison, error) {
	tx, err := o.f.Dirs().Begin(o.Path)
	if err != nil {
		return nil, nil, err
	}

	revoked, err := tx.TakeRevocations("")
	if err != nil || len(revoked) == 0 {
		return nil, nil, refusal
	}
	if err := compared.check(ctx, tx, judge.Write); err != nil {
		return nil, nil, err
	}

	compared.warnings = append(compared.warnings, "the bundles only revoke "+credential.Describe(revoked)+", because the rest of "+refusal.Error())
	return tx, compared, unusable(tx.Dir, tx.Check(time.Now()))
}

func (o *writeOptions) run(ctx context.Context) error {
	tx, compared, err := o.plan(ctx)
	if err != nil {
		return err
	}

	lines := append(compared.lines(tx), remarksOnEdits(tx, compared)...)

	// A script that revokes a stolen key must not block on a prompt, so ask only in interactive sessions.
	if len(compared.changes.InUse()) > 0 && !o.Yes && o.f.CanAsk() {
		if err := o.f.Ask(ctx, "Clients that still use that key will fail. Write the bundles?", ctl.Lines(lines...)); err != nil {
			return err
		}
		lines = nil
	}
	for _, line := range lines {
		o.f.Note(line)
	}

	if err := tx.Publish(); err != nil {
		return err
	}
	compared.updateContexts(o.f, tx.Dir)

	f := o.f.ForDir(tx.Dir)
	next := "copy each bundle to its host and, on that host, run: sudo tidalctl bundle install BUNDLE"
	if f.Dirs().IsDefault(tx.Dir) {
		next = "run tidalctl hosts sync; or " + next
	}
	defer f.Note("next, " + next)
	return printBundles(o.f, tx, tx.Members, compared)
}

// remarksOnEdits returns warnings about edits that may be unintended. If no member responded, it also
// describes their effect.
func remarksOnEdits(tx *setup.Tx, compared *comparison) (lines []string) {
	if keys, err := auth.ParseKeys(tx.Written(bundle.APIKeys)); err == nil {
		for _, doubt := range keys.FormerDoubts() {
			lines = append(lines, "warning: "+tx.File(bundle.APIKeys)+": "+doubt)
		}
	}

	if len(compared.members.Reporting()) == 0 {
		granted, revoked := tx.Difference()
		for _, grant := range granted {
			lines = append(lines, "compared with the last ones, the bundles add "+grant.What)
		}
		for _, grant := range revoked {
			lines = append(lines, "compared with the last ones, the bundles remove "+grant.What)
		}
	}

	if tx.ChangesScheme() {
		lines = append(lines, "this turns TLS on or off, so restart all members together, and then correct the context with: "+hostaccess.RefreshCommand(tx.Dir, ""))
	}

	for _, m := range tx.Members {
		if _, belongs := compared.members.Named(m.Name); !belongs && compared.err == nil {
			lines = append(lines, m.Name+" has not joined yet, or has left; if it has left, a restore will wait for it until you run: tidalctl bundle remove "+m.Name)
		}
	}
	return lines
}
