//go:build full || soak

package hosts_test

import (
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
)

func (l *lab) expectRestarts(want string) {
	l.t.Helper()
	if got := strings.Join(strings.Fields(l.read("restarts")), " "); got != want {
		l.t.Fatalf("the restarts are %q, want %q", got, want)
	}
}

func TestConfig_RestartsEachMemberOnceAndOnlyWhenAllHaveTheFile(t *testing.T) {
	l := newLab(t, "")
	const set = "config set drills.enabled=true --yes"

	l.during("c.down", func() { l.want(exitcode.Partial, "no member restarts until", "ann", set) })
	l.during("c.stopped", func() { l.want(exitcode.Timeout, "does not respond", "ann", set+" --timeout 1ns") })
	l.expectRestarts("")
	l.during("b.no-restart", func() { l.want(exitcode.Partial, "left to restart: b, c", "ann", set) })
	l.want(0, "the members are using the new settings", "ann", set)
	l.want(0, "the hosts have the settings", "ann", "config set drills.enabled=true")
	l.expectRestarts("a b c")
	if !l.exists("leader-checked") {
		t.Error("a rerun with no member left to restart does not return leadership")
	}

	// A value that is the default anyway needs no restart.
	l.want(0, "", "ann", "config set shards.count=8 --yes")
	l.want(0, "take effect after a restart of a, b, c", "ann", "config unset drills.enabled --no-restart --yes")
	l.expectRestarts("a b c")
	if strings.Contains(l.read("c/tidal.yaml"), "drills") {
		t.Error("the host still has the setting")
	}
}

func TestConfig_LeavesNoFileWithWhichAMemberWouldNotStart(t *testing.T) {
	l := newLab(t, "")
	before := l.read("ann/prod/tidal.yaml")

	l.want(exitcode.NotFound, "did you mean: drills.enabled", "ann", "config set drills.enable=true --yes")
	l.want(exitcode.Usage, "expected SETTING=VALUE", "ann", "config set drills.enabled true --yes")
	l.want(exitcode.Usage, "shards.count", "ann", "config set shards.count=900 --yes")
	l.want(exitcode.Usage, "pass --yes", "ann", "config set drills.enabled=true")
	l.want(exitcode.Refused, "restart all members together", "ann", "config unset tls --yes")
	l.want(exitcode.Refused, "no client certificate", "ann", "config set tls.require_client_cert=true --yes")
	l.want(exitcode.Refused, "a would not start: cannot listen", "ann", "config set metrics.bind=192.0.2.1:9090 --yes")

	l.expectRestarts("")
	for _, dir := range []string{"ann/prod", "a", "b", "c"} {
		if got := l.read(dir, "tidal.yaml"); got != before {
			t.Errorf("%s has the settings\n%s", dir, got)
		}
	}

	// The command that completes an interrupted one cannot know the former value.
	l.during("a.read-only b.read-only c.read-only", func() { l.want(exitcode.Partial, "", "ann", "config set metrics.bind=192.0.2.1:9090 --yes") })
	l.want(exitcode.Failed, "a would not start", "ann", "config set metrics.bind=192.0.2.1:9090 --yes")
	l.want(0, "", "ann", "config unset metrics.bind --yes")
	l.expectRestarts("")
}
