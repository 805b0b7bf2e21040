package rotation

import (
	"context"
	"errors"
	"os"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/rotationplan"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/credential"
	"github.com/tidaldb/tidal/testenv"
)

const (
	contractorSecret = "fedcba9876543210fedcba9876543210"
	draftSecret      = "00112233445566778899aabbccddeeff"
)

// withContractor returns a cluster whose members accept one more key.
func withContractor(t *testing.T) *fakeCluster {
	c := newCluster(t)
	c.editKeys(func(keys credential.KeyFile) credential.KeyFile {
		return keys + "contractor read " + contractorSecret + "\n"
	})
	dir := c.dir()
	check(t, dir.WriteBundles())
	for _, h := range c.hosts {
		check(t, c.install(t.Context(), Lag{Member: h.name, Bundle: dir.BundlePath(h.name)}))
	}
	return c
}

// editKeys changes the operator's file, and writes no bundles.
func (c *fakeCluster) editKeys(change func(credential.KeyFile) credential.KeyFile) {
	dir := c.dir()
	check(c.t, dir.Write(bundle.APIKeys, []byte(change(credential.KeyFileOf(must(dir.Read(bundle.APIKeys)))))))
}

func deleteContractor(keys credential.KeyFile) credential.KeyFile {
	return keys.With("contractor", nil)
}

func (c *fakeCluster) expectNoMemberAccepts(secret string) {
	c.t.Helper()
	for _, h := range c.hosts {
		if p, accepted := h.apiKeys.Find(secret); accepted {
			c.t.Errorf("%s accepts the key %s", h.name, p.Name)
		}
	}
}

func TestRun_RevokesADeletedKeyAndShipsNoOtherEdit(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := withContractor(t)
	c.editKeys(func(keys credential.KeyFile) credential.KeyFile {
		return deleteContractor(keys) + "draft read " + draftSecret + "\n"
	})

	c.rotate(Request{Kind: rotationplan.Certificates}, c.install)
	c.expectNoMemberAccepts(contractorSecret)
	c.expectNoMemberAccepts(draftSecret)
	if !credential.KeyFileOf(must(c.dir().Read(bundle.APIKeys))).Has(draftSecret) {
		t.Error("the operator's file has lost its edit")
	}
}

// The members have the step already, so only the revocation is left to wait for.
func TestRun_EndsOnlyOnceEveryHostHasTheRevocation(t *testing.T) {
	testenv.Slow(t)
	c := withContractor(t)
	q := Request{Kind: rotationplan.APIKey, Key: "gateway"}
	_, _, err := c.run(q, Options{Install: c.install})
	check(t, err)
	c.editKeys(deleteContractor)

	allButC := func(ctx context.Context, lag Lag) error {
		if lag.Member == "c" {
			return os.ErrPermission
		}
		return c.install(ctx, lag)
	}
	for range 2 {
		if _, _, err := c.run(q, Options{Install: allButC}); !errors.Is(err, os.ErrPermission) {
			t.Fatalf("got %v", err)
		}
	}

	_, _, err = c.run(q, Options{Install: c.install})
	check(t, err)
	c.expectNoMemberAccepts(contractorSecret)
}

func TestRun_CarriesBundlesThatWereNotInstalled(t *testing.T) {
	testenv.Slow(t)
	c := withContractor(t)
	c.editKeys(deleteContractor)
	check(t, c.dir().WriteBundles())

	// Without editions, the directory may as well be from before the key was added.
	c.earlier = true
	_, _, err := c.run(Request{Kind: rotationplan.Certificates}, Options{Install: c.install})
	expectRefusal(t, err, CodeMembersDiffer, "remove the API key contractor")

	c.earlier = false
	c.rotate(Request{Kind: rotationplan.Certificates}, c.install)
	c.expectNoMemberAccepts(contractorSecret)
}

func TestCheckStart_RefusesARevocationThatItCannotShip(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.editKeys(func(keys credential.KeyFile) credential.KeyFile { return keys.With("operator", nil) })

	_, _, err := c.run(Request{Kind: rotationplan.Certificates}, Options{})
	expectRefusal(t, err, CodeUnwritten, "revokes the API key operator")
}
