package install

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/setup"
	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

const (
	notInitialized = "the cluster was not set up"
	maxValidDays   = 3650
	day            = 24 * time.Hour

	usageCerts = "take certificates that were issued elsewhere from this `directory`, as NAME.pem and NAME.key"
)

type initOptions struct {
	f *kit.Factory
	setup.Options

	ValidDays int
	Backup    string
	Protected bool
}

// NewInitCmd makes "tidalctl init".
func NewInitCmd(f *kit.Factory) *cobra.Command {
	f.Prints("bundles", "The bundles that were written: init, bundle add, bundle write, bundle remove.", bundlesAnswer{})
	o := &initOptions{f: f}
	cmd := &cobra.Command{
		Use:   "init NAME HOST...",
		Short: "Write the keys, certificates and bundles of a new cluster",
		Long: `Write all that a new cluster with TLS needs into the directory NAME: an authority, the keys,
the settings, and one bundle for each host. Copy each bundle to its host, and run
"tidalctl start BUNDLE" there. The command contacts no host, and overwrites nothing.

It also adds the context NAME, and makes it the default. The private key of the authority
is in no bundle. Keep the directory: "tidalctl bundle" and "tidalctl rotate" need it.

HOST is a host name or an IP address at which clients and the other members reach the
host. Its full form is [MEMBER=]HOST[:PORT[:PEERPORT]]. By default, a member is named after
the first label of its host, and serves clients on port 9500 and members on that port + 100.

To use an authority of your own, name its certificate in --ca-file, and either its key in
--ca-key-file, or the certificates that it has issued in --certs. Its key is not copied.`,
		Example: `  tidalctl init prod db1.example db2.example db3.example
  tidalctl init prod us-east=10.0.0.1 us-west=10.0.1.1 ap-south=10.0.2.1 --protected
  tidalctl init prod db1.example db2.example db3.example --ca-file ca.pem --ca-key-file ca.key`,
		Annotations:       ctl.ImpactChange.Annotation(),
		ValidArgsFunction: cobra.NoFileCompletions,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) < 2 {
				return errors.New("name the cluster and its hosts, as in: tidalctl init prod db1.example db2.example db3.example")
			}
			return nil
		},
		RunE: func(_ *cobra.Command, args []string) error { return o.run(args) },
	}

	flags := cmd.Flags()
	flags.StringVar(&o.Path, "dir", "", "write into this new or empty `directory`; default: NAME")
	flags.StringVar(&o.CAFile, "ca-file", "", "the `file` with the certificate of your own authority")
	flags.StringVar(&o.CAKeyFile, "ca-key-file", "", "the `file` with the private key of that authority")
	flags.StringVar(&o.Certs, "certs", "", usageCerts)
	flags.IntVar(&o.ValidDays, "valid-days", int(setup.DefaultLifetime/day), "the `number` of days for which the certificates of members are valid")
	flags.StringVar(&o.Backup, "backup", "", "the `store` of the cluster's backups, for the context")
	flags.BoolVar(&o.Protected, "protected", false, "a change of the cluster needs -c NAME on the command line")
	kit.FlagFiles(cmd, "dir", "ca-file", "ca-key-file", "certs", "backup")
	return f.WithPreview(cmd, o.preview)
}

// plan checks all that can be checked before anything is written.
func (o *initOptions) plan(args []string) (*setup.Draft, error) {
	if err := o.parse(args); err != nil {
		return nil, err
	}

	draft, err := setup.Plan(o.Options, time.Now())
	if errors.Is(err, setup.ErrExists) {
		return nil, &ctl.RefusedError{Code: "directory_exists", Detail: err.Error(), Try: []string{"tidalctl bundle add HOST  # for one more member"}}
	}
	if err != nil {
		return nil, kit.BadArgument(err.Error())
	}

	contexts, err := o.f.Contexts()
	if err != nil {
		return nil, err
	}
	_, err = contexts.Prepare(o.context())
	return draft, err
}

func (o *initOptions) parse(args []string) error {
	ownSources := 0
	for _, source := range []string{o.CAKeyFile, o.Certs} {
		if source != "" {
			ownSources++
		}
	}
	switch {
	case o.CAFile == "" && ownSources > 0:
		return kit.BadArgument("--ca-key-file and --certs need --ca-file, the certificate of the authority")
	case o.CAFile != "" && ownSources != 1:
		return kit.BadArgument("--ca-file needs either --ca-key-file, to issue the certificates, or --certs, which has them")
	case o.ValidDays < 1 || o.ValidDays > maxValidDays:
		return kit.BadArgument(fmt.Sprintf("--valid-days is %d; expected 1 to %d", o.ValidDays, maxValidDays))
	}

	// A user who forgets the name would get a cluster without its first host.
	_, domain, dotted := strings.Cut(args[0], ".")
	sharesDomain := dotted && strings.HasSuffix(args[1], "."+domain)
	if sharesDomain || net.ParseIP(args[0]) != nil {
		return kit.BadArgument(fmt.Sprintf("the first argument is the name of the cluster, and %q looks like a host", args[0]), "tidalctl init NAME HOST...")
	}

	o.Name = args[0]
	o.Path = cmp.Or(o.Path, o.Name)
	o.Lifetime = time.Duration(o.ValidDays) * day
	for _, arg := range args[1:] {
		m, err := bundle.ParseMember(arg)
		if err != nil {
			return kit.BadArgument(err.Error())
		}
		o.Members = append(o.Members, m)
	}
	return nil
}

// context returns the context of the cluster without its files, which may not exist yet.
func (o *initOptions) context() ctl.ContextInfo {
	return ctl.ContextInfo{Name: o.Name, Endpoints: kit.NamesOf(o.Members, bundle.Member.URL), Backup: o.Backup, Protected: o.Protected}
}

func (o *initOptions) preview(_ context.Context, args []string) ([]api.Check, error) {
	_, err := o.plan(args)
	return []api.Check{kit.Effect("%s would get the authority, the keys and a bundle for each host, and %s would become the default context", o.Path, o.Name)}, err
}

func (o *initOptions) run(args []string) error {
	draft, err := o.plan(args)
	if err != nil {
		return ctl.Failed(notInitialized, err)
	}
	d, err := draft.Create()
	if err != nil {
		return ctl.Failed(notInitialized, err)
	}
	if err := o.addContext(d); err != nil {
		return ctl.Failed(notInitialized, errors.Join(err, d.Discard()))
	}

	if err := printBundles(o.f, d, d.Members); err != nil {
		return err
	}
	o.advise(d)
	return nil
}

func (o *initOptions) addContext(d *setup.Dir) error {
	contexts, err := o.f.Contexts()
	if err != nil {
		return err
	}

	c := o.context()
	c.TokenFile = d.File(bundle.OperatorKey)
	c.CAFile = d.File(bundle.Authorities)
	c, err = contexts.Prepare(c)
	if err != nil {
		return err
	}
	return contexts.Add(c, true)
}

func (o *initOptions) advise(d *setup.Dir) {
	o.f.Note(d.Name + " is the default context; keep " + d.Path + ", which has its secrets")
	if variable := o.f.Overriding(); variable != "" {
		o.f.Note("but in this terminal " + variable + " is set, which takes precedence")
	}
	if len(d.Members) < 3 {
		o.f.Note("with fewer than three members, the cluster stops when one of them fails")
	}

	first, err := d.Certificate(d.Members[0].Name)
	if err == nil && o.Certs == "" && time.Until(first.NotAfter) < o.Lifetime-day {
		o.f.Note("warning: the authority expires on " + first.NotAfter.UTC().Format(time.DateOnly) + ", and the certificates with it; before then: tidalctl rotate authority")
	}

	example := words.Quote(filepath.Base(d.BundlePath(d.Members[0].Name)))
	o.f.Note("next, copy each bundle to its host, and run there, for example: sudo tidalctl start " + example)
}
