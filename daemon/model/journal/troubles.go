package journal

import (
	"fmt"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
)

// Event kinds for member health.
const (
	KindTroubleBegun Kind = "trouble_begun"
	KindTroubleEnded Kind = "trouble_ended"
	KindHandedOver   Kind = "handed_over"
)

// TroubleBegun records the start of an incident, in which a member is running but unhealthy.
type TroubleBegun struct {
	ID        ident.MemberID `json:"id,string"`
	Name      string         `json:"name"`
	Boot      uint64         `json:"boot"`   // the affected member's boot epoch
	Number    uint64         `json:"number"` // sequence number within that boot
	Condition string         `json:"condition"`
	Stage     string         `json:"stage"`   // the stage that is slow or stuck
	TookMS    int64          `json:"took_ms"` // that stage's latency
	Peers     []string       `json:"peers"`   // the peers to which it has bad links
	// ByPeer is set if a peer observed the incident. Number then counts that peer's observations.
	ByPeer bool `json:"by_peer"`
}

// Kind implements Fact.
func (TroubleBegun) Kind() Kind { return KindTroubleBegun }

// Text implements Fact.
func (f TroubleBegun) Text() string {
	text := map[string]string{
		api.TroubleDiskFull: "has a full disk", api.TroubleUnsteady: "is treated as flapping, after repeated failures", api.TroubleLinks: "has bad links",
		api.TroubleSilent: "does not respond, although it is connected",
		api.TroubleBehind: "is more than 5 s behind the leader", api.TroubleNoClients: "refuses new clients, because all its connections are in use",
	}[f.Condition]

	switch {
	case f.Stage != "":
		text = "is " + api.StageText(f.Condition, f.Stage, float64(f.TookMS))
	case len(f.Peers) > 0 && f.Condition == api.TroubleUnsteady:
		text = "is treated as flapping, after repeated failures of its links to " + strings.Join(f.Peers, ", ")
	case len(f.Peers) > 0:
		text = "has a bad link with " + strings.Join(f.Peers, ", ")
	case text == "": // a condition added in a newer release
		text = "is in the condition " + f.Condition
	}
	return who(f.ID, f.Name) + " " + text
}

// Same returns a deduplication key that is equal on all members that record the change.
func (f TroubleBegun) Same() string {
	return sameTrouble(KindTroubleBegun, f.ID, f.Boot, f.Number, f.ByPeer)
}

// TroubleEnded records that a member has recovered from an incident.
type TroubleEnded struct {
	ID         ident.MemberID `json:"id,string"`
	Name       string         `json:"name"`
	Boot       uint64         `json:"boot"`
	Number     uint64         `json:"number"`
	Condition  string         `json:"condition"` // the worst condition during the incident
	Stage      string         `json:"stage"`
	DurationMS int64          `json:"duration_ms"` // from the first symptom to the last
	Times      int            `json:"times"`       // number of occurrences during the incident
	ByPeer     bool           `json:"by_peer"`
	Several    bool           `json:"several"` // whether the incident included other problems than Condition
	CalmMS     int64          `json:"calm_ms"` // time since the last symptom
}

// Kind implements Fact.
func (TroubleEnded) Kind() Kind { return KindTroubleEnded }

// Text implements Fact.
func (f TroubleEnded) Text() string {
	if f.Several { // The duration covers all of them.
		return who(f.ID, f.Name) + " has recovered; it had several problems within " + seconds(f.DurationMS)
	}

	if f.Condition == api.TroubleSilent && f.Times <= 1 { // It may still have other problems.
		return who(f.ID, f.Name) + " responds again, after " + seconds(f.DurationMS)
	}

	// Flapping is a probation that follows the failures, and covers both ends of a link. Its duration is not downtime.
	if f.Condition == api.TroubleUnsteady {
		return who(f.ID, f.Name) + " is no longer treated as flapping, after " + seconds(f.DurationMS)
	}

	had := map[string]string{
		api.TroubleDiskFull: "its disk was full", api.TroubleLinks: "it had bad links",
		api.TroubleSilent: "it was silent", api.TroubleBehind: "it was behind", api.TroubleNoClients: "it refused new clients",
	}[f.Condition]

	switch {
	case f.Condition == api.ConditionSlow:
		had = "it was slow to " + f.Stage
	case f.Stage != "":
		had = "it was " + f.Condition + " at " + f.Stage
	case had == "":
		had = "it was in the condition " + f.Condition
	}

	how := " for "
	if f.Times > 1 {
		how = fmt.Sprintf(" %d times within ", f.Times)
	}
	return who(f.ID, f.Name) + " has recovered; " + had + how + seconds(f.DurationMS)
}

// Same returns a deduplication key that is equal on all members that record the change.
func (f TroubleEnded) Same() string {
	return sameTrouble(KindTroubleEnded, f.ID, f.Boot, f.Number, f.ByPeer)
}

func sameTrouble(k Kind, id ident.MemberID, boot, number uint64, byPeer bool) string {
	if byPeer {
		return ""
	}
	return fmt.Sprintf("%s/%s/%d/%d", k, id, boot, number)
}

// HandedOver records that a leader automatically gave up leadership because it is unhealthy.
type HandedOver struct {
	Term       uint64         `json:"term"`
	ID         ident.MemberID `json:"id,string"` // the successor, or 0 if the leader steps down and forces an election
	Name       string         `json:"name"`
	Reason     string         `json:"reason"` // as in the metric tidal_member_handovers_total
	Stage      string         `json:"stage"`  // the stage that is slow or stuck
	DurationMS int64          `json:"duration_ms"`
}

// Kind implements Fact.
func (HandedOver) Kind() Kind { return KindHandedOver }

// Text implements Fact.
func (f HandedOver) Text() string {
	text := "hands the leadership over to " + who(f.ID, f.Name)
	if f.ID == 0 {
		text = "steps down as the leader"
	}

	why := map[string]string{
		"quarantined": "it is quarantined", "disk_full": "its disk is full", "disk_slow": "a disk sync is hanging",
		"clock": "its clock is wrong", "reseed": "it needs new data", "links": "it has had bad links",
		api.ConditionSlow: "it has been slow to " + f.Stage, api.ConditionStuck: "it has been stuck at " + f.Stage,
	}[f.Reason]
	if f.DurationMS > 0 {
		why += " for " + seconds(f.DurationMS)
	}
	return text + ", because " + why
}

// seconds formats ms as a duration in whole seconds, with a minimum of one.
func seconds(ms int64) string {
	return max(time.Second, (time.Duration(ms) * time.Millisecond).Round(time.Second)).String()
}
