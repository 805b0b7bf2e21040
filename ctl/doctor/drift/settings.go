// Package drift detects configuration drift by comparing the settings and credentials that members report. It
// does no I/O.
package drift

import (
	"maps"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// Member is the setup of one member.
type Member struct {
	Name string
	api.Setup
}

// A Rule says whether the members may have different values of a setting.
type Rule string

// The rules.
const (
	MustAgree   Rule = "must_agree"   // a difference makes data or guarantees depend on which member leads or receives a request
	ShouldAgree Rule = "should_agree" // a difference makes the members behave differently, and can be intended
	MayDiffer   Rule = "may_differ"   // addresses, paths, and the resources of a machine
)

// rules lists the keys that each rule applies to. All other keys may differ.
var rules = map[Rule][]string{
	MustAgree: {
		"shards.count", "shards.copies", "shards.recopy_after",
		"replication.ack", "replication.erase_within", "replication.learner_promote_lag", "replication.learner_promote_rounds",
		"membership.learner_ttl", "membership.replace_lost", "membership.replace_grace", "membership.removal_giveup",
		"election.tick", "election.heartbeat_ticks", "election.election_ticks",
		"clock.max_drift", "feeds.retain_bytes", "outbox.retention",
		"events.cluster", "events.labels", "events.retain", "events.retain_bytes",
		"mysql.database", "mysql.kubernetes", "mysql.time_zone",
		"http.cors_origins", "tls.require_client_cert",
	},
	ShouldAgree: {
		"replication.quorum_timeout", "replication.reseed", "membership.join_wait", "election.transfer_when_slow",
		"forward.request", "state.columns", "auth.rates", "drills.enabled", "drills.max_duration",
		"events.publish", "events.poll_interval", "events.safety_scan_interval", "mysql.addr", "mysql.tls",
	},
}

// RuleOf returns the rule for a key of api.Setup.Settings.
func RuleOf(key string) Rule {
	for rule, keys := range rules {
		if slices.Contains(keys, key) {
			return rule
		}
	}
	return MayDiffer
}

// Setting is a configuration key and its values across the members.
type Setting struct {
	Key    string  `json:"key"`
	Rule   Rule    `json:"rule"`
	Values []Value `json:"values"` // the most common one first
}

// Value is a value of a setting, and the members that have it.
type Value struct {
	Value   string   `json:"value"`
	Members []string `json:"members"`
}

// Differs reports whether the members have more than one value.
func (s Setting) Differs() bool { return len(s.Values) > 1 }

// Outliers returns the members that do not have the most common value.
func (s Setting) Outliers() (members []string) {
	for _, v := range s.Values[1:] {
		members = append(members, v.Members...)
	}
	return members
}

// String describes the values, as in "shards.copies is 2 on a, b and 1 on c".
func (s Setting) String() string {
	var parts []string
	for _, v := range s.Values {
		parts = append(parts, Shown(v.Value)+" on "+strings.Join(v.Members, ", "))
	}
	return s.Key + " is " + strings.Join(parts, " and ")
}

// Shown formats a setting's value for display.
func Shown(value string) string {
	if value == "" {
		return "unset"
	}
	return value
}

// Settings returns all settings of the members, ordered by key. A member whose release lacks a key has no value for it.
func Settings(members []Member) []Setting {
	values := map[string][]Value{}
	for _, m := range members {
		for key, value := range m.Settings {
			i := slices.IndexFunc(values[key], func(v Value) bool { return v.Value == value })
			if i < 0 {
				i = len(values[key])
				values[key] = append(values[key], Value{Value: value})
			}
			values[key][i].Members = append(values[key][i].Members, m.Name)
		}
	}

	all := []Setting{}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		slices.SortStableFunc(values[key], func(a, b Value) int { return len(b.Members) - len(a.Members) })
		all = append(all, Setting{Key: key, Rule: RuleOf(key), Values: values[key]})
	}
	return all
}

// Change is a setting whose value in a member's files differs from its running value.
type Change struct {
	Member string `json:"member"`
	Key    string `json:"key"`
	From   string `json:"from"`
	To     string `json:"to"`
}

// Pending returns the settings that will change when member next restarts, sorted by key.
func Pending(member string, report api.SetupReport) (changes []Change) {
	if report.Restart == nil || report.Restart.Setup == nil {
		return nil
	}
	next := report.Restart.Setup.Settings
	for _, key := range slices.Sorted(maps.Keys(next)) {
		if next[key] != report.Settings[key] {
			changes = append(changes, Change{Member: member, Key: key, From: report.Settings[key], To: next[key]})
		}
	}
	return changes
}
