package cluster

import (
	"errors"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

// capabilityNonVoters is advertised by versions of tidald that support non-voters.
const capabilityNonVoters = "non_voters"

const usageHoldShards = "let the non-voter hold shard replicas, as a voter does"

// canBeNonVoter returns an error if the member is too old to be a non-voter, or has already joined in another
// role. It must be called before the member receives a seed.
func canBeNonVoter(s api.LocalStatus) error {
	if !slices.Contains(s.Capabilities, capabilityNonVoters) {
		return tooOldForNonVoters(s.Name + " runs tidald " + words.Or(s.Version) + ", which does not support non-voters; upgrade it first")
	}
	if role := joinStep(s).Role; !joins(s) && role != api.RoleNonVoter {
		return &ctl.RefusedError{Code: "other_role", Detail: s.Name + " has already joined as a " + words.Or(role), Try: []string{"tidalctl members demote " + words.Quote(s.Name)}}
	}
	return nil
}

// admitsNonVoters returns an error if any member of seed's cluster does not support non-voters. The leader
// would reject the join too, but the joining member would then retry forever. A previous member with the
// joining member's name is ignored.
func admitsNonVoters(seed api.LocalStatus, joining string) error {
	var old []string
	if !slices.Contains(seed.Capabilities, capabilityNonVoters) {
		old = append(old, seed.Name)
	}
	if seed.Roster != nil {
		for _, m := range seed.Roster.Members {
			// A member that has only the base capability may not have reported yet, so the leader decides.
			if m.Name != seed.Name && m.Name != joining && len(m.Capabilities) > 1 && !slices.Contains(m.Capabilities, capabilityNonVoters) {
				old = append(old, m.Name)
			}
		}
	}
	if len(old) == 0 {
		return nil
	}
	return tooOldForNonVoters("the version of tidald on " + strings.Join(old, ", ") + " does not support non-voters; upgrade every member first")
}

func tooOldForNonVoters(detail string) error {
	return &ctl.RefusedError{Code: string(api.CodeCapabilityMissing), Detail: detail, Try: []string{"tidalctl version"}}
}

// joinedAsVoter returns the error for a member that became a voter despite --non-voter.
func joinedAsVoter(name string) error {
	return &ctl.ActionError{
		What: name + " has joined, but as a voter", Err: errors.New("it replaced a voter with the same name, or was admitted earlier without --non-voter"),
		Effect: api.EffectApplied, Try: []string{"tidalctl members demote " + words.Quote(name)},
	}
}

// asNonVoter reports whether --non-voter was passed, either to this command or to the member itself.
func (o *joinOptions) asNonVoter(s api.LocalStatus) bool {
	return o.NonVoter || s.JoinsAs == api.RoleNonVoter
}

// inRoster returns a member's entry in its own roster, or false if it has not been admitted yet.
func inRoster(s api.LocalStatus) (api.Member, bool) {
	if s.Roster != nil {
		for _, m := range s.Roster.Members {
			if m.ID == s.ID {
				return m, true
			}
		}
	}
	return api.Member{}, false
}

// nonVoterWith describes a non-voter with or without shards.
func nonVoterWith(shards bool) string {
	if shards {
		return "a non-voter with shards"
	}
	return "a non-voter without shards"
}

// shardsDiffer reports whether the member was admitted as a non-voter with a setting that contradicts
// --hold-shards.
func (o *joinOptions) shardsDiffer(s api.LocalStatus) bool {
	own, _ := inRoster(s)
	return o.ShardsGiven && own.Role == api.RoleNonVoter && own.HoldShards != o.HoldShards
}

// setShards returns the command that applies the requested --hold-shards setting to an existing non-voter.
func (o *joinOptions) setShards(name string) []string {
	command := "tidalctl members demote " + words.Quote(name)
	if o.HoldShards {
		command += " --hold-shards"
	}
	return []string{command}
}

// canHaveShards rejects a --hold-shards value that would have no effect. After admission the roster's setting
// applies, and before it a member that has asked for shards keeps asking for them.
func (o *joinOptions) canHaveShards(s api.LocalStatus) error {
	var detail string
	switch {
	case o.shardsDiffer(s):
		detail = s.Name + " was already admitted as " + nonVoterWith(!o.HoldShards) + ", and only a demotion changes that"
	case o.ShardsGiven && !o.HoldShards && s.JoinsWithShards:
		detail = s.Name + " was started with --hold-shards, or got it from an earlier join; join without the flag, and demote it afterwards"
	default:
		return nil
	}
	return &ctl.RefusedError{Code: "other_role", Detail: detail, Try: o.setShards(s.Name)}
}

// joinedWithOtherShards returns the error for a non-voter that joined with a setting that contradicts
// --hold-shards.
func (o *joinOptions) joinedWithOtherShards(s api.LocalStatus) error {
	return &ctl.ActionError{
		What: s.Name + " has joined, but as " + nonVoterWith(!o.HoldShards), Err: errors.New("it replaced a non-voter with the same name and inherited its setting, or was admitted before this command"),
		Effect: api.EffectApplied, Try: o.setShards(s.Name),
	}
}
