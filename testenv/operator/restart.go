package operator

import (
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/doctor/verdict"
)

// restartCommand begins the command that restarts one member.
const restartCommand = "members restart"

// restartByCommand runs "members restart" for m, and plays the part of its service manager. It calls whileDown between the
// stop and the start, which do not happen if the command refuses.
func (c *cluster) restartByCommand(m *machine, whileDown func(), flags ...string) (exit int, output string, restarted bool) {
	// A shell command can only reach a simulated machine through a file.
	request := filepath.Join(c.dir, "systemctl-"+m.name)
	args := append(strings.Fields(restartCommand), m.name, "--exec", "touch "+request, "--yes")
	run := c.prepareTidalctl(append(args, flags...)...)

	done := make(chan struct{})
	c.t.Cleanup(func() { <-done })
	go func() {
		defer close(done)
		var stdout, stderr string
		exit, stdout, stderr = run()
		output = stdout + stderr
	}()

	for isRunning := true; isRunning; {
		select {
		case <-done:
			isRunning = false
		case <-time.After(250 * time.Millisecond):
		}

		if os.Remove(request) == nil {
			c.kill(m)
			whileDown()
			restarted = c.startAgain(m)
		}
	}
	return exit, output, restarted
}

// restartAsAdvised runs "members restart" for each hung or stopped member, if the advice names that command. It reports
// whether there were any.
func (c *cluster) restartAsAdvised(next verdict.Advice) (acted bool) {
	if !strings.HasPrefix(next.Command, "tidalctl "+restartCommand) {
		return false
	}

	for _, name := range next.Members {
		m := c.named(name)
		if c.runs(m) || m.gone {
			continue
		}

		exit, output, restarted := c.restartByCommand(m, func() {})
		c.note("tidalctl %s %s exits with %d", restartCommand, name, exit)

		// A hung majority looks like one beyond a partition. The person looks at the machine, and knows better.
		if !restarted && strings.Contains(strings.Join(strings.Fields(output), " "), "may still be working") {
			exit, output, restarted = c.restartByCommand(m, func() {}, "--override", "quorum")
		}

		// Another fault may keep the member from becoming ready, but none is a reason to leave it down.
		if !restarted || exit != exitcode.OK && len(c.Faults) == 1 {
			c.fail("the advised restart of %s exits with %d:\n%s", name, exit, output)
		}
		acted = true
	}
	return acted
}
