package install

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/setup"
	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/ctl/setup/survey"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

const codeMembersDiffer = "members_differ"

// askMembers asks the members at some endpoints with the credentials in the files of a bundle. The context of the command may be that
// of another cluster, or may not exist yet.
func askMembers(ctx context.Context, f *kit.Factory, endpoints []string, files map[string][]byte) (survey.Members, error) {
	if len(endpoints) == 0 {
		return nil, errors.New("no member is known")
	}

	secure := &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: x509.NewCertPool()}
	secure.RootCAs.AppendCertsFromPEM(keyfile.Text(files[bundle.Authorities]))
	if pair, err := tls.X509KeyPair(files[bundle.Certificate], files[bundle.Certificate]); err == nil && bundle.RequiresClientCertificates(files[bundle.Settings]) {
		secure.Certificates = []tls.Certificate{pair}
	}

	c, err := client.New(client.Options{
		Endpoints: endpoints, Token: keyfile.ClientKey(files[bundle.OperatorKey]), TLS: secure,
		UserAgent: "tidalctl/" + f.Build.Version, Timeout: f.Timeout(0), Transport: f.Transport, Wrap: f.Observed,
	})
	if err != nil {
		return nil, err
	}
	return survey.InFiles(ctx, c)
}

// whyUncompared says in few words why a survey has failed.
func whyUncompared(err error) string {
	silent, unreachable := errors.AsType[*client.UnreachableError](err)
	switch {
	case survey.RefusesKey(err):
		return "they refuse " + bundle.OperatorKey
	case survey.HasOtherAuthority(err):
		return "their certificates are of another authority than those in " + bundle.Authorities
	case unreachable && silent.Expired():
		return "their certificates have expired"
	case unreachable:
		return "none responds"
	case errors.Is(err, survey.ErrNoCluster):
		return "they have not created the cluster yet"
	}
	return err.Error()
}

// comparison is what the members have said about an operator's directory.
type comparison struct {
	members survey.Members
	err     error // why none has said anything
	changes survey.Changes
}

// askAbout asks the members of a directory. It must come before the changes of the command, which may replace the credentials.
func askAbout(ctx context.Context, f *kit.Factory, d *setup.Dir) *comparison {
	files := d.Shared().Files
	for _, m := range d.Members {
		if text := d.Written(setup.CertificateFile(m.Name)); m.Verify(text, files[bundle.Authorities], time.Now()) == nil {
			files[bundle.Certificate] = text
		}
	}

	// A context of this directory may know a way to the members that their own addresses are not.
	endpoints := kit.NamesOf(d.Members, bundle.Member.URL)
	contexts, _ := f.Contexts() // The addresses of the members remain.
	for _, c := range contexts.Contexts {
		if c.CAFile == d.File(bundle.Authorities) {
			endpoints = append(endpoints, slices.DeleteFunc(slices.Clone(c.Endpoints), func(e string) bool { return slices.Contains(endpoints, e) })...)
		}
	}

	members, err := askMembers(ctx, f, endpoints, files)
	return &comparison{members: members, err: err}
}

// judge finds what the next bundles of d would change, and refuses them if d is outdated. It also takes over the roles of the members.
func (c *comparison) judge(ctx context.Context, d *setup.Dir) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	if stale, ok := errors.AsType[*survey.StaleError](d.CheckCurrent(c.members)); ok {
		return kit.Outdated(d, stale)
	}

	c.changes = d.Compare(c.members)
	return unusable(d, d.FollowRoles(c.members))
}

// uncompared says with which members the directory was not compared, and why; empty: it was with all.
func (c *comparison) uncompared() string {
	if c.err != nil {
		return "could not compare with the members: " + whyUncompared(c.err)
	}
	if silence := c.members.Silence(); silence != "" {
		return "could not compare with all members: " + silence
	}
	return ""
}

// lines returns what the operator should read before the bundles are written.
func (c *comparison) lines(d *setup.Dir) (lines []string) {
	if reporting := c.members.Reporting(); len(reporting) > 0 && len(c.changes) == 0 {
		lines = append(lines, "compared with "+strings.Join(reporting.Names(), ", ")+": the bundles change no key and no certificate")
	}
	for _, line := range c.changes.Lines() {
		lines = append(lines, "the bundles "+line)
	}

	if why := c.uncompared(); why != "" {
		lines = append(lines, why)
	}
	if survey.RefusesKey(c.err) || survey.HasOtherAuthority(c.err) {
		lines = append(lines, "warning: if "+d.Path+" is an old copy, the hosts will refuse its bundles; to refresh it: "+kit.RefreshCommand(d, ""))
	}

	for _, m := range c.members {
		if _, listed := d.Member(m.Name); !listed && !d.HasRemoved(m.Name) {
			lines = append(lines, fmt.Sprintf("warning: the member %s has no bundle here; to get one: %s", m.Name, kit.RefreshCommand(d, "")))
		}
	}
	return lines
}

// checks returns the lines for a dry run.
func (c *comparison) checks(d *setup.Dir) (checks []api.Check) {
	for _, line := range c.lines(d) {
		checks = append(checks, kit.Passed("members", "%s", line))
	}
	return checks
}

// checkNewMember refuses to give a new machine credentials that the cluster may have revoked. That machine cannot know.
func (c *comparison) checkNewMember(d *setup.Dir) error {
	refuse := func(detail string) error {
		return &ctl.RefusedError{
			Code: codeMembersDiffer, Detail: detail + "; install the last bundles on the members first or, if the directory is an old copy, refresh it",
			Try: []string{kit.RefreshCommand(d, "")},
		}
	}
	if survey.RefusesKey(c.err) {
		return refuse("the members refuse " + d.File(bundle.OperatorKey))
	}
	if unproven := c.members.Unproven(d.Lineage(), d.Shared().Credentials()); len(unproven) > 0 {
		return refuse("the new member would accept more than the others, for which the bundles would " + unproven.String())
	}
	return nil
}
