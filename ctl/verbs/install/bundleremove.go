package install

import (
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/judge"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

type removeOptions struct {
	f *kit.Factory

	Path string
}

// removal is a directory from which a member has been removed in memory only.
type removal struct {
	tx       *setup.Tx
	member   bundle.Member
	compared *comparison
}

func newBundleRemoveCmd(f *kit.Factory) *cobra.Command {
	o := &removeOptions{f: f}
	cmd := &cobra.Command{
		Use:   "remove NAME",
		Short: "Delete the bundle of a member that has left the cluster",
		Long: `Delete a member's bundle and certificate from the cluster directory, and remove the member from
the list in tidal.yaml and from the context. You need this only for a member that never joined,
or that is lost while the cluster is down, because "tidalctl members remove" updates the list itself.
It does not revoke anything: if you no longer control the host, rotate the keys and the CA.`,
		Example:           "  tidalctl bundle remove db4",
		Annotations:       ctl.ImpactChange.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: kit.Names(o.offer).First,
		RunE:              func(cmd *cobra.Command, args []string) error { return o.run(cmd.Context(), args[0]) },
	}
	dirFlag(cmd, &o.Path)
	return f.WithPreview(cmd, func(ctx context.Context, args []string) ([]api.Check, error) {
		r, err := o.plan(ctx, args[0])
		if err != nil {
			return nil, err
		}
		return append(r.compared.checks(r.tx), kit.Effect("the bundle and the certificate of %s would be deleted", args[0])), nil
	})
}

func (o *removeOptions) offer(ctx context.Context) []kit.Offer {
	d, err := o.f.Dirs().Open(o.Path)
	if err != nil {
		return nil
	}
	return kit.Fixed(memberNames(d)...)(ctx)
}

func (o *removeOptions) plan(ctx context.Context, name string) (*removal, error) {
	tx, err := o.f.Dirs().Begin(o.Path)
	if err != nil {
		return nil, err
	}
	if names := memberNames(tx.Dir); !slices.Contains(names, name) && !tx.Removals().Has(name) {
		return nil, &cmderr.NotFoundError{Kind: "bundle", Name: name, Nearest: api.Nearest(name, names)}
	}

	r := &removal{tx: tx, compared: askAbout(ctx, o.f, tx.Dir)}
	r.member, _ = tx.Member(name)

	// With a shorter list, fewer empty disks could create the cluster again.
	if r.compared.err == nil {
		tx.NoteCreated(time.Now())
	}
	if err := tx.Remove(name); err != nil {
		return nil, unusable(tx.Dir, err)
	}

	r.compared.takeRevocations(tx)
	return r, r.compared.check(ctx, tx, judge.Write)
}

func (o *removeOptions) run(ctx context.Context, name string) error {
	const notRemoved = "the bundle was not removed"
	r, err := o.plan(ctx, name)
	if err != nil {
		return ctl.Failed(notRemoved, err)
	}

	report(o.f, r.tx, r.compared)
	if _, belongs := r.compared.members.Named(name); belongs {
		o.f.Note("warning: " + name + " is still a member, and no rotation can finish without its bundle; to remove it: tidalctl members remove " + name)
	}
	if err := r.tx.Publish(); err != nil {
		return ctl.Failed(notRemoved, err)
	}

	r.compared.updateContexts(o.f, r.tx.Dir)
	o.f.Dirs().UpdateContexts(r.tx.Dir, []string{r.member.URL()}, nil)
	o.f.Note("removed the bundle of " + name + "; these remain:")
	return printBundles(o.f, r.tx, r.tx.Members, r.compared)
}
