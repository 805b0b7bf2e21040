package auth

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidaldb/tidal/daemon/auth/authtest"
)

// watching is a reloader with what it says and what it measures.
func watching() (*Reloader, *bytes.Buffer, *prometheus.Registry) {
	said, reg := &bytes.Buffer{}, prometheus.NewRegistry()
	return NewReloader(slog.New(slog.NewTextHandler(said, nil)), reg), said, reg
}

// value returns the only sample of a metric with this label, or -1.
func value(t *testing.T, reg *prometheus.Registry, name, what string) float64 {
	t.Helper()
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == name && (len(m.GetLabel()) == 0 || m.GetLabel()[0].GetValue() == what) {
				return m.GetGauge().GetValue() + m.GetCounter().GetValue()
			}
		}
	}
	return -1
}

func put(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

const (
	keyOne = "0123456789abcdef01"
	keyTwo = "0123456789abcdef02"
	keyEnv = "0123456789abcdef-env"
)

// A new file is used after the next check. A broken one leaves the old keys in use and is reported, without any of
// its content.
func TestReloader_Keys(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "keys")
	put(t, path, keyOne)
	r, said, reg := watching()
	keys, err := r.Keys(path, keyEnv)
	if err != nil {
		t.Fatal(err)
	}
	want := func(when string, one, two bool, failed float64) {
		t.Helper()
		r.Check()
		if allows(keys, keyOne) != one || allows(keys, keyTwo) != two || !allows(keys, keyEnv) {
			t.Errorf("%s: one %t, two %t", when, allows(keys, keyOne), allows(keys, keyTwo))
		}
		if got := value(t, reg, "tidal_auth_reload_failed", "api_keys"); got != failed {
			t.Errorf("%s: reload failed = %v, want %v", when, got, failed)
		}
	}
	want("at first", true, false, 0)
	put(t, path, "secret-short")
	want("broken", true, false, 1)
	if !strings.Contains(said.String(), "changed file is not used") || strings.Contains(said.String(), "secret-short") {
		t.Errorf("said %q", said)
	}
	said.Reset()
	want("still broken", true, false, 1)
	if said.Len() > 0 {
		t.Errorf("said again: %q", said)
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	want("gone", true, false, 1)
	put(t, path, keyTwo)
	want("replaced", false, true, 0)
	if err := os.Chmod(path, 0o644); err != nil {
		t.Fatal(err)
	}
	want("the same, readable by all", false, true, 1) // The next start would refuse it.
	put(t, path, keyOne+"\n")
	want("changed, readable by all", false, true, 1)
	if err := os.Chmod(path, 0o600); err != nil {
		t.Fatal(err)
	}
	want("the same, with the right mode", true, false, 0)
	put(t, path, "gateway reed "+keyTwo)
	want("with a role that does not exist", true, false, 1)
	put(t, path, keyOne)
	want("as before", true, false, 0)
	if got := value(t, reg, "tidal_auth_reloads_total", "api_keys"); got != 3 {
		t.Errorf("reloads = %v, want 3", got)
	}
}

// A changed file of peer keys is used only if it has one of the keys in use: a file that was replaced by mistake must not
// separate the members.
func TestReloader_PeerKeys(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "peer.key")
	one, two, three := strings.Repeat("1", PeerKeyBytes), strings.Repeat("2", PeerKeyBytes), strings.Repeat("3", PeerKeyBytes)
	put(t, path, one)
	r, said, reg := watching()
	keys, err := r.PeerKeys(path)
	if err != nil {
		t.Fatal(err)
	}
	token := func(key string) string { return hex.EncodeToString([]byte(key)) }
	if !keys.Accepts(token(one)) { // another member has connected
		t.Fatal("the first key is refused")
	}
	for _, tc := range []struct {
		file     string
		shown    string
		accepted string // of 1, 2 and 3
		failed   float64
	}{
		{one, one, "1", 0},
		{two, one, "1", 1},
		{one + two[1:], one, "1", 1},
		{one + two, one, "12", 0},
		{two + one, two, "12", 0},
		{two, two, "2", 0},
		{two + three + one, two, "123", 0},
	} {
		put(t, path, tc.file)
		r.Check()
		accepted := ""
		for _, key := range []string{one, two, three} {
			if keys.has(token(key)) {
				accepted += key[:1]
			}
		}
		if failed := value(t, reg, "tidal_auth_reload_failed", "peer_keys"); keys.Shown() != token(tc.shown) || accepted != tc.accepted || failed != tc.failed {
			t.Errorf("with %q: shows %s, accepts %s, failed %v; want %+v", tc.file, keys.Shown(), accepted, failed, tc)
		}
	}
	if !strings.Contains(said.String(), "contains none of the peer keys in use") || strings.Contains(said.String(), "2222") {
		t.Errorf("said %s", said)
	}
	if none, err := r.PeerKeys(""); none != nil || err != nil || none.Accepts("") || none.Shown() != "" {
		t.Errorf("without a file: %v, %v", none, err)
	}
}

// finder is a Keys, or a KeySet.
type finder interface {
	Find(string) (Principal, bool)
}

func allows(keys finder, secret string) bool {
	_, ok := keys.Find(secret)
	return ok
}

func TestReloader_NoKeysAreNoKeySet(t *testing.T) {
	t.Parallel()
	r, _, _ := watching()
	if k, err := r.Keys("", ""); k != nil || err != nil {
		t.Errorf("Keys = %v, %v, want none", k, err)
	}
	if _, err := r.Keys(filepath.Join(t.TempDir(), "no"), ""); err == nil {
		t.Error("a file that is not there is taken at the start")
	}
}

func TestReloader_Run(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys")
	put(t, path, keyOne)
	synctest.Test(t, func(t *testing.T) {
		r, _, _ := watching()
		keys, err := r.Keys(path, "")
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() {
			defer close(done)
			r.Run(ctx)
		}()
		put(t, path, keyTwo)
		time.Sleep(reloadEvery + time.Second)
		if !allows(keys, keyTwo) || allows(keys, keyOne) {
			t.Error("the new file is not in use after an interval")
		}
		cancel()
		<-done
	})
}

// pair is a server and the files of its certificate.
type pair struct{ cert, key string }

func (p pair) dial(t *testing.T, server *tls.Config, client *tls.Config) (*x509.Certificate, error) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	served := make(chan error, 1)
	go func() {
		a, err := ln.Accept()
		if err == nil {
			defer a.Close()
			err = tls.Server(a, server).Handshake()
		}
		served <- err
	}()
	b, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	c := tls.Client(b, client)
	// In TLS 1.3 the server refuses a client's certificate after the client is done.
	if err := errors.Join(c.Handshake(), <-served); err != nil {
		return nil, err
	}
	return c.ConnectionState().PeerCertificates[0], nil
}

func TestReloader_TLS(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ca := authtest.NewCA(t, dir, "ca")
	p := pair{filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")}
	ca.Issue(p.cert, p.key, time.Hour, "a.example", "127.0.0.1")
	r, said, reg := watching()
	s, err := r.TLS(TLSFiles{Cert: p.cert, Key: p.key, CA: ca.File, ClientCA: ca.File})
	if err != nil {
		t.Fatal(err)
	}
	dial := func(host string) (*x509.Certificate, error) {
		c := s.Dial()
		c.ServerName = host
		return p.dial(t, s.ForPeers(), c)
	}
	first, err := dial("a.example")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := dial("b.example"); err == nil {
		t.Error("the certificate is taken for another host")
	}
	if _, err := p.dial(t, s.ForPeers(), &tls.Config{RootCAs: s.Dial().RootCAs, ServerName: "a.example"}); err == nil {
		t.Error("a peer without a certificate is served")
	}
	if _, err := p.dial(t, s.ForClients(), &tls.Config{RootCAs: s.Dial().RootCAs, ServerName: "a.example"}); err != nil {
		t.Errorf("a client without a certificate: %v", err)
	}

	// One of the two files is new: they do not fit, and the old pair serves on.
	old, err := os.ReadFile(p.cert)
	if err != nil {
		t.Fatal(err)
	}
	server := s.ForPeers() // as a listener holds it
	ca.Issue(p.cert, p.key, 2*time.Hour, "a.example")
	fresh, err := os.ReadFile(p.cert)
	if err != nil {
		t.Fatal(err)
	}
	put(t, p.cert, string(old))
	r.Check()
	got, err := p.dial(t, server, func() *tls.Config { c := s.Dial(); c.ServerName = "a.example"; return c }())
	if err != nil || !got.Equal(first) {
		t.Errorf("after half a change: %v", err)
	}
	if value(t, reg, "tidal_auth_reload_failed", "tls") != 1 || !strings.Contains(said.String(), "private key does not match") {
		t.Errorf("said %q", said)
	}
	put(t, p.cert, string(fresh))
	r.Check()
	got, err = p.dial(t, server, func() *tls.Config { c := s.Dial(); c.ServerName = "a.example"; return c }())
	if err != nil || got.Equal(first) {
		t.Errorf("after the change: %v", err)
	}
	if at := value(t, reg, "tidal_auth_certificate_expiry_timestamp_seconds", ""); at != float64(got.NotAfter.Unix()) || value(t, reg, "tidal_auth_reload_failed", "tls") != 0 {
		t.Errorf("expiry %v, want %v", at, got.NotAfter)
	}
	ca.Issue(p.cert, p.key, -time.Minute, "a.example") // expired
	r.Check()
	if _, err := dial("a.example"); err != nil {
		t.Errorf("an expired certificate replaced a good one: %v", err)
	}
}

func TestTLS_RequiresClientCertificates(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ca, users, strangers := authtest.NewCA(t, dir, "ca"), authtest.NewCA(t, dir, "users"), authtest.NewCA(t, dir, "strangers")
	file := func(name string) string { return filepath.Join(dir, name) }
	ca.Issue(file("cert"), file("key"), time.Hour, "a")
	r, _, _ := watching()
	s, err := r.TLS(TLSFiles{Cert: file("cert"), Key: file("key"), CA: ca.File, ClientCA: users.File, RequireClientCert: true})
	if err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		by *authtest.CA // nil: the client has no certificate
		ok bool
	}{{nil, false}, {users, true}, {strangers, false}, {ca, true}} {
		c := &tls.Config{RootCAs: s.Dial().RootCAs, ServerName: "a"}
		if tc.by != nil {
			tc.by.Issue(file("u.cert"), file("u.key"), time.Hour, "u")
			cert, err := tls.LoadX509KeyPair(file("u.cert"), file("u.key"))
			if err != nil {
				t.Fatal(err)
			}
			c.Certificates = []tls.Certificate{cert}
		}
		if _, err := (pair{}).dial(t, s.ForClients(), c); (err == nil) != tc.ok {
			t.Errorf("client of %v: %v, want ok %t", tc.by, err, tc.ok)
		}
	}
}

// A certificate that other members would refuse is refused where it is configured. Each file that cannot be
// used is named.
func TestTLSFiles_Check(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ca, strangers := authtest.NewCA(t, dir, "ca"), authtest.NewCA(t, dir, "strangers")
	file := func(name string) string { return filepath.Join(dir, name) }
	ca.Issue(file("cert"), file("key"), time.Hour, "a.example", "10.0.0.1")
	ca.Issue(file("expired"), file("expired.key"), -time.Minute, "a.example")
	put(t, file("empty"), "")
	put(t, file("open"), "x")
	if err := os.Chmod(file("open"), 0o644); err != nil {
		t.Fatal(err)
	}
	good := TLSFiles{Cert: file("cert"), Key: file("key"), CA: ca.File, ClientCA: strangers.File, RequireClientCert: true, Hosts: []string{"a.example", "10.0.0.1"}}
	for _, tc := range []struct {
		name   string
		change func(*TLSFiles)
		want   []string // one for each error; none: the files are good
	}{
		{"good", func(*TLSFiles) {}, nil},
		{"alone, by another authority", func(f *TLSFiles) { f.Hosts, f.CA = nil, strangers.File }, nil},
		{"no certificate", func(f *TLSFiles) { f.Cert = file("no") }, []string{"/no: read: no such file"}},
		{"no key", func(f *TLSFiles) { f.Key = file("no") }, []string{"/no: open: no such file"}},
		{"neither, and no authorities", func(f *TLSFiles) { f.Cert, f.Key, f.CA, f.ClientCA = file("1"), file("2"), file("3"), file("4") }, []string{"/1: read", "/2: open", "/3: read", "/4: read"}},
		{"certificate is not PEM", func(f *TLSFiles) { f.Cert = file("empty") }, []string{"/empty: with the key in "}},
		{"key of another certificate", func(f *TLSFiles) { f.Key = file("expired.key") }, []string{"private key does not match public key"}},
		{"key that all can read", func(f *TLSFiles) { f.Key = file("open") }, []string{"/open: has mode 0644"}},
		{"expired", func(f *TLSFiles) { f.Cert, f.Key = file("expired"), file("expired.key") }, []string{"/expired: the certificate expired on "}},
		{"authority without a certificate", func(f *TLSFiles) { f.CA = file("empty") }, []string{"/empty: contains no PEM certificate"}},
		{"client authority without a certificate", func(f *TLSFiles) { f.ClientCA = file("key") }, []string{"/key: contains no PEM certificate"}},
		{"for another host", func(f *TLSFiles) { f.Hosts = []string{"a.example", "b.example"} }, []string{"/cert: other members reach this one as b.example: x509: certificate is valid for a.example, not b.example"}},
		{"by another authority", func(f *TLSFiles) { f.CA = strangers.File }, []string{"/cert: other members would refuse the certificate when verifying it against the CAs in " + strangers.File}},
		{"by an authority unknown to the system", func(f *TLSFiles) { f.CA = "" }, []string{"when verifying it against the CAs in the system"}},
	} {
		f := good
		tc.change(&f)
		errs := f.Check()
		for i, want := range tc.want {
			if len(errs) != len(tc.want) || !strings.Contains(errs[i].Error(), want) {
				t.Errorf("%s: %v, want %q", tc.name, errs, tc.want)
				break
			}
		}
		r, _, _ := watching()
		if _, err := r.TLS(f); (err == nil) != (len(tc.want) == 0) || len(errs) != len(tc.want) {
			t.Errorf("%s: Check = %v, in use: %v; want %q", tc.name, errs, err, tc.want)
		}
	}
}

// A member that has started with a wrong key uses its corrected file without a restart.
func TestReloader_PeerKeysAreCorrected(t *testing.T) {
	t.Parallel()
	wrong, right, other := strings.Repeat("1", PeerKeyBytes), strings.Repeat("2", PeerKeyBytes), strings.Repeat("3", PeerKeyBytes)
	token := func(key string) string { return hex.EncodeToString([]byte(key)) }
	for name, tc := range map[string]struct {
		before, after []string // what callers show before and after the file is changed
		publisher     bool
		want          string
	}{
		"no caller":                            {want: right},
		"only refused callers":                 {before: []string{right}, want: right},
		"two members have the same wrong key":  {before: []string{wrong}, after: []string{wrong, right}, want: right},
		"no caller shows the key of the file":  {before: []string{wrong, right}, after: []string{wrong, other}, want: wrong},
		"a publisher relies on the former key": {publisher: true, want: wrong},
	} {
		path := filepath.Join(t.TempDir(), "peer.key")
		put(t, path, wrong)
		r, _, _ := watching()
		keys, err := r.PeerKeys(path)
		if err != nil {
			t.Fatal(err)
		}
		show := func(shown []string) {
			for _, key := range shown {
				if got, want := keys.Accepts(token(key)), key == wrong; got != want {
					t.Errorf("%s: accepts %q: %t", name, key, got)
				}
			}
		}
		show(tc.before)
		if tc.publisher {
			if _, ok := keys.FindPublisher(keys.PublishKey("*")); !ok {
				t.Fatal("the key of a publisher is refused")
			}
		}
		put(t, path, right)
		r.Check()
		show(tc.after)
		r.Check()
		if keys.Shown() != token(tc.want) || keys.Accepts(token(wrong)) != (tc.want == wrong) {
			t.Errorf("%s: shows %s, want %s", name, keys.Shown(), token(tc.want))
		}
	}
}
