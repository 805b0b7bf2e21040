//go:build full || soak

package guides

import (
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/hosts"
)

const (
	startPage   = "start-a-cluster.md"
	membersPage = "members.md"
	rotatePage  = "rotate.md"
	systemdPage = "systemd.md"
)

// operator follows the guides.
type operator struct {
	*hosts.Lab
	t    *testing.T
	load *load
}

// enter is hosts.Enter for db1.example to db5.example. It returns nil in the process that only starts the test.
func enter(t *testing.T) *operator {
	return operate(t, hosts.Enter(t, "db1.example", "db2.example", "db3.example", "db4.example", "db5.example"))
}

// operate returns the operator of a lab, or nil without one.
func operate(t *testing.T, lab *hosts.Lab) *operator {
	if lab == nil {
		return nil
	}
	return &operator{Lab: lab, t: t}
}

func (o *operator) run(commands ...string) {
	o.t.Helper()
	for _, command := range commands {
		o.t.Logf("$ %s\n%s", command, o.Run(command))
	}
}

func (o *operator) follow(page, heading string) {
	o.t.Helper()
	o.run(section(o.t, page, heading)...)
}

// refused runs a command that must exit with a code, and must say why.
func (o *operator) refused(command string, code int, why string) {
	o.t.Helper()
	out, err := o.Try(command)
	exit, failed := errors.AsType[*exec.ExitError](err)
	if !failed || exit.ExitCode() != code || !strings.Contains(out, why) {
		o.t.Fatalf("%s: %v, want exit code %d and %q:\n%s", command, err, code, why, out)
	}
}

// expect runs a command that must succeed, and must print want.
func (o *operator) expect(command, want string) {
	o.t.Helper()
	if out := o.Run(command); !strings.Contains(out, want) {
		o.t.Fatalf("%s does not print %q:\n%s", command, want, out)
	}
}

// until repeats a command until its output contains want.
func (o *operator) until(command, want string) {
	o.t.Helper()
	err := testenv.Poll(testenv.Budget(), 200*time.Millisecond, func() error {
		out, _ := o.Try(command) // Only the output counts.
		if !strings.Contains(out, want) {
			return fmt.Errorf("%s does not print %q:\n%s", command, want, out)
		}
		return nil
	})
	if err != nil {
		o.t.Fatal(err)
	}
}

func (o *operator) waitHealthy() {
	o.t.Helper()
	o.run("tidalctl wait --for=healthy --timeout " + testenv.Budget().String())
}

func (o *operator) clusterID() string {
	o.t.Helper()
	return strings.TrimSpace(o.Run("tidalctl status -o template={{.cluster_id}}"))
}

// startCluster follows the first guide from the start of the members on, and starts the load with the key of that guide.
func (o *operator) startCluster() {
	o.t.Helper()

	// The load tolerates no failure, so a busy machine must cause neither an election nor a timeout.
	const patient = `election: {election_ticks: 300, transfer_when_slow: false}
replication: {quorum_timeout: 30s}
forward: {connect: 20s, request: 40s, fan_out: 30s}
status: {member: 20s}`
	o.run("echo '"+patient+"' >> prod/tidal.yaml", "tidalctl bundle write")

	o.follow(startPage, "Start the members")
	o.follow(startPage, "Connect")
	o.follow(startPage, "Give your application a key")
	o.load = startLoad(o.t, o.applicationKey(), o.Path("prod/clients.pem"), "db1", "db2", "db3")
}

func (o *operator) applicationKey() string {
	o.t.Helper()
	return strings.TrimSpace(o.Run(`cat prod/keys/gateway.key 2> /dev/null || awk '$1 == "gateway" {print $3}' prod/api.keys`))
}

// checkNoAlarm requires that no member has refused or failed a request, which the console would show.
func (o *operator) checkNoAlarm() {
	o.t.Helper()
	if failed := o.Run("tidalctl requests --failed"); !strings.Contains(failed, "no such requests") {
		o.t.Errorf("requests have failed:\n%s", failed)
	}
	if events := o.Run("tidalctl events --limit 1000"); strings.Contains(events, "request_refused") {
		o.t.Errorf("there are security events:\n%s", events)
	}
}

// checkWrites stops the load, and requires that the cluster has every item that it has acknowledged.
func (o *operator) checkWrites() {
	o.t.Helper()
	o.load.stop()
	if len(o.load.written) == 0 {
		o.t.Fatal("the load has written nothing")
	}

	export := o.Run("tidalctl export")
	for _, id := range o.load.written {
		if !strings.Contains(export, `"`+id+`"`) {
			o.t.Fatalf("%s is lost, of %d items", id, len(o.load.written))
		}
	}
	o.t.Logf("the cluster has all %d items", len(o.load.written))
}
