//go:build soak

package cluster

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth/authtest"
	"github.com/tidaldb/tidal/daemon/datadir"
	"github.com/tidaldb/tidal/runbooks"
	"github.com/tidaldb/tidal/testenv/ports"
	"github.com/tidaldb/tidal/testenv/process"
)

const tlsSetting = "tls: {cert_file: member.pem, key_file: member.key, ca_file: ca.pem}\n"

// issue writes the files of tlsSetting, with a new authority.
func issue(t *testing.T, dir string, valid time.Duration, hosts ...string) {
	t.Helper()
	authtest.NewCA(t, dir, "ca").Issue(filepath.Join(dir, "member.pem"), filepath.Join(dir, "member.key"), valid, hosts...)
}

// declared returns the line of a topology file for a member on free ports.
func declared(t *testing.T, name string) string {
	return fmt.Sprintf("  - {name: %s, http_addr: %q, grpc_addr: %q}\n", name, ports.Addr(t), ports.Addr(t))
}

// An operator follows the runbook while clients write, and then turns TLS off again, beginning with one member. The verdict of
// each side names the cause, and no acknowledged write is lost.
func TestSoak_RunbookTurnOnTLS(t *testing.T) {
	binary := Binary(t)
	c := Start(t, binary, Options{}) // It starts a member again when that has ended.
	o := &operator{c: c, path: filepath.Dir(Ctl(t)) + ":" + filepath.Dir(binary)}
	for _, m := range c.Members {
		o.endpoints = append(o.endpoints, m.HTTP)
	}
	issue(t, c.Dir, time.Hour, "127.0.0.1")
	var s api.Status
	if err := c.Get(c.Members[0], "/cluster/status", &s); err != nil {
		t.Fatal(err)
	}
	restart := func(name string) string { // c.Signal would ask the member for its pid, without TLS.
		pid := datadir.Holder(vfs.Default, c.Member(name).Dir)
		if pid == 0 {
			t.Fatalf("%s does not run", name)
		}
		return "kill " + strconv.Itoa(pid)
	}
	books := runbooks.Books()
	book := books[slices.IndexFunc(books, func(b runbooks.Runbook) bool { return b.Name == "turn-on-tls" })]
	steps, err := book.Plan(s, runbooks.Args{Restart: func(m api.Region) string { return restart(m.Name) }})
	if err != nil {
		t.Fatal(err)
	}
	here := strings.NewReplacer("/etc/tidal", c.Dir, "$(hostname)", c.Members[0].Name, "/var/lib/tidal", c.Members[0].Dir)
	script := "set -e\n"
	for _, step := range steps {
		script += here.Replace(step.Command) + "\n"
		if len(step.Until) > 0 {
			script += fmt.Sprintf("tidalctl wait --for=%s --timeout %s\n", strings.Join(step.Until, " --for="), Budget())
		}
	}
	l := NewLedger(c, 4)
	l.During(func() {
		l.WaitAcked(100)
		o.run(script)
	})

	o.run("sed -i /^tls:/d tidal.yaml")
	plain, secure := c.Members[2], c.Members[0]
	o.run(restart(plain.Name))
	for endpoint, want := range map[string]string{
		plain.HTTP: "fails: it uses TLS, and " + plain.Name + " does not.",
		strings.Replace(secure.HTTP, "http", "https", 1): "TLS with " + plain.Name + " fails: this port does not use TLS",
	} {
		c.Until("the verdict at "+endpoint, func() error {
			out := o.run("TIDALCTL_CA_FILE=ca.pem tidalctl status --endpoint " + endpoint + " || true")
			if !strings.Contains(out, want) {
				return fmt.Errorf("want %q in\n%s", want, out)
			}
			t.Log(out)
			return nil
		})
	}
	for _, m := range c.Members[:2] {
		o.run(restart(m.Name))
	}
	o.run("tidalctl wait --for=healthy --timeout " + Budget().String())
	c.Audit(l)
}

// The health check of the image finds its member however that is configured, and passes only once the member is ready.
func TestSoak_HealthCheck(t *testing.T) {
	binary := Binary(t)
	dockerfile, err := os.ReadFile("../../deploy/container/Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	_, line, _ := strings.Cut(string(dockerfile), "\nHEALTHCHECK ")
	_, line, _ = strings.Cut(line, " CMD ")
	var check []string
	if err := json.NewDecoder(strings.NewReader(line)).Decode(&check); err != nil || check[0] != "/usr/bin/tidald" || check[len(check)-1] != "1" {
		t.Fatalf("the health check is %q (%v), want tidald for process 1, without a shell", check, err)
	}
	alone := func() []string { return []string{"--http", ports.Addr(t), "--grpc", ports.Addr(t)} }
	file := []string{"--config=tidal.yaml", "--name", "a"}
	const key = "TIDAL_API_KEY=0123456789abcdef-one"
	mutual := strings.Replace(tlsSetting, "}", ", client_ca_file: ca.pem, require_client_cert: true}", 1)
	for name, tc := range map[string]struct {
		args, env []string
		file      string
		want      string
	}{
		"no key":              {args: alone(), want: `"ready":true`},
		"a key":               {env: []string{key, "TIDAL_DEFAULT_HTTP=" + ports.Addr(t), "TIDAL_GRPC=" + ports.Addr(t)}, want: `"ready":true`},
		"TLS":                 {file, []string{key}, tlsSetting + "members:\n" + declared(t, "a"), `"ready":true`},
		"client certificates": {file, nil, mutual + "members:\n" + declared(t, "a"), `"ready":true`},
		"a metrics listener":  {file, []string{"TIDAL_METRICS=" + ports.Addr(t)}, mutual + "members:\n" + declared(t, "a"), `"ready":true`},
		"missing members":     {file, nil, "members:\n" + declared(t, "a") + declared(t, "b") + declared(t, "c"), "not initialized"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			issue(t, dir, time.Hour, "127.0.0.1")
			if err := os.WriteFile(filepath.Join(dir, "tidal.yaml"), []byte(tc.file), 0o600); err != nil {
				t.Fatal(err)
			}
			said := &lockedBuffer{}
			member := exec.Command(binary, append([]string{"serve"}, tc.args...)...)
			member.Dir, member.Env, member.Stderr = dir, append([]string{"TIDAL_DATA_DIR=data"}, tc.env...), said
			running, err := process.Start(member)
			if err != nil {
				t.Fatal(err)
			}
			defer running.End(os.Kill)
			args := append(slices.Clone(check[1:len(check)-1]), strconv.Itoa(running.PID()))
			(&Cluster{t: t, words: said}).Until("the health check to say "+tc.want, func() error {
				out, err := exec.CommandContext(t.Context(), binary, args...).CombinedOutput()
				if !strings.Contains(string(out), tc.want) {
					return fmt.Errorf("%v: %s", err, out)
				}
				if ready := strings.Contains(string(out), `"ready":true`); ready != (err == nil) {
					t.Errorf("the check ends with %v after %s", err, out)
				}
				return nil
			})
		})
	}
}
