package setup

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
)

// renewAsReleased renews the certificate of a as 0.4.0 does, and returns it.
func renewAsReleased(t *testing.T, d *Tx, now time.Time) []byte {
	t.Helper()
	text := must(must(d.Authority()).Issue(d.Members[0], now, DefaultLifetime))
	check(t, d.Write(CertificateFile("a"), text))
	writeAsReleased(t, d)
	return text
}

func copyOf(t *testing.T, d *Tx) *Tx {
	t.Helper()
	path := filepath.Join(t.TempDir(), "copy")
	check(t, os.CopyFS(path, os.DirFS(d.Path)))
	return must(Begin(path))
}

func expectConflict(t *testing.T, host string, b *bundle.Bundle, want string) {
	t.Helper()
	_, err := bundle.Plan(host, b, false)
	if conflict, ok := errors.AsType[*bundle.ConflictError](err); !ok || conflict.Code != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestPlan_RefusesABundleWithoutAnEditionOnAHostThatHasOne(t *testing.T) {
	t.Parallel()
	d := create(t, nil, "a")
	firstDay := copyOf(t, d)
	writeAsReleased(t, firstDay)

	check(t, errors.Join(d.Publish(), d.Publish()))
	host := t.TempDir()
	installOn(t, d, "a", host)

	// After this refusal, "start" continues with the installed files.
	expectConflict(t, host, firstDay.readBundle("a"), bundle.CodeOlderBundle)

	renewAsReleased(t, d, time.Now().Add(time.Minute))
	expectConflict(t, host, d.readBundle("a"), bundle.CodeStaleBundle)
}

func TestPlan_KeepsARenewalThatNoEditionShows(t *testing.T) {
	t.Parallel()
	d := create(t, nil, "a")
	check(t, d.Delete(RecordFile))
	writeAsReleased(t, d)
	host := t.TempDir()
	installOn(t, d, "a", host)

	timer := copyOf(t, d)
	renewed := renewAsReleased(t, timer, time.Now().Add(time.Minute))
	installOn(t, timer, "a", host)
	hasRenewal := func() bool { return bytes.Equal(must(os.ReadFile(filepath.Join(host, bundle.Certificate))), renewed) }

	d = must(Begin(d.Path))
	for i := range 2 {
		d.Put(bundle.PeerKeys, NewPeerKey())
		check(t, d.Publish())
		if in := installOn(t, d, "a", host); !hasRenewal() || !slices.Equal(in.Changed, []string{bundle.PeerKeys}) {
			t.Errorf("bundle %d changes %q", i, in.Changed)
		}
	}

	// A new certificate with a short life is meant.
	d.LifetimeHours = 24
	d.PutCertificate("a", must(d.NewCertificate(d.Members[0], "", nil, time.Now().Add(time.Hour))))
	check(t, d.Publish())
	if installOn(t, d, "a", host); hasRenewal() {
		t.Error("the host refuses a later certificate")
	}
}

// After the revocation, the files are the same as those that have named the first edition.
func TestOpen_ReusesNoEditionAfterAnEarlierVersion(t *testing.T) {
	t.Parallel()
	d := create(t, nil, "a")
	keys := d.Written(bundle.APIKeys)
	check(t, d.Delete(RecordFile))
	writeAsReleased(t, d)

	d = must(Begin(d.Path))
	d.Put(bundle.APIKeys, append(slices.Clone(keys), "contractor read 0123456789abcdef0001\n"...))
	check(t, d.Publish())
	withKey := d.readBundle("a")
	host := t.TempDir()
	installOn(t, d, "a", host)

	d.Put(bundle.APIKeys, keys)
	check(t, d.Publish())
	installOn(t, d, "a", host)

	writeAsReleased(t, d)
	d = must(Begin(d.Path))
	check(t, d.Publish())
	installOn(t, d, "a", host)
	expectConflict(t, host, withKey, bundle.CodeOlderBundle)
}
