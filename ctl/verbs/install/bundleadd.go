package install

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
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

type addOptions struct {
	f *kit.Factory

	Path     string
	Certs    string
	Move     bool
	NonVoter bool
}

// addition is a new member that has been validated but not yet stored in the directory.
type addition struct {
	tx        *setup.Tx
	member    bundle.Member
	formerURL string // the previous URL, if the member is moving
	compared  *comparison
}

func newBundleAddCmd(f *kit.Factory) *cobra.Command {
	o := &addOptions{f: f}
	cmd := &cobra.Command{
		Use:   "add HOST",
		Short: "Write the bundle for a new member",
		Long: `Write the bundle for a new member and add its endpoint to the context. HOST has the form
[MEMBER=]HOST[:PORT[:PEERPORT]], as in "tidalctl init". On that host, run "tidalctl start
BUNDLE", and then "tidalctl join --seed URL". Nothing needs to change on the other members.

The member is also added to the member list in tidal.yaml, which a restore uses to bootstrap a new cluster.

If the member already has a bundle, the command refuses unless you pass --move to change its address.`,
		Example:           "  tidalctl bundle add db4.example\n  tidalctl bundle add db2=db7.example --move",
		Annotations:       ctl.ImpactChange.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE:              func(cmd *cobra.Command, args []string) error { return o.run(cmd.Context(), args[0]) },
	}
	dirFlag(cmd, &o.Path)
	cmd.Flags().StringVar(&o.Certs, "certs", "", usageCerts)
	cmd.Flags().BoolVar(&o.Move, "move", false, "change the address of a member that already has a bundle")
	cmd.Flags().BoolVar(&o.NonVoter, "non-voter", false, "the member will join with --non-voter, and keeps that role after a restore")
	kit.FlagFiles(cmd, "certs")
	return f.WithPreview(cmd, func(ctx context.Context, args []string) ([]api.Check, error) {
		a, err := o.plan(ctx, args[0])
		if err != nil {
			return nil, err
		}
		effect := kit.Effect("%s would be written, for %s at %s", a.tx.BundlePath(a.member.Name), a.member.Name, a.member.URL())
		return slices.Concat(a.compared.checks(a.tx), addressChecks(a.tx.Members), []api.Check{effect}), nil
	})
}

func (o *addOptions) plan(ctx context.Context, host string) (*addition, error) {
	m, err := bundle.ParseMember(host)
	if err != nil {
		return nil, kit.BadArgument(err.Error())
	}
	tx, err := o.f.Dirs().Begin(o.Path)
	if err != nil {
		return nil, err
	}

	m.Plain = tx.Plain()
	a := &addition{tx: tx, member: m}
	former, exists := tx.Member(m.Name)
	switch {
	case exists && former == m && !o.Move:
		return nil, &cmderr.RefusedError{Code: "bundle_exists", Detail: fmt.Sprintf("%s already has a bundle, which you can also use to replace a lost disk: %s", m.Name, tx.BundlePath(m.Name))}
	case exists && !o.Move:
		return nil, &cmderr.RefusedError{Code: "bundle_exists", Detail: fmt.Sprintf("%s is the name of the member at %s; choose another one with NAME=HOST, or move that member with --move", m.Name, former.HTTPAddr)}
	case exists:
		a.formerURL = former.URL()
	case o.Move && !tx.Removals().Has(m.Name):
		return nil, &cmderr.NotFoundError{Kind: "bundle", Name: m.Name, Nearest: api.Nearest(m.Name, memberNames(tx.Dir)), Try: []string{"tidalctl bundle add NAME=HOST --move"}}
	}

	others := slices.DeleteFunc(slices.Clone(tx.Members), func(other bundle.Member) bool { return other.Name == m.Name })
	if err := setup.CheckDistinct(append(others, m)); err != nil {
		return nil, kit.BadArgument(err.Error())
	}

	a.compared = askAbout(ctx, o.f, tx.Dir)
	a.compared.takeRevocations(tx)
	if err := a.compared.check(ctx, tx, judge.AddMember); err != nil {
		return nil, err
	}
	return a, unusable(tx.Dir, o.add(a, former))
}

// add adds the member to the directory. If the member is moving, former holds its previous address.
func (o *addOptions) add(a *addition, former bundle.Member) error {
	tx := a.tx

	// A member that moves keeps its additional SANs.
	keep := slices.DeleteFunc(bundle.NamesIn(tx.Written(setup.CertificateFile(former.Name))), func(name string) bool { return name == former.Host() })
	certificate, err := tx.NewCertificate(a.member, o.Certs, keep, time.Now())
	if unneeded := errors.Is(err, setup.ErrNoAuthority) && tx.Plain(); err != nil && !unneeded {
		return err
	}
	if lost := setup.Uncovered(keep, certificate); len(lost) > 0 {
		o.f.Note("warning: the new certificate is not valid for " + strings.Join(lost, ", ") + ", unlike the previous one")
	}

	if err := tx.Add(a.member, certificate); err != nil {
		return err
	}
	if o.NonVoter {
		if err := tx.SetRole(a.member.Name, true); err != nil {
			return err
		}
	}

	_, err = tx.Bundle(a.member)
	return err
}

func (o *addOptions) run(ctx context.Context, host string) error {
	const notWritten = "the bundle was not written"
	a, err := o.plan(ctx, host)
	if err != nil {
		return ctl.Failed(notWritten, err)
	}

	tx := a.tx
	report(o.f, tx, a.compared)
	if err := tx.Publish(); err != nil {
		return ctl.Failed(notWritten, err)
	}
	a.compared.updateContexts(o.f, tx.Dir)
	o.f.Dirs().UpdateContexts(tx.Dir, []string{a.formerURL}, []string{a.member.URL()})

	if err := printBundles(o.f, tx, []bundle.Member{a.member}, a.compared); err != nil {
		return err
	}
	o.advise(a)
	return nil
}

func (o *addOptions) advise(a *addition) {
	f := o.f.ForDir(a.tx.Dir)
	next := "copy the bundle to " + a.member.Host() + " and, on that host, run: sudo tidalctl start " + filepath.Base(a.tx.BundlePath(a.member.Name))
	if f.Dirs().IsDefault(a.tx.Dir) {
		next = "run tidalctl hosts start " + a.member.Name + ", or " + next
	}
	next = "next, " + next

	b, err := a.tx.Bundle(a.member)
	switch {
	case err != nil || !b.Joins || a.formerURL != "":
		f.Note(next)
		return
	case b.JoinsAsNonVoter():
		f.Note(next + ", and then: sudo tidalctl join --non-voter")
	default:
		f.Note(next + ", and then: sudo tidalctl join")
	}

	if a.compared.err != nil && time.Now().Before(a.tx.CreateUntil) {
		o.f.Note("if the cluster has not been bootstrapped yet, " + a.member.Name + " takes part in the bootstrap only if you start all members with --new-cluster")
	}
}
