package operator

import (
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/daemon/api"
)

// colleague is the login name of a second operator.
const colleague = "colleague"

// crossColleaguesDrain lets a colleague drain a member, and then runs commands that must leave that drain alone.
func (x *crossing) crossColleaguesDrain(r *rand.Rand) {
	m := x.pickMember(r)
	asColleague := func(c *command) *command {
		c.user = colleague
		return c
	}
	if x.runAndCheck(asColleague(memberCommand("members drain", m, "--yes")))[0].exit != exitcode.OK {
		return
	}

	switch r.IntN(3) {
	case 0:
		// An operator who has no drain of their own would end the colleague's, as documented.
		if x.runAndCheck(memberCommand("members drain", m, "--yes"))[0].exit == exitcode.OK {
			x.runAndCheck(newCommand("members undrain", m.name, "--yes"))
		}
	case 1:
		x.runAndCheck(x.restartCommand(m))
	default:
		x.runAndCheck(transferWith("leader transfer")(x, r))
	}

	if x.isDrainedByColleague(m) == isFalse {
		x.violate(Harmless, "a colleague's drain", x.recent, "the drain of %s has ended without its owner", m.name)
	}

	undrain := asColleague(newCommand("members undrain", m.name, "--yes"))
	undrain.reached = func() fact { return x.isDrainedByColleague(m).not() }
	x.runAndCheck(undrain)
}

func (x *crossing) isDrainedByColleague(m *machine) fact {
	roster := x.roster()
	if len(roster.Members) == 0 || !x.faultless { // The member that responds may lag behind.
		return unsure
	}

	isColleagues := func(d api.Drain) bool { return d.Member == m.name && strings.HasPrefix(d.By, colleague) }
	return factOf(slices.ContainsFunc(roster.Drains, isColleagues))
}
