package datadir

import (
	"strings"

	"github.com/tidaldb/tidal/daemon/base/durable"
)

const (
	// seedsName names the file with the members that this one asks to admit it.
	seedsName     = "seeds"
	maxSeedsBytes = durable.EnvelopeBytes + 1<<20
)

// seedsFormat is the envelope around the seeds, one a line.
func seedsFormat() durable.Format { return durable.Format{Magic: "tidalSDS", Version: 1} }

// nonVoterSeedsFormat is that of a non-voter: a byte that is 1 if it holds shards, and then the seeds. An older binary
// cannot read it, and so does not join as a voter.
func nonVoterSeedsFormat() durable.Format { return durable.Format{Magic: "tidalSDN", Version: 1} }

// Invitation is whom a member asks to admit it, and in which role.
type Invitation struct {
	Seeds      []string
	NonVoter   bool
	HoldShards bool // only of a non-voter
}

// Invitation returns the one that was stored last; it has no seeds if there is none, or the file cannot be read: an
// operator can name them again.
func (d *Dir) Invitation() (in Invitation) {
	content, ok, err := maybeRead(d.path, seedsName, maxSeedsBytes)
	if err != nil || !ok {
		return in
	}
	lines, err := seedsFormat().Decode(seedsName, content)
	if err != nil {
		if lines, err = nonVoterSeedsFormat().Decode(seedsName, content); err != nil || len(lines) == 0 {
			return in
		}
		in.NonVoter, in.HoldShards, lines = true, lines[0] == 1, lines[1:]
	}
	if len(lines) > 0 {
		in.Seeds = strings.Split(string(lines), "\n")
	}
	return in
}

// Seeds returns the seeds of Invitation.
func (d *Dir) Seeds() []string { return d.Invitation().Seeds }

// SetInvitation stores in. After an error it may be tried again.
func (d *Dir) SetInvitation(in Invitation) error {
	lines := strings.Join(in.Seeds, "\n")
	if !in.NonVoter {
		return d.replace(seedsName, seedsFormat().Encode([]byte(lines)))
	}
	var holds byte
	if in.HoldShards {
		holds = 1
	}
	return d.replace(seedsName, nonVoterSeedsFormat().Encode(append([]byte{holds}, lines...)))
}
