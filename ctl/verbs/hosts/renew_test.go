//go:build full || soak

package hosts_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
)

// age gives the members certificates that were issued some days ago, and are also valid for further.example.
func (l *lab) age(days int) {
	l.t.Helper()
	d, err := setup.Begin(l.path("ann/prod"))
	l.check(err)
	authority, err := d.Authority()
	l.check(err)

	for _, m := range d.Members {
		text, err := authority.Issue(m, time.Now().AddDate(0, 0, -days), setup.DefaultLifetime, "further.example")
		l.check(err)
		d.PutCertificate(m.Name, text)
	}
	l.check(d.Publish())
	for _, m := range d.Members {
		l.want(0, "", "ann", "bundle install "+d.BundlePath(m.Name)+" --overwrite --dir "+l.path(m.Name))
	}
}

// agedLab is a lab whose authority was made some days ago, and has signed certificates of another age.
func agedLab(t *testing.T, authorityDays, certificateDays int) *lab {
	authority, err := setup.NewAuthority("prod", time.Now().AddDate(0, 0, -authorityDays))
	own := &setup.Dir{Path: t.TempDir()}
	if err == nil {
		err = own.WriteAuthority(authority, "ca.pem", "ca.key")
	}
	if err != nil {
		t.Fatal(err)
	}

	l := newLab(t, "--ca-file "+own.File("ca.pem")+" --ca-key-file "+own.File("ca.key"))
	l.age(certificateDays)
	l.want(0, "", "timer", "hosts fetch prod a --via VIA --dir ~/prod --ca-file "+own.File("ca.pem")+" --ca-key-file "+own.File("ca.key"))
	return l
}

func TestRenew_DoesNothingUntilACertificateIsDue(t *testing.T) {
	l := agedLab(t, 1000, 240)
	l.write("commands", "")
	before := l.read("timer/prod/written.json")

	l.want(0, "no certificate is due before "+time.Now().UTC().AddDate(0, 0, 3).Format("2006-01"), "timer", "certificates renew")
	l.during("b.no-login", func() { l.want(exitcode.Partial, "b: ssh: No route", "timer", "certificates renew") })
	if strings.Contains(l.read("commands"), "tidalctl") || l.read("timer/prod/written.json") != before {
		t.Errorf("the directory was written, or a bundle was installed:\n%s", l.read("commands"))
	}

	l.want(0, "renewed on a, b, c", "timer", "certificates renew --valid-days 397")
	if said := l.want(0, "no certificate is due", "timer", "certificates renew --valid-days 397"); strings.Contains(said, "renewed") {
		t.Error("the second run has renewed again")
	}
}

func TestRenew_NeedsNoParticularMember(t *testing.T) {
	l := agedLab(t, 1000, 250)
	l.want(0, "", "ann", "keys issue shop --roles read")
	if said := l.want(0, "would get a new certificate", "timer", "certificates renew --dry-run"); !strings.Contains(said, "would be refreshed") {
		t.Errorf("the dry run from an outdated directory says:\n%s", said)
	}
	old := l.read("a/member.pem")
	former := l.read("b/member.pem")

	l.during("a.down", func() { l.want(exitcode.Partial, "not done on a;", "timer", "certificates renew") })
	renewed := l.read("b/member.pem")
	if renewed == former || !slices.Contains(bundle.NamesIn([]byte(renewed)), "further.example") {
		t.Fatal("b has its former certificate, or has lost a name")
	}

	// A change of another operator gives a the last files, but leaves it its certificate.
	l.want(0, "", "ann", "keys revoke shop --yes")
	l.want(0, "renewed on a;", "timer", "certificates renew")
	if l.read("a/member.pem") == old || l.read("b/member.pem") != renewed {
		t.Error("a has its former certificate, or b has a further one")
	}
	l.expectKeys("operator", "a", "b", "c")

	// A member that is gone for good does not fail the timer.
	l.write("roster", "b\nc\n")
	l.during("a.down", func() { l.want(0, "renewed on b, c;", "timer", "certificates renew --valid-days 500") })
}

func TestRenew_WorksAfterTheCertificatesHaveExpired(t *testing.T) {
	l := agedLab(t, 1000, 400)
	old := l.read("c/member.pem")
	l.during("a.stopped b.stopped c.stopped", func() {
		l.want(exitcode.Timeout, "no member responds", "ann", "certificates renew --timeout 1ns")
	})
	if l.read("c/member.pem") == old {
		t.Error("c has its expired certificate")
	}
	l.want(0, "no certificate is due", "timer", "certificates renew")
}

func TestRenew_FailsIfTheAuthorityEnds(t *testing.T) {
	l := agedLab(t, 3640, 300)
	old := l.read("a/member.pem")
	l.want(exitcode.Refused, "rotate authority --install", "timer", "certificates renew")
	if l.read("a/member.pem") != old {
		t.Error("a has got a certificate that ends no later")
	}
}
