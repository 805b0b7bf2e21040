package install

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/setup"
	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

type addOptions struct {
	f *kit.Factory

	Path  string
	Certs string
	Move  bool
}

// addition is a member that was checked, and is not yet stored in its directory.
type addition struct {
	dir         *setup.Dir
	member      bundle.Member
	others      []bundle.Member
	formerURL   string // of a member that moves
	certificate []byte
}

func newBundleAddCmd(f *kit.Factory) *cobra.Command {
	o := &addOptions{f: f}
	cmd := &cobra.Command{
		Use:   "add HOST",
		Short: "Write the bundle of one more member",
		Long: `Write the bundle of one more member, and add its endpoint to the context. HOST has the form
[MEMBER=]HOST[:PORT[:PEERPORT]], as in "tidalctl init". On that host, run "tidalctl start
BUNDLE", and then "tidalctl join --seed URL". The other members need no change.

A member that has a bundle already is refused, unless --move gives it another address.`,
		Example:           "  tidalctl bundle add db4.example\n  tidalctl bundle add db2=db7.example --move",
		Annotations:       ctl.ImpactChange.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE:              func(_ *cobra.Command, args []string) error { return o.run(args[0]) },
	}
	dirFlag(cmd, &o.Path)
	cmd.Flags().StringVar(&o.Certs, "certs", "", usageCerts)
	cmd.Flags().BoolVar(&o.Move, "move", false, "give a member that has a bundle another address")
	kit.FlagFiles(cmd, "certs")
	return f.WithPreview(cmd, func(_ context.Context, args []string) ([]api.Check, error) {
		a, err := o.plan(args[0])
		if err != nil {
			return nil, err
		}
		return []api.Check{kit.Effect("%s would be written, for %s at %s", a.dir.BundlePath(a.member.Name), a.member.Name, a.member.URL())}, nil
	})
}

func (o *addOptions) plan(host string) (*addition, error) {
	m, err := bundle.ParseMember(host)
	if err != nil {
		return nil, kit.BadArgument(err.Error())
	}
	d, err := o.f.SetupDir(o.Path)
	if err != nil {
		return nil, err
	}

	a := &addition{dir: d, member: m}
	former, exists := d.Member(m.Name)
	switch {
	case exists && former == m && !o.Move:
		return nil, &ctl.RefusedError{Code: "bundle_exists", Detail: fmt.Sprintf("%s has a bundle already, which also replaces a lost disk: %s", m.Name, d.BundlePath(m.Name))}
	case exists && !o.Move:
		return nil, &ctl.RefusedError{Code: "bundle_exists", Detail: fmt.Sprintf("%s is the name of the member at %s; choose another one with NAME=HOST, or move that member with --move", m.Name, former.HTTPAddr)}
	case exists:
		a.formerURL = former.URL()
	case o.Move:
		return nil, &ctl.NotFoundError{Kind: "bundle", Name: m.Name, Nearest: api.Nearest(m.Name, memberNames(d)), Try: []string{"tidalctl bundle add NAME=HOST --move"}}
	}

	a.others = slices.DeleteFunc(slices.Clone(d.Members), func(other bundle.Member) bool { return other.Name == m.Name })
	if err := setup.CheckDistinct(append(slices.Clip(a.others), m)); err != nil {
		return nil, kit.BadArgument(err.Error())
	}
	a.certificate, err = d.NewCertificate(m, o.Certs, time.Now())
	if err == nil {
		err = d.CheckShared(m)
	}
	return a, unusable(d, err)
}

func (o *addOptions) run(host string) error {
	const notWritten = "the bundle was not written"
	a, err := o.plan(host)
	if err != nil {
		return ctl.Failed(notWritten, err)
	}

	d := a.dir
	d.Members = append(slices.Clip(a.others), a.member)
	err = d.Write(setup.CertificateFile(a.member.Name), a.certificate)
	if err == nil {
		err = d.WriteBundles()
	}
	if err != nil {
		return ctl.Failed(notWritten, err)
	}
	updateContexts(o.f, d, a.formerURL, a.member.URL())

	if err := printBundles(o.f, d, []bundle.Member{a.member}); err != nil {
		return err
	}
	o.f.Note("next, copy the bundle to " + a.member.Host() + ", and run there: sudo tidalctl start " + filepath.Base(d.BundlePath(a.member.Name)))
	return nil
}
