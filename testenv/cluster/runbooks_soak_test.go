//go:build soak

package cluster

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
	"github.com/tidaldb/tidal/testenv/ports"
)

// An operator follows each runbook that no command runs: what its page says is typed at a shell, step by step, and
// tidalctl runs as in a pod.
func TestSoak_RunbooksByHand(t *testing.T) {
	binary, bin := Binary(t), filepath.Dir(Ctl(t))
	lost := map[string][]string{"replace-a-lost-member": {"ap-south"}, "recover-a-lost-majority": {"us-west", "ap-south"}}
	for _, b := range runbooks.Books() {
		if b.Runs != "" || b.Name == "restore-a-backup" || b.Name == "turn-on-tls" { // see TestSoak_RestoreABackup and TestSoak_RunbookTurnOnTLS
			continue
		}
		t.Run(b.Name, func(t *testing.T) {
			c := Start(t, binary, Options{Args: []string{"--restart", "off"}})
			o := &operator{c: c, binary: binary, path: bin}
			for _, m := range c.Members {
				o.endpoints = append(o.endpoints, m.HTTP)
				o.keepPid(m.Name, m.PID)
			}
			for _, name := range lost[b.Name] {
				c.Signal(name, syscall.SIGKILL)
			}
			var s api.Status
			c.Until("the loss to be known", func() error {
				if err := c.Get(c.Members[0], "/cluster/status", &s); err != nil {
					return err
				}
				if left := 3 - len(lost[b.Name]); s.Quorum.Up != left || (s.Leader == nil) != (left == 1) {
					return fmt.Errorf("%d voters are up, the leader is %v", s.Quorum.Up, s.Leader)
				}
				return nil
			})
			steps, err := b.Plan(s, runbooks.Args{Start: o.start, Stop: o.stop, New: []string{"eu-west", "eu-north", "sa-east"}})
			if err != nil {
				t.Fatal(err)
			}
			var printed string
			for _, step := range steps {
				t.Log(step.Name)
				if strings.HasPrefix(step.Command, "tidalctl ") {
					printed = o.inPod(strings.ReplaceAll(step.Command, "plan.json", "-"), printed)
				} else {
					o.run(step.Command)
				}
				if len(step.Until) > 0 {
					o.inPod(fmt.Sprintf("tidalctl wait --for=%s --timeout %s", strings.Join(step.Until, " --for="), Budget()), "")
				}
			}
		})
	}
}

// If tidalctl is killed during a drill, the fault lasts 30 s at most, and the next drill waits for its end.
func TestSoak_DrillAfterOneThatWasKilled(t *testing.T) {
	c := Start(t, Binary(t), Options{})
	o := &operator{c: c, path: filepath.Dir(Ctl(t)), endpoints: []string{c.Members[0].HTTP}}
	o.run(`tidalctl drill run leader-loss --yes & until tidalctl faults list -o name | grep -q f-; do :; done; kill -9 $!`)
	var left api.Faults
	if err := c.Get(c.Members[0], "/cluster/faults", &left); err != nil || len(left.Faults) == 0 {
		t.Fatalf("the faults after the kill are %+v, %v", left, err)
	}
	for _, f := range left.Faults {
		if f.LeftMS > 30_000 {
			t.Errorf("a fault lasts for another %d ms: %+v", f.LeftMS, f)
		}
	}
	o.run("tidalctl drill run leader-loss --yes")
}

// Three members begin a cluster with a backup, and it has what was acknowledged before that.
func TestSoak_RestoreABackup(t *testing.T) {
	binary := Binary(t)
	c := Start(t, binary, Options{})
	l := NewLedger(c, 4)
	l.During(func() { l.WaitAcked(100) })
	c.item("acknowledged")
	o := &operator{c: c, path: filepath.Dir(Ctl(t)), endpoints: []string{c.Members[0].HTTP}}
	store := filepath.Join(t.TempDir(), "store")
	o.run("tidalctl backup save " + store)
	id := c.clusterID()
	c.Stop()
	restored := Start(t, binary, Options{Args: []string{"--restore", store}})
	var item api.ItemAnswer
	if err := restored.Get(restored.Members[0], "/items/acknowledged?consistency=linearizable", &item); err != nil || item.ID != "acknowledged" {
		t.Errorf("%+v, %v", item, err)
	}
	if now := restored.clusterID(); now == id {
		t.Errorf("the restored cluster has the id of the former one, %s", now)
	}
	healthy(restored)

	const ignored = "warning: --restore is ignored because the data directory has data"
	restored.Stop()
	again := Start(t, binary, Options{Dir: restored.Dir, Args: []string{"--restore", store}})
	again.Stop()
	if strings.Contains(restored.Words(), ignored) || strings.Count(again.Words(), ignored) != 1 {
		t.Errorf("only the second run must say %q; the first said\n%s\nand the second\n%s", ignored, restored.Words(), again.Words())
	}
}

func (c *Cluster) clusterID() string {
	c.t.Helper()
	var s api.LocalStatus
	if err := c.Get(c.Members[0], "/cluster/status/local", &s); err != nil {
		c.t.Fatal(err)
	}
	return s.ClusterID
}

// The newest backup starts. One with a damaged file does not, and the drill fails at once.
func TestSoak_DrillOfABackup(t *testing.T) {
	binary := Binary(t)
	c := Start(t, binary, Options{})
	o := &operator{c: c, path: filepath.Dir(Ctl(t)) + ":" + filepath.Dir(binary), endpoints: []string{c.Members[0].HTTP}}
	o.run("tidalctl backup save store && tidalctl drill run restore --backup store")
	o.run(`for f in store/objects/*/*; do echo damaged >> $f; done; tidalctl drill run restore --backup store; test $? = 20`)
}

// A cluster with shards grows to five members and loses two of the first three, and no acknowledged write is lost.
func TestSoak_DrillScaleWithShards(t *testing.T) { localDrill(t, "scale-3-5-3", t.TempDir()) }

// Each disk is replaced as soon as the last member is ready, and no acknowledged write is lost. The drill removes its own
// directory and no other.
func TestSoak_DrillReplaceDisks(t *testing.T) {
	tmp := t.TempDir()
	if err := os.MkdirAll(filepath.Join(tmp, "us-east"), 0o700); err != nil {
		t.Fatal(err)
	}
	out := localDrill(t, "replace-disks", tmp)
	if strings.Count(out, "ok    replace the disk of") != 3 || !strings.Contains(out, " acknowledged, 0 lost") {
		t.Error("the drill did not replace three disks and count the writes")
	}
	if left, err := os.ReadDir(tmp); err != nil || len(left) != 1 || left[0].Name() != "us-east" {
		t.Errorf("the directory for temporary files contains %v (%v), want only what was there before", left, err)
	}
}

// A cluster is restored to the second before a wrong deletion, and the drill leaves neither its store nor a cluster behind.
func TestSoak_DrillRestoreToAMoment(t *testing.T) {
	tmp := t.TempDir()
	if out := localDrill(t, "restore-to-a-moment", tmp); !strings.Contains(out, " acknowledged, 0 lost, 0 unknown") {
		t.Error("the drill did not count the writes")
	}
	if left, err := os.ReadDir(tmp); err != nil || len(left) != 0 {
		t.Errorf("the directory for temporary files contains %v (%v)", left, err)
	}
}

// Two deleted collections are restored while clients write to others, and the drill leaves nothing behind.
func TestSoak_DrillRestoreACollection(t *testing.T) {
	tmp := t.TempDir()
	if out := localDrill(t, "restore-a-collection", tmp); !strings.Contains(out, " acknowledged, 0 lost") {
		t.Error("the drill did not count the writes")
	}
	if left, err := os.ReadDir(tmp); err != nil || len(left) != 0 {
		t.Errorf("the directory for temporary files contains %v (%v)", left, err)
	}
}

// localDrill runs a drill that must pass, with tmp as its directory for temporary files, and returns its output.
func localDrill(t *testing.T, name, tmp string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), Ctl(t), "drill", "run", name, "--local")
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(Binary(t))+":"+os.Getenv("PATH"), "TMPDIR="+tmp)
	out, err := cmd.CombinedOutput()
	if t.Logf("%s", out); err != nil {
		t.Fatal(err)
	}
	return string(out)
}

// operator types commands.
type operator struct {
	c            *Cluster
	binary, path string
	endpoints    []string
}

// run runs a command line that must succeed, and returns its output.
func (o *operator) run(line string) string {
	o.c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 2*Budget()) // not that of the test, which ends before its clean-up
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", line)
	cmd.Dir = o.c.Dir
	cmd.Env = append(os.Environ(), "PATH="+o.path+":"+os.Getenv("PATH"), "TIDALCTL_ENDPOINTS="+strings.Join(o.endpoints, ","))
	out, err := cmd.CombinedOutput()
	if err != nil {
		o.c.t.Fatalf("%s: %v\n%s", line, err, out)
	}
	return string(out)
}

// start returns the command that starts a member on another machine: with its own directory and ports.
func (o *operator) start(name, flags string) string {
	base := ports.Reserve(o.c.t, 2)
	http := fmt.Sprintf("127.0.0.1:%d", base+1)
	o.endpoints = append(o.endpoints, "http://"+http)

	// A member writes to its data directory while it shuts down, so that cannot be removed until it has exited.
	awaitExit := "while ps -o stat= -p $(cat " + name + ".pid) | grep -q '^ *[^ Z]'; do sleep 0.05; done"
	o.c.t.Cleanup(func() { o.run("exec 2> /dev/null; " + o.stop(name) + "; " + awaitExit) })

	return fmt.Sprintf("%s serve --config tidal.yaml --name %s --data-dir new-%[2]s %s --advertise-http %s --advertise-grpc 127.0.0.1:%d >> %[2]s.log 2>&1 & echo $! > %[2]s.pid",
		o.binary, name, flags, http, base+2)
}

func (o *operator) stop(name string) string { return "kill $(cat " + name + ".pid)" }

func (o *operator) keepPid(name string, pid int) {
	o.c.t.Helper()
	if err := os.WriteFile(filepath.Join(o.c.Dir, name+".pid"), fmt.Appendln(nil, pid), 0o600); err != nil {
		o.c.t.Fatal(err)
	}
}
