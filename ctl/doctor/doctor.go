// Package doctor describes each symptom of a cluster in one value, and checks a status for them.
//
// The verdict, the commands and the console read these values. The alerts, the page Troubleshooting and the explanations in
// package api are generated from them. The package is pure.
//
// Start with Symptom and Examine. Among the subpackages, verdict assesses the cluster's overall health and advises what
// to do next, timeline merges the members' events, and recovery plans how to continue after quorum loss.
package doctor

import "slices"

// Severities, with the meaning that they have in alerts.
const (
	Page   = "page"   // writes have stopped, or one more failure stops them or costs a shard
	Ticket = "ticket" // it can wait until the morning
	// Warning is for a setting that works but is unsafe. It has no alert, and does not change the exit code.
	Warning = "warning"
)

// Units of measured values and limits.
const (
	Count   = "count"
	Percent = "percent"
	MS      = "ms"
)

// Durations in the unit MS.
const (
	minute = 60_000
	hour   = 60 * minute
)

const (
	certificateNotice = 14 * 24 * hour
	failedPercent     = 5 // of the requests of a minute
)

// source says whose reports a check needs.
type source int

const (
	eachMember      source = iota // every member has to respond
	linkedMembers                 // every member has to respond, and to reach the leader, beside which it is measured
	upkeepOfMembers               // every member has to report its api.Upkeep; the measurement gets only those that do
	setupOfMembers                // every member has to be in Input.Setups
	wholeCluster                  // any member's view is enough
	testedAddresses               // the client has to have tested the addresses; see api.Status.Addresses
)

// A Symptom is something that can be wrong with a cluster: how it is measured, how it reads, and what helps.
type Symptom struct {
	Name     string // of the check, and of its alerts: no_leader is TidalNoLeader
	Severity string
	Critical bool // the console shows it as critical, although it is no Page

	Unit    string // empty: Count
	Limit   int64
	Least   bool   // the limit is the lowest good value, not the highest
	Setting string // that configures the limit; Limit then applies only to members that do not report theirs

	Reason  string               // the code with which the members report it in api.Health, if they do
	measure func(Input) measured // nil: it counts the reports of Reason
	// glimpse measures a symptom that needs Setups from the status alone. It can show that the check fails, but not that it passes.
	glimpse         func(Input) measured
	from            source
	exceptNonVoters bool // their trouble concerns only their readers, and non_voter_reads reports it

	Title string // a sentence without its full stop
	Means string // why it matters

	// The wording of a finding. {value} stands for the measured value, {members} for the members that have the worst value, and
	// {name} and {detail} for those of the measurement. {one|many} follows the number of those members, or the value if the text
	// does not name them. Only holds is required.
	holds  string // what the check asks for, as a clause
	asks   string // instead of holds after "whether", where that is a negation
	passes string // with the measured value
	full   string // instead of passes and the detail
	fails  string // empty: Title
	named  string // instead of fails in a headline, if the one case has a name
	absent string // instead of fails if there was nothing to measure

	// Action and Lead are the advice, as in verdict.Remedy. Without them, the advice depends on the cause that the verdict finds.
	Action, Lead string
	// Command is where an operator looks first, or the cure. "{member}" stands for the member that has the worst value, "{store}"
	// for the store of the backups. A finding can have a more specific command.
	Command string
	Cures   bool     // running Command is enough
	Steps   []string // that `tidalctl explain` lists; empty: Action and Command

	Alerts []Alert
}

// An Alert is a rule for Prometheus. It has the name, the severity and the command of its symptom.
type Alert struct {
	Note    string // a comment for the reader of the rule
	Expr    string // {limit} stands for the limit of the symptom, in seconds if it is a time
	For     string
	Label   string // "name: value" pairs, separated by commas, that distinguish the alerts of one symptom
	Summary string // {member} and {peer} stand for the names that belong to the labels instance and peer
}

// Symptoms returns all symptoms, the most urgent first. The caller must not modify them.
func Symptoms() []Symptom { return symptoms }

// Named returns the symptom of a check. It panics if there is none.
func Named(check string) Symptom {
	return symptoms[slices.IndexFunc(symptoms, func(s Symptom) bool { return s.Name == check })]
}
