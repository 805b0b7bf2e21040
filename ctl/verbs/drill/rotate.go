package drill

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/ctl/setup/credential"
	"github.com/tidaldb/tidal/ctl/setup/reach"
	"github.com/tidaldb/tidal/ctl/setup/rotation"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/runbooks"
)

// maxValidDays is the lifetime of a generated authority.
const maxValidDays = 3650

const rotateHelp = `

Each step changes the directory of "tidalctl init" and writes new bundles. The next step
begins when every member reports that it uses them. No member is restarted. Of your edits,
the bundles get only the keys and roles that you have deleted from api.keys. The command names
every other change that they carry, and refuses if the directory is an old copy.

--install reaches the hosts as "tidalctl hosts set" says. It first refreshes an old copy,
and then installs the bundles. In its place, --exec runs on this machine, in a shell, for
each member that needs its bundle. In it, {name} is the member, {host} its host, and {bundle}
the quoted path of its bundle. Without either, the command ends when it has written bundles:
install them, and run it again. After an error or an interruption, the same command continues.

Exit 0: the rotation is finished, or waits for you; -o json has the "state". 1: a host
failed. 6: it cannot begin, and nothing changed. 124: a member has not taken a step in
time (30s, or --timeout).`

// NewRotateCmd makes "tidalctl rotate".
func NewRotateCmd(f *kit.Factory) *cobra.Command {
	f.Prints("rotation", "The steps of a rotation, and what it waits for: rotate.", rotationAnswer{})
	return kit.Noun(&cobra.Command{
		Use:     "rotate",
		Short:   "Replace certificates and keys while clients work",
		Long:    "Replace a credential of a cluster that has bundles, without a failing request." + rotateHelp,
		Example: "  tidalctl rotate certificates --install",
	},
		newRotateKindCmd(f, rotation.Certificates, &cobra.Command{
			Short: "Give every member a new certificate",
			Long: `Give every member a new certificate and private key, from the same authority. Clients need
no change, because each certificate keeps its names. This also works after the certificates
have expired. A run that finishes has issued them within the last day, so a timer can call it.`,
		}),
		newRotateKindCmd(f, rotation.Authority, &cobra.Command{
			Short: "Replace the authority, and all certificates",
			Long: `Replace the authority, and all certificates. The new authority is generated, unless
--ca-file names your own. The command stops once the members trust both: give clients.pem
to every client, and run it again with --clients-ready.`,
		}),
		newRotateKindCmd(f, rotation.PeerKey, &cobra.Command{
			Short: "Replace the key that members send each other",
			Long: `Replace the key that members send each other. If the cluster is an event hub, the command
stops before the old key ends: replace the keys that "tidalctl fleet key" has made, and run
it again with --clients-ready.`,
		}),
		newRotateKindCmd(f, rotation.APIKey, &cobra.Command{
			Short: "Replace the secret of an API key",
			Long: `Replace the secret of an API key, which keeps its name and its roles. The command stops once
the members accept both secrets: give keys/NAME.key to the clients, and run it again with
--clients-ready, which revokes the old secret. If that secret was used in the last five
minutes, the command says so, and at a terminal it asks first.`,
		}),
	)
}

type rotateOptions struct {
	f *kit.Factory

	rotation.Request
	Dir                    string
	Exec                   string // the command that installs a bundle; empty: the operator does
	Install                bool   // the bundles are installed in the way of "hosts set"
	ClientsReady           bool
	Now                    bool
	Abandon                bool
	AltNames, DroppedNames []string
	DryRun                 bool
	Yes                    bool

	hosts *reach.Runner // nil without Install

	continues           bool // an earlier command has begun the rotation
	revocationConfirmed bool // the operator knows that the secret is in use
	revokedInUse        bool // see rotationAnswer
}

// newRotateKindCmd completes cmd, which has the texts of one kind.
func newRotateKindCmd(f *kit.Factory, kind rotation.Kind, cmd *cobra.Command) *cobra.Command {
	o := &rotateOptions{f: f, Request: rotation.Request{Kind: kind}}
	example := "  " + runbooks.RotateCommand(rotation.Request{Kind: kind, Key: "gateway"})
	cmd.Use = string(kind)
	cmd.Long += rotateHelp
	cmd.Example = example + " --install\n" + example + " --exec '" + runbooks.InstallOverSSH + "'\n" + example + " --dry-run"
	cmd.Annotations = ctl.ImpactChange.Annotation()
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := o.complete(args); err != nil {
			return err
		}
		return runRotate(cmd.Context(), o)
	}

	flags := cmd.Flags()
	flags.BoolVar(&o.Install, "install", false, "refresh the directory from the hosts, and install the bundles there")
	flags.StringVar(&o.Exec, "exec", "", "`command` that installs a bundle on its host; {name}, {host} and {bundle} are replaced")
	flags.StringVar(&o.Dir, "dir", "", kit.UsageSetupDir)
	flags.BoolVar(&o.DryRun, "dry-run", false, "show the steps and the state of an unfinished rotation, and change nothing")
	flags.BoolVar(&o.Yes, "yes", false, "do not ask for a confirmation")
	kit.FlagFiles(cmd, "dir")

	if kind != rotation.Certificates {
		flags.BoolVar(&o.ClientsReady, "clients-ready", false, "continue a rotation that waits for the clients")
		flags.BoolVar(&o.Now, "now", false, "do not stop for the clients, which fail until they have the new file")
		flags.BoolVar(&o.Abandon, "abandon", false, "take an unfinished rotation back, so that only the old credential remains")
	} else {
		flags.StringSliceVar(&o.AltNames, "alt-name", nil, "add a `name` or IP address to these and later certificates of all members; may be repeated")
		flags.StringSliceVar(&o.DroppedNames, "drop-name", nil, "leave a further `name` out of these and later certificates; may be repeated")
	}
	if kind == rotation.Certificates || kind == rotation.Authority {
		flags.StringVar(&o.Certs, "certs", "", "a `directory` with NAME.pem and NAME.key of each member, if certificates are issued elsewhere")
		flags.IntVar(&o.ValidDays, "valid-days", 0, "the `number` of days for which these and later certificates are valid; default: as before")
		kit.FlagFiles(cmd, "certs")
	}
	if kind == rotation.Authority {
		flags.StringVar(&o.CAFile, "ca-file", "", "the `file` with the certificate of your own authority; needs --ca-key-file or --certs")
		flags.StringVar(&o.CAKeyFile, "ca-key-file", "", "the `file` with its private key, which is not copied")
		kit.FlagFiles(cmd, "ca-file", "ca-key-file")
	}
	if kind == rotation.APIKey {
		cmd.Use += " NAME"
		cmd.Args = cobra.ExactArgs(1)
		cmd.ValidArgsFunction = kit.Names(o.keyNames).First
	}
	return cmd
}

// complete checks the command line, and puts it into the request. The paths become absolute, because a later run uses them too.
func (o *rotateOptions) complete(args []string) error {
	if o.Kind == rotation.APIKey {
		o.Key = args[0]
		if !auth.IsKeyName(o.Key) {
			return kit.BadArgument(fmt.Sprintf("%q is no name of a key; expected up to 63 letters, digits, dashes, dots and underscores", o.Key), "tidalctl keys list")
		}
	}

	if o.Kind == rotation.Authority {
		generated := o.CAFile == "" && o.CAKeyFile == "" && o.Certs == ""
		own := o.CAFile != "" && (o.CAKeyFile == "") != (o.Certs == "")
		if !generated && !own {
			return kit.BadArgument("an authority of your own needs --ca-file, and either --ca-key-file or --certs")
		}
	}

	if o.Install && o.Exec != "" {
		return kit.BadArgument("--install and --exec both install the bundles; choose one")
	}
	if o.ValidDays < 0 || o.ValidDays > maxValidDays {
		return kit.BadArgument(fmt.Sprintf("--valid-days is %d; expected 1 to %d", o.ValidDays, maxValidDays))
	}
	if o.ValidDays > 0 && o.Certs != "" {
		return kit.BadArgument("--valid-days has no effect on the certificates of --certs")
	}

	if err := o.completeNames(); err != nil {
		return err
	}
	if o.Abandon && (o.ClientsReady || o.Now) {
		return kit.BadArgument("--abandon takes a rotation back, and --clients-ready and --now go on with it; choose one")
	}

	for _, path := range []*string{&o.CAFile, &o.CAKeyFile, &o.Certs} {
		if *path == "" {
			continue
		}
		absolute, err := filepath.Abs(*path)
		if err != nil {
			return err
		}
		*path = absolute
	}
	return nil
}

// completeNames puts the names that the certificates gain and lose into the request.
func (o *rotateOptions) completeNames() error {
	added, err := kit.SharedNames("--alt-name", o.AltNames)
	if err != nil {
		return err
	}
	dropped, err := kit.SharedNames("--drop-name", o.DroppedNames)
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(added, func(name string) bool { return slices.Contains(dropped, name) }); i >= 0 {
		return kit.BadArgument(added[i] + " is both in --alt-name and in --drop-name")
	}

	o.AddNames = strings.Join(added, ",")
	o.DropNames = strings.Join(dropped, ",")
	return nil
}

// keyNames offers the keys of the directory.
func (o *rotateOptions) keyNames(ctx context.Context) []kit.Offer {
	dir, err := o.f.SetupDir(o.Dir)
	if err != nil {
		return nil
	}

	return kit.Fixed(credential.KeyFileOf(dir.Written(bundle.APIKeys)).Names()...)(ctx)
}
