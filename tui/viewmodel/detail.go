package viewmodel

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

// detail says everything about the member at the cursor, what matters most first.
func (b *builder) detail() {
	if b.out.Cursor < 0 {
		return
	}
	st, m := b.good.Status, b.out.Members[b.out.Cursor]
	r := &st.Regions[m.row]
	field := func(label, format string, args ...any) {
		b.out.Detail = append(b.out.Detail, Field{Label: label, Value: fmt.Sprintf(format, args...)})
	}
	if m.Now != "" {
		b.out.Detail = append(b.out.Detail, Field{"now", m.Now, m.Severity})
	}
	field("means", "%s", meaning(judge(st)(r), r))
	if note := Note(*r); note != "" {
		field("reason", "%s", note)
	}
	field("behind", "%s entries, %s", m.Behind, m.Delay)
	if r.Reachable {
		process(r, field)
	}
	field("address", "http %s, grpc %s", words.Or(r.HTTPAddr), words.Or(r.GRPCAddr))
	if len(r.Links) > 0 {
		field("links", "%s", linksText(r, b.faults()))
	}
	if m.Copies > 0 {
		field("copies", "%s", copiesText(st.Shards, r.Name))
	}
	if b.Pane == PaneDetail {
		b.out.Questions = b.questions(r.Name)
	}
	field("more", "tidalctl members show %s", words.Quote(m.Name))
}

// process is what only the member itself can say.
func process(r *api.Region, field func(label, format string, args ...any)) {
	field("log", "applied %s, committed %s, durable %s, last %s", Applied(*r), words.CountOf(r.CommitIndex), words.CountOf(r.DurableIndex), words.CountOf(r.LastIndex))
	if r.Disk != nil {
		field("disk", "%s", Disk(*r.Disk))
	}
	field("process", "up %s, boot %s, version %s", words.AgeOf(r.UptimeMS), words.CountOf(r.BootEpoch), orUnknown(r.Version))
}

// linksText says how a member reaches each voter.
func linksText(r *api.Region, faults []api.Fault) string {
	var parts []string
	for _, l := range r.Links {
		mark := linkMark(r, l.Peer, faults)
		parts = append(parts, l.Peer+" "+cmp.Or(trip(r, l.Peer, mark), map[Mark]string{MarkCut: "cut", MarkDown: "lost"}[mark], "up"))
	}
	return strings.Join(parts, ", ")
}

// copiesText lists the shards of a member by the state of its copies: "shards 1, 3 ready; shard 2 fetching; 14 MiB".
func copiesText(shards []api.Shard, member string) string {
	var states, parts []string
	numbers, size := map[string][]string{}, int64(0)
	for _, s := range shards {
		for _, c := range s.Copies {
			if c.Member != member {
				continue
			}
			if numbers[c.State] == nil {
				states = append(states, c.State)
			}
			numbers[c.State], size = append(numbers[c.State], fmt.Sprint(s.Shard)), size+c.DiskBytes
		}
	}
	for _, state := range states {
		noun := "shards "
		if len(numbers[state]) == 1 {
			noun = "shard "
		}
		parts = append(parts, noun+list(numbers[state], 8)+" "+state)
	}
	if size > 0 {
		parts = append(parts, words.Bytes(size))
	}
	return strings.Join(parts, "; ")
}

// Disk says how much space a disk has.
func Disk(d api.Disk) string {
	return words.Bytes(int64(d.FreeBytes)) + " of " + words.Bytes(int64(d.TotalBytes)) + " free"
}

func orUnknown(s *string) string {
	if s == nil {
		return words.Unknown
	}
	return words.Or(*s)
}

// meaning explains a condition to a reader who sees it for the first time.
func meaning(c condition, r *api.Region) string {
	if text := nonVoterMeaning(c); text != "" && r.Role == api.RoleNonVoter {
		return text
	}
	switch c {
	case quarantined:
		if r.Quarantine.EndsWith == api.EndsWithReopen {
			return "Its disk has failed, so it serves nothing. It opens its data again as soon as the disk works."
		}
		if r.Quarantine.Votes {
			return "Its state cannot be trusted, so it serves nothing. Its log is sound, so it votes. It is reseeded automatically."
		}
		return "The data on its disk cannot be trusted, so it neither serves nor votes. The disk is kept as it is."
	case down:
		return "The process is gone, or the network to it is. It does not vote."
	case downLearner:
		return "The process is gone, or the network to it is. It has no vote, so writes go on."
	case cutOff:
		return "It responds, but has no contact with the leader."
	case diverged:
		return "Voters have different states, and no majority has the same."
	case fullDisk:
		return "Its disk is almost full, so it takes no writes but deletions."
	case reseeding:
		return "Its data is being replaced by that of another member. Until then it serves what it has, and votes."
	case notReady:
		return "It runs, and is not ready to serve reads yet."
	case behind:
		return "It lacks many entries that the leader has, so reads from it are old."
	case promoting:
		return "It catches up, and becomes a voter automatically."
	case stuck:
		return "It stays a learner until something changes. To see what: tidalctl why " + words.Quote(r.Name)
	case skewed:
		return "Its clock differs from most members' clocks."
	case faulty:
		return "It drops or delays messages for a drill."
	case slow:
		return "Its responses take long: the machine is busy, or the network is slow."
	case waiting:
		return "It has taken writes that no leader has taken from it yet."
	case leading:
		return "All writes pass through it."
	case gone:
		return "It is no longer a member."
	}
	return "Nothing is wrong with it."
}
