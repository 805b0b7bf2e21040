package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

// Kind says who has to act.
type Kind string

// The kinds of advice.
const (
	Wait    Kind = "wait"    // the cluster heals automatically, within a bound
	Run     Kind = "run"     // a tidalctl command fixes the problem
	Outside Kind = "outside" // an operator has to act outside tidalctl
)

// Advice is the next step towards a healthy cluster. More steps may follow.
type Advice struct {
	Kind Kind `json:"kind"`
	// Code identifies the symptom and its remedy. docs/operate/troubleshooting.md lists all codes.
	Code    string   `json:"code"`
	Members []string `json:"members"` // affected members
	// Text is the human-readable advice. It ends by introducing Command.
	Text string `json:"text"`
	// Action is the part of Text that can stand without Command. It has no full stop.
	Action string `json:"-"`
	// Command is the fix if Kind is Run. Otherwise it waits, shows details, restarts the first of Members, or
	// equals IfGone.
	Command string `json:"command"`
	// WithinMS is the time limit for a Wait. The advice changes after that time, unless the status shows
	// progress.
	WithinMS int64 `json:"within_ms,omitempty"`
	// IfGone is the command to run instead if none of Members will ever be back.
	IfGone string `json:"if_gone,omitempty"`
	// Runbook is the name of the runbook that this advice belongs to.
	Runbook string `json:"runbook,omitempty"`
	// How is a command to run on the affected members' machines.
	How string `json:"how,omitempty"`
}

// IsUpkeep reports whether the advice concerns a check that can fail while all members are working, such as
// low disk space.
func (a Advice) IsUpkeep() bool {
	return slices.ContainsFunc(upkeep(), func(r Remedy) bool { return r.Code == a.Code })
}

// A Remedy is an entry in the advice table. In its templates, {members} expands to the affected members,
// {member} to the first of them, and {value} to a symptom-specific detail, such as an amount of disk space.
type Remedy struct {
	Code    string
	Kind    Kind
	Symptom string // as an operator sees it
	Action  string // what to do, or what is happening, without a full stop
	Lead    string // introduces Command and ends with a colon; if empty, Action introduces it
	Command string
	IfGone  string
	// LaterLead replaces Lead once the members have been down for a long time. IfGone then becomes the command.
	LaterLead string

	// Steps replace Command in "tidalctl explain", for a fix that does not fit on one line.
	Steps []string

	Runbook string
	How     string
	Within  time.Duration // default time limit for a Wait
	Example string        // stands for {value} in the manual

	// timed marks a Wait that ends simply because time passes. Any other Wait is replaced by overdue once it
	// exceeds its time limit.
	timed bool

	find func(*situation) *found
}

// Text joins Action and Lead.
func (r Remedy) Text() string {
	if r.Lead == "" {
		return r.Action + ":"
	}
	return r.Action + ". " + r.Lead
}

// found describes an occurrence of a symptom.
type found struct {
	members []string
	value   string
	within  time.Duration
	late    bool // the members have been down for a long time

	// If set, these override the remedy's fields.
	kind                  Kind
	action, lead, command string
}

// among returns an occurrence that affects members, or nil if members is empty.
func among(members []string) *found {
	if len(members) == 0 {
		return nil
	}
	return &found{members: members}
}

// when returns f if condition holds, and otherwise nil.
func when(condition bool, f *found) *found {
	if !condition {
		return nil
	}
	return f
}

// adviceFor builds the advice for f from r. If r is a Wait that has stopped making progress, it uses overdue
// instead.
func (s *situation) adviceFor(r Remedy, f found) Advice {
	if r.IfGone == removeMember {
		r.IfGone = s.removalOf(f.members[0])
		f.late = f.late && r.IfGone != ""
	}

	if r.IfGone == planRecovery && stuckSurvivorRemedy().find(s) != nil {
		r.IfGone = ""
		f.late = false
	}

	advice := s.withRescue(r.apply(f))
	if r.Kind != Wait || r.timed {
		return advice
	}
	if late := s.stalled(advice); late != nil {
		return overdue.apply(*late)
	}
	return advice
}

// removalOf returns the command template that would remove a member, or "" if it cannot be removed now.
func (s *situation) removalOf(member string) string {
	if s.Quorum.Up < s.Quorum.Needed {
		return ""
	}

	objections := forecast.Of(forecast.PictureOf(s.Status), forecast.Removal(member, "")).Objections()
	if slices.ContainsFunc(objections, func(c api.Check) bool { return c.Code == api.CheckLastCopy }) {
		return removeMember + " --override=" + api.CheckLastCopy
	}
	return removeMember
}

// Remedies returns the table, in the order that applies among remedies with the same gain.
func Remedies() []Remedy {
	return slices.Concat(blockers(), repairs(), recoveries(), []Remedy{overdue}, upkeep())
}

func (r Remedy) apply(f found) Advice {
	first := ""
	if len(f.members) > 0 {
		first = f.members[0]
	}
	if f.late {
		r.Lead = r.LaterLead
		r.Command = r.IfGone
	}
	r.Kind = cmp.Or(f.kind, r.Kind)
	r.Action = cmp.Or(f.action, r.Action)
	r.Lead = cmp.Or(f.lead, r.Lead)

	text := strings.NewReplacer("{members}", list(f.members), "{member}", first, "{value}", f.value)
	command := strings.NewReplacer("{member}", words.Quote(first), "{value}", words.Quote(f.value))
	return Advice{
		Kind: r.Kind, Code: r.Code, Members: append([]string{}, f.members...),
		Text: text.Replace(r.Text()), Action: text.Replace(r.Action),
		Command: cmp.Or(f.command, command.Replace(r.Command)), IfGone: command.Replace(r.IfGone),
		WithinMS: cmp.Or(f.within, r.Within).Milliseconds(), Runbook: r.Runbook, How: command.Replace(r.How),
	}
}

// list names up to three members, and counts the rest.
func list(names []string) string {
	const most = 3
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}
