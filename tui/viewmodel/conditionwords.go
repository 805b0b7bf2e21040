package viewmodel

import (
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/reach"
	"github.com/tidaldb/tidal/tui/words"
)

// conditionWords says how each condition of a member reads.
var conditionWords = map[condition]struct {
	one, many string // follow the names of the members in a headline
	headline  string // instead, without names
	symptom   string // of package doctor, which has the meaning
	means     string // if no symptom is the same as the condition
	nonVoter  string // the meaning for a non-voter, if it differs
}{
	quarantined: {
		one: "is in quarantine", many: "are in quarantine",
		means:    "The data on its disk cannot be trusted, so it neither serves nor votes. The disk is kept as it is.",
		nonVoter: "Its data cannot be trusted, so its clients must read from another member. It has no vote, so writes go on.",
	},
	down: {
		one: "does not respond", many: "do not respond",
		means:    "The process is gone, or the network to it is. It does not vote.",
		nonVoter: "The process is gone, or the network to it is. Its clients must read from another member. It has no vote, so writes go on.",
	},
	downLearner: {
		one: "does not respond", many: "do not respond",
		means: "The process is gone, or the network to it is. It has no vote, so writes go on.",
	},
	cutOff: {
		one: "is cut off", many: "are cut off",
		means:    "It responds, but has no contact with the leader.",
		nonVoter: "It responds, but has no contact with the leader, so reads from it are old. It has no vote, so writes go on.",
	},
	stuckStage: {one: "is stuck", many: "are stuck", symptom: "stuck_member"},
	slowStage:  {one: "is slow", many: "are slow", symptom: "slow_member"},
	crashLoop:  {one: "keeps crashing", many: "keep crashing", symptom: "restarts_often"},
	diverged:   {headline: "Members have different states.", symptom: "unresolved"},
	fullDisk:   {one: "has a full disk", many: "have full disks", symptom: "disk_full"},
	reseeding: {
		one: "is being reseeded", many: "are being reseeded",
		means:    "Its data is being replaced by that of another member. Until then it serves what it has, and votes.",
		nonVoter: "Its data is being replaced by that of another member. Until then it serves what it has.",
	},
	notReady:  {one: "is not ready", many: "are not ready", symptom: "not_ready"},
	promoting: {one: "is not a voter yet", many: "are not voters yet", means: "It catches up, and becomes a voter automatically."},
	stuck:     {one: "is not a voter yet", many: "are not voters yet"},
	behind:    {one: "is behind", many: "are behind", symptom: "behind"},
	skewed:    {one: "has a wrong clock", many: "have wrong clocks", symptom: "clock_skew"},
	faulty:    {headline: "A drill is running.", symptom: "faults"},
	slow:      {one: "is slow", many: "are slow", means: "Its responses take long: the machine is busy, or the network is slow."},
	waiting:   {one: "holds writes", many: "hold writes", means: "It has taken writes that no leader has taken from it yet."},
	leading:   {means: "All writes pass through it."},
	gone:      {means: "It is no longer a member."},
	well: {
		means:    "Nothing is wrong with it.",
		nonVoter: "It serves reads and forwards writes. It has no vote, so no write waits for it.",
	},
}

// refusesPeers reports whether a member is unreachable because of its credentials, and not because of the network.
func refusesPeers(r api.Region) bool {
	return r.Error != nil && (r.Error.Code == api.RowUnauthenticated || r.Error.Code == string(reach.TLS))
}

// meaning explains a condition to a reader who sees it for the first time.
func meaning(c condition, r *api.Region) string {
	w := conditionWords[c]
	switch {
	case refusesPeers(*r):
		return "It runs, but its peer key or its certificate does not match those of the other members."
	case w.nonVoter != "" && r.Role == api.RoleNonVoter:
		return w.nonVoter
	case w.symptom != "":
		return doctor.Named(w.symptom).Means
	case c == quarantined && r.Quarantine.EndsWith == api.EndsWithReopen:
		return "Its disk has failed, so it serves nothing. It opens its data again as soon as the disk works."
	case c == quarantined && r.Quarantine.Votes:
		return "Its state cannot be trusted, so it serves nothing. Its log is sound, so it votes. It is reseeded automatically."
	case c == stuck:
		return "It stays a learner until something changes. To see what: tidalctl why " + words.Quote(r.Name)
	}
	return w.means
}
