//go:build soak

package cluster

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/testenv/compat"
)

// directoryFixtures contain these files, whose keys protect nothing:
//
//   - prod, a cluster directory with its bundles. After init, a setting was changed, two API keys were added, one of them was
//     revoked, and a fourth member was added.
//   - host, the configuration directory of db1, on which the release installed the bundles before and after the revocation.
//   - stale.bundle, the bundle of db1 from before the revocation.
var directoryFixtures = fixtureKind{suffix: "-directory", since: compat.Release040, record: recordDirectory}

const (
	shopSecret    = "0123456789abcdef0123456789abcdef0001"
	revokedSecret = "0123456789abcdef0123456789abcdef0002"
	editedSetting = "shards:\n  count: 5\n"
	balancerName  = "balancer.example"
)

// storedHosts are the members of a recorded cluster directory. The last one was added after init.
var storedHosts = []string{"db1=127.0.0.1:9501:9601", "db2=127.0.0.1:9502:9602", "db3=127.0.0.1:9503:9603", "db4=127.0.0.1:9504:9604"}

// The test calls the packages behind tidalctl instead of the program, so that it can set the clock and contacts no address.
func TestSoak_UpgradeOpensStoredClusterDirectories(t *testing.T) {
	directoryFixtures.forEachRelease(t, func(t *testing.T, fixture storedFixture) {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(fixture.RecordedAt)) // This only advances the bubble's clock.
			expectDirectoryWhole(t, fixture)
			expectStaleBundleRefused(t, fixture)

			time.Sleep(2 * setup.DefaultLifetime)
			expectRenewalAfterExpiry(t, fixture)
			expectStaleBundleRefused(t, fixture)
		})
	})
}

// expectDirectoryWhole checks that the directory has all its members, and that each member's stored bundle sets up a new host.
func expectDirectoryWhole(t *testing.T, fixture storedFixture) {
	t.Helper()
	dir, err := setup.Open(fixture.path("prod"))
	failOn(t, err)
	failOn(t, dir.Check(time.Now()))
	failOn(t, dir.CheckKeyFiles())

	var members []bundle.Member
	for _, host := range storedHosts {
		member, err := bundle.ParseMember(host)
		failOn(t, err)
		members = append(members, member)
	}
	if dir.Name != "prod" || !slices.Equal(dir.Members, members) {
		t.Fatalf("the directory is for %s with %v, want prod with %v", dir.Name, dir.Members, members)
	}

	for _, member := range members {
		stored := readBundleFile(t, dir.BundlePath(member.Name))
		wasAddedLater := member == members[len(members)-1]
		if stored.Member != member || stored.Joins != wasAddedLater {
			t.Errorf("the bundle of %s is for %v, and joins is %t", member.Name, stored.Member, stored.Joins)
		}

		host := t.TempDir()
		installBundle(t, stored, host)
		expectHostWhole(t, fixture, member, host)
		expectSameFile(t, filepath.Join(host, bundle.Certificate), dir.File(setup.CertificateFile(member.Name)))
	}
	expectHostWhole(t, fixture, members[0], fixture.path("host"))
}

// expectRenewalAfterExpiry renews the certificates with the stored CA, and installs the new bundle over the release's files.
func expectRenewalAfterExpiry(t *testing.T, fixture storedFixture) {
	t.Helper()
	tx, err := setup.Begin(fixture.path("prod"))
	failOn(t, err)
	if tx.Check(time.Now()) == nil {
		t.Fatal("the stored certificates have not expired")
	}

	for _, member := range tx.Members {
		expired, err := tx.Certificate(member.Name)
		failOn(t, err)
		renewed, err := tx.NewCertificate(member, "", expired.DNSNames, time.Now())
		failOn(t, err)
		tx.PutCertificate(member.Name, renewed)
	}
	failOn(t, tx.Publish())

	db1 := tx.Members[0]
	changed := installBundle(t, readBundleFile(t, tx.BundlePath(db1.Name)), fixture.path("host"))
	if !slices.Equal(changed, []string{bundle.Certificate}) {
		t.Errorf("the renewal changes %q, want only the certificate", changed)
	}
	expectHostWhole(t, fixture, db1, fixture.path("host"))
}

// expectHostWhole checks that the directory host has the cluster's credentials and settings, and a valid certificate for member.
func expectHostWhole(t *testing.T, fixture storedFixture, member bundle.Member, host string) {
	t.Helper()
	for _, name := range []string{bundle.Authorities, bundle.PeerKeys, bundle.APIKeys, bundle.OperatorKey} {
		expectSameFile(t, filepath.Join(host, name), fixture.path("prod", name))
	}

	inUse, err := bundle.InUse(host)
	failOn(t, err)
	if inUse.Member != member {
		t.Errorf("the host of %s has the manifest of %v", member.Name, inUse.Member)
	}
	if !bytes.Contains(inUse.Files[bundle.Settings], []byte(editedSetting)) {
		t.Errorf("%s lacks the edited setting:\n%s", member.Name, inUse.Files[bundle.Settings])
	}

	keys := credential.KeyFileOf(inUse.Files[bundle.APIKeys])
	if !keys.Has(shopSecret) || keys.Has(revokedSecret) {
		t.Errorf("%s accepts the valid key: %t, and the revoked key: %t", member.Name, keys.Has(shopSecret), keys.Has(revokedSecret))
	}

	certificate := inUse.Files[bundle.Certificate]
	failOn(t, member.Verify(certificate, inUse.Files[bundle.Authorities], time.Now()))
	hasAltNames := compat.AtLeast(fixture.release, compat.Release050)
	if hasAltNames && !slices.Contains(bundle.NamesIn(certificate), balancerName) {
		t.Errorf("the certificate of %s is for %q, without %s", member.Name, bundle.NamesIn(certificate), balancerName)
	}
}

func expectStaleBundleRefused(t *testing.T, fixture storedFixture) {
	t.Helper()
	_, err := bundle.Plan(fixture.path("host"), readBundleFile(t, fixture.path("stale.bundle")), false)
	conflict, isConflict := errors.AsType[*bundle.ConflictError](err)
	if !isConflict || !slices.Contains([]string{bundle.CodeOlderBundle, bundle.CodeStaleBundle}, conflict.Code) {
		t.Errorf("installing the bundle with the revoked key returns %v, want a refusal of an outdated bundle", err)
	}
}

func readBundleFile(t *testing.T, path string) *bundle.Bundle {
	t.Helper()
	b, err := bundle.Read(bytes.NewReader(contentOf(t, path)))
	failOn(t, err)
	return b
}

// installBundle installs b in the directory host, and returns the names of the files that have changed.
func installBundle(t *testing.T, b *bundle.Bundle, host string) []string {
	t.Helper()
	installation, err := bundle.Plan(host, b, false)
	failOn(t, err)
	failOn(t, installation.Apply(bundle.NoGroup))
	return installation.Changed
}

func expectSameFile(t *testing.T, path, original string) {
	t.Helper()
	if !bytes.Equal(contentOf(t, path), contentOf(t, original)) {
		t.Errorf("%s differs from %s", path, original)
	}
}

func contentOf(t *testing.T, path string) []byte {
	t.Helper()
	content, err := os.ReadFile(path)
	failOn(t, err)
	return content
}

func recordDirectory(t *testing.T, release, dir string) (storedFixture, []string) {
	tidalctl := compat.Program(t, release, "tidalctl")
	prod := filepath.Join(dir, "prod")
	write := func(path string, parts ...[]byte) { failOn(t, os.WriteFile(path, slices.Concat(parts...), 0o600)) }
	publish := func() {
		runProgram(t, tidalctl, "bundle", "write", "--dir", prod)
		runProgram(t, tidalctl, "bundle", "install", filepath.Join(prod, "db1.bundle"), "--dir", filepath.Join(dir, "host"))
	}

	initArgs := append([]string{"init", "prod", "--dir", prod}, storedHosts[:3]...)
	if compat.AtLeast(release, compat.Release050) {
		initArgs = append(initArgs, "--alt-name", balancerName)
	}
	runProgram(t, tidalctl, initArgs...)

	settings := filepath.Join(prod, bundle.Settings)
	write(settings, contentOf(t, settings), []byte(editedSetting))
	keyFile := filepath.Join(prod, bundle.APIKeys)
	validKeys := append(contentOf(t, keyFile), "shop read,write "+shopSecret+"\n"...)
	write(keyFile, validKeys, []byte("contractor read "+revokedSecret+"\n"))
	publish()
	write(filepath.Join(dir, "stale.bundle"), contentOf(t, filepath.Join(prod, "db1.bundle")))

	write(keyFile, validKeys)
	runProgram(t, tidalctl, "bundle", "add", storedHosts[3], "--dir", prod)
	publish()
	return storedFixture{}, []string{"prod", "host", "stale.bundle"}
}
