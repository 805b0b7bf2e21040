package hosts

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/rotationplan"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/rotation"
	"github.com/tidaldb/tidal/ctl/hosts/ssh"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/hostaccess"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/runbooks"
)

const rotateHelp = `

Each step updates the cluster directory and writes new bundles. The next step begins once every
member reports that it is using them. No member is restarted. Your own edits are left out of
the bundles, except for keys and roles that you deleted from api.keys. The command lists
any other changes in the bundles, and refuses to run if the directory is outdated.

--install connects to the hosts as configured with "tidalctl hosts set", refreshes the directory if it is outdated,
and installs the bundles. Alternatively, --exec is a shell command that runs on this machine for
each member that needs its bundle. {name} is replaced with the member's name, {host} with its host, and {bundle}
with the quoted path of its bundle. With neither flag, the command exits after writing the bundles:
install them, and run it again. After an error or an interruption, rerun the command to resume.

Exit 0: the rotation is finished or is waiting for you; see "state" in -o json. 1: a host
failed. 6: the rotation cannot begin; nothing changed. 124: a member did not complete a step in
time (30s, or --timeout).`

// NewRotateCmd makes "tidalctl rotate".
func NewRotateCmd(f *kit.Factory) *cobra.Command {
	f.Prints("rotation", "The steps of a rotation, and what it is waiting for: rotate.", rotationAnswer{})
	return kit.Noun(&cobra.Command{
		Use:     "rotate",
		Short:   "Rotate certificates and keys without downtime",
		Long:    "Rotate a credential without failing any requests. The cluster must have been set up with bundles." + rotateHelp,
		Example: "  tidalctl rotate certificates --install",
	},
		newRotateKindCmd(f, rotationplan.Certificates, &cobra.Command{
			Short: "Issue a new certificate to every member",
			Long: `Issue a new certificate and private key to every member, from the same CA. Clients are not affected,
because each certificate keeps its names. This works even after the certificates have expired.
After a run that finishes, the certificates are less than a day old, so you can run the command from a timer.`,
		}),
		newRotateKindCmd(f, rotationplan.Authority, &cobra.Command{
			Short: "Replace the certificate authority (CA) and all certificates",
			Long: `Replace the certificate authority (CA) and all certificates. A new CA is generated unless you
supply your own with --ca-file. The command stops once the members trust both CAs. Distribute clients.pem
to every client, then run the command again with --clients-ready.`,
		}),
		newRotateKindCmd(f, rotationplan.PeerKey, &cobra.Command{
			Short: "Replace the key that members use to authenticate each other",
			Long: `Replace the key that members use to authenticate each other. If the cluster is an event hub, the command
stops before revoking the old key. Replace the keys created by "tidalctl fleet key", then run
the command again with --clients-ready.`,
		}),
		newRotateKindCmd(f, rotationplan.APIKey, &cobra.Command{
			Short: "Replace an API key's secret",
			Long: `Replace an API key's secret, keeping its name and roles. The command stops once the members
accept both secrets. Distribute keys/NAME.key to the clients, then run the command again with
--clients-ready to revoke the old secret. If that secret was used in the last five
minutes, the command warns you and, on a terminal, asks for confirmation.`,
		}),
	)
}

type rotateOptions struct {
	f *kit.Factory

	rotation.Request
	Dir                    string
	Exec                   string // the command that installs a bundle; if empty, the operator installs it
	Install                bool   // install the bundles using the settings from "hosts set"
	ClientsReady           bool
	Now                    bool
	Abandon                bool
	AltNames, DroppedNames []string
	DryRun                 bool
	Yes                    bool
	Override               []string

	hosts *ssh.Runner // nil without Install

	continues           bool // an earlier command has begun the rotation
	revocationConfirmed bool // the operator knows that the secret is in use
	revokedInUse        bool // see rotationAnswer
}

// newRotateKindCmd sets up cmd, which holds the help text, as the rotate subcommand for kind.
func newRotateKindCmd(f *kit.Factory, kind rotationplan.Kind, cmd *cobra.Command) *cobra.Command {
	o := &rotateOptions{f: f, Request: rotation.Request{Kind: kind}}
	example := "  " + rotationplan.Command(kind, "gateway")
	cmd.Use = string(kind)
	cmd.Long += rotateHelp
	cmd.Example = example + " --install\n" + example + " --exec '" + foldedInstall + "'\n" + example + " --dry-run"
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
	flags.StringVar(&o.Dir, "dir", "", hostaccess.UsageDir)
	flags.BoolVar(&o.DryRun, "dry-run", false, "show the steps and the state of an unfinished rotation, and change nothing")
	flags.BoolVar(&o.Yes, "yes", false, "do not ask for confirmation")
	kit.FlagFiles(cmd, "dir")

	if kind != rotationplan.Certificates {
		flags.BoolVar(&o.ClientsReady, "clients-ready", false, "resume a rotation that is waiting for the clients")
		flags.BoolVar(&o.Now, "now", false, "do not wait for the clients; they will fail until they have the new file")
		flags.BoolVar(&o.Abandon, "abandon", false, "roll back an unfinished rotation, so that only the old credential remains")
	} else {
		flags.StringSliceVar(&o.AltNames, "alt-name", nil, "add a `name` or IP address (SAN) to all members' certificates from now on; may be repeated")
		flags.StringSliceVar(&o.DroppedNames, "drop-name", nil, "remove an alternative `name` from the certificates from now on; may be repeated")
	}
	if kind == rotationplan.Certificates || kind == rotationplan.Authority {
		flags.StringVar(&o.Certs, "certs", "", "a `directory` with each member's NAME.pem and NAME.key, if certificates are issued externally")
		flags.IntVar(&o.ValidDays, "valid-days", 0, "`number` of days that certificates are valid for from now on; default: unchanged")
		kit.FlagFiles(cmd, "certs")
	}
	if kind == rotationplan.Authority {
		flags.StringVar(&o.CAFile, "ca-file", "", "your own CA's certificate `file`; needs --ca-key-file or --certs")
		flags.StringVar(&o.CAKeyFile, "ca-key-file", "", "your own CA's private key `file`, which is not copied")
		kit.FlagFiles(cmd, "ca-file", "ca-key-file")
		kit.OverrideFlag(cmd, &o.Override, hostaccess.CodeRevoked)
	}
	if kind == rotationplan.APIKey {
		cmd.Use += " NAME"
		cmd.Args = cobra.ExactArgs(1)
		cmd.ValidArgsFunction = kit.Names(o.keyNames).First
	}
	return cmd
}

// complete checks the command line, and puts it into the request. The paths become absolute, because a later run uses them too.
func (o *rotateOptions) complete(args []string) error {
	if o.Kind == rotationplan.APIKey {
		o.Key = args[0]
		if !auth.IsKeyName(o.Key) {
			return kit.BadArgument(fmt.Sprintf("invalid key name %q; expected up to 63 letters, digits, dashes, dots and underscores", o.Key), "tidalctl keys list")
		}
	}

	if o.Kind == rotationplan.Authority {
		generated := o.CAFile == "" && o.CAKeyFile == "" && o.Certs == ""
		own := o.CAFile != "" && (o.CAKeyFile == "") != (o.Certs == "")
		if !generated && !own {
			return kit.BadArgument("using your own CA needs --ca-file, and either --ca-key-file or --certs")
		}
	}

	if o.Install && o.Exec != "" {
		return kit.BadArgument("--install and --exec both install the bundles; choose one")
	}
	if o.ValidDays != 0 {
		if err := kit.CheckValidDays(o.ValidDays); err != nil {
			return err
		}
	}
	if o.ValidDays > 0 && o.Certs != "" {
		return kit.BadArgument("--valid-days has no effect on the certificates in --certs")
	}

	if err := o.completeNames(); err != nil {
		return err
	}
	if o.Abandon && (o.ClientsReady || o.Now) {
		return kit.BadArgument("--abandon rolls a rotation back, while --clients-ready and --now continue it; choose one")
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

// keyNames completes the names of the keys in the cluster directory.
func (o *rotateOptions) keyNames(ctx context.Context) []kit.Offer {
	dir, err := o.f.Dirs().Open(o.Dir)
	if err != nil {
		return nil
	}

	return kit.Fixed(credential.KeyFileOf(dir.Written(bundle.APIKeys)).Names()...)(ctx)
}

// foldedInstall is runbooks.CopyAndInstall with line continuations, so that it fits the help.
var foldedInstall = strings.ReplaceAll(runbooks.CopyAndInstall, " && ", " && \\\n      ")
