package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/tui/words"
)

// Kind says who has to act.
type Kind string

// The kinds of advice.
const (
	Wait    Kind = "wait"    // the cluster heals automatically, within a bound
	Run     Kind = "run"     // a command of tidalctl cures it
	Outside Kind = "outside" // a person has to do what tidalctl cannot
)

// Advice is the next step towards a healthy cluster. After it, there may be another.
type Advice struct {
	Kind Kind `json:"kind"`
	// Code names the symptom, and with it what has to be done. docs/operate/troubleshooting.md has all codes.
	Code    string   `json:"code"`
	Members []string `json:"members"` // that have the symptom
	// Text is for people, and introduces Command.
	Text string `json:"text"`
	// Action is the part of Text that can stand without Command. It has no full stop.
	Action string `json:"-"`
	// Command is the cure if Kind is Run. Otherwise it waits, shows more, or is IfGone.
	Command string `json:"command"`
	// WithinMS bounds a Wait. By then the advice has changed, unless the status shows progress.
	WithinMS int64 `json:"within_ms,omitempty"`
	// IfGone is the command to run instead if none of Members will ever be back.
	IfGone string `json:"if_gone,omitempty"`
	// Runbook names the runbook of which this advice is a step.
	Runbook string `json:"runbook,omitempty"`
	// How is what to run on the machines of Members.
	How string `json:"how,omitempty"`
}

// IsUpkeep reports whether the advice is for a check that can fail while all members work, such as that of the disks.
func (a Advice) IsUpkeep() bool {
	return slices.ContainsFunc(upkeep(), func(r Remedy) bool { return r.Code == a.Code })
}

// A Remedy is a row of the table of advice. In its texts, {members} stands for the members that have the symptom, {member} for the
// first of them, and {value} for what else was found, such as an amount of space.
type Remedy struct {
	Code    string
	Kind    Kind
	Symptom string // as an operator sees it
	Action  string // what to do, or what is happening, without a full stop
	Lead    string // introduces Command, with a colon; empty: Action does
	Command string
	IfGone  string
	// LaterAction and LaterLead apply once the members have been away for long. They introduce IfGone, which then is the command.
	LaterAction, LaterLead string

	Runbook string
	How     string
	Within  time.Duration // of a Wait, unless the case has its own bound
	Example string        // stands for {value} in the manual

	// timed is set for a Wait that ends by the clock alone. Any other Wait is replaced by overdue once its bound has passed.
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

// found is a case of a symptom.
type found struct {
	members []string
	value   string
	within  time.Duration
	late    bool // the members have been away for long

	// These take the place of those of the remedy.
	kind          Kind
	lead, command string
}

// among returns the case of a symptom that these members have; nil if there are none.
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

// advice returns the first remedy whose symptom the cluster has. A non-voter is repaired after all other members.
func (s *situation) advice() Advice {
	voters := s.about(s.WithoutNonVoters().Regions)
	for _, pass := range []struct {
		remedies []Remedy
		of       *situation
	}{{blockers(), s}, {repairs(), voters}, {repairs(), s}, {recoveries(), s}, {upkeep(), s}} {
		for _, r := range pass.remedies {
			if f := r.find(pass.of); f != nil {
				return s.adviceFor(r, *f)
			}
		}
	}
	return Advice{}
}

// adviceFor returns the advice for a case of a remedy, or overdue if that is a wait which has not helped.
func (s *situation) adviceFor(r Remedy, f found) Advice {
	advice := r.apply(f)
	if r.Kind != Wait || r.timed {
		return advice
	}
	if late := s.stalled(advice); late != nil {
		return overdue.apply(*late)
	}
	return advice
}

// Remedies returns the table, in the order in which its rows are tried.
func Remedies() []Remedy {
	return slices.Concat(blockers(), repairs(), recoveries(), []Remedy{overdue}, upkeep())
}

func (r Remedy) apply(f found) Advice {
	first := ""
	if len(f.members) > 0 {
		first = f.members[0]
	}
	if f.late {
		r.Action = r.LaterAction
		r.Lead = r.LaterLead
		r.Command = r.IfGone
	}
	r.Kind = cmp.Or(f.kind, r.Kind)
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
