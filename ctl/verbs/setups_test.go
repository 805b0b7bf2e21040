package verbs_test

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/verbs"
	"github.com/tidaldb/tidal/daemon"
	"github.com/tidaldb/tidal/daemon/auth/authtest"
	"github.com/tidaldb/tidal/daemon/config"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/ports"
)

const (
	onCallKey = "on-call-key-of-the-test"
	formerKey = "former-key-of-the-test"
	year      = 365 * 24 * time.Hour
)

// machines are three members with TLS and keys in this process, each with its own copy of the files.
type machines struct {
	t        *testing.T
	dir      string
	topology string
	env      map[string]string
	// firewall makes new connections from the member a fail.
	firewall atomic.Bool
}

// startMachines calls prepare, which may change the files, before the members start.
// The authority is a year old, and expires after authorityLasts.
func startMachines(t *testing.T, authorityLasts time.Duration, prepare func(*machines)) *machines {
	t.Helper()
	return startNamedMachines(t, []string{"a", "b", "c"}, authorityLasts, prepare)
}

func startNamedMachines(t *testing.T, names []string, authorityLasts time.Duration, prepare func(*machines)) *machines {
	t.Helper()
	testenv.Slow(t)
	m := &machines{t: t, dir: t.TempDir()}
	ca := authtest.NewAgedCA(t, m.dir, "ca", year, authorityLasts)

	// The limits are so long that a busy machine causes no finding.
	m.topology = "election: {tick: 20ms, election_ticks: 150}\nstatus: {member: 10s}\nforward: {connect: 10s, request: 20s, fan_out: 10s}\n" +
		"auth: {peer_key_file: peer.key, key_file: api.keys}\ntls: {cert_file: member.pem, key_file: member.key, ca_file: ../ca.pem}\nmembers:\n"
	var endpoints []string
	for _, name := range names {
		addr := ports.Addr(t)
		m.topology += fmt.Sprintf("  - {name: %s, http_addr: %q, grpc_addr: %q}\n", name, addr, ports.Addr(t))
		endpoints = append(endpoints, "https://"+addr)
	}
	for _, name := range names {
		m.write(name+"/tidal.yaml", m.topology)
		m.write(name+"/peer.key", strings.Repeat("k", 32))
		m.write(name+"/api.keys", "on-call read,operate "+onCallKey+"\n")
		ca.Issue(m.path(name+"/member.pem"), m.path(name+"/member.key"), year, "127.0.0.1")
	}
	m.write("on-call.key", onCallKey)
	m.env = map[string]string{
		"TIDALCTL_ENDPOINTS": strings.Join(endpoints, ","), "TIDALCTL_CA_FILE": ca.File, "TIDALCTL_TOKEN_FILE": m.path("on-call.key"), "HOME": m.dir,
	}
	prepare(m)

	for _, name := range names {
		m.start(name)
	}
	m.want(0, "wait --for=healthy")
	return m
}

func (m *machines) path(file string) string { return filepath.Join(m.dir, file) }

func (m *machines) write(file, text string) {
	m.t.Helper()
	if err := os.MkdirAll(filepath.Dir(m.path(file)), 0o700); err != nil {
		m.t.Fatal(err)
	}
	if err := os.WriteFile(m.path(file), []byte(text), 0o600); err != nil {
		m.t.Fatal(err)
	}
}

func (m *machines) start(name string) {
	m.t.Helper()
	load := func() (*config.Config, error) {
		return config.Load(config.Flags{Config: m.path(name + "/tidal.yaml"), Name: name, DataDir: m.path(name + "/data")}, func(string) string { return "" })
	}
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		if name == "a" && m.firewall.Load() {
			return nil, syscall.EHOSTUNREACH
		}
		return new(net.Dialer).DialContext(ctx, network, addr)
	}
	c, err := load()
	if err != nil {
		m.t.Fatal(err)
	}
	d, err := daemon.New(daemon.Options{Config: c, Reload: load, Dial: dial, Version: "test"})
	if err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(func() {
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		_ = d.Stop(ctx) // It reports the requests that it has cut short.
	})
	if err := d.Start(); err != nil {
		m.t.Fatal(err)
	}
}

// run returns the exit code of a command line, and what it printed on stdout and on stderr.
func (m *machines) run(line string) (exit int, out, errs string) {
	io, stdout, stderr := iostreams.Test()
	f := &ctl.Factory{IO: io, Env: func(name string) string { return m.env[name] }}
	exit = ctl.Run(m.t.Context(), f, verbs.All, strings.Fields(line+" --timeout 1m"))
	return exit, stdout.String(), stderr.String()
}

// want runs a command line, and returns its output with single spaces, which must contain the parts.
func (m *machines) want(exit int, line string, parts ...string) string {
	m.t.Helper()
	got, out, errs := m.run(line)
	text := strings.Join(strings.Fields(out+errs), " ")
	if got != exit || slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(text, part) }) {
		m.t.Errorf("%s: exit %d, want %d and %q:\n%s%s", line, got, exit, parts, out, errs)
	}
	return text
}

// wantFindings requires that of the checks about a restart exactly those fail that want has, with a part of their sentences.
func (m *machines) wantFindings(want map[string]string) {
	m.t.Helper()
	exit, out, errs := m.run("doctor -o json")
	var report struct{ Checks []doctor.Finding }
	if err := json.Unmarshal([]byte(out), &report); err != nil {
		m.t.Fatal(err, errs)
	}
	for _, check := range append(doctor.RestartGates(), "keys_differ", "certificate_expires", "restart_pending") {
		f := report.Checks[slices.IndexFunc(report.Checks, func(f doctor.Finding) bool { return f.Check == check })]
		part, bad := want[check]
		if f.OK == nil || f.Bad() != bad || !strings.Contains(f.Sentence(), part) || f.Fails() && exit == 0 {
			m.t.Errorf("%s: exit %d and %q, want a failure: %t, with %q", check, exit, f.Sentence(), bad, part)
		}
	}
}

const rollingDryRun = "rolling restart --exec true --dry-run"

func TestDoctor_KnowsWhetherTheClusterSurvivesARestart(t *testing.T) {
	m := startMachines(t, 2*year, func(*machines) {})
	m.wantFindings(nil)
	m.want(0, rollingDryRun)
	m.want(0, "config show --differences", "no differences that matter among 3 members")

	m.write("b/tidal.yaml", m.topology+"shards: {copeis: 1}\n")
	m.wantFindings(map[string]string{"restart_fails": `b would not come back after a restart: ` + m.path("b/tidal.yaml") + `:10: unknown key "copeis"`})
	m.want(0, "config show shards", "b would not start")
	m.want(0, "members drain b --dry-run", "b would not come back", "copeis")
	m.want(exitcode.Refused, rollingDryRun, "restart_fails", "copeis")
	m.want(exitcode.Refused, "rolling restart --exec false --yes", "restart_fails", "nothing changed")
	m.want(0, rollingDryRun+" --override restart_fails", "warning: b would not come back")
	m.want(exitcode.Usage, rollingDryRun+" --override restart", "restart_fails")

	m.write("b/tidal.yaml", m.topology+"cluster_id: 5f0c9e7a41d2b8366a0e1c94d7b3f285\n")
	m.wantFindings(map[string]string{"restart_fails": "5f0c9e7a41d2b8366a0e1c94d7b3f285"})

	m.write("b/tidal.yaml", m.topology+"events: {cluster: x, publish: [{url: 'http://127.0.0.1:1', key_file: gone.key}]}\n")
	m.wantFindings(map[string]string{"restart_fails": "gone.key"})

	taken := strings.TrimPrefix(strings.Split(m.env["TIDALCTL_ENDPOINTS"], ",")[0], "https://")
	m.write("b/tidal.yaml", m.topology+fmt.Sprintf("metrics: {bind: %q}\n", taken))
	m.wantFindings(map[string]string{"restart_fails": taken})

	m.write("b/other.key", strings.Repeat("o", 32))
	m.write("b/tidal.yaml", strings.Replace(m.topology, "peer.key", "other.key", 1))
	m.wantFindings(map[string]string{"restart_fails": "does not accept the peer key", "restart_pending": "auth.peer_key_file"})

	m.write("b/tidal.yaml", m.topology+"shards: {copies: 1}\n")
	m.wantFindings(map[string]string{"settings_differ": "after a restart, shards.copies is 0 on a, c and 1 on b", "restart_pending": "from 0 to 1"})
	m.want(0, "config show --differences", "a restart would change settings", "shards.copies 0 all 1 after a restart of b; MUST BE EQUAL")
	m.want(exitcode.Refused, rollingDryRun, "settings_differ")

	m.write("b/tidal.yaml", m.topology)
	m.firewall.Store(true)
	m.wantFindings(map[string]string{"connections_fail": "from a to b: "})
	m.want(exitcode.Refused, rollingDryRun, "connections_fail")
}

func TestRollingRestart_AllowsForTheDrain(t *testing.T) {
	m := startMachines(t, 2*year, func(m *machines) { m.write("b/tidal.yaml", m.topology+"http: {drain: 3m}\n") })
	m.want(0, rollingDryRun+" -o json", `"limit_ms": 300000`)
}

func TestDoctor_SeesItsOwnCertificateExpire(t *testing.T) {
	m := startMachines(t, 2*year, func(m *machines) {
		other := authtest.NewLastingCA(t, m.dir, "clients", year)
		other.IssueAged(m.path("client.pem"), m.path("client.key"), year, 48*time.Hour, "127.0.0.1")
		for _, name := range []string{"a", "b", "c"} {
			m.write(name+"/tidal.yaml", strings.Replace(m.topology, "ca_file:", "client_ca_file: "+other.File+", ca_file:", 1))
		}
		m.env["TIDALCTL_CERT_FILE"] = m.path("client.pem")
		m.env["TIDALCTL_KEY_FILE"] = m.path("client.key")
	})
	m.wantFindings(map[string]string{"certificate_expires": "in this command's client certificate"})
	m.want(exitcode.Degraded, "doctor", "in this command's client certificate")
}

func TestDoctor_SeesMembersThatDiffer(t *testing.T) {
	m := startMachines(t, 48*time.Hour, func(m *machines) {
		m.write("c/tidal.yaml", m.topology+"shards: {copies: 1}\nstate: {cache: 64MiB}\n")
		m.write("c/api.keys", "on-call read,operate "+onCallKey+"\nformer write "+formerKey+"\n")
	})
	m.wantFindings(map[string]string{
		"keys_differ":         "the API key former is only on c",
		"settings_differ":     "shards.copies is 0 on a, b and 1 on c.",
		"certificate_expires": "CN=ca expires",
	})
	m.want(0, "config show", "the members differ in shards.copies", "shards.copies 1 c MUST BE EQUAL", "state.cache 64MiB c")
	m.want(exitcode.NotFound, "config show shard", "shards")
	m.want(0, "keys list", "api_key former write", "c NOT ON a,b", "sent by all", "authority CN=ca")

	all := schemas(t)
	for _, line := range []string{"config show -o json", "keys list -o json"} {
		out := m.want(0, line)
		checkDocuments(t, all, line, out)
		for _, secret := range []string{onCallKey, formerKey, strings.Repeat("k", 32)} {
			sum := sha256.Sum256([]byte(secret))
			for _, leak := range []string{secret, hex.EncodeToString([]byte(secret)), hex.EncodeToString(sum[:4])} {
				if strings.Contains(out, leak) {
					t.Errorf("%s shows %s", line, leak)
				}
			}
		}
	}

	// A rolling restart is the cure once the file is right.
	m.want(exitcode.Refused, rollingDryRun, "settings_differ")
	m.write("c/tidal.yaml", m.topology)
	m.want(0, rollingDryRun, "warning: Members accept different keys", "warning: Restarting c will change a setting")
}

func TestReconcile_TakesEachMemberOfAContext(t *testing.T) {
	m := startMachines(t, year, func(m *machines) {
		for _, name := range []string{"a", "b", "c"} {
			m.write(name+"/tidal.yaml", m.topology+"drills: {enabled: true}\n")
		}
	})
	for _, name := range []string{"a", "b", "c"} {
		m.want(0, "reconcile "+name, " and "+name+" already had the same writes")
	}
	m.want(0, "reconcile a --with c", "c and a already had the same writes")
	m.want(exitcode.Usage, "reconcile a --with a", "needs two members")
	m.want(exitcode.NotFound, "reconcile a --with d", "member_not_found")

	m.want(0, "partition --isolate a --for 10m --confirm a")
	m.want(exitcode.NoLeader, "reconcile b --with a", "cuts b off from a")
	m.want(0, "reconcile b --with c", "c and b already had the same writes")
}
