package setup

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// authorityBelow returns an authority with a key and a usage. Without a parent, it is a root.
func authorityBelow(parent *Authority, name string, key crypto.Signer, usage x509.KeyUsage) *Authority {
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(AuthorityLifetime), KeyUsage: usage, IsCA: true, BasicConstraintsValid: true,
	}
	if parent == nil {
		return &Authority{Chain: []*x509.Certificate{must(sign(template, template, key.Public(), key))}, key: key}
	}
	return &Authority{Chain: append([]*x509.Certificate{must(sign(template, parent.Chain[0], key.Public(), parent.key))}, parent.Chain...), key: key}
}

func newKey() crypto.Signer { return must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)) }

// create runs init for some hosts. a may be nil.
func create(t *testing.T, a *Authority, hosts ...string) *Tx {
	t.Helper()
	o := Options{Path: filepath.Join(t.TempDir(), "prod"), Name: "prod"}
	for _, host := range hosts {
		o.Members = append(o.Members, must(bundle.ParseMember(host)))
	}
	if a != nil {
		own := &Dir{Path: t.TempDir()}
		check(t, own.WriteAuthority(a, "own.pem", "own.key"))
		o.CAFile, o.CAKeyFile = own.File("own.pem"), own.File("own.key")
	}
	return must(must(Plan(o, time.Now())).Create())
}

func subjects(t *testing.T, d *Tx, name string) (all []string) {
	t.Helper()
	for _, c := range certificatesIn(must(d.Read(name))) {
		all = append(all, c.Subject.CommonName)
	}
	return all
}

func TestClientTrust_HasTheRootThatMembersDoNotTrust(t *testing.T) {
	t.Parallel()
	root := authorityBelow(nil, "root", newKey(), x509.KeyUsageCertSign)
	issuing := authorityBelow(authorityBelow(root, "policy", newKey(), x509.KeyUsageCertSign), "issuing", newKey(), x509.KeyUsageCertSign)
	want := []string{"issuing", "policy", "root"}

	d := create(t, issuing, "a")
	if members, clients := subjects(t, d, bundle.Authorities), subjects(t, d, ClientTrust); !slices.Equal(members, want[:1]) || !slices.Equal(clients, want) {
		t.Errorf("members trust %q, and clients %q", members, clients)
	}
	if warnings := d.ClientWarnings(); len(warnings) > 0 {
		t.Errorf("it warns: %q", warnings)
	}

	// The root that an operator appends stays.
	d = create(t, &Authority{Chain: issuing.Chain[:2], key: issuing.key}, "a")
	if warnings := d.ClientWarnings(); len(warnings) != 1 || !strings.Contains(warnings[0], `need its root, "CN=root"`) {
		t.Errorf("without the root, it warns: %q", warnings)
	}
	check(t, d.Write(ClientTrust, append(must(d.Read(ClientTrust)), root.Trust()...)))
	check(t, d.WriteBundles())
	if clients := subjects(t, d, ClientTrust); !slices.Equal(clients, want) || len(d.ClientWarnings()) > 0 {
		t.Errorf("clients trust %q, and it warns: %q", clients, d.ClientWarnings())
	}
}

func TestClientWarnings_NameWhatClientsRefuse(t *testing.T) {
	t.Parallel()
	_, edwards, err := ed25519.GenerateKey(rand.Reader)
	check(t, err)

	for want, d := range map[string]*Tx{
		"":            create(t, nil, "a"),
		"no keyUsage": create(t, authorityBelow(nil, "own", newKey(), 0), "a"),
		"Ed25519":     create(t, authorityBelow(nil, "own", edwards, x509.KeyUsageCertSign), "a"),
		"underscore":  create(t, nil, "a=db_1"),
	} {
		if got := strings.Join(d.ClientWarnings(), "\n"); (got == "") != (want == "") || !strings.Contains(got, want) || strings.Contains(got, "\n") {
			t.Errorf("got %q, want one warning with %q", got, want)
		}
	}
}
