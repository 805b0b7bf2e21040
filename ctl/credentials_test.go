package ctl_test

import (
	"crypto/tls"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth/authtest"
)

// rotatingMember is a member whose certificate can be replaced. It records the credentials of the last request.
type rotatingMember struct {
	*httptest.Server
	certificate atomic.Pointer[tls.Certificate]

	key, clientSerial atomic.Value // strings
}

func startRotatingMember(t *testing.T, ca *authtest.CA) *rotatingMember {
	m := &rotatingMember{}
	m.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		m.key.Store(r.Header.Get("Authorization"))
		m.clientSerial.Store(r.TLS.PeerCertificates[0].SerialNumber.String())
		w.Header().Set(api.HeaderMember, "a")
		_, _ = io.WriteString(w, "{}")
	}))
	m.Config.ErrorLog = log.New(io.Discard, "", 0)
	m.TLS = &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		return &tls.Config{Certificates: []tls.Certificate{*m.certificate.Load()}, ClientAuth: tls.RequireAnyClientCert}, nil
	}}

	m.certificate.Store(issuePair(t, ca, t.TempDir()))
	m.StartTLS()
	t.Cleanup(m.Close)
	return m
}

// issuePair writes the files cert and key in dir.
func issuePair(t *testing.T, ca *authtest.CA, dir string) *tls.Certificate {
	t.Helper()
	ca.Issue(filepath.Join(dir, "cert"), filepath.Join(dir, "key"), time.Hour, "127.0.0.1")
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "cert"), filepath.Join(dir, "key"))
	if err != nil {
		t.Fatal(err)
	}
	return &pair
}

func overwrite(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestClient_FollowsTheFilesOfItsCredentials(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ca := authtest.NewCA(t, dir, "ca")
	member := startRotatingMember(t, ca)
	pair := issuePair(t, ca, dir)
	overwrite(t, filepath.Join(dir, "token"), "first")
	env := map[string]string{
		"TIDALCTL_ENDPOINTS": member.URL, "TIDALCTL_TOKEN_FILE": filepath.Join(dir, "token"), "TIDALCTL_CA_FILE": ca.File,
		"TIDALCTL_CERT_FILE": filepath.Join(dir, "cert"), "TIDALCTL_KEY_FILE": filepath.Join(dir, "key"),
	}

	var c *client.Client
	exit, _, errs := runVerb(t, ctl.ImpactRead, env, func(f *ctl.Factory) (err error) {
		c, err = f.Client(time.Minute)
		return err
	})
	if exit != 0 {
		t.Fatal(errs)
	}

	expect := func(when, key string) {
		t.Helper()
		if _, _, err := c.Status(t.Context()); err != nil {
			t.Fatalf("%s: %v", when, err)
		}
		if got := member.key.Load(); got != "Bearer "+key {
			t.Errorf("%s: the member got %q, want the key %q", when, got, key)
		}
		if member.clientSerial.Load() != pair.Leaf.SerialNumber.String() {
			t.Errorf("%s: the member got another certificate than the last usable one", when)
		}
	}
	expect("at first", "first")

	overwrite(t, env["TIDALCTL_TOKEN_FILE"], "second\r\n")
	expect("with a new key", "second")

	pair = issuePair(t, ca, dir)
	expect("with a new certificate and an open connection", "second")

	next := authtest.NewCA(t, dir, "ca") // It replaces the file.
	member.certificate.Store(issuePair(t, next, t.TempDir()))
	member.CloseClientConnections()
	expect("with a new authority", "second")

	for _, name := range []string{"TIDALCTL_TOKEN_FILE", "TIDALCTL_CA_FILE", "TIDALCTL_KEY_FILE"} {
		overwrite(t, env[name], "")
		member.CloseClientConnections()
		expect("with an empty "+name, "second")
	}

	overwrite(t, env["TIDALCTL_TOKEN_FILE"], "third")
	expect("with a new key beside unusable certificates", "third")
}
