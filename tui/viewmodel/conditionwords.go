package viewmodel

import (
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/reach"
	"github.com/tidaldb/tidal/tui/words"
)

// conditionWords says how each condition of a member reads.
var conditionWords = map[doctor.Condition]struct {
	one, many string // follow the names of the members in a headline
	headline  string // instead, without names
	row       string // in the row of a member, unless that has the particulars
	symptom   string // of package doctor, which has the meaning
	means     string // if no symptom is the same as the condition
	nonVoter  string // the meaning for a non-voter, if it differs
}{
	doctor.Quarantined: {
		one: "is in quarantine", many: "are in quarantine",
		means:    "The data on its disk cannot be trusted, so it neither serves nor votes. The disk is kept as it is.",
		nonVoter: "Its data cannot be trusted, so its clients must read from another member. It has no vote, so writes go on.",
	},
	doctor.Down: {
		one: "does not respond", many: "do not respond",
		means:    "The process is gone, or the network to it is. It does not vote.",
		nonVoter: "The process is gone, or the network to it is. Its clients must read from another member. It has no vote, so writes go on.",
	},
	doctor.LearnerDown: {
		one: "does not respond", many: "do not respond",
		means: "The process is gone, or the network to it is. It has no vote, so writes go on.",
	},
	doctor.CutOff: {
		one: "is cut off", many: "are cut off",
		means:    "It runs, but has no contact with the leader.",
		nonVoter: "It runs, but has no contact with the leader, so reads from it are old. It has no vote, so writes go on.",
	},
	doctor.Unlinked: {
		one: "has lost a link", many: "have lost links", row: "has lost a link",
		means: "It runs, but cannot reach another member. Under another leader, one of the two could take no writes.",
	},
	doctor.SlowLink:   {one: "has a slow link", many: "have slow links", row: "has a slow link", symptom: "slow_link"},
	doctor.NoNewLinks: {one: "cannot make new connections", many: "cannot make new connections", row: "new connections fail", symptom: "connections_fail"},
	doctor.Unsteady:   {one: "keeps failing", many: "keep failing", symptom: "keeps_failing"},
	doctor.NoClients:  {one: "refuses new clients", many: "refuse new clients", row: "refuses new clients", symptom: "connections_full"},
	doctor.Stuck:      {one: "is stuck", many: "are stuck", symptom: "stuck_member"},
	doctor.Slow:       {one: "is slow", many: "are slow", symptom: "slow_member"},
	doctor.Crashing:   {one: "keeps crashing", many: "keep crashing", symptom: "restarts_often"},
	doctor.Diverged:   {headline: "Members have different states.", row: "its state differs", symptom: "unresolved"},
	doctor.FullDisk:   {one: "has a full disk", many: "have full disks", row: "disk full", symptom: "disk_full"},
	doctor.OutboxFailed: {
		one: "has a failed outbox", many: "have failed outboxes", row: "its outbox has failed",
		means: "It accepts no writes with ack=local. Other writes go on.",
	},
	doctor.Reseeding: {
		one: "is being reseeded", many: "are being reseeded",
		means:    "Its data is being replaced by that of another member. Until then it serves what it has, and votes.",
		nonVoter: "Its data is being replaced by that of another member. Until then it serves what it has.",
	},
	doctor.Joining: {
		one: "is joining", many: "are joining",
		means:    "It catches up, and becomes a voter automatically.",
		nonVoter: "It catches up, and then serves reads.",
	},
	doctor.NotPromoted: {one: "cannot become a voter yet", many: "cannot become voters yet"},
	doctor.NotReady:    {one: "is not ready", many: "are not ready", row: "not ready yet", symptom: "not_ready"},
	doctor.Behind:      {one: "is behind", many: "are behind", row: "behind", symptom: "behind"},
	doctor.WrongClock:  {one: "has a wrong clock", many: "have wrong clocks", symptom: "clock_skew"},
	doctor.Drilled:     {headline: "A drill is running.", symptom: "faults"},
	doctor.Removed:     {means: "It is no longer a member."},
	doctor.Well: {
		means:    "Nothing is wrong with it.",
		nonVoter: "It serves reads and forwards writes. It has no vote, so no write waits for it.",
	},
}

// refusesPeers reports whether a member is unreachable because of its credentials, and not because of the network.
func refusesPeers(r api.Region) bool {
	return r.Error != nil && (r.Error.Code == api.RowUnauthenticated || r.Error.Code == string(reach.TLS))
}

// meaning explains a condition to a reader who sees it for the first time.
func meaning(c doctor.Condition, r *api.Region) string {
	w := conditionWords[c]
	switch {
	case refusesPeers(*r):
		return "It runs, but its peer key or its certificate does not match those of the other members."
	case w.nonVoter != "" && r.Role == api.RoleNonVoter:
		return w.nonVoter
	case w.symptom != "":
		return doctor.Named(w.symptom).Means
	case c == doctor.Quarantined && r.Quarantine.EndsWith == api.EndsWithReopen:
		return "Its disk has failed, so it serves nothing. It opens its data again as soon as the disk works."
	case c == doctor.Quarantined && r.Quarantine.Votes:
		return "Its state cannot be trusted, so it serves nothing. Its log is sound, so it votes. It is reseeded automatically."
	case c == doctor.Well && r.IsLeader:
		return "All writes pass through it."
	case c == doctor.NotPromoted:
		return "It stays a learner until something changes. To see what: tidalctl why " + words.Quote(r.Name)
	}
	return w.means
}
