package members

import (
	"errors"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
)

const usageHoldShards = "let the non-voter hold shard replicas, as a voter does"

// canBeNonVoter returns an error if the member has already joined in another role. It must be called before the member
// receives a seed.
func canBeNonVoter(s api.LocalStatus) error {
	if role := joinStep(s).Role; !joins(s) && role != api.RoleNonVoter {
		return &cmderr.RefusedError{Code: "other_role", Detail: s.Name + " has already joined as a " + words.Or(role), Try: []string{"tidalctl members demote " + words.Quote(s.Name)}}
	}
	return nil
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
	return &cmderr.RefusedError{Code: "other_role", Detail: detail, Try: o.setShards(s.Name)}
}

// joinedWithOtherShards returns the error for a non-voter that joined with a setting that contradicts
// --hold-shards.
func (o *joinOptions) joinedWithOtherShards(s api.LocalStatus) error {
	return &ctl.ActionError{
		What: s.Name + " has joined, but as " + nonVoterWith(!o.HoldShards), Err: errors.New("it replaced a non-voter with the same name and inherited its setting, or was admitted before this command"),
		Effect: api.EffectApplied, Try: o.setShards(s.Name),
	}
}
