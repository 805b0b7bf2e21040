package viewmodel

import (
	"time"

	"github.com/tidaldb/tidal/ctl/doctor"
)

// Choices is what the user chose.
type Choices struct {
	Cursor    string // name of the member; empty: the first row
	Order     Order
	Filter    string // members whose name, role or state contains it; "!x": does not
	Filtering bool   // the filter is being typed
	Help      bool
	Pane      Pane
}

// Pane is the content below the members, if there is room for only one.
type Pane int

// The panes.
const (
	PaneEvents Pane = iota
	PaneDetail      // of the member at the cursor
	PaneLinks       // which member reaches which other one
)

// Setting is what a screen is shown in.
type Setting struct {
	Now       time.Time      // that ages are measured at
	Interval  time.Duration  // between two looks
	Endpoints []string       // that are asked
	Cluster   string         // its name; empty: the screen shows the beginning of its id
	Protected bool           // its context is protected
	Backups   doctor.Backups // as far as they are known
	// Commands makes the commands in a text reach the cluster of the screen when they are pasted. nil: they do.
	Commands func(string) string
	Mode     string // "REC", "PAUSED", "3m12s AGO"; empty: live
	Message  string // the answer to the last key
	Keys     []Key  // that do something now, most useful first
	Help     []string
}

// Key is a key and what it does, in one word.
type Key struct{ Key, Word string }

// Screen is everything that a frame shows, as text and shapes. What comes from elsewhere is not yet safe
// for a terminal: the view makes it so.
type Screen struct {
	Cluster   string
	Protected bool
	Level     string // of the health, upper case
	Severity  Severity
	// Admitted is the severity of a problem outside the members' health that has replaced Level.
	Admitted   Severity
	Headline   []string // sentences: what is wrong, and what that means
	isAllClear bool     // the headline reports no problem, so a tab's problem may replace it
	Quorum     Quorum
	Leader     string
	Term       string
	Commit     string
	Recovery   Cell   // the age of the recovery point; no text: no store is known
	Stores     []Cell // the recovery point of each store that the members have a record of

	From         string // the member that was asked; how old that is, where it is old
	FromSeverity Severity
	Clock        string
	Mode         string

	Writes, Reads, Errors     Chart // a second
	WriteLatency, ReadLatency Latency
	Lag                       WorstLag
	Unreported                int           // members that reads, errors and latencies do not include
	Span                      time.Duration // that is worth drawing: five minutes, or less while less is known

	Stages []Stage // of a write; empty: no member measures them

	Members []Member
	Old     bool   // the members are as they were when one last answered
	Known   int    // members before the filter
	Hidden  string // the worst member that the filter hides, if it is broken
	Cursor  int    // index in Members; -1: none
	Order   string
	Filter  string

	NonVoters int // among the Known members

	Endpoints []Endpoint // while no member answers, or none has answered yet
	Events    []Event    // newest first
	AllEvents string     // the command that shows all of them
	Next      Advice     // the zero Advice: nothing has to be done
	Links     Links
	Detail    []Field    // of the member at the cursor
	Questions []Question // of that member, while its detail is open

	Typing  bool // the filter
	Pane    Pane
	Help    []string // empty: not asked for
	Keys    []Key
	Message string
}

// Stage is the time that a write spends in one of its stages.
type Stage struct {
	Name, Time string
	Severity   Severity
}

// Mark is the state of a member or of a link as a shape.
type Mark int

// The marks.
const (
	MarkNone Mark = iota
	MarkUp
	MarkSlow
	MarkBusy // its data is being replaced
	MarkDown
	MarkCut
	MarkUnknown
	MarkStar // of a cluster that has a context
)

// Quorum is the arithmetic of the voters.
type Quorum struct {
	Up, Voters, Needed, Spare string
	Severity                  Severity
	// Limit says why Spare is less than the number of voters beyond the majority; empty: shards do not limit it.
	Limit string
	// Cells are the voters, those that are up first. The majority is reached after Majority of them: the log
	// can lose as many as are up beyond.
	Cells    []Voter
	Majority int
}

// Voter is one voter in the picture of the quorum.
type Voter struct {
	Name  string
	Mark  Mark
	Leads bool
}

// Member is one row.
type Member struct {
	Name, Role string
	Leads      bool
	Mark       Mark
	Link       string // the other end of a bad link, or else the round trip from the leader
	Behind     string // entries
	Delay      string // the same in time
	Now        string // what it is doing, or what is wrong with it
	Severity   Severity
	// Pending is the leader's reason for not promoting a learner, or empty if the learner is only catching up.
	Pending string
	// Progress is the progress of a reseed or a promotion, 0 to 1; negative: there is none.
	Progress float64

	Usage
	Uptime, Version string // empty: unknown
	Copies          int    // of shards

	history history
	row     int // in the status
}

// Links shows which member reaches which other one.
type Links struct {
	Peers []string // the voters and the learners
	Rows  []LinkRow
	// Matter is set if a link between two running members is bad, or if a learner's promotion depends on its links.
	Matter bool
}

// LinkRow is how one member reaches each of the peers.
type LinkRow struct {
	Name  string
	Marks []Mark
	Trips []string // the round trip time, or what is wrong; empty where nothing is known
}

// Endpoint is what came of asking one endpoint.
type Endpoint struct {
	URL, Text string
	Severity  Severity
}

// Advice is what to do next, with a command to paste.
type Advice struct{ Text, Command string }

// Field is one line of the detail.
type Field struct {
	Label, Value string
	Severity     Severity
}
