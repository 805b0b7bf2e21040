//go:build full || soak

package hosts_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/ssh"
	"github.com/tidaldb/tidal/ctl/verbs/about"
	"github.com/tidaldb/tidal/ctl/verbs/hosts"
	"github.com/tidaldb/tidal/ctl/verbs/install"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
	"github.com/tidaldb/tidal/daemon/config"
	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/tui/viewmodel/scenes"
)

// onHost is the first argument with which the test program is the tidalctl of a host.
const onHost = "on-host"

// login stands in for ssh and sudo. The directory of a host takes the place of /etc/tidal.
const login = `cd "$(dirname "$0")"
program=$1 host=$2
shift 2
echo "$host $*" >> commands
if [ -e "$host.down" ] || [ -e "$host.no-login" ]; then echo "ssh: No route to host" >&2; exit 255; fi
if [ "$*" = "tar -chf - -C /etc/tidal ." ]; then exec tar -chf - -C "$host" .; fi
if [ "$1" = tar ]; then exec "$@"; fi
if [ -e "$host.read-only" ]; then echo "Connection closed by remote host" >&2; exit 255; fi
shift
if [ "$*" = "start -" ]; then set -- bundle install -; fi
exec "$program" ` + onHost + ` "$PWD" "$host" "$@"
`

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == onHost {
		os.Exit(runOnHost(&lab{root: os.Args[2]}, os.Args[3], os.Args[4:]))
	}
	os.Exit(m.Run())
}

func runOnHost(l *lab, host string, args []string) int {
	env := map[string]string{"TIDAL_CONFIG": l.path(host, bundle.Settings)}
	f := &ctl.Factory{IO: iostreams.System(), Env: func(name string) string { return env[name] }, Transport: l}
	return ctl.Run(context.Background(), f, l.commands, args)
}

// lab is a cluster and its operators in a directory. All of its state is in files, because the hosts are processes of their own.
//
//	roster           the names of the members
//	removed          the names of the members that have a tombstone
//	commands         what was run on the hosts
//	restarts         the members that were restarted
//	NAME/            the files of a host, which its member reads for each request
//	NAME.running     the settings with which the member was started
//	NAME.frozen/     the files that the member uses instead, if it no longer reads its own
//	NAME.down        the machine is off; .stopped, .no-login and .read-only are other faults
type lab struct {
	t    *testing.T
	root string

	// duringJoin, if not nil, runs before a member is admitted. Its error fails the join.
	duringJoin func() error
}

// newLab starts the members a, b and c for the operator ann. flags are those of init.
//
// The tests do not run in parallel, because a process that one of them forks would hold the lock of another one until it has started.
func newLab(t *testing.T, flags string) *lab {
	testenv.NeedsLinux(t, "tar")
	l := &lab{t: t, root: t.TempDir()}
	l.write("login", login)
	l.want(0, "", "ann", "init prod a b c --dir ~/prod "+flags)
	for _, name := range []string{"a", "b", "c"} {
		l.addMember("ann", name)
	}
	l.want(0, "current", "ann", "hosts set --via VIA")
	return l
}

// addOperator gives another operator a directory with the authority.
func (l *lab) addOperator(name string) {
	l.t.Helper()
	l.want(0, "current", name, "hosts fetch prod a b --via VIA --dir ~/prod --ca-file "+l.path("ann/prod/authority.pem")+" --ca-key-file "+l.path("ann/prod/authority.key"))
}

func (l *lab) addMember(operator, name string) {
	l.t.Helper()
	l.want(0, "", operator, "bundle install ~/prod/"+name+".bundle --dir "+l.path(name))
	l.write(name+".running", l.read(name, bundle.Settings))
	l.check(l.append("roster", name))
}

func (l *lab) commands(base *ctl.Factory) []*cobra.Command {
	f := kit.NewFactory(base, l.commands)
	return []*cobra.Command{
		install.NewInitCmd(f), install.NewBundleCmd(f), hosts.NewRotateCmd(f), hosts.NewHostsCmd(f), hosts.NewCertificatesCmd(f),
		about.NewKeysCmd(f, hosts.NewKeysCmds(f)...), about.NewConfigCmd(f, hosts.NewConfigCmds(f, l.restart)...),
		kit.Noun(&cobra.Command{Use: "members"}, hosts.NewMembersAddCmd(f, l.join)),
	}
}

// restart stands in for the rolling restart, which needs real members.
func (l *lab) restart(_ context.Context, _ *kit.Factory, _ *client.Client, _ *ssh.Runner, members []string) error {
	if len(members) == 0 {
		l.write("leader-checked", "")
	}
	for _, name := range members {
		if l.exists(name + ".no-restart") {
			return &cmderr.RefusedError{Code: "not_healthy", Detail: name + " does not restart"}
		}
		l.write(name+".running", l.read(name, bundle.Settings))
		l.check(l.append("restarts", name))
	}
	return nil
}

// want runs a command line of an operator, which must exit with a code and print a text, but no secret. In the line, ~ stands for the
// operator's home directory, and VIA for the way to the hosts.
func (l *lab) want(exit int, text, operator, line string) string {
	l.t.Helper()
	program, err := os.Executable()
	l.check(err)
	args := strings.Fields(strings.ReplaceAll(line, "~", l.path(operator)))
	if at := slices.Index(args, "VIA"); at >= 0 {
		args[at] = fmt.Sprintf("sh '%s' '%s' {host}", l.path("login"), program)
	}

	io, out, errs := iostreams.Test()
	env := map[string]string{"HOME": l.path(operator), "TIDAL_CONFIG": l.path("nowhere", bundle.Settings)}
	f := &ctl.Factory{IO: io, Env: func(name string) string { return env[name] }, Transport: l}
	got := ctl.Run(l.t.Context(), f, l.commands, args)

	said := errs.String() + out.String()
	l.t.Logf("%s$ tidalctl %s\n%s", operator, line, said)
	if got != exit || !strings.Contains(said, text) {
		l.t.Fatalf("exit %d, want %d and %q", got, exit, text)
	}
	for key := range strings.Lines(l.read(operator, "prod", bundle.APIKeys)) {
		if fields := strings.Fields(key); len(fields) == 3 && strings.Contains(said+l.read("commands"), fields[2]) {
			l.t.Fatalf("the secret of %s is in the output or in a command", fields[0])
		}
	}
	return said
}

// expectKeys requires that the hosts have exactly the API keys with these names.
func (l *lab) expectKeys(want string, hosts ...string) {
	l.t.Helper()
	for _, host := range hosts {
		setup, _, err := l.setupOf(host, l.path(host, bundle.Settings))
		l.check(err)
		names := kit.NamesOf(setup.APIKeys, func(key api.APIKey) string { return key.Name })
		if got := strings.Join(slices.Sorted(slices.Values(names)), " "); got != want {
			l.t.Fatalf("%s has the keys %q, want %q", host, got, want)
		}
	}
}

// during runs do while some files exist, which are faults.
func (l *lab) during(faults string, do func()) {
	for fault := range strings.FieldsSeq(faults) {
		l.write(fault, "")
	}
	do()
	for fault := range strings.FieldsSeq(faults) {
		l.check(os.Remove(l.path(fault)))
	}
}

func (l *lab) check(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

func (l *lab) path(names ...string) string { return filepath.Join(l.root, filepath.Join(names...)) }

func (l *lab) exists(name string) bool {
	_, err := os.Stat(l.path(name))
	return err == nil
}

// read returns the text of a file; empty: there is none.
func (l *lab) read(names ...string) string {
	text, _ := os.ReadFile(l.path(names...))
	return string(text)
}

func (l *lab) write(name, text string) {
	l.t.Helper()
	l.check(os.WriteFile(l.path(name), []byte(text), 0o600))
}

func (l *lab) append(name, line string) error {
	file, err := os.OpenFile(l.path(name), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = file.WriteString(line + "\n")
	return errors.Join(err, file.Close())
}

// setupOf reads the credentials in a directory, and a file of settings, as tidald does.
func (l *lab) setupOf(dir, settings string) (setup api.Setup, keys *auth.KeySet, _ error) {
	reloader := auth.NewReloader(nil, prometheus.NewRegistry())
	peerKeys, peerErr := reloader.PeerKeys(l.path(dir, bundle.PeerKeys))
	keys, keysErr := reloader.Keys(l.path(dir, bundle.APIKeys), "")
	chain, chainErr := auth.ReadCertificates(l.path(dir, bundle.Certificate))
	authorities, authoritiesErr := auth.ReadCertificates(l.path(dir, bundle.Authorities))
	text, textErr := os.ReadFile(settings)
	parsed, parseErr := config.Parse(bundle.Settings, text, config.Flags{Name: "a"}, func(string) string { return "" })
	if err := errors.Join(peerErr, keysErr, chainErr, authoritiesErr, textErr, parseErr); err != nil {
		return setup, nil, err
	}

	setup = auth.Describe(nil, peerKeys, keys)
	setup.Chain = auth.DescribeCertificates(chain)
	setup.Authorities = auth.DescribeCertificates(authorities)
	setup.Settings = parsed.Settings()
	return setup, keys, nil
}

// RoundTrip implements http.RoundTripper as the members.
func (l *lab) RoundTrip(r *http.Request) (*http.Response, error) {
	name := r.URL.Hostname()
	roster := strings.Fields(l.read("roster"))
	if !slices.Contains(roster, name) || l.exists(name+".down") || l.exists(name+".stopped") {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	}

	dir := name
	if l.exists(name + ".frozen") {
		dir += ".frozen"
	}
	running, keys, err := l.setupOf(dir, l.path(name+".running"))
	if err != nil {
		return nil, err
	}

	status := scenes.Status(roster, 0)
	members := api.Members{ClusterID: status.ClusterID}
	for i := range status.Regions {
		m := &status.Regions[i]
		m.HTTPAddr = m.Name + ":9500"
		m.GRPCAddr = m.Name + ":9600"
		members.Members = append(members.Members, api.Member{Name: m.Name, Role: m.Role, HTTPAddr: m.HTTPAddr, GRPCAddr: m.GRPCAddr})
	}

	for removed := range strings.FieldsSeq(l.read("removed")) {
		members.Tombstones = append(members.Tombstones, api.Tombstone{Name: removed, Incarnation: "former-" + removed})
	}

	w := httptest.NewRecorder()
	w.Header().Set(api.HeaderMember, name)
	w.Header().Set(api.HeaderCluster, status.ClusterID)
	refuse := func(code api.Code, status int) any {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(status)
		return api.NewProblem(code, "the member refuses the request")
	}

	var answer any = struct{}{}
	path := strings.TrimPrefix(r.URL.Path, api.PathRelay+name)
	_, known := keys.Find(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
	switch {
	case strings.HasPrefix(path, api.PathRelay):
		answer = refuse(api.CodeNoRoute, http.StatusNotFound)
	case !known && path != "/healthz":
		answer = refuse(api.CodeUnauthorized, http.StatusUnauthorized)
	case path == "/cluster/status":
		answer = status
	case path == "/cluster/status/local":
		answer = api.LocalStatus{Roster: &api.Roster{}}
	case path == "/cluster/members":
		answer = members
	case path == "/cluster/config" && r.URL.Query().Has("check"):
		answer = api.SetupReport{Setup: running, Restart: l.checkRestart(name)}
	case path == "/cluster/config":
		answer = api.SetupReport{Setup: running}
	}

	err = json.NewEncoder(w).Encode(answer)
	return w.Result(), err
}

// checkRestart reports the files of a member. No machine has the address 192.0.2.1.
func (l *lab) checkRestart(name string) *api.RestartCheck {
	manifest, manifestErr := bundle.Installed(l.path(name))
	next, _, err := l.setupOf(name, l.path(name, bundle.Settings))
	if strings.HasPrefix(next.Settings["metrics.bind"], "192.0.2.1") {
		err = errors.New("cannot listen on 192.0.2.1")
	}
	if err := errors.Join(manifestErr, err); err != nil {
		return &api.RestartCheck{Problems: []string{err.Error()}, Edition: manifest.Edition}
	}
	return &api.RestartCheck{Setup: &next, Edition: manifest.Edition}
}
