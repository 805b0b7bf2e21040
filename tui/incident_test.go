//go:build unix

package tui

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/cluster"
	"github.com/tidaldb/tidal/testenv/ports"
)

// Two of three real members are lost. Only the start of their successors happens outside of the console.
func TestConsole_RecoversALostMajority(t *testing.T) {
	testenv.Long(t)
	tidald, tidalctl := cluster.Binary(t), cluster.Ctl(t)
	c := cluster.Start(t, tidald, cluster.Options{Args: []string{"--restart", "off"}})
	survivor, lost := c.Members[0], c.Members[1:]
	if _, err := c.Do("POST", survivor, "/items", map[string]string{"id": "before"}, nil); err != nil {
		t.Fatal(err)
	}
	hasItem := func() error { return c.Get(survivor, "/items/before?consistency=linearizable", new(any)) }
	c.Until("the survivor to have the item", hasItem)
	t.Chdir(t.TempDir()) // for the plan
	w := start(t, []string{"TIDALCTL_ENDPOINTS=" + survivor.HTTP}, tidalctl, "top", "--interval", "250ms")
	w.resize(160, 40)
	w.await("voters up")
	for _, m := range lost {
		c.Signal(m.Name, syscall.SIGKILL)
	}
	w.await("x runbook", "leader none")

	w.press("x")
	w.await("runbook recover-a-lost-majority", "Only if the data is gone for good")
	w.press("x")
	w.await("What may be lost", "given up", "✓ Write a plan")
	w.press("q")
	w.await("tidalctl recover apply plan-")
	w.press("x")
	w.await("none of the members to be removed is responding", "Type "+survivor.Name+" to confirm")
	w.press(survivor.Name + "\r")
	shown := regexp.MustCompile(`tidald serve (--seed \S+ --rejoin)`)
	flags := strings.Fields(shown.FindStringSubmatch(w.until("says how to start the successors", shown.MatchString))[1])

	for _, m := range lost {
		base := ports.Reserve(t, 2)
		successor := exec.Command(tidald, append([]string{
			"serve", "--config", filepath.Join(c.Dir, "tidal.yaml"), "--name", m.Name, "--data-dir", t.TempDir(),
			"--advertise-http", fmt.Sprint("127.0.0.1:", base+1), "--advertise-grpc", fmt.Sprint("127.0.0.1:", base+2),
		}, flags...)...)
		successor.Dir = c.Dir
		if err := successor.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			_ = successor.Process.Kill()
			_ = successor.Wait()
		})
	}
	w.await("✓ Apply the plan", "The runbook is complete", "3 of 3 voters up")
	c.Until("the recovered cluster to have the item", hasItem)
	w.press(":q\r")
	if exit := w.exit(); exit != 0 {
		t.Errorf("exit %d", exit)
	}
	w.restored()
}

func TestConsole_CtrlZ(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	path, err := tidalctl()
	if err != nil {
		t.Fatal(err)
	}
	env := []string{"TIDALCTL_ENDPOINTS=" + serve(t, "us-east", "").URL}
	for name, script := range map[string]string{
		"without a shell":                       `exec "$0" top`,
		"under a shell without job control":     `"$0" top; exit $?`,
		"with a shell that continues it":        `set -m; "$0" top; echo "stopped with $?"; read line; fg`,
		"with a shell that ignores the signals": `set -m; sh -c 'trap "" TSTP; exec "$0" top' "$0"; exit $?`,
	} {
		t.Run(name, func(t *testing.T) {
			w := start(t, env, "sh", "-c", script, path)
			w.await("All is well")
			w.press("\x1a")
			if strings.Contains(script, "fg") {
				w.await("stopped with")
				w.press("\r")
			}
			// A key that arrives while the terminal is released can be lost.
			w.until("takes keys again", func(s string) bool {
				w.press("3")
				return strings.Contains(s, "change feed")
			})
			w.press("q")
			if exit := w.exit(); exit != 0 {
				t.Errorf("exit %d", exit)
			}
		})
	}
}
