package install

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/output"
	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/ctl/setup/systemd"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

// serviceUser is the user and the group that tidald.service runs as.
const serviceUser = "tidal"

// hostOptions are the flags of the commands that unpack a bundle.
type hostOptions struct {
	f *kit.Factory

	Dir       string
	Overwrite bool
}

func (o *hostOptions) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&o.Dir, "dir", "", "the `directory` of the member's files; default: that of TIDAL_CONFIG, or /etc/tidal for root, or ~/.config/tidal")
	cmd.Flags().BoolVar(&o.Overwrite, "overwrite", false, "also replace files that were edited here, or are from another bundle or member; what the same cluster has revoked stays revoked")
	kit.FlagFiles(cmd, "dir")
}

func newBundleInstallCmd(f *kit.Factory) *cobra.Command {
	f.Prints("host", "The member on this machine: start, bundle install.", hostAnswer{})
	o := &hostOptions{f: f}
	cmd := &cobra.Command{
		Use:   "install BUNDLE",
		Short: "Unpack a newer bundle on its host, while the member runs",
		Long: `Unpack a bundle on its host, or read it from stdin if BUNDLE is "-". A member that runs takes
the keys and certificates within seconds, and changed settings at its next restart.

A file that was edited on the host stays as it is. If the bundle has changed that file too,
the command refuses (exit 6). So it does for the bundle of another member, for an older one,
and for one that was made without knowing the files of this host or of the other members.`,
		Example:           "  tidalctl bundle install db1.bundle\n  ssh db1.example sudo tidalctl bundle install - < prod/db1.bundle",
		Annotations:       ctl.ImpactChange.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: kit.FirstArgument(kit.Files),
		RunE: func(cmd *cobra.Command, args []string) error {
			const notInstalled = "the bundle was not installed"
			in, err := o.plan(cmd.Context(), args[0])
			if err != nil {
				return ctl.Failed(notInstalled, err)
			}

			first := !exists(filepath.Join(in.Dir, bundle.Settings))
			if err := o.install(cmd.Context(), in); err != nil {
				return err
			}
			if first {
				f.Note("warning: " + in.Dir + " had no member, so none that runs takes these files; tidalctl start starts one from them")
			}
			return f.Finish(hostDocument(in, "installed"))
		},
	}
	o.addFlags(cmd)
	return f.WithPreview(cmd, func(ctx context.Context, args []string) ([]api.Check, error) {
		in, err := o.plan(ctx, args[0])
		if err != nil {
			return nil, err
		}
		return []api.Check{kit.Effect("%s", effectOf(in))}, nil
	})
}

// install unpacks a bundle for a member that may be running.
func (o *hostOptions) install(ctx context.Context, in *bundle.Installation) error {
	var service *systemd.Unit
	if in.Dir == bundle.SystemDir && systemd.Runs() {
		if unit, err := systemd.Show(ctx, serviceUnit); err == nil && unit.Loaded {
			service = &unit
		}
	}

	group := groupOf(in.Dir, service)
	if err := o.apply(in, group); err != nil {
		return err
	}
	if in.Reconfigures && !in.Fresh {
		o.f.Note("the settings have changed; a member that is running takes them when it restarts")
	}
	if err := o.mend(in.Dir, group); err != nil {
		return kit.Halfway("the service cannot read all its files", err, "the files are new; the command can be repeated")
	}
	return nil
}

// hostDir returns the absolute path of the member's directory.
func (o *hostOptions) hostDir() (string, error) {
	dir := cmp.Or(o.Dir, o.f.HostDir())
	if dir == "" {
		return "", kit.BadArgument("--dir is required, because there is no home directory")
	}
	return filepath.Abs(dir)
}

// plan reads a bundle, and compares it with the member's directory and with the other members.
func (o *hostOptions) plan(ctx context.Context, path string) (*bundle.Installation, error) {
	dir, err := o.hostDir()
	if err != nil {
		return nil, err
	}
	if err := o.checkUser(dir); err != nil {
		return nil, err
	}

	b, err := o.read(path)
	if err != nil {
		return nil, badFile("the bundle was not read", path, err, "tidalctl bundle install --help")
	}

	in, err := bundle.Plan(dir, b, o.Overwrite)
	if err != nil {
		return nil, refusal(err, b)
	}
	return in, o.checkWithOthers(ctx, in)
}

// checkUser keeps a user who forgot sudo from making a second installation that the service would never read.
func (o *hostOptions) checkUser(dir string) error {
	chosen := o.Dir != "" || o.f.Env("TIDAL_CONFIG") != ""
	if chosen || dir == bundle.SystemDir || exists(dir) || !exists(filepath.Join(bundle.SystemDir, bundle.EnvFile)) {
		return nil
	}
	return kit.BadArgument("the member on this machine is in " + bundle.SystemDir + "; run the command with sudo, or name another directory with --dir")
}

func (o *hostOptions) read(path string) (*bundle.Bundle, error) {
	source := o.f.IO.In
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return nil, errors.Unwrap(err) // The caller names the path.
		}
		defer func() { _ = file.Close() }()
		source = file
	}
	return bundle.Read(source)
}

// apply writes the files. group is as in bundle.Installation.Apply.
func (o *hostOptions) apply(in *bundle.Installation, group int) error {
	if err := in.Apply(group); err != nil {
		return kit.Halfway("the bundle was not installed completely", err, "some files may be new; the command can be repeated")
	}

	for _, name := range in.Kept {
		o.f.Note(filepath.Join(in.Dir, name) + " was edited on this host, and stays as it is; --overwrite replaces it")
	}
	for _, grant := range in.Regained {
		o.f.Note("warning: with the edit on this host discarded, the member accepts " + grant.What)
	}
	for _, grant := range in.Revived {
		o.f.Note("warning: this bundle of another cluster brings back " + grant.What + ", which was revoked on this host")
	}
	if in.UndoesRenewal {
		o.f.Note("warning: this bundle has an older certificate than " + in.Bundle.Member.Name + " has; if it was renewed on purpose, run tidalctl rotate certificates again")
	}
	if len(in.LostNames) > 0 {
		o.f.Note("warning: the certificate of " + in.Bundle.Member.Name + " is no longer valid for " + strings.Join(in.LostNames, ", "))
	}
	return nil
}

// mend is bundle.Mend with a note.
func (o *hostOptions) mend(dir string, group int) error {
	mended, err := bundle.Mend(dir, group)
	if len(mended) > 0 {
		o.f.Note("the group or the mode was wrong, and is now mended: " + strings.Join(mended, ", "))
	}
	return err
}

// groupOf returns the group that reads the files in dir: that of the service if they are in its directory, or else bundle.NoGroup.
// unit may be nil.
func groupOf(dir string, unit *systemd.Unit) int {
	if _, gid, ok := idsOf(unit); ok && dir == bundle.SystemDir {
		return gid
	}
	return bundle.NoGroup
}

// idsOf returns the user and the group of a service, if they exist and this process may give files to them. Without a unit, they are
// those of the package.
func idsOf(unit *systemd.Unit) (uid, gid int, ok bool) {
	name, group := serviceUser, ""
	if unit != nil {
		name, group = unit.User, unit.Group
	}

	// A unit may have names or numbers.
	if u, err := user.Lookup(name); err == nil {
		name, group = u.Uid, cmp.Or(group, u.Gid)
	}
	if g, err := user.LookupGroup(group); err == nil {
		group = g.Gid
	}
	uid, uidErr := strconv.Atoi(name)
	gid, gidErr := strconv.Atoi(cmp.Or(group, name))
	return uid, gid, uidErr == nil && gidErr == nil && os.Geteuid() == 0
}

// refusal gives a conflict the exit code of a refusal, and returns other errors as they are.
func refusal(err error, b *bundle.Bundle) error {
	conflict, ok := errors.AsType[*bundle.ConflictError](err)
	if !ok {
		return err
	}

	refused := &ctl.RefusedError{Code: conflict.Code, Detail: conflict.Detail}
	switch conflict.Code {
	case bundle.CodeOlderBundle, bundle.CodeStaleBundle:
		refused.Try = refreshAdvice(b, b.Member.Host())
	case bundle.CodeEditedFile:
		refused.Detail += "; to keep the edit, refresh the directory of init from this host; --overwrite discards it"
		refused.Try = []string{kit.RefreshFrom(b.Member.Host(), b.Cluster) + "  # where the bundle was written; then repeat your change"}
	case bundle.CodeOtherMember:
		refused.Detail += "; --overwrite replaces the files nevertheless"
	case bundle.CodeNoCertificate:
		refused.Try = []string{"tidalctl bundle add " + b.Member.Name + "=" + b.Member.Spec() + " --move  # where the bundle was written; it issues one"}
	case bundle.CodeFileElsewhere:
		refused.Detail += "; move the file there, correct its path in " + bundle.Settings + ", and restart the member"
	}
	return refused
}

func effectOf(in *bundle.Installation) string {
	if len(in.Changed) == 0 {
		return fmt.Sprintf("no file of %s in %s would change", in.Bundle.Member.Name, in.Dir)
	}
	return fmt.Sprintf("%s would get %s for %s", in.Dir, strings.Join(in.Changed, ", "), in.Bundle.Member.Name)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// hostAnswer describes the member on this machine.
type hostAnswer struct {
	Cluster  string   `json:"cluster"`
	Member   string   `json:"member"`
	Endpoint string   `json:"endpoint"`
	Dir      string   `json:"dir"`
	Serial   uint64   `json:"serial"`
	State    string   `json:"state"`   // "installed" if the command starts nothing, or else the phase of the member
	Changed  []string `json:"changed"` // names of files
}

func hostDocument(in *bundle.Installation, state string) output.Document {
	m := in.Bundle.Manifest
	a := hostAnswer{
		Cluster: m.Cluster, Member: m.Member.Name, Endpoint: m.Member.URL(), Dir: in.Dir, Serial: m.Serial, State: state,
		Changed: append([]string{}, in.Changed...),
	}
	return output.Document{Kind: "host", Value: a, Names: []string{a.Member}, View: func(bool) output.View {
		t := kit.Table("member", "cluster", "state", "directory", "changed")
		kit.AddRow(&t, a.Member, a.Cluster, a.State, a.Dir, cmp.Or(strings.Join(a.Changed, ", "), "-"))
		return output.View{Sections: []output.Section{t}}
	}}
}
