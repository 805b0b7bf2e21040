//go:build unix

package tui

import (
	"regexp"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/testenv"
	"github.com/tidaldb/tidal/testenv/cluster"
)

// The real program operates real members, without leaving the console.
func TestConsole_OperatesACluster(t *testing.T) {
	testenv.Long(t)
	c := cluster.Start(t, cluster.Binary(t), cluster.Options{})
	leader, other, third := c.Leader(), "", ""
	for _, m := range c.Members {
		if m.Name != leader {
			other, third = m.Name, other
		}
	}
	w := start(t, []string{"TIDALCTL_ENDPOINTS=" + c.Member(other).HTTP}, cluster.Ctl(t), "top", "--interval", "250ms")
	w.resize(120, 40)
	// The members share the disk of this machine, which may be nearly full whatever the test does.
	awaitCalm := func() {
		t.Helper()
		w.until("shows that all is well", regexp.MustCompile(`OK +All is well|ATTENTION +.*(free disk space|The disk on .* will be full in)`).MatchString)
	}
	awaitCalm()
	// choose opens an action for a member, whose row it finds with the filter.
	choose := func(member, action string) {
		t.Helper()
		w.press("/\x15" + member + "\ra")
		w.await("member " + member)
		w.press(action + "\r")
	}
	done := func(title string) {
		t.Helper()
		w.until("reports the end of "+title, regexp.MustCompile("✓ "+title+` \S+ +done`).MatchString)
	}
	closeDialog := func() {
		t.Helper()
		w.press("\x1b")
		w.until("has no dialog", func(s string) bool { return !strings.Contains(s, "esc cancel") })
	}

	choose(other, "leader")
	w.await("tidalctl promote "+other+" --yes", "enter run")
	if now := c.Leader(); now != leader {
		t.Fatalf("%s leads before the confirmation", now)
	}
	w.press("\r")
	done("Make " + other + " the leader")
	if now := c.Leader(); now != other {
		t.Fatalf("%s leads, want %s", now, other)
	}

	resume := c.Pause(third)
	w.await(third + " does not respond")
	choose(leader, "remove")
	w.await("tidalctl members remove "+leader, "would be refused", "✕")
	w.press(leader + "\r")
	closeDialog()
	resume()
	awaitCalm()

	choose(leader, "reseed")
	w.await("--confirm="+leader, "Type "+leader)
	w.press(leader + "\r")
	done("Reseed " + leader)
	awaitCalm()

	w.press("dleader-loss\r")
	w.await("tidalctl drill run leader-loss --yes", "enter run")
	w.press("\r")
	w.await("drill leader-loss", "fault ▲")
	w.await("Passed: 0 of", "healed")

	w.press(":members list\r")
	w.await("esc close", leader, other, third)
	w.press("qq")
	if exit := w.exit(); exit != 0 {
		t.Errorf("exit %d", exit)
	}
	w.restored()
}
