package viewmodel

import (
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/reach"
)

// conditionWords holds the display text for each member condition.
var conditionWords = map[doctor.Condition]struct {
	one, many string // singular and plural phrases that follow member names in a headline
	headline  string // complete headline, used instead of one and many
	row       string // fallback text for the member's row
	symptom   string // doctor symptom that supplies the explanation
	means     string // explanation, if there is no matching symptom
	nonVoter  string // explanation for a non-voter, if it differs
}{
	doctor.Quarantined: {
		one: "is in quarantine", many: "are in quarantine",
		means:    "Its data cannot be trusted, so it neither serves requests nor votes. Its disk is left untouched.",
		nonVoter: "Its data cannot be trusted, so its clients must read from another member. It does not vote, so writes continue.",
	},
	doctor.Down: {
		one: "does not respond", many: "do not respond",
		means:    "Its process or its network is down, so it cannot vote.",
		nonVoter: "Its process or its network is down. Its clients must read from another member. It does not vote, so writes continue.",
	},
	doctor.LearnerDown: {
		one: "does not respond", many: "do not respond",
		means: "Its process or its network is down. It does not vote, so writes continue.",
	},
	doctor.CutOff: {
		one: "is cut off", many: "are cut off",
		means:    "It is running, but cannot reach the leader.",
		nonVoter: "It is running, but cannot reach the leader, so its reads are stale. It does not vote, so writes continue.",
	},
	doctor.Unlinked: {
		one: "has lost a link", many: "have lost links", row: "has lost a link",
		means: "It is running, but cannot reach another member. If the leader changes, one of the two may be unable to accept writes.",
	},
	doctor.SlowLink:   {one: "has a slow link", many: "have slow links", row: "has a slow link", symptom: "slow_link"},
	doctor.NoNewLinks: {one: "cannot make new connections", many: "cannot make new connections", row: "new connections fail", symptom: "connections_fail"},
	doctor.Unsteady:   {one: "keeps failing", many: "keep failing", symptom: "keeps_failing"},
	doctor.NoClients:  {one: "refuses new clients", many: "refuse new clients", row: "refuses new clients", symptom: "connections_full"},
	doctor.Stuck:      {one: "is stuck", many: "are stuck", symptom: "stuck_member"},
	doctor.Slow:       {one: "is slow", many: "are slow", symptom: "slow_member"},
	doctor.Crashing:   {one: "keeps crashing", many: "keep crashing", symptom: "restarts_often"},
	doctor.Diverged:   {headline: "Replicas have diverged.", row: "state has diverged", symptom: "unresolved"},
	doctor.FullDisk:   {one: "has a full disk", many: "have full disks", row: "disk full", symptom: "disk_full"},
	doctor.OutboxFailed: {
		one: "has a failed outbox", many: "have failed outboxes", row: "its outbox has failed",
		means: "It rejects writes with ack=local. Other writes continue.",
	},
	doctor.Reseeding: {
		one: "is being reseeded", many: "are being reseeded",
		means:    "It is fetching a fresh copy from another member. Meanwhile, it serves its existing data and votes.",
		nonVoter: "It is fetching a fresh copy from another member. Meanwhile, it serves its existing data.",
	},
	doctor.Joining: {
		one: "is joining", many: "are joining",
		means:    "It is catching up and will become a voter automatically.",
		nonVoter: "It will serve reads once it has caught up.",
	},
	doctor.NotPromoted: {one: "cannot become a voter yet", many: "cannot become voters yet"},
	doctor.NotReady:    {one: "is not ready", many: "are not ready", row: "not ready yet", symptom: "not_ready"},
	doctor.Behind:      {one: "is behind", many: "are behind", row: "behind", symptom: "behind"},
	doctor.WrongClock:  {one: "has clock skew", many: "have clock skew", symptom: "clock_skew"},
	doctor.Drilled:     {headline: "A drill is running.", symptom: "faults"},
	doctor.Removed:     {means: "It is no longer a member."},
	doctor.Well: {
		means:    "Nothing is wrong with it.",
		nonVoter: "It serves reads and forwards writes. It does not vote, so writes never wait for it.",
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
		return "It is running, but its peer key or certificate does not match what the other members expect."
	case w.nonVoter != "" && r.Role == api.RoleNonVoter:
		return w.nonVoter
	case w.symptom != "":
		return doctor.Named(w.symptom).Means
	case c == doctor.Quarantined && r.Quarantine.EndsWith == api.EndsWithReopen:
		return "Its disk has failed, so it serves no requests. It will reopen its data as soon as the disk works."
	case c == doctor.Quarantined && r.Quarantine.Votes:
		return "Its state cannot be trusted, so it serves no requests. Its log is intact, so it votes. It reseeds automatically."
	case c == doctor.Well && r.IsLeader:
		return "All writes pass through it."
	case c == doctor.NotPromoted:
		return "Something is blocking its promotion to voter. To see what: tidalctl why " + words.Quote(r.Name)
	}
	return w.means
}
