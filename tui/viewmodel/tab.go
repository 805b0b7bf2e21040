package viewmodel

import (
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

// Tab is a tab of the console other than the first. Its methods are pure functions, so pausing, going back in time
// and replaying need no code in a tab.
type Tab interface {
	// Title is the name in the bar of tabs.
	Title() string

	// Query says what to poll and how often; a period of 0 polls nothing. The console sets Query.Tab and
	// Query.Detail. A hidden tab polls slowly, and only if its Problem needs more than the status.
	Query(in TabInput) (q Query, period time.Duration)

	// Problem is the tab's dot. It is called for every frame, also while the tab is hidden.
	Problem(in TabInput) Problem

	// Page is called while the tab is visible. The console filters the rows and moves the cursor.
	Page(in TabInput) Page
}

// KeyTaker is a Tab with keys of its own.
type KeyTaker interface {
	// Key gets each key before the console does, named as bubbletea names it, and returns the new choices and
	// whether it took the key. While Typing is set, the console edits Input with the keys that the tab leaves,
	// and ends the typing at enter or esc.
	Key(in TabInput, key string) (TabChoices, bool)
}

// TabChoices is what the user chose in one tab.
type TabChoices struct {
	Cursor    string // Row.Key; empty: the first row
	Filter    string // rows that contain it; "!x": that do not
	Filtering bool   // the filter is being typed
	Open      bool   // the detail fills the screen
	Scroll    int    // lines of the open detail that are above the screen

	// These belong to a KeyTaker.
	Mode, Subject string
	Input         string
	Typing        bool // Input is being typed
}

// TabInput is everything that a tab is computed from, as of the moment on the screen.
type TabInput struct {
	TabChoices
	Visible  bool
	Selected Row // as of the last frame; the zero Row: none

	Now     time.Time
	Status  *api.Status // the newest; never nil
	Samples []Sample    // that the screen can go back to, oldest first
	Cluster *Screen     // the first tab; never nil

	// Reports are the successful polls of the last five minutes, oldest first. The newest one is kept however old
	// it is. Failure is the newest poll if that failed, and the zero Report otherwise.
	Reports []Report
	Failure Report
}

// Report returns the newest successful poll, or the zero Report.
func (in TabInput) Report() Report {
	if len(in.Reports) == 0 {
		return Report{}
	}
	return in.Reports[len(in.Reports)-1]
}

// Problem is why a tab has a dot. The zero value is no problem.
type Problem struct {
	Severity Severity
	Sentence string // replaces "All is well."
}

// TabLabel is one tab in the bar.
type TabLabel struct {
	Title string
	Problem
}

// Admit makes the headline name the worst problem of the tabs, where it would say that all is well.
func (s *Screen) Admit(tabs []TabLabel) {
	var worst Problem
	for _, t := range tabs {
		if t.Severity > worst.Severity {
			worst = t.Problem
		}
	}
	if worst.Severity != Info && len(s.Headline) > 0 && strings.HasPrefix(s.Headline[0], "All is well") {
		s.Headline = append([]string{worst.Sentence}, s.Headline[1:]...)
	}
}

// TabScreen is a page as it is shown: filtered, with a cursor and with its age.
type TabScreen struct {
	Page
	TabChoices
	Known    int       // rows before the filter
	At       int       // index of the selected row; -1: none
	Sections []Section // the detail of the selected row

	Old     bool   // the values may be out of date
	Notice  string // why: a poll failed, or the values are old
	Waiting bool   // the first poll has not ended, so an empty list means nothing

	// Commands is Setting.Commands, and never nil.
	Commands func(string) string
}

// Selected returns the row at the cursor, or the zero Row.
func (s TabScreen) Selected() Row {
	if s.At < 0 || s.At >= len(s.Rows) {
		return Row{}
	}
	return s.Rows[s.At]
}

// BuildTab makes the screen of a visible tab. cluster is the screen of the same moment.
func BuildTab(t Tab, in TabInput, cluster *Screen, e Setting) TabScreen {
	s := TabScreen{TabChoices: in.TabChoices, At: -1, Commands: e.Commands}
	if s.Commands == nil {
		s.Commands = func(text string) string { return text }
	}
	if in.Status == nil {
		s.Title, s.Waiting = strings.ToLower(t.Title()), true
		return s
	}
	s.Page = t.Page(in)
	s.Known = len(s.Rows)
	if in.Filter != "" {
		matches := Matcher(in.Filter)
		s.Rows = slices.DeleteFunc(slices.Clone(s.Rows), func(r Row) bool { return !matches(r.text()) })
	}
	if len(s.Rows) > 0 {
		s.At = slices.IndexFunc(s.Rows, func(r Row) bool { return r.Key() == in.Cursor })
		s.Open = s.Open && s.At >= 0 // never show another row in the place of one that is gone
		s.At = max(0, s.At)
		if s.Detail != nil {
			s.Sections = s.Detail(s.Rows[s.At])
		}
	}
	s.Open = s.Open && len(s.Sections) > 0
	_, period := t.Query(in)
	s.date(in, cluster.Old, period, e.Interval)
	return s
}

// date says how far the values can be trusted.
func (s *TabScreen) date(in TabInput, statusOld bool, period, interval time.Duration) {
	last := in.Report().At
	age := max(0, in.Now.Sub(last))
	switch {
	case s.FromStatus && statusOld:
		s.Old, s.Notice = true, "As last seen."
	case s.FromStatus:
	case in.Failure.Error != "" && last.IsZero():
		s.Waiting, s.Notice = true, "The update failed: "+in.Failure.Error
	case in.Failure.Error != "":
		s.Old, s.Notice = true, "As of "+words.Age(age)+" ago. The update failed: "+in.Failure.Error
	case period > 0 && last.IsZero():
		s.Old, s.Waiting = statusOld, true
	case period > 0 && age > max(maxAge, 3*period, 3*interval):
		s.Old, s.Notice = true, "As of "+words.Age(age)+" ago."
	case statusOld:
		s.Old, s.Notice = true, "As last seen."
	}
}

// text returns what a filter searches, in lower case. Line breaks keep a filter from matching across two cells.
func (r Row) text() string {
	text := r.Name + "\n" + r.Words
	for _, c := range r.Cells {
		text += "\n" + c.Text
	}
	return strings.ToLower(text)
}
