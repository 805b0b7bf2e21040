package install

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/contexts"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
	"github.com/tidaldb/tidal/ctl/hosts/systemd"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/hostaccess"
	"github.com/tidaldb/tidal/daemon/auth"
)

// hostOptions are the flags of the commands that unpack a bundle.
type hostOptions struct {
	f *kit.Factory

	Dir       string
	Overwrite bool
	Override  []string
	DataDir   string // only start has this flag
}

func (o *hostOptions) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&o.Dir, "dir", "", "the member's configuration `directory`; default: the one containing TIDAL_CONFIG, or /etc/tidal for root, or ~/.config/tidal")
	cmd.Flags().BoolVar(&o.Overwrite, "overwrite", false, "also replace files that were edited here or belong to another bundle or member; revoked credentials stay revoked")
	kit.OverrideFlag(cmd, &o.Override, hostaccess.CodeRevoked)
	kit.FlagFiles(cmd, "dir")
}

// hostDir returns the absolute path of the member's directory.
func (o *hostOptions) hostDir() (string, error) {
	dir := cmp.Or(o.Dir, contexts.HostDir(o.f.Env))
	if dir == "" {
		return "", kit.BadArgument("--dir is required, because there is no home directory")
	}
	return filepath.Abs(dir)
}

// olderBundleError is the refusal of a bundle that precedes the installed one. Such a bundle may still record
// removals that have not reached the host.
type olderBundleError struct {
	refusal  error
	removals bundle.Removals
}

func (e *olderBundleError) Error() string { return e.refusal.Error() }
func (e *olderBundleError) Unwrap() error { return e.refusal }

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

	// A running member would keep its old keys, and then fail at its next start.
	if _, err := auth.ParseKeys(b.Files[bundle.APIKeys]); err != nil {
		return nil, &cmderr.ConfigError{Where: "the bundle's " + bundle.APIKeys, Err: err}
	}

	in, err := bundle.Plan(dir, b, o.Overwrite)
	if err != nil {
		return nil, refusal(err, b)
	}
	if err := hostaccess.CheckRevoked(in.Revived, o.Override, "this bundle from another cluster", "remove it from that cluster's directory"); err != nil {
		return nil, err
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
	source, err := o.f.IO.Open(path)
	if err != nil {
		return nil, errors.Unwrap(err) // The caller names the path.
	}
	defer source.Close()
	return bundle.Read(source)
}

// checkWithOthers checks a bundle that adds a credential against the other members' reports. The local check
// is not enough: a new machine has no record of a revocation, nor does a host that was down for the
// credential's whole lifetime. If no member responds, the bundle passes.
func (o *hostOptions) checkWithOthers(ctx context.Context, in *bundle.Installation) error {
	b := in.Bundle
	if !in.Gains || len(b.Seeds) == 0 {
		return nil
	}

	members, err := askMembers(ctx, o.f, b.Seeds, b.Files)
	if former, unread := os.ReadFile(filepath.Join(in.Dir, bundle.OperatorKey)); survey.RefusesKey(err) && unread == nil && !in.Fresh {
		// This host may be the first one to get a new key for the operator.
		files := maps.Clone(b.Files)
		files[bundle.OperatorKey] = former
		members, err = askMembers(ctx, o.f, b.Seeds, files)
	}
	if interrupted := context.Cause(ctx); interrupted != nil {
		return interrupted
	}

	if refused := in.Judge(members, err); refused != nil {
		return &cmderr.RefusedError{Code: bundle.CodeOf(refused), Detail: refused.Detail, Try: refreshAdvice(b, refused.Source())}
	}
	if in.Fresh && b.Joins && err != nil {
		o.f.Note("could not compare the bundle with the other members: " + survey.WhyFailed(err))
	}
	return nil
}

// install is the single code path through which start and bundle install change a host. It writes the files,
// sets their group and permissions, and has tidald validate them, which sets l.unfit.
func (o *hostOptions) install(ctx context.Context, l *launch) error {
	group := groupOf(l.Dir, l.unit)
	if l.unpack {
		if err := l.Apply(group); err != nil {
			return kit.Halfway("the bundle was not installed completely", err, "some files may have been replaced; it is safe to rerun the command")
		}
	}

	for _, name := range l.Kept {
		o.f.Note(filepath.Join(l.Dir, name) + " was edited on this host and was left unchanged; --overwrite replaces it")
	}
	for _, warning := range warningsOf(l.Installation) {
		o.warn(l, warning)
	}

	mended, err := bundle.Mend(l.Dir, group)
	if len(mended) > 0 {
		o.f.Note("fixed the group or permissions of: " + strings.Join(mended, ", "))
	}
	if err != nil {
		return kit.Halfway("the service cannot read all its files", err, "the files are in "+l.Dir+"; it is safe to rerun the command")
	}

	if l.tidald != "" {
		l.unfit = l.checkWithTidald(ctx)
	}
	return nil
}

// updateAgent brings the backup agent up to date with the installed files, if systemd runs the member.
func (o *hostOptions) updateAgent(ctx context.Context, l *launch) {
	if l.unit == nil {
		return
	}

	// A running agent would send its new key before the members have loaded it, which they report as a security event.
	// A new process waits for them.
	isPaused := bundle.ChangesAgentKey(l.Dir) && systemd.Do(ctx, bundle.AgentUnit, "is-active") == nil
	if isPaused {
		_ = systemd.Do(ctx, bundle.AgentUnit, "stop") // The key must be written anyway.
	}

	needsRestart, err := bundle.WriteAgentFiles(l.Dir, groupOf(l.Dir, l.unit))
	if isPaused {
		err = errors.Join(err, systemd.Do(context.WithoutCancel(ctx), bundle.AgentUnit, "start", "--no-block"))
	} else if needsRestart || slices.Contains(l.Changed, bundle.APIKeys) || slices.Contains(l.Changed, bundle.PeerKeys) {
		restartAgent(ctx)
	}
	if err != nil {
		o.warn(l, "the backup agent may not be running with its current key and endpoints: "+err.Error())
	}
}

// restartAgent restarts the backup agent if it is running. That also renews its sandbox, which hides only the key files and
// the data directory that existed when it started, and not their replacements.
func restartAgent(ctx context.Context) {
	_ = systemd.Do(ctx, bundle.AgentUnit, "try-restart", "--no-block") // The unit may be masked or missing.
}

// warn prints a warning, and saves it for the command's structured output.
func (o *hostOptions) warn(l *launch, text string) {
	o.f.Note("warning: " + text)
	l.warnings = append(l.warnings, text)
}

// warningsOf returns the effects of an installation that the operator may not expect.
func warningsOf(in *bundle.Installation) (warnings []string) {
	name := in.Bundle.Member.Name
	for _, grant := range in.Regained {
		warnings = append(warnings, "with the edit on this host discarded, the member accepts "+grant.What)
	}

	own := in.OwnExpiry.UTC().Format(time.RFC3339)
	offered := in.OfferedExpiry.UTC().Format(time.RFC3339)
	if in.KeepsRenewal {
		warnings = append(warnings, name+" keeps its certificate, which is valid until "+own+", because the bundle's certificate is older and expires at "+offered+
			"; refresh the cluster directory from this host")
	}
	if in.Shortens {
		warnings = append(warnings, "the new certificate of "+name+" expires at "+offered+", sooner than the one that it replaces, which expires at "+own)
	}
	if len(in.LostNames) > 0 {
		warnings = append(warnings, "the certificate of "+name+" is no longer valid for "+strings.Join(in.LostNames, ", "))
	}
	return warnings
}

// refusal converts a bundle conflict to a refusal, and returns other errors unchanged.
func refusal(err error, b *bundle.Bundle) error {
	conflict, ok := errors.AsType[*bundle.ConflictError](err)
	if !ok {
		return err
	}

	refused := &cmderr.RefusedError{Code: conflict.Code, Detail: conflict.Detail}
	switch conflict.Code {
	case bundle.CodeOlderBundle:
		refused.Try = refreshAdvice(b, b.Member.Host())
		return &olderBundleError{refusal: refused, removals: b.Removals}
	case bundle.CodeStaleBundle:
		refused.Try = refreshAdvice(b, b.Member.Host())
	case bundle.CodeEditedFile:
		refused.Detail += "; to keep the edit, refresh the cluster directory from this host; --overwrite discards it"
		refused.Try = []string{ctl.Elsewhere(hostaccess.RefreshFrom(b.Member.Host(), b.Cluster), "the bundle was written; then repeat your change")}
	case bundle.CodeOtherMember:
		refused.Detail += "; to replace the files anyway, run tidalctl bundle install BUNDLE --overwrite on this host"
	case bundle.CodeNoCertificate:
		refused.Try = []string{ctl.Elsewhere("tidalctl bundle add "+b.Member.Name+"="+b.Member.Spec()+" --move", "the bundle was written; it issues one")}
	case bundle.CodeFileElsewhere:
		refused.Detail += "; move the file there, correct its path in " + bundle.Settings + ", and restart the member"
	}
	return refused
}

// refreshAdvice returns the advice for an outdated bundle. host is the host to refresh the cluster directory
// from, or empty if any will do.
func refreshAdvice(b *bundle.Bundle, host string) []string {
	return []string{ctl.Elsewhere(hostaccess.RefreshFrom(host, b.Cluster), "the bundle was written, unless a newer bundle is there; if the hosts differ, pass --from for each; then repeat your change")}
}
