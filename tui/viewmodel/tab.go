package viewmodel

import (
	"slices"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/daemon/api"
)

// Tab is any console tab other than Cluster. Its methods are pure functions, so a tab needs no code for
// pausing, stepping back in time or replaying.
type Tab interface {
	// Title returns the name shown in the tab bar.
	Title() string

	// Query says what to poll and how often; a period of 0 polls nothing. The console sets Query.Tab and
	// Query.Detail. A hidden tab polls slowly, and only if its Problem needs more than the status.
	Query(in TabInput) (q Query, period time.Duration)

	// Problem determines whether the tab is flagged in the tab bar. It is called for every frame, even while
	// the tab is hidden.
	Problem(in TabInput) Problem

	// Page is called while the tab is visible. The console filters the rows and moves the cursor.
	Page(in TabInput) Page
}

// KeyTaker is a Tab with its own key bindings.
type KeyTaker interface {
	// Key receives each key, by its Bubble Tea name, before the console does. It returns the new choices and
	// whether it handled the key. While Typing is set, the console uses unhandled keys to edit Input, and
	// clears Typing on enter or esc.
	Key(in TabInput, key string) (TabChoices, bool)
}

// TabChoices is one tab's user-controlled state.
type TabChoices struct {
	Cursor    string // Row.Key of the selected row; empty selects the first
	Filter    string // substring to match; a leading "!" negates it
	Filtering bool   // the filter is being typed
	Open      bool   // the detail fills the screen
	Scroll    int    // scroll offset of the open detail, in lines

	// These belong to a KeyTaker.
	Mode, Subject string
	Input         string
	Typing        bool // Input is being typed
}

// TabInput is everything that a tab is computed from, as of the moment on the screen.
type TabInput struct {
	TabChoices
	Visible  bool
	Selected Row // selection in the previous frame, or the zero Row

	Now     time.Time
	Status  *api.Status // the newest; never nil
	Samples []Sample    // retained history, oldest first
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

// Problem explains why a tab is flagged with a dot. The zero value means that there is no problem.
type Problem struct {
	Severity Severity
	Sentence string // replaces "All is well."
}

// TabLabel is one tab in the bar.
type TabLabel struct {
	Title string
	Problem
}

// Admit replaces an "All is well" headline with the worst problem among tabs, if there is one.
func (s *Screen) Admit(tabs []TabLabel) {
	var worst Problem
	for _, t := range tabs {
		if t.Severity > worst.Severity {
			worst = t.Problem
		}
	}
	if worst.Severity != Info && s.isAllClear {
		s.isAllClear = false
		s.Headline = append([]string{worst.Sentence}, s.Headline[1:]...)
	}
}

// TabScreen is a page as it is shown: filtered, with a cursor and with its age.
type TabScreen struct {
	Page
	TabChoices
	Known    int       // rows before the filter
	At       int       // index of the selected row, or -1
	Sections []Section // the detail of the selected row

	Old     bool   // the values may be out of date
	Notice  string // explains a failed poll or stale values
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

// BuildTab builds the screen for the visible tab t. cluster is the Cluster tab's screen for the same point in
// time.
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
		s.Open = s.Open && s.At >= 0 // If the open row has disappeared, do not show another in its place.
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

// date sets Old, Waiting and Notice according to how fresh the data is.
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
