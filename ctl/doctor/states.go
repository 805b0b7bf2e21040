package doctor

import "github.com/tidaldb/tidal/daemon/api"

// subject is a member whose state is being decided.
type subject struct {
	api.Region
	status *api.Status
	named  Condition // its entry from namedConditions
}

// A stateRule maps a fact about a member to its Condition, to the word in the STATE column, or to both.
type stateRule struct {
	holds     func(subject) bool
	condition Condition
	// word is empty if later rules decide it. A rule with a word may use only the member's row and the
	// leader's name.
	word string
}

// Placeholders for stateRule.condition.
const (
	undecided Condition = -1 - iota // later rules decide the condition
	asNamed                         // the condition is subject.named
)

// stateRules decides a member's state. The first matching rule wins, so causes come before their effects.
var stateRules = []stateRule{
	{func(m subject) bool { return m.Role == api.RoleRemoved }, Removed, "removed"},
	{func(m subject) bool { return m.Heard }, undecided, "unseen"},
	{func(m subject) bool { return m.IsDown() && m.Role == api.RoleLearner }, LearnerDown, "down"},
	{subject.IsDown, Down, "down"},
	{func(m subject) bool { return m.Quarantine != nil }, Quarantined, "quarantined"},

	{func(m subject) bool { return joins(m.status, m.Region, m.named) }, Joining, ""},
	{func(m subject) bool { return isCutOff(m.status, m.Region, m.named) }, CutOff, ""},
	{func(m subject) bool { return IsPartitioned(m.Region, m.status.Leader) }, undecided, "partitioned"},
	{func(m subject) bool { return IsStopping(m.Region) }, undecided, "stopping"},

	{func(m subject) bool { return m.named >= OutboxFailed }, asNamed, ""},
	{subject.LacksRoomForSnapshot, FullDisk, ""},
	{func(m subject) bool { return m.ReseedRequired }, Reseeding, ""},
	{func(m subject) bool { return m.PromotionPending != nil }, NotPromoted, ""},
	{subject.IsUnready, NotReady, "not-ready"},
	{func(m subject) bool { return m.IsOutOfQuorum() && m.AppliedIndex == nil }, NotReady, ""},

	// The health reasons cover these facts, and omit those that another problem explains.
	{subject.HasFullDisk, asNamed, "full"},
	{subject.NeedsSnapshot, asNamed, "behind"},
	{func(m subject) bool { return Crashes(m.Region) }, asNamed, "crashing"},
	{subject.IsFlapping, asNamed, "unsteady"},
	{func(m subject) bool { return Unwell(m.Region) == api.ConditionStuck }, asNamed, "stuck"},
	{func(m subject) bool { return Unwell(m.Region) == api.ConditionSlow }, asNamed, "slow"},
	{subject.IsCatchingUp, asNamed, "behind"},
}

func conditionOf(m subject) Condition {
	for _, rule := range stateRules {
		if rule.condition == undecided || !rule.holds(m) {
			continue
		}
		if rule.condition == asNamed {
			break
		}
		return rule.condition
	}
	return max(m.named, Well)
}

// StateOf returns a one-word description of r's most serious problem, or "up". leader is the cluster's
// current leader.
func StateOf(r api.Region, leader *string) string {
	m := subject{Region: r, status: &api.Status{Leader: leader}}
	for _, rule := range stateRules {
		if rule.word != "" && rule.holds(m) {
			return rule.word
		}
	}
	return "up"
}

// IsPartitioned reports whether r is cut off from leader. If there is no leader, no member has contact with
// one, so only an injected fault counts.
func IsPartitioned(r api.Region, leader *string) bool {
	return r.Partitioned && (leader != nil || len(r.Faults) > 0)
}

// Unwell returns r's condition if it is slow or stuck, and otherwise "". It ignores the delays that are
// expected while a member catches up.
func Unwell(r api.Region) string {
	p := r.Progress
	if p == nil || p.Condition == api.ConditionWell {
		return ""
	}

	starts := r.IsUnready() && p.Stage == api.StageReplicate
	if starts || r.IsCatchingUp() {
		return ""
	}
	return p.Condition
}
