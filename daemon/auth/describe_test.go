package auth_test

import (
	"crypto/x509"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/auth/authtest"
)

func TestAPIKeyFingerprint_DoesNotHelpToGuessAKey(t *testing.T) {
	const weak = "correct-horse-battery"
	one, other := auth.APIKeyFingerprint("one", weak), auth.APIKeyFingerprint("other", weak)
	if one == other || one == auth.APIKeyFingerprint("one", weak+"x") {
		t.Errorf("the fingerprint %s does not depend on both keys", one)
	}
	if got := auth.APIKeyFingerprint("", weak); got != "" {
		t.Errorf("without a peer key, a short key has the fingerprint %s", got)
	}
	if auth.APIKeyFingerprint("", strings.Repeat("9f", 16)) == "" {
		t.Error("without a peer key, a long key has no fingerprint")
	}
}

// A single member starts with an authority that has expired, because no other member verifies it.
func TestTLS_ExpiresWithItsAuthority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		ca := authtest.NewLastingCA(t, dir, "ca", 48*time.Hour)
		files := auth.TLSFiles{Cert: filepath.Join(dir, "member.pem"), Key: filepath.Join(dir, "member.key"), CA: ca.File}
		ca.Issue(files.Cert, files.Key, 365*24*time.Hour, "a.example")
		authorities, err := auth.ReadCertificates(ca.File)
		if err != nil {
			t.Fatal(err)
		}

		for range 2 {
			wantEndOf(t, files, authorities[0])
			time.Sleep(72 * time.Hour)
		}
	})
}

func wantEndOf(t *testing.T, files auth.TLSFiles, authority *x509.Certificate) {
	t.Helper()
	secure, err := auth.NewReloader(nil, nil).TLS(files)
	if err != nil {
		t.Fatal(err)
	}
	chain := auth.Describe(secure, nil, nil).Chain
	if !secure.Expiry().Equal(authority.NotAfter) || len(chain) != 2 || chain[1].Fingerprint != auth.CertificateFingerprint(authority) {
		t.Errorf("at %v: expiry %v and chain %+v, want the end of the authority, %v", time.Now(), secure.Expiry(), chain, authority.NotAfter)
	}
	if from := secure.ValidFrom(); !from.IsZero() {
		t.Errorf("the authority is reported as valid from %v, so its short life would shorten the notice", from)
	}
}
