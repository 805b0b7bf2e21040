package cluster

import (
	"errors"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

// capabilityNonVoters is the capability of a tidald that has non-voters.
const capabilityNonVoters = "non_voters"

const usageHoldShards = "let the non-voter hold shard replicas, as a voter does"

// canBeNonVoter refuses a joining member that would vote, or already does. It must be called before the member receives a seed.
func canBeNonVoter(s api.LocalStatus) error {
	if !slices.Contains(s.Capabilities, capabilityNonVoters) {
		return tooOldForNonVoters(s.Name + " runs tidald " + words.Or(s.Version) + ", which does not support non-voters; upgrade it first")
	}
	if role := joinStep(s).Role; !joins(s) && role != api.RoleNonVoter {
		return &ctl.RefusedError{Code: "other_role", Detail: s.Name + " has already joined as a " + words.Or(role), Try: []string{"tidalctl members demote " + words.Quote(s.Name)}}
	}
	return nil
}

// admitsNonVoters refuses the cluster of seed if one of its members has no non-voters. The leader would refuse as well, but
// the joining member would then try forever. An earlier member under the name of the joining one does not count.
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

// joinedAsVoter is the error of a member that was to join as a non-voter and votes.
func joinedAsVoter(name string) error {
	return &ctl.ActionError{
		What: name + " has joined, but as a voter", Err: errors.New("it replaced a voter with the same name, or was admitted earlier without --non-voter"),
		Effect: api.EffectApplied, Try: []string{"tidalctl members demote " + words.Quote(name)},
	}
}

// asNonVoter reports whether the member is to join as a non-voter, by the flag of this command or by its own.
func (o *joinOptions) asNonVoter(s api.LocalStatus) bool {
	return o.NonVoter || s.JoinsAs == api.RoleNonVoter
}

// inRoster returns the entry of a member in its own roster; false: it was not admitted yet.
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

// nonVoterWith names the role of a non-voter that holds shards, or holds none.
func nonVoterWith(shards bool) string {
	if shards {
		return "a non-voter with shards"
	}
	return "a non-voter without shards"
}

// shardsDiffer reports whether the member was admitted as a non-voter with another setting than --hold-shards gives.
func (o *joinOptions) shardsDiffer(s api.LocalStatus) bool {
	own, _ := inRoster(s)
	return o.ShardsGiven && own.Role == api.RoleNonVoter && own.HoldShards != o.HoldShards
}

// setShards returns the command that gives a non-voter the setting of --hold-shards.
func (o *joinOptions) setShards(name string) []string {
	command := "tidalctl members demote " + words.Quote(name)
	if o.HoldShards {
		command += " --hold-shards"
	}
	return []string{command}
}

// canHaveShards refuses a --hold-shards that would have no effect: the roster decides once it has the member, and until
// then the member keeps what it has asked for.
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

// joinedWithOtherShards is the error of a non-voter that has joined with another setting than --hold-shards gives.
func (o *joinOptions) joinedWithOtherShards(s api.LocalStatus) error {
	return &ctl.ActionError{
		What: s.Name + " has joined, but as " + nonVoterWith(!o.HoldShards), Err: errors.New("it replaced a non-voter with the same name and inherited its setting, or was admitted before this command"),
		Effect: api.EffectApplied, Try: o.setShards(s.Name),
	}
}
