package install

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"reflect"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/contexts"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/hostaccess"
	"github.com/tidaldb/tidal/daemon/api"
)

const (
	notInitialized = "the cluster was not set up"
	day            = 24 * time.Hour

	usageCerts = "use externally issued certificates from this `directory`, named NAME.pem and NAME.key"
)

type initOptions struct {
	f *kit.Factory
	setup.Options

	From      []string
	Override  []string
	ValidDays int
	Backup    string
	Protected bool
}

// NewInitCmd makes "tidalctl init".
func NewInitCmd(f *kit.Factory) *cobra.Command {
	f.Prints("bundles", "The bundles that were written: init, bundle add, bundle write, bundle remove.", bundlesAnswer{})
	o := &initOptions{f: f}
	cmd := &cobra.Command{
		Use:   "init NAME [HOST...]",
		Short: "Generate a cluster's keys, certificates and bundles",
		Long: `Create the cluster directory NAME with everything that a new TLS cluster needs: a certificate
authority (CA), keys, settings, and one bundle per host. Copy each bundle to its host and run
"tidalctl start BUNDLE" there. The command never overwrites existing files.

It also adds the context NAME and makes it the default. The CA's private key is not included in
any bundle. Keep the directory, because "tidalctl bundle" and "tidalctl rotate" need it.

HOST is the host name or IP address that clients and the other members connect to.
Its full form is [MEMBER=]HOST[:PORT[:PEERPORT]]. By default, a member is named after
the first label of its host name, its client port is 9500, and its peer port is the client port + 100.

To use your own CA, pass its certificate with --ca-file, and either its private key with
--ca-key-file or the certificates that it issued with --certs. The CA's key is not copied.

With --from and no hosts, the command recreates the directory and context of an existing cluster
from a copy of one host's files. Use this to refresh an outdated directory, replace a lost one, or
adopt a cluster that was set up by hand. The CA's key is not stored on any host, so if you do not
have it either, run "tidalctl rotate authority" next.

With both --from and hosts, the new cluster inherits the previous cluster's API keys and settings.
Use this to restore onto new hosts.`,
		Example: `  tidalctl init prod db1.example db2.example db3.example
  tidalctl init prod us-east=10.0.0.1 us-west=10.0.1.1 ap-south=10.0.2.1 --protected
  tidalctl init prod db1.example db2.example db3.example --ca-file ca.pem --ca-key-file ca.key
  ssh root@db1.example tar -chC /etc/tidal . | tidalctl init prod --from -`,
		Annotations:       ctl.ImpactChange.Annotation(),
		ValidArgsFunction: cobra.NoFileCompletions,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 && len(o.From) > 0 {
				return errors.New("name the cluster, as in: tidalctl init prod --from DIR")
			}
			if len(args) < 2 && len(o.From) == 0 {
				return errors.New("name the cluster and its hosts, as in: tidalctl init prod db1.example db2.example db3.example")
			}
			return nil
		},
		PreRunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("valid-days") {
				o.Lifetime = time.Duration(o.ValidDays) * day
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error { return o.run(cmd.Context(), args) },
	}

	flags := cmd.Flags()
	flags.StringVar(&o.Path, "dir", "", "write to this `directory`, which must be new or empty unless --from refreshes it; default: NAME")
	flags.StringArrayVar(&o.From, "from", nil, "a copy of a host's files: a `directory`, a tar archive, or - for an archive on stdin; may be repeated")
	flags.StringSliceVar(&o.Names, "alt-name", nil, "an additional `name` or IP address (SAN) for all members' certificates, such as a load balancer's; may be repeated")
	flags.StringVar(&o.CAFile, "ca-file", "", "your own CA's certificate `file`")
	flags.StringVar(&o.CAKeyFile, "ca-key-file", "", "your own CA's private key `file`")
	flags.StringVar(&o.Certs, "certs", "", usageCerts)
	flags.IntVar(&o.ValidDays, "valid-days", int(setup.DefaultLifetime/day), "`number` of days that the members' certificates are valid for")
	flags.StringVar(&o.Backup, "backup", "", "the cluster's backup `store`, to save in the context")
	flags.BoolVar(&o.Protected, "protected", false, "require -c NAME on the command line for any change to the cluster")
	kit.OverrideFlag(cmd, &o.Override, hostaccess.CodeRevoked)
	kit.FlagFiles(cmd, "dir", "from", "ca-file", "ca-key-file", "certs", "backup")
	return f.WithPreview(cmd, o.preview)
}

// plan checks all that can be checked before anything is written.
func (o *initOptions) plan(ctx context.Context, args []string) (*setup.Draft, error) {
	if err := o.parse(args); err != nil {
		return nil, err
	}
	if len(o.From) > 0 {
		if err := o.inherit(ctx); err != nil {
			return nil, err
		}
	}

	draft, err := setup.Plan(o.Options, time.Now())
	if errors.Is(err, setup.ErrExists) {
		return nil, &cmderr.RefusedError{Code: "directory_exists", Detail: err.Error(), Try: o.elsewhere()}
	}
	if err != nil {
		return nil, kit.BadArgument(err.Error())
	}

	stored, err := o.f.Selection().List()
	if err != nil {
		return nil, err
	}
	if _, replaces := o.lostContext(); !replaces {
		_, err = stored.Prepare(o.context())
	}
	return draft, err
}

// elsewhere returns the advice to show if the directory already exists.
func (o *initOptions) elsewhere() []string {
	if len(o.From) > 0 {
		return []string{"tidalctl init OTHER HOST... --from DIR  # a new cluster needs a name and a directory of its own"}
	}
	return []string{"tidalctl members add HOST  # to add a member"}
}

// lostContext returns the previous cluster's context if the new cluster reuses its name and its directory is
// gone.
func (o *initOptions) lostContext() (contexts.Info, bool) {
	stored, _ := o.f.Selection().List() // The caller has read them.
	former, err := stored.Named(o.Name)
	return former, err == nil && len(o.From) > 0 && former.CAFile != "" && !exists(former.CAFile)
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
		return kit.BadArgument("--ca-key-file and --certs need --ca-file, the CA certificate")
	case o.CAFile != "" && ownSources != 1:
		return kit.BadArgument("--ca-file needs either --ca-key-file, to issue the certificates, or --certs, to use existing ones")
	}
	if err := kit.CheckValidDays(o.ValidDays); err != nil {
		return err
	}

	var err error
	o.Names, err = kit.SharedNames("--alt-name", o.Names)
	if err != nil {
		return err
	}

	// A user who forgets the name would get a cluster without its first host.
	_, domain, dotted := strings.Cut(args[0], ".")
	sharesDomain := dotted && strings.HasSuffix(args[1], "."+domain)
	if sharesDomain || net.ParseIP(args[0]) != nil {
		return kit.BadArgument(fmt.Sprintf("the first argument must be the cluster's name, but %q looks like a host", args[0]), "tidalctl init NAME HOST...")
	}

	o.Name = args[0]
	o.Path = cmp.Or(o.Path, o.Name)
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
func (o *initOptions) context() contexts.Info {
	return contexts.Info{Name: o.Name, Endpoints: kit.NamesOf(o.Members, bundle.Member.URL), Backup: o.Backup, Protected: o.Protected}
}

func (o *initOptions) preview(ctx context.Context, args []string) ([]api.Check, error) {
	if len(args) == 1 {
		o.Name = args[0]
		return o.previewRefresh(ctx)
	}

	draft, err := o.plan(ctx, args)
	if err != nil {
		return nil, err
	}

	checks := addressChecks(o.Members)
	for _, warning := range draft.ClientWarnings() {
		checks = append(checks, api.Check{Code: "clients", OK: true, Warning: true, Detail: warning})
	}
	return append(checks, kit.Effect("%s would get the CA, the keys and a bundle for each host, and %s would become the default context", o.Path, o.Name)), nil
}

func (o *initOptions) run(ctx context.Context, args []string) error {
	if len(args) == 1 {
		o.Name = args[0]
		return o.runRefresh(ctx)
	}

	draft, err := o.plan(ctx, args)
	if err != nil {
		return ctl.Failed(notInitialized, err)
	}

	c := o.context()
	former, replaces := o.lostContext()
	if replaces {
		c.Backup = cmp.Or(c.Backup, former.Backup)
		c.Protected = c.Protected || former.Protected
	}

	d, err := draft.Create()
	if err != nil {
		return ctl.Failed(notInitialized, err)
	}
	if err := o.storeContext(d.Dir, c, replaces); err != nil {
		return ctl.Failed(notInitialized, errors.Join(err, d.Discard()))
	}

	if err := printBundles(o.f, d, d.Members, nil); err != nil {
		return err
	}
	o.advise(d)
	return nil
}

// storeContext points c at d's files and saves it as the default context. If it replaces the context of a
// cluster that still exists, the default is left unchanged.
func (o *initOptions) storeContext(d *setup.Dir, c contexts.Info, replaces bool) error {
	stored, err := o.f.Selection().List()
	if err != nil {
		return err
	}
	c.TokenFile = cmp.Or(c.TokenFile, d.File(bundle.OperatorKey))
	c.CAFile = d.File(bundle.Authorities)

	// Validate the context as if it were new before removing the previous one.
	c, err = contexts.List{File: stored.File}.Prepare(c)
	if err != nil {
		return err
	}
	if !replaces {
		return stored.Add(c, true)
	}

	former, _ := stored.Named(c.Name) // The caller has found it.
	c.InUse = former.InUse
	if reflect.DeepEqual(c, former) {
		return nil
	}
	if err := stored.Remove(c.Name); err != nil {
		return err
	}
	return stored.Add(c, stored.Current == c.Name || stored.Current == "" || o.Former != nil)
}

func (o *initOptions) advise(tx *setup.Tx) {
	o.f.Note(tx.Name + " is the default context; keep " + tx.Path + ", which contains its secrets")
	if variable := contexts.Overriding(o.f.Env); variable != "" {
		o.f.Note("but in this terminal " + variable + " is set, which takes precedence")
	}
	if len(tx.Members) < 3 {
		o.f.Note("with fewer than three members, the cluster stops when one of them fails")
	}

	first, err := tx.Certificate(tx.Members[0].Name)
	if err == nil && o.Certs == "" && time.Until(first.NotAfter) < time.Duration(tx.LifetimeHours)*time.Hour-day {
		o.f.ForDir(tx.Dir).Note("warning: the CA expires on " + first.NotAfter.UTC().Format(time.DateOnly) + ", and so do the certificates; before then, run: tidalctl rotate authority")
	}

	if tx.HasIntermediate() {
		o.f.Note("give applications " + tx.File(setup.ClientTrust) + ", which includes the root CA that many clients need; the members trust only " + bundle.Authorities)
	}
	for _, warning := range tx.ClientWarnings() {
		o.f.Note("warning: " + warning)
	}
	if o.Former != nil && o.CAFile == "" {
		o.f.Note("applications keep their keys, but the CA is new: give them " + tx.File(setup.ClientTrust))
	}

	example := words.Quote(filepath.Base(tx.BundlePath(tx.Members[0].Name)))
	o.f.ForDir(tx.Dir).Note("next, run tidalctl hosts start; or copy each bundle to its host and start it there, for example: sudo tidalctl start " + example)
}
