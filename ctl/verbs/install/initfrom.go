package install

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/base/rotationplan"
	"github.com/tidaldb/tidal/ctl/contexts"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/judge"
	"github.com/tidaldb/tidal/ctl/hosts/rotation"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/hostaccess"
	"github.com/tidaldb/tidal/daemon/api"
)

const (
	notRefreshed = "the directory was not written"
	// theCopy is what a refusal calls the files given with --from.
	theCopy = "the copy in --from"
)

// refresh is a validated but unwritten "init --from" for an existing cluster.
type refresh struct {
	*setup.Refresh
	compared *comparison
	notes    []string
}

// readSources reads the copies given with --from.
func (o *initOptions) readSources(now time.Time) (*setup.Truth, error) {
	var sources []setup.Source
	for _, path := range o.From {
		if path == iostreams.Standard && o.f.IO.InTTY {
			return nil, kit.BadArgument("--from - reads a tar archive from stdin", hostaccess.RefreshFrom("", o.Name))
		}

		s, err := setup.ReadSource(path, o.f.IO.In)
		if err != nil {
			return nil, badFile(notRefreshed, "--from "+path, err, hostaccess.RefreshFrom("", o.Name))
		}
		sources = append(sources, s)
	}

	truth, err := setup.Combine(o.Name, sources, now)
	if err != nil {
		return nil, kit.BadArgument(err.Error())
	}

	truth.DropRevoked()
	return truth, nil
}

// planRefresh checks all that can be checked before anything is written.
func (o *initOptions) planRefresh(ctx context.Context) (*refresh, error) {
	switch {
	case o.Certs != "", len(o.Names) > 0:
		return nil, kit.BadArgument("--from without hosts does not change certificates; pass --certs and --alt-name to tidalctl rotate certificates afterwards")
	case (o.CAFile == "") != (o.CAKeyFile == ""):
		return nil, kit.BadArgument("with --from, --ca-file and --ca-key-file must be used together, and must be the CA that the members already trust")
	}

	if err := kit.CheckValidDays(o.ValidDays); err != nil {
		return nil, err
	}

	now := time.Now()
	truth, err := o.readSources(now)
	if err != nil {
		return nil, err
	}
	if reinstated := truth.Reinstated(); len(reinstated) > 0 {
		detail := theCopy + " has an edit that brings back " + credential.Describe(reinstated) + ", which was revoked; undo that edit, or copy another host's files"
		return nil, &cmderr.RefusedError{Code: hostaccess.CodeRevoked, Detail: detail}
	}
	o.Path = cmp.Or(o.Path, o.dirOfContext(), o.Name)

	planned, err := setup.PlanRefresh(o.Options, truth)
	if errors.Is(err, setup.ErrExists) {
		return nil, &cmderr.RefusedError{Code: "directory_exists", Detail: err.Error() + "; name another directory with --dir"}
	}
	if err != nil {
		return nil, badFile(notRefreshed, "--from", err, "tidalctl init --help")
	}

	r := &refresh{Refresh: planned, notes: truth.Notes}
	files := r.Shared().Files
	files[bundle.Certificate] = truth.Files[bundle.Certificate]
	members, err := askMembers(ctx, o.f, append(kit.NamesOf(r.Members, bundle.Member.URL), truth.Seeds...), files)
	r.compared = &comparison{members: members, err: err}
	if err := errors.Join(context.Cause(ctx), r.checkCopy(truth)); err != nil {
		return nil, err
	}

	if kept := r.KeepRevocations(); len(kept) > 0 {
		r.notes = append(r.notes, "the new bundles still revoke "+credential.Describe(kept)+"; install them on all hosts")
	}
	if err := r.checkRevoked(o.Override); err != nil {
		return nil, err
	}

	if r.compared.err == nil {
		notes, err := r.FollowRoster(members, now)
		if err != nil {
			return nil, badFile(notRefreshed, "--from", err, "tidalctl init --help")
		}
		r.notes = append(r.notes, notes...)
	} else {
		r.notes = append(r.notes, "the member list could not be checked against the cluster; correct it with tidalctl bundle add and bundle remove, or rerun the command later")
	}
	if err := r.Complete(now); err != nil {
		return nil, badFile(notRefreshed, "--from", err, "tidalctl init --help")
	}
	r.compared.changes = r.Compare(members)
	if r.DropsBundles() {
		r.notes = append(r.notes, "warning: the host in --from does not have the latest bundles from "+r.Path+"; if they were not installed, "+
			"their API key revocations are kept, but you have to repeat any other change, even a rotation step")
	}
	for _, grant := range r.Unrevoked() {
		r.notes = append(r.notes, "warning: the host still accepts "+grant.What+"; to revoke it, run "+o.rotateCommand(rotation.Replacing(grant)))
	}
	for _, grant := range r.Unexplained() {
		r.notes = append(r.notes, "warning: the host has "+grant.What+", which this directory lacked; check that a colleague added it, and that it was not revoked earlier")
	}

	_, _, err = o.contextOf(r)
	return r, err
}

// dirOfContext returns the cluster directory used by the context named o.Name, or an empty string if there is
// none.
func (o *initOptions) dirOfContext() string {
	stored, _ := o.f.Selection().List() // contextOf reports a file that cannot be read.
	c, err := stored.Named(o.Name)
	if err != nil || filepath.Base(c.CAFile) != bundle.Authorities || !exists(filepath.Join(filepath.Dir(c.CAFile), setup.StateFile)) {
		return ""
	}
	return filepath.Dir(c.CAFile)
}

// checkCopy refuses a copy from a host that is itself outdated, because it would replace newer files.
func (r *refresh) checkCopy(truth *setup.Truth) error {
	c := judge.Case{Purpose: judge.Refresh, Bundle: r.Shared().ToJudge(theCopy), Members: r.compared.members, SurveyErr: r.compared.err}
	c.Bundle.Merged = truth.Merged
	if r.IsBehindFormer() {
		c.NewerDirectory = r.Path
	}

	refusal := judge.Judge(c)
	if refusal == nil {
		return nil
	}

	// The members that are ahead may have diverged from the copy, in which case both sides are needed.
	var hosts []string
	if len(refusal.Ahead) > 0 {
		hosts = c.Members.OnePerEdition().Hosts()
		if own := truth.Member.Host(); len(truth.Absorbed) > 0 && !slices.Contains(hosts, own) { // Its edit must not get lost.
			hosts = append(hosts, own)
		}
	}
	return &cmderr.RefusedError{Code: hostaccess.CodeStaleDirectory, Detail: refusal.Detail, Try: hostaccess.RefreshFromAll(hosts, r.Name)}
}

// checkRevoked refuses a copy that has a credential which the directory has revoked and cannot simply leave
// out, unless override permits that.
func (r *refresh) checkRevoked(override []string) error {
	reinstated := rotation.CheckRefresh(r.Refresh)
	if reinstated == nil || slices.Contains(override, hostaccess.CodeRevoked) {
		return nil
	}

	remedy := "pass --override=" + hostaccess.CodeRevoked + " to take their files anyway, and then rotate again"
	if r.IsBehindFormer() {
		remedy = "install its bundles, for example with tidalctl hosts sync, or " + remedy
	}
	return &cmderr.RefusedError{Code: hostaccess.CodeRevoked, Detail: reinstated.Error() + "; " + remedy}
}

// rotateCommand returns the command for q. It names the context, because the default one may belong to
// another cluster.
func (o *initOptions) rotateCommand(q rotation.Request) string {
	return strings.Replace(q.Command(), "tidalctl ", "tidalctl -c "+o.Name+" ", 1)
}

// contextOf returns the context for the directory, and whether it replaces an existing one with the same
// name.
func (o *initOptions) contextOf(r *refresh) (_ contexts.Info, replaces bool, _ error) {
	stored, err := o.f.Selection().List()
	if err != nil {
		return contexts.Info{}, false, err
	}

	c := contexts.Info{Name: o.Name, Endpoints: kit.NamesOf(r.Members, bundle.Member.URL), Backup: o.Backup, Protected: o.Protected}
	former, err := stored.Named(o.Name)
	if err != nil {
		_, err := stored.Prepare(c)
		return c, false, err
	}

	isMember := func(endpoint string) bool {
		u, err := url.Parse(endpoint)
		return err == nil && slices.ContainsFunc(r.Members, func(m bundle.Member) bool { return m.HTTPAddr == u.Host })
	}
	isOurs := former.CAFile == r.File(bundle.Authorities)
	isLost := former.CAFile != "" && !exists(former.CAFile)
	if !isOurs && !isLost && !slices.ContainsFunc(former.Endpoints, isMember) {
		_, err := stored.Prepare(c) // It refuses the name.
		return c, false, err
	}

	// Keep extra endpoints, such as a load balancer, unless they are known to belong to members that have
	// left.
	for _, endpoint := range former.Endpoints {
		hasLeft := r.Former == nil || slices.Contains(kit.NamesOf(r.Former.Members, bundle.Member.URL), endpoint)
		if !isMember(endpoint) && !hasLeft {
			c.Endpoints = append(c.Endpoints, endpoint)
		}
	}
	if isOurs && exists(former.TokenFile) {
		c.TokenFile = former.TokenFile
	}
	if exists(former.CertFile) && exists(former.KeyFile) {
		c.CertFile, c.KeyFile = former.CertFile, former.KeyFile
	}
	c.Backup = cmp.Or(c.Backup, former.Backup)
	c.Protected = c.Protected || former.Protected
	return c, true, nil
}

func (o *initOptions) previewRefresh(ctx context.Context) ([]api.Check, error) {
	r, err := o.planRefresh(ctx)
	if err != nil {
		return nil, err
	}

	checks := r.compared.checks(r.Tx)
	for _, note := range r.notes {
		checks = append(checks, kit.Passed("files", "%s", note))
	}
	return append(checks, kit.Effect("%s would get the hosts' files and a bundle for each member, and the context %s would use it", r.Path, o.Name)), nil
}

func (o *initOptions) runRefresh(ctx context.Context) error {
	r, err := o.planRefresh(ctx)
	if err != nil {
		return ctl.Failed(notRefreshed, err)
	}
	info, replaces, err := o.contextOf(r)
	if err != nil {
		return ctl.Failed(notRefreshed, err)
	}

	if r.Former != nil {
		lock, err := rotation.Lock(r.Former.Dir)
		if err != nil {
			return ctl.Failed(notRefreshed, kit.RotationRefusal(err))
		}
		defer func() { _ = lock.Close() }() // The file has no content.
	}

	const again = "it is safe to rerun the command"
	if err := r.Write(); err != nil && r.Former == nil {
		return ctl.Failed(notRefreshed, errors.Join(err, r.Discard()))
	} else if err != nil {
		return kit.Halfway(notRefreshed+" completely", err, again)
	}
	continuing, err := rotation.Reconcile(r.Tx)
	if err != nil {
		return kit.Halfway(notRefreshed+" completely", err, again)
	}
	if err := o.storeContext(r.Dir, info, replaces); err != nil {
		return kit.Halfway("the context was not stored", err, "the directory was written; "+again)
	}

	o.reportRefresh(r, continuing)
	return printBundles(o.f, r.Tx, r.Members, r.compared, r.notes...)
}

func (o *initOptions) reportRefresh(r *refresh, continuing []rotation.Request) {
	for _, line := range append(r.notes, r.compared.lines(r.Tx)...) {
		o.f.Note(line)
	}
	o.f.Note(r.Path + " now contains the hosts' files, and the context " + o.Name + " uses it")
	if aside := r.Aside(); aside != "" {
		o.f.Note("its previous files are in " + aside + "; redo any edits that you still want, but do not copy files back, because they may contain revoked keys")
	}

	for _, q := range continuing {
		o.f.Note("a rotation is unfinished; continue it with " + o.rotateCommand(q))
	}

	authority := rotation.Request{Kind: rotationplan.Authority}
	if !r.HasAuthority() && !r.Plain() && !slices.Contains(continuing, authority) {
		o.f.Note("the directory lacks the CA's private key, so you cannot issue certificates or add members")
		o.f.Note("if you have that key, rerun the command with --ca-file and --ca-key-file; if it is lost, the next step is: " + o.rotateCommand(authority))
	}
}

// inherit makes the new cluster inherit the API keys and settings of the cluster in --from.
func (o *initOptions) inherit(ctx context.Context) (err error) {
	o.Former, err = o.readSources(time.Now())
	if err != nil {
		return err
	}
	if len(o.Names) == 0 && o.Certs == "" {
		o.Names = o.Former.Names
	}
	if o.Lifetime == 0 {
		o.Lifetime = time.Duration(o.Former.LifetimeHours) * time.Hour
	}

	// The previous cluster is usually gone. If it is still running, check which keys it has revoked.
	endpoints := slices.Clone(o.Former.Seeds)
	if o.Former.Member.Name != "" {
		endpoints = append(endpoints, o.Former.Member.URL())
	}
	members, err := askMembers(ctx, o.f, endpoints, o.Former.Files)
	if refusal := judge.Judge(judge.Case{Purpose: judge.Inherit, Bundle: o.Former.ToJudge(theCopy), Members: members, SurveyErr: err}); refusal != nil {
		return &cmderr.RefusedError{Code: hostaccess.CodeStaleDirectory, Detail: refusal.Detail + "; copy the files of " + cmp.Or(refusal.Source(), "a running member")}
	}
	if err != nil {
		o.f.Note("could not compare the copy with the previous cluster's members: " + survey.WhyFailed(err) + "; check that " + bundle.APIKeys + " contains no key that you have revoked")
	}
	return context.Cause(ctx)
}
