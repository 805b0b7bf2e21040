package doctor

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
)

// Input is the data that the checks examine.
type Input struct {
	api.Status
	Backups Backups
	// Setups is nil unless the caller has requested them. They are optional because collecting them makes
	// members read files and open connections.
	Setups *Setups
}

// Finding is the result of a check.
type Finding struct {
	Check    string   `json:"check"`
	Severity string   `json:"severity"`
	OK       *bool    `json:"ok"`       // null if unknown
	Measured *int64   `json:"measured"` // null if unknown or not applicable
	Limit    int64    `json:"limit"`
	Least    bool     `json:"least"` // Limit is a minimum rather than a maximum
	Unit     string   `json:"unit"`
	Members  []string `json:"members"` // members with the worst value
	Detail   string   `json:"detail"`
	Command  string   `json:"command"` // the remedy, or else where to look first
	// Lead introduces Command if the symptom's own Lead does not fit it.
	Lead string `json:"-"`

	name  string // see measured
	brief bool
}

// Bad reports whether the check found a problem, including a warning.
func (f Finding) Bad() bool { return f.OK != nil && !*f.OK }

// Fails reports whether the check found a problem more severe than a warning.
func (f Finding) Fails() bool { return f.Bad() && f.Severity != Warning }

// ByUrgency orders findings for display: pages, tickets, warnings, unknown results, and then passing checks.
func ByUrgency(a, b Finding) int { return a.rank() - b.rank() }

func (f Finding) rank() int {
	return slices.Index([]bool{f.Bad() && f.Severity == Page, f.Fails(), f.Bad(), f.OK == nil, true}, true)
}

// Examine runs all checks. If in.Setups is nil, it omits the checks that need them, unless the status alone
// shows a problem. It also omits the check of the client addresses if they were not tested.
func Examine(in Input) []Finding {
	var all []Finding
	for _, s := range symptoms {
		if s.from == testedAddresses && in.Addresses == nil {
			continue
		}

		f := s.Check(in)
		if s.from != setupOfMembers || in.Setups != nil || f.Bad() {
			all = append(all, f)
		}
	}
	return all
}

// RequestErrors runs only the request_errors check on s.
func RequestErrors(s api.Status) Finding { return Named("request_errors").Check(Input{Status: s}) }

// Check looks for the symptom. One member can make a check fail, but it passes only if all members that it needs have reported.
func (s Symptom) Check(in Input) Finding {
	f := s.check(in)
	if s.glimpse == nil || f.Bad() {
		return f
	}

	if glimpsed := s.judge(in, s.glimpse(in)); glimpsed.Bad() {
		return glimpsed
	}
	return f
}

func (s Symptom) check(in Input) Finding {
	if s.exceptNonVoters {
		in = in.WithoutNonVoters()
	}
	silent := s.silentMembers(in)
	if s.from == upkeepOfMembers {
		in.Regions = slices.DeleteFunc(slices.Clone(in.Regions), func(r api.Region) bool { return r.Upkeep == nil })
		if len(in.Regions) == 0 {
			return s.judge(in, measured{detail: "no member reports it"})
		}
	}

	if s.from == setupOfMembers && (in.Setups == nil || len(in.Setups.Reports) == 0) {
		return s.judge(in, measured{detail: in.Setups.missing(silent)})
	}

	if s.measure == nil {
		s.measure = reasons(s.Reason)
	}
	m := s.measure(in)
	f := s.judge(in, m)

	missing := "not reported by " + strings.Join(silent, ", ")
	if s.from == setupOfMembers {
		missing = in.Setups.missing(silent)
	}
	switch {
	case len(silent) == 0, m.certain, f.OK == nil:
	case *f.OK:
		f.OK = nil
		f.Members = []string{}
		f.Detail = missing
	case s.from == upkeepOfMembers, s.from == setupOfMembers: // No other check lists members that respond but omit this report.
		f.Detail += "; " + missing
	}
	return f
}

// silentMembers returns the members that have not provided a report that the check needs.
func (s Symptom) silentMembers(in Input) (names []string) {
	for _, r := range in.Regions {
		var silent bool
		switch s.from {
		case eachMember:
			silent = !r.Reachable
		case linkedMembers:
			silent = !r.Reachable || r.Partitioned
		case upkeepOfMembers:
			silent = r.Upkeep == nil
		case setupOfMembers:
			silent = !in.Setups.has(r.Name)
		}
		if silent && r.Role != api.RoleRemoved {
			names = append(names, r.Name)
		}
	}
	return names
}

func (s Symptom) judge(in Input, m measured) Finding {
	f := Finding{
		Check: s.Name, Severity: s.Severity, Measured: m.value, Limit: cmp.Or(m.limit, s.Limit), Least: s.Least, Unit: cmp.Or(s.Unit, Count),
		Members: append([]string{}, m.members...), Detail: m.detail, Command: s.Command, name: m.name, brief: m.brief,
	}
	switch {
	case m.fails:
		f.OK = new(false)
	case m.passes:
		f.OK = new(true)
	case m.value != nil && s.Least:
		f.OK = new(*m.value >= f.Limit)
	case m.value != nil:
		f.OK = new(*m.value <= f.Limit)
	}
	if f.Bad() && m.minor {
		f.Severity = Warning
	}
	if f.Bad() && m.command != "" {
		f.Command = m.command
		f.Lead = m.lead
	}
	if f.Lead != "" { // The command is complete, and a store's name may look like a placeholder.
		return f
	}
	if len(m.members) > 0 {
		f.Command = strings.ReplaceAll(f.Command, "{member}", words.Quote(m.members[0]))
	} else if strings.Contains(f.Command, "{member}") {
		f.Command = "tidalctl status"
	}
	f.Command = strings.ReplaceAll(f.Command, "{store}", words.Quote(cmp.Or(in.Backups.Store, "STORE")))
	return f
}
