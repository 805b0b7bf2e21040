package verdict

import (
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

// This file orders the advice by its effect. It runs the forecast backwards: it tries each available repair, takes the
// one that gains most, and repeats that with the rest (a greedy search).

// RankedAdvice is advice together with what following it gains, once the advice before it has been followed.
type RankedAdvice struct {
	Advice
	// Gain is a phrase such as "writes resume" or "can lose 1". It is empty if the forecast shows no gain.
	Gain string `json:"gain,omitempty"`
}

// Brief returns the action and its gain, as in "Start tidald on db3: writes resume".
func (a RankedAdvice) Brief() string {
	action, _, _ := strings.Cut(a.Action, "; ")
	switch {
	case a.Gain == "":
		return action
	case a.Kind == Wait:
		return action + " (then " + a.Gain + ")"
	}
	return action + ": " + a.Gain
}

// part is the part of a member that a remedy repairs.
type part int

const (
	nothing part = iota // the forecast does not model it
	process             // the member's process or disk
	network             // the member's links
	data                // the member's data, which it gets from the leader
	drill               // the links that a drill has cut
)

// partOf returns what the remedy with the given code repairs.
func partOf(code string) part {
	switch code {
	case "majority_down", "down", "no_response", "shard_down", "restarting", "restarts_often",
		"too_old", "old_version", "no_room", "disk_hangs", "disk_failed", "slow_member":
		return process
	case "tls_differs", "wrong_key", "learner_links", "cut_off", "slow_link", "keeps_failing":
		return network
	case "new_disk", "former_disk", "manual_reseed", "not_replaced", "reseeding":
		return data
	case "drill":
		return drill
	}
	return nothing
}

// candidate is advice that applies to the current situation.
type candidate struct {
	Advice
	part part
}

// isQuick reports whether the advice takes seconds to follow. Starting a process beats repairing a disk if they gain the same.
func (c candidate) isQuick() bool {
	starts := c.Code == "down" || c.Code == "no_response" || c.Code == "shard_down"
	return c.part == drill || starts && c.Command != c.IfGone
}

// steps returns the advice in the order in which to follow it. It is empty if there is nothing to do.
func (s *situation) steps() []RankedAdvice {
	left := s.candidates()
	picture := forecast.PictureOf(s.Status)

	steps := []RankedAdvice{}
	for len(left) > 0 {
		best := s.best(left, picture)
		var gain forecast.Gain
		picture, gain = picture.Repaired(s.repairOf(left[best]))

		steps = append(steps, RankedAdvice{Advice: left[best].Advice, Gain: gain.Text})
		left = slices.Delete(left, best, best+1)
	}
	return steps
}

// best returns the index of the candidate to follow first. The table's order breaks ties, because it puts causes before symptoms.
func (s *situation) best(candidates []candidate, picture forecast.Picture) (best int) {
	_, most := picture.Repaired(s.repairOf(candidates[0]))
	for i, c := range candidates {
		// Waiting is not work, so it does not displace any.
		if c.Kind == Wait && c.part != drill && !candidates[best].isPast() {
			continue
		}

		_, gain := picture.Repaired(s.repairOf(c))
		if c.precedes(gain, candidates[best], most) {
			best = i
			most = gain
		}
	}
	return best
}

// isPast reports whether the advice is about a member that works again, and can therefore wait for any present trouble.
func (c candidate) isPast() bool { return c.Code == "restarts_often" }

// precedes reports whether c, which gains gain, is to be followed before other, which gains otherGain.
func (c candidate) precedes(gain forecast.Gain, other candidate, otherGain forecast.Gain) bool {
	if c.isPast() != other.isPast() && !gain.ResumesWrites() && !otherGain.ResumesWrites() {
		return other.isPast() && c.part == process
	}

	// During an outage, the time until writes resume counts for more than the redundancy afterwards.
	order := gain.Compare(otherGain)
	isEqual := order == 0 && gain.Text != "" || gain.ResumesWrites() && otherGain.ResumesWrites()
	if isEqual && c.isQuick() != other.isQuick() {
		return c.isQuick()
	}
	return order < 0
}

// candidates returns the first remedy that matches, followed by those that repair something else.
func (s *situation) candidates() (all []candidate) {
	voters := s.about(s.WithoutNonVoters().Regions)
	passes := []struct {
		remedies []Remedy
		of       *situation
	}{{blockers(), s}, {repairs(), voters}, {repairs(), s}, {recoveries(), s}, {upkeep(), s}}

	for i, pass := range passes {
		for _, r := range pass.remedies {
			isFirst := len(all) == 0
			if !isFirst && partOf(r.Code) == nothing {
				continue
			}
			f := r.find(pass.of)
			if f == nil {
				continue
			}

			c := candidate{Advice: s.adviceFor(r, *f), part: partOf(r.Code)}
			if isBlocker := i == 0 && c.part != drill; isBlocker && isFirst {
				return append([]candidate{c}, s.beforeRecovery(r)...)
			}
			if isFirst || !s.isCovered(c, all) {
				all = append(all, c)
			}
		}
	}
	return all
}

// beforeRecovery returns the advice to follow if blocker fails because its members are gone, and a recovery cannot start yet.
func (s *situation) beforeRecovery(blocker Remedy) []candidate {
	if blocker.IfGone != planRecovery {
		return nil
	}

	r := stuckSurvivorRemedy()
	f := r.find(s)
	if f == nil {
		return nil
	}
	return []candidate{{Advice: s.adviceFor(r, *f)}}
}

// isCovered reports whether c only treats symptoms of problems that the earlier candidates repair.
func (s *situation) isCovered(c candidate, earlier []candidate) bool {
	return !slices.ContainsFunc(c.Members, func(member string) bool {
		return !slices.ContainsFunc(earlier, func(e candidate) bool {
			if e.part == drill {
				return s.isInDrill(member) && (c.part == network || c.Code == "slow_member")
			}

			// A bad link has two ends, and advice may name either.
			sharesLink := e.part == network && slices.ContainsFunc(s.links().Peers(member), func(peer string) bool { return slices.Contains(e.Members, peer) })
			return slices.Contains(e.Members, member) || sharesLink && c.part == network
		})
	})
}

// isInDrill reports whether a drill cuts or delays a link of member.
func (s *situation) isInDrill(member string) bool {
	return slices.ContainsFunc(s.links().Of(member), func(l api.BadLink) bool { return l.Drill })
}

// repairOf returns the effect of following c.
func (s *situation) repairOf(c candidate) forecast.Repair {
	// A member that is cut off only becomes healthy with its links if nothing else is wrong with it.
	isOnlyCutOff := func(s *situation, r api.Region) bool {
		return r.Quarantine == nil && !silent(s, r) && !full(s, r) && !empty(s, r) && !local(s, r)
	}
	healedBy := func(isRepaired func(api.BadLink) bool, members []string) forecast.Repair {
		affected := slices.Concat(members, s.links().Where(isRepaired).Ends())
		isAffected := func(_ *situation, r api.Region) bool { return slices.Contains(affected, r.Name) }
		return forecast.Repair{Links: isRepaired, Members: s.members(isAffected, isOnlyCutOff)}
	}

	switch c.part {
	case process:
		return forecast.Repair{Members: c.Members}
	case data:
		return forecast.Repair{Members: c.Members, NeedsLeader: true}
	case drill:
		return healedBy(func(l api.BadLink) bool { return l.Drill }, nil)
	case network:
		return healedBy(func(l api.BadLink) bool { return !l.Drill && slices.ContainsFunc(c.Members, l.Touches) }, c.Members)
	}
	return forecast.Repair{}
}

// withRescue returns advice that empties a data directory, preceded by the rescue of the writes that are queued there.
func (s *situation) withRescue(a Advice) Advice {
	if a.Code != "new_disk" || len(a.Members) == 0 {
		return a
	}

	r := s.row(a.Members[0])
	rescue := doctor.RescueStep(s.Status, r)
	if rescue == "" {
		return a
	}

	warning := "It has " + words.Quantity(float64(r.Outbox.Waiting()), "writes") + " queued, so first run " + rescue
	a.Text = a.Action + ". " + warning + ". " + strings.TrimPrefix(a.Text, a.Action+". ")
	a.Action += ". " + warning
	return a
}
