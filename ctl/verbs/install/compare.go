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

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/judge"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/hostaccess"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth/keyfile"
)

const codeMembersDiffer = "members_differ"

// askMembers surveys the members at endpoints using the credentials in a bundle's files. It avoids the
// command's context, which may belong to another cluster or not exist yet.
func askMembers(ctx context.Context, f *kit.Factory, endpoints []string, files map[string][]byte) (survey.Members, error) {
	c, err := connectWith(f, endpoints, files)
	if err != nil {
		return nil, err
	}
	return survey.InFiles(ctx, c)
}

// connectWith returns a client for endpoints that uses the credentials in a bundle's files.
func connectWith(f *kit.Factory, endpoints []string, files map[string][]byte) (*client.Client, error) {
	if len(endpoints) == 0 {
		return nil, errors.New("no member is known")
	}

	secure := &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: x509.NewCertPool()}
	secure.RootCAs.AppendCertsFromPEM(keyfile.Text(files[bundle.Authorities]))
	if pair, err := tls.X509KeyPair(files[bundle.Certificate], files[bundle.Certificate]); err == nil && bundle.RequiresClientCertificates(files[bundle.Settings]) {
		secure.Certificates = []tls.Certificate{pair}
	}

	return client.New(client.Options{
		Endpoints: endpoints, Token: keyfile.ClientKey(files[bundle.OperatorKey]), TLS: secure,
		UserAgent: f.UserAgent(), Timeout: f.Timeout(0), Transport: f.Transport, Wrap: f.Observed,
	})
}

// comparison is the result of comparing a cluster directory with the running members.
type comparison struct {
	members survey.Members
	err     error // set if no member reported
	changes survey.Changes
	roster  api.Roster
	listed  []bundle.Member // the directory's members before the roster was applied
	// warnings are about the keys that the operator has deleted. See takeRevocations.
	warnings []string
}

// askAbout surveys d's members. It must be called before the command changes d, because that may replace the
// credentials.
func askAbout(ctx context.Context, f *kit.Factory, d *setup.Dir) *comparison {
	files := d.Shared().Files
	for _, m := range d.Members {
		if text := d.Written(setup.CertificateFile(m.Name)); m.Verify(text, files[bundle.Authorities], time.Now()) == nil {
			files[bundle.Certificate] = text
		}
	}

	// A context for this directory may reach the members at endpoints other than their advertised addresses.
	endpoints := kit.NamesOf(d.Members, bundle.Member.URL)
	stored, _ := f.Selection().List() // On error, fall back to the members' addresses.
	for _, c := range stored.Contexts {
		if c.CAFile == d.File(bundle.Authorities) {
			endpoints = append(endpoints, slices.DeleteFunc(slices.Clone(c.Endpoints), func(e string) bool { return slices.Contains(endpoints, e) })...)
		}
	}

	c, err := connectWith(f, endpoints, files)
	if err != nil {
		return &comparison{err: err}
	}
	members, err := survey.InFiles(ctx, c)
	if err != nil {
		return &comparison{err: err}
	}

	roster, _, _ := c.Members(ctx) // Without it, a later command records the removals.
	return &comparison{members: members, roster: roster.Roster, listed: slices.Clone(d.Members)}
}

// takeRevocations keeps the keys that the operator has deleted out of the next bundles. If it cannot, the command still does its own job.
func (c *comparison) takeRevocations(tx *setup.Tx) {
	revoked, err := tx.TakeRevocations("")
	if err != nil {
		c.warnings = append(c.warnings, err.Error())
	}
	if len(revoked) > 0 {
		c.warnings = append(c.warnings, "the bundles also revoke "+credential.Describe(revoked)+", because of your edit; install them on all hosts")
	}
}

// check determines what tx's next bundles would change, and refuses them if tx is too stale for purpose. It
// also records the members' removals and current roles in tx.
func (c *comparison) check(ctx context.Context, tx *setup.Tx, purpose judge.Purpose) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}

	refusal, refused := errors.AsType[*judge.Refusal](tx.Judge(purpose, c.members, c.err))
	if refused && refusal.Reason == judge.Outdated {
		return hostaccess.Outdated(tx.Dir, refusal)
	}
	if refused {
		return &cmderr.RefusedError{
			Code: codeMembersDiffer, Detail: refusal.Detail,
			Try: []string{hostaccess.RefreshCommand(tx.Dir, "") + "  # if the directory is an old copy; otherwise install its latest bundles on the members first"},
		}
	}

	if _, err := tx.FollowRemovals(c.roster, time.Now()); err != nil {
		return unusable(tx.Dir, err)
	}

	c.changes = tx.Compare(c.members)
	return unusable(tx.Dir, tx.FollowRoles(c.members))
}

// updateContexts applies the changes in d's member list to the contexts that use d.
func (c *comparison) updateContexts(f *kit.Factory, d *setup.Dir) {
	if c.err == nil {
		f.Dirs().FollowMembers(d, c.listed)
	}
}

// uncompared describes which members could not be compared with the directory, and why. It is empty if all
// were compared.
func (c *comparison) uncompared() string {
	if c.err != nil {
		return "could not compare with the members: " + survey.WhyFailed(c.err)
	}
	if silence := c.members.Silence(); silence != "" {
		return "could not compare with all members: " + silence
	}
	return ""
}

// lines returns what the operator should read before the bundles are written.
func (c *comparison) lines(tx *setup.Tx) (lines []string) {
	if reporting := c.members.Reporting(); len(reporting) > 0 && len(c.changes) == 0 {
		lines = append(lines, "compared with "+strings.Join(reporting.Names(), ", ")+": the bundles change no keys or certificates")
	}
	for _, line := range c.changes.Lines() {
		lines = append(lines, "the bundles "+line)
	}
	for _, warning := range c.warnings {
		lines = append(lines, "warning: "+warning)
	}

	if why := c.uncompared(); why != "" {
		lines = append(lines, why)
	}
	if survey.RefusesKey(c.err) || survey.HasOtherAuthority(c.err) {
		lines = append(lines, "warning: if "+tx.Path+" is an old copy, the hosts will refuse its bundles; to refresh it: "+hostaccess.RefreshCommand(tx.Dir, ""))
	}

	for _, m := range c.members {
		if _, listed := tx.Member(m.Name); !listed && !tx.HasRemoved(m.Name) {
			lines = append(lines, fmt.Sprintf("warning: the member %s has no bundle here; to get one: %s", m.Name, hostaccess.RefreshCommand(tx.Dir, "")))
		}
	}
	return lines
}

// checks returns the lines for a dry run.
func (c *comparison) checks(tx *setup.Tx) (checks []api.Check) {
	for _, line := range c.lines(tx) {
		checks = append(checks, kit.Passed("members", "%s", line))
	}
	return checks
}
