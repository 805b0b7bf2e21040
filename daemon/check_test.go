package daemon

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/auth/authtest"
	"github.com/tidaldb/tidal/daemon/config"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/ports"
)

// What serve refuses, config check refuses, too: both apply the rules of config.Load and of Check. Each row has one
// mistake; the error names the setting, the value and what is wanted.
func TestCheck_IsWhatNewRefuses(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := func(name string) string { return filepath.Join(dir, name) }
	put := func(name, content string, mode os.FileMode) {
		t.Helper()
		if err := os.WriteFile(file(name), []byte(content), mode); err != nil {
			t.Fatal(err)
		}
	}
	ca, strangers := authtest.NewCA(t, dir, "ca"), authtest.NewCA(t, dir, "strangers")
	ca.Issue(file("a.pem"), file("a.key"), time.Hour, "127.0.0.1")
	ca.Issue(file("b.pem"), file("b.key"), time.Hour, "b.example")
	ca.Issue(file("old.pem"), file("old.key"), -time.Minute, "127.0.0.1")
	strangers.Issue(file("s.pem"), file("s.key"), time.Hour, "127.0.0.1")
	put("peer.key", strings.Repeat("k", 32), 0o600)
	put("short.key", "k", 0o600)
	put("open.key", strings.Repeat("k", 32), 0o644)
	put("api.keys", "app read,write 0123456789abcdef", 0o600)
	put("wrong.keys", "app read\napp reed 0123456789abcdef", 0o600)
	put("plain", "", 0o600)
	if err := os.Mkdir(file("home"), 0o700); err != nil {
		t.Fatal(err)
	}
	put("home/letter.txt", "", 0o600)

	http, grpc := ports.Addr(t), ports.Addr(t)
	members := "members:\n  - {name: a, http_addr: \"" + http + "\", grpc_addr: \"" + grpc + "\"}\n  - {name: b, http_addr: \"127.0.0.1:1\", grpc_addr: \"127.0.0.1:2\"}\n"
	const (
		keys   = "auth: {peer_key_file: peer.key, key_file: api.keys}\n"
		secure = "tls: {cert_file: a.pem, key_file: a.key, ca_file: ca.pem}\n"
	)
	for _, tc := range []struct {
		name, text string
		flags      config.Flags
		apiKey     string
		want       string // part of the error; empty: there is none
	}{
		{name: "good", text: keys + secure},
		{name: "good, by another member's name", text: keys, flags: config.Flags{Name: "b", HTTP: "127.0.0.1:0", GRPC: "localhost:0"}},

		{name: "no peer key", text: "auth: {peer_key_file: no.key}", want: "t.yaml:4: auth.peer_key_file: " + file("no.key") + ": open: no such file or directory"},
		{name: "short peer key", text: "auth: {peer_key_file: short.key}", want: "t.yaml:4: auth.peer_key_file: " + file("short.key") + ": 1 bytes, expected 32"},
		{name: "peer key that all can read", text: "auth: {peer_key_file: open.key}", want: "auth.peer_key_file: " + file("open.key") + ": has mode 0644"},
		{name: "no API keys", text: "auth: {peer_key_file: peer.key, key_file: no.keys}", want: "t.yaml:4: auth.key_file: " + file("no.keys") + ": open: no such file"},
		{name: "wrong API keys", text: "auth: {peer_key_file: peer.key, key_file: wrong.keys}", want: "auth.key_file: " + file("wrong.keys") + ": line 1: 2 fields; expected NAME ROLES KEY"},
		{name: "a directory of API keys", text: "auth: {peer_key_file: peer.key, key_file: home}", want: "auth.key_file: " + file("home") + ": is not a regular file"},
		{name: "short key in the environment", text: "auth: {peer_key_file: peer.key}", apiKey: "short", want: "TIDAL_API_KEY: the key has 5 bytes, limit 16 to 512"},

		{name: "no certificate", text: "tls: {cert_file: no.pem, key_file: a.key}", want: "t.yaml:4: tls.cert_file: " + file("no.pem") + ": read: no such file"},
		{name: "no key of the certificate", text: "tls: {cert_file: a.pem, key_file: no.key}", want: "t.yaml:4: tls.key_file: " + file("no.key") + ": open: no such file"},
		{name: "key of another certificate", text: "tls: {cert_file: a.pem, key_file: b.key}", want: "tls.cert_file: " + file("a.pem") + ": with the key in " + file("b.key")},
		{name: "expired certificate", text: "tls: {cert_file: old.pem, key_file: old.key, ca_file: ca.pem}", want: "tls.cert_file: " + file("old.pem") + ": the certificate expired on "},
		{name: "certificate of another host", text: "tls: {cert_file: b.pem, key_file: b.key, ca_file: ca.pem}", want: "tls.cert_file: " + file("b.pem") + ": other members reach this one as 127.0.0.1: x509: "},
		{name: "certificate of another authority", text: "tls: {cert_file: s.pem, key_file: s.key, ca_file: ca.pem}", want: "tls.cert_file: " + file("s.pem") + ": other members would refuse the certificate"},
		{name: "authority that is none", text: "tls: {cert_file: a.pem, key_file: a.key, ca_file: api.keys}", want: "tls.ca_file: " + file("api.keys") + ": contains no PEM certificate"},
		{name: "client authority that is none", text: "tls: {cert_file: a.pem, key_file: a.key, ca_file: ca.pem, client_ca_file: no.pem}", want: "tls.client_ca_file: " + file("no.pem") + ": read: no such file"},

		{name: "data directory that is a file", flags: config.Flags{DataDir: file("plain")}, want: file("plain") + " is a file: specify a directory"},
		{name: "data directory below a file", flags: config.Flags{DataDir: file("plain/data")}, want: file("plain/data") + " cannot be created, because " + file("plain") + " is a file"},
		{name: "data directory with other content", flags: config.Flags{DataDir: file("home")}, want: "foreign_data_dir: " + file("home") + " holds letter.txt"},
		{name: "nothing to join", flags: config.Flags{Name: "c", AdvertiseGRPC: grpc, AdvertiseHTTP: http}, want: `declares no member "c": point it at a member of the cluster to join`},

		{name: "address of no machine", flags: config.Flags{GRPC: "192.0.2.1:9600"}, text: keys, want: "listen for gRPC at 192.0.2.1:9600 (--grpc, TIDAL_GRPC, grpc_bind, grpc_addr): this machine does not have this address"},
		{name: "metrics at the port of HTTP", text: "metrics: {bind: \"" + http + "\"}", want: "metrics.bind: " + http + " conflicts with this member's listener at " + http + " (http_bind)"},
		{name: "open to others without a key", flags: config.Flags{HTTP: "0.0.0.0:0"}, want: "auth.key_file: HTTP would listen at 0.0.0.0:0, which is reachable from other hosts, without an API key"},
	} {
		path := filepath.Join(dir, "t.yaml")
		put("t.yaml", members+tc.text, 0o600)
		flags := tc.flags
		flags.Config = path
		if flags.Name == "" {
			flags.Name = "a"
		}
		if flags.DataDir == "" {
			flags.DataDir = t.TempDir()
		}
		c, err := config.Load(flags, func(name string) string {
			if name == "TIDAL_API_KEY" {
				return tc.apiKey
			}
			return ""
		})
		checked, opened := err, err
		if err == nil {
			checked = Check(c)
			var d *Daemon
			if d, opened = New(Options{Config: c, Version: "test"}); opened == nil {
				opened = errors.Join(d.Stop(t.Context()))
			}
		}
		for what, err := range map[string]error{"config check": checked, "serve": opened} {
			if (err == nil) != (tc.want == "") || err != nil && !strings.Contains(err.Error(), tc.want) {
				t.Errorf("%s: %s says %v, want %q", tc.name, what, err, tc.want)
			}
		}
	}
}

// All mistakes are reported together; a port or directory in use by another process does not count as one.
func TestCheck(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	dir := t.TempDir()
	c := load(t, filepath.Join(dir, "data"), "a")
	defer run(t, c)()
	if err := Check(c); err != nil {
		t.Errorf("beside the running member: %v", err)
	}
	c.Auth.PeerKeyFile, c.Auth.KeyFile, c.TLS.CertFile, c.TLS.KeyFile, c.DataDir = "1", "2", "3", "4", "check.go"
	e, ok := errors.AsType[*config.InvalidError](Check(c))
	if !ok || len(e.Problems) != 5 {
		t.Errorf("Check = %v, want 5 problems", e)
	}
}

// limitedDisk is a file system that reports a given amount of free space.
type limitedDisk struct {
	vfs.FS
	freeBytes uint64
}

func (d limitedDisk) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{TotalBytes: 1 << 30, AvailBytes: d.freeBytes}, nil
}

func TestRestartCheck_FailsWithoutFreeSpace(t *testing.T) {
	t.Parallel()
	c := load(t, t.TempDir(), "a")

	// With 1 MiB, a member rejects all writes, but still starts.
	for freeBytes, wantFailure := range map[uint64]bool{0: true, 1 << 20: false} {
		d := &Daemon{opts: Options{Config: c, FS: limitedDisk{vfs.Default, freeBytes}}}
		_, err := d.readFiles()
		if failed := err != nil; failed != wantFailure || failed && !strings.Contains(err.Error(), "has 0 bytes free") {
			t.Errorf("with %d bytes free: %v, want a failure: %t", freeBytes, err, wantFailure)
		}
	}
}

func TestWarnings_NameKeysWithoutAName(t *testing.T) {
	t.Parallel()
	c := load(t, filepath.Join(t.TempDir(), "data"), "a")
	if got := Warnings(c); got != nil {
		t.Errorf("without keys: %q", got)
	}
	c.Auth.KeyFile = filepath.Join(t.TempDir(), "api.keys")
	if err := os.WriteFile(c.Auth.KeyFile, []byte("gateway read 0123456789abcdef\n5e884898da280471\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := Warnings(c); len(got) != 1 || !strings.Contains(got[0], "api.keys: line 2: a key without a name") || strings.Contains(got[0], "5e884898") {
		t.Errorf("Warnings = %q, want one about line 2, without its text", got)
	}
}
