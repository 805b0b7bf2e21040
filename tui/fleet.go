package tui

import (
	"context"
	"errors"
	"io"
	"time"

	tea "github.com/charmbracelet/bubbletea"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/theme"
	"github.com/tidaldb/tidal/tui/view"
	"github.com/tidaldb/tidal/tui/viewmodel/fleet"
)

// FleetSource reads an event hub. Each method returns in bounded time, and is called by one goroutine at a time.
type FleetSource interface {
	// Clusters returns the current state of the fleet.
	Clusters(context.Context) (*fleet.List, error)
	// History returns the newest events of a cluster.
	History(ctx context.Context, cluster string) (api.ClusterHistory, error)
}

// FleetOptions configures RunFleet. In, Out, Source, Interval and Now are required.
type FleetOptions struct {
	In  io.Reader // a terminal
	Out io.Writer // a terminal

	Source   FleetSource
	Interval time.Duration // between two looks

	// Contexts are the names of the clusters that Open can show.
	Contexts map[string]bool
	// Open shows one cluster on the terminal until the user leaves it. ErrInterrupted ends RunFleet too; other errors are
	// shown in the footer.
	Open func(ctx context.Context, cluster string) error

	// These are as in Options.
	Cluster       string
	Theme         theme.Options
	AskBackground bool
	Commands      func(string) string
	Now           func() time.Time
}

// RunFleet shows a fleet until the user leaves or ctx ends. Errors as of Run.
func RunFleet(ctx context.Context, o FleetOptions) error {
	o.In = filteredInput(o.In, o.AskBackground)
	m := newFleet(o)
	for {
		// The screen of a cluster needs the terminal for itself, so this program ends, and starts again with the same model.
		err := runModel(ctx, o.In, o.Out, func(g *guard) tea.Model {
			m.restart(g.do)
			return m
		})
		if err != nil || m.opening == "" {
			return err
		}
		err = o.Open(ctx, m.opening)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case errors.Is(err, ErrInterrupted):
			return err
		case err != nil:
			m.Message = m.opening + ": " + err.Error()
		}
	}
}

// fleetModel is the state of the screen. While a program runs, only Update changes it; commands get copies of what they need.
//
// Update and View never walk the list of clusters. Commands read, sort and filter it, one of each kind at a time, so keys do
// not wait for them.
type fleetModel struct {
	opts  FleetOptions
	do    commander
	theme theme.Theme

	fleet.State
	list     *fleet.List // the newest one that is to be shown; Rows follows it
	byName   bool
	selected string // the cluster that the cursor follows; empty: it stays on the first row
	showHelp bool

	looks     int    // how many have begun; a timer of an earlier one is ignored
	historyOf uint64 // the id of the latest event of the cluster when History was requested
	running   struct{ look, filter, history bool }

	width, height int
	opening       string // the cluster for which the program has ended
	interrupted   bool
}

type (
	fleetDueMsg  int // the value of looks when the timer was set
	fleetListMsg struct {
		list *fleet.List
		err  error
	}
	fleetRowsMsg    fleet.Rows
	fleetHistoryMsg struct {
		history api.ClusterHistory
		err     error
	}
)

func newFleet(o FleetOptions) *fleetModel {
	return &fleetModel{opts: o, theme: theme.New(o.Theme), State: fleet.State{Contexts: o.Contexts, Commands: o.Commands}}
}

// restart prepares m for a new program. The commands of the program before have ended, and their results may be lost.
func (m *fleetModel) restart(do commander) {
	m.do, m.opening, m.History = do, "", api.ClusterHistory{}
	m.running.look, m.running.filter, m.running.history = false, false, false
}

func (m *fleetModel) Init() tea.Cmd {
	return tea.Batch(m.look(), m.do.background(m.opts.In, m.opts.Out))
}

func (m *fleetModel) Update(msg tea.Msg) (tea.Model, tea.Cmd) {
	var cmd tea.Cmd
	switch msg := msg.(type) {
	case fleetDueMsg:
		if int(msg) == m.looks {
			cmd = m.look()
		}
	case fleetListMsg:
		cmd = m.onList(msg)
	case fleetRowsMsg:
		m.running.filter = false
		if m.Filter != "" { // otherwise the filter was cleared meanwhile, and the rows are newer than these
			m.show(fleet.Rows(msg))
		}
	case fleetHistoryMsg:
		m.running.history, m.History, m.HistoryFailed = false, msg.history, msg.err
	case noteMsg:
		m.Message = string(msg)
	case tea.KeyMsg:
		cmd = m.onKeys(msg)
	case tea.WindowSizeMsg:
		m.width, m.height = msg.Width, msg.Height
	case lightMsg:
		m.opts.Theme.Light = bool(msg)
		m.theme = theme.New(m.opts.Theme)
	case tea.ResumeMsg:
		cmd = tea.ClearScreen
	}
	filter := m.updateRows()
	m.scroll()
	return m, tea.Batch(cmd, filter, m.readHistory())
}

func (m *fleetModel) look() tea.Cmd {
	if m.running.look {
		return nil
	}
	m.running.look = true
	m.looks++
	source := m.opts.Source
	return m.do(func(ctx context.Context) tea.Msg {
		list, err := source.Clusters(ctx)
		return fleetListMsg{list, err}
	})
}

func (m *fleetModel) onList(msg fleetListMsg) tea.Cmd {
	m.running.look = false
	if !m.Paused {
		if m.Failed = msg.err; msg.err == nil {
			m.list, m.ReadAt = msg.list, m.opts.Now()
		}
	}
	if msg.err == nil && m.HistoryFailed != nil {
		m.historyOf = 0 // the hub responds again
	}
	due := fleetDueMsg(m.looks)
	return tea.Tick(m.opts.Interval, func(time.Time) tea.Msg { return due })
}

// updateRows brings the rows up to date with the list, the filter and the order. A filter runs in the command that it returns.
func (m *fleetModel) updateRows() tea.Cmd {
	q := fleet.Query{List: m.list, Filter: m.Filter, ByName: m.byName}
	switch {
	case q == m.Rows.Query:
	case q.Filter == "":
		m.show(q.Rows())
	case !m.running.filter:
		m.running.filter = true
		return m.do(func(context.Context) tea.Msg { return fleetRowsMsg(q.Rows()) })
	}
	return nil
}

// show replaces the rows. The cursor stays with its cluster, and on its line of the screen if it can.
func (m *fleetModel) show(rows fleet.Rows) {
	row, found := rows.Index(m.selected)
	if !found && rows.Filter == m.Rows.Filter && m.selected != "" { // the cluster has gone, and its neighbour takes over
		row = max(0, min(m.Cursor, rows.Len()-1))
		m.selected = rows.At(row).Cluster
	} else if !found {
		row, m.selected = 0, ""
	}
	m.Rows, m.Top, m.Cursor = rows, m.Top+row-m.Cursor, row
}

// move moves the cursor by a number of rows, and makes it follow the cluster that it is then on.
func (m *fleetModel) move(by int) {
	m.Cursor = max(0, min(m.Cursor+by, m.Rows.Len()-1))
	m.selected = m.Rows.At(m.Cursor).Cluster
}

// scroll keeps the cursor on the screen, and the screen full.
func (m *fleetModel) scroll() {
	page := m.layout().Rows
	m.Top = max(0, m.Cursor-page+1, min(m.Top, m.Cursor, m.Rows.Len()-page))
}

func (m *fleetModel) layout() view.FleetLayout {
	return view.LayOutFleet(m.width, m.height, m.Rows.List.Len(), m.ShowDetail)
}

// readHistory requests the events of the selected cluster if they are on the screen and not known.
func (m *fleetModel) readHistory() tea.Cmd {
	latest := m.Rows.At(m.Cursor)
	known := m.History.Cluster == latest.Cluster && m.historyOf == latest.ID
	if known || latest.Cluster == "" || m.running.history || m.layout().Lower == 0 {
		return nil
	}
	m.running.history, m.historyOf = true, latest.ID
	source := m.opts.Source
	return m.do(func(ctx context.Context) tea.Msg {
		history, err := source.History(ctx, latest.Cluster)
		history.Cluster = latest.Cluster // also after an error
		return fleetHistoryMsg{history, err}
	})
}

func (m *fleetModel) View() string {
	s, now := m.State, m.opts.Now()
	if s.Keys = m.footer(); m.showHelp {
		s.Help = fleetHelp()
	}
	if s.Paused && s.Failed == nil && !s.ReadAt.IsZero() {
		now = s.ReadAt
	}
	screen := fleet.Build(s, now, m.layout().Rows)
	screen.Shared.Cluster = m.opts.Cluster
	return view.Fleet(screen, m.width, m.height, m.theme)
}

func (m *fleetModel) wasInterrupted() bool { return m.interrupted }
