package tui

import (
	"context"
	"slices"
	"time"

	tea "github.com/charmbracelet/bubbletea"

	"github.com/tidaldb/tidal/tui/theme"
	"github.com/tidaldb/tidal/tui/view"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/checks"
)

// maxRetry is the longest pause between two looks while no member answers.
const maxRetry = 5 * time.Second

// minRetry is the first one.
const minRetry = 500 * time.Millisecond

// model is the whole state of the screen. Only Update changes it.
type model struct {
	opts  Options
	table []binding
	do    commander

	state  viewmodel.State    // what has been learned
	kept   []viewmodel.Sample // that the screen can go back to, oldest first
	moment moment             // that is on the screen

	tabs    []tab
	current int // index of the visible tab

	choices       viewmodel.Choices // of the first tab; Help is shared
	theme         theme.Theme
	now           time.Time
	message       string
	width, height int

	// screen and frame are what is shown. They are made where something that shows has changed:
	// bubbletea asks for the frame after every message, most of which show nothing.
	screen viewmodel.Screen
	page   viewmodel.TabScreen // of the visible tab, unless that is the first
	extent view.Extent
	frame  string

	// looks counts the looks that were asked for: an answer to wait of an older one is void.
	looks   int
	looking bool // a look is under way
	// lookAgain says that the look under way began before the last refresh, which was at refreshed.
	lookAgain bool
	refreshed time.Time

	// ticks counts the frames that time alone may change: a tick of an older one is void.
	ticks int

	replay replay
	// interrupted says that Ctrl-C ended the program.
	interrupted bool
}

// The messages.
type (
	clockMsg struct { // nothing else has happened for a while: ages grow
		now  time.Time
		tick int
	}
	lookMsg   int // it is time for this look
	sampleMsg struct {
		sample viewmodel.Sample
		err    error // of what the source does beside asking: a recording that cannot be written
	}
	lightMsg bool // the terminal has a light background
	playMsg  int  // it is time for the sample after this one
)

func newModel(o Options, do commander) model {
	m := model{opts: o, do: do, now: o.Now(), theme: theme.New(o.Theme), replay: replay{samples: o.Replay, speed: o.Speed}}
	m.table, m.tabs = bindings(m.replay.on()), newTabs(o)
	return m
}

func (m model) wasInterrupted() bool { return m.interrupted }

// Init begins to look, or to play.
func (m model) Init() tea.Cmd {
	background := m.do.background(m.opts.In, m.opts.Out)
	if m.replay.on() {
		return tea.Batch(background, m.playAfter(0))
	}
	return tea.Batch(background, m.clock(), m.lookAfter(0))
}

// Update is the one place where the model changes.
func (m model) Update(msg tea.Msg) (tea.Model, tea.Cmd) {
	switch msg := msg.(type) {
	case lookMsg:
		if int(msg) != m.looks || m.looking {
			return m, nil
		}
		m.looking = true
		return m, m.look()
	case clockMsg:
		if msg.tick != m.ticks {
			return m, nil
		}
		m.now = msg.now
		m.ticks++
		next, polls := m.draw().poll(false)
		return next, tea.Batch(m.clock(), polls)
	case refreshMsg:
		return m.refresh()
	case reportMsg:
		return m.onReport(msg)
	case sampleMsg:
		return m.onSample(msg)
	case playMsg:
		return m.onPlay(int(msg))
	case tea.KeyMsg:
		return m.onKeys(msg)
	case tea.WindowSizeMsg:
		m.width, m.height = msg.Width, msg.Height
	case noteMsg:
		m.message = string(msg)
	case lightMsg:
		look := m.opts.Theme
		look.Light = bool(msg)
		m.theme = theme.New(look)
	case tea.ResumeMsg:
		return m, tea.ClearScreen
	default:
		return m, nil
	}
	return m.draw(), nil
}

// onKeys takes a message of keys.
func (m model) onKeys(msg tea.KeyMsg) (tea.Model, tea.Cmd) {
	var cmds []tea.Cmd
	for _, key := range keysOf(msg, m.typing()) {
		next, cmd := m.onKey(key)
		m = next.(model)
		cmds = append(cmds, cmd)
	}
	return m, tea.Batch(cmds...)
}

func (m model) onKey(key string) (tea.Model, tea.Cmd) {
	m.message = ""
	c := none
	m, switched := m.switchTab(key)
	switch {
	case switched:
	case m.current > 0:
		m, c = m.onTabKey(key)
	default:
		m.choices, c = onKey(m.table, m.choices, key, m.rows())
	}
	m, cmd := m.obey(c)
	m, polls := m.draw().poll(false)
	return m, tea.Batch(cmd, polls)
}

// obey does what a key asks for beyond the choices.
func (m model) obey(c command) (model, tea.Cmd) {
	switch c {
	case quit:
		return m, tea.Quit
	case interrupt:
		m.interrupted = true
		return m, tea.Quit
	case look:
		return m.refresh()
	case export:
		return m, m.export()
	case repaint:
		return m, tea.ClearScreen
	case suspend:
		return m, m.do.suspend()
	case copied:
		return m, m.do.copy(m.opts.Out, m.suggested())
	case pause:
		return m.pause().play()
	case back, forth:
		return m.step(c).play()
	case faster, slower:
		return m.changeSpeed(c)
	}
	return m, nil
}

// onSample folds a look in and asks for the next.
func (m model) onSample(msg sampleMsg) (tea.Model, tea.Cmd) {
	m.looking = false
	first := !m.state.Known()
	m.state = m.state.Add(msg.sample)
	m.kept = keep(m.kept, msg.sample)
	if m.now.Before(msg.sample.At) {
		m.now = msg.sample.At
	}
	if msg.err != nil {
		m.message = msg.err.Error()
	}
	wait := m.opts.Interval
	if first {
		wait = min(wait, minRetry) // rates need two looks
	}
	if n := m.state.Failing(); n > 0 {
		wait = backoff(n, m.opts.Jitter)
	}
	if m.lookAgain {
		wait, m.lookAgain = 0, false
	}
	m.looks++
	m.ticks++
	m, polls := m.draw().poll(false)
	return m, tea.Batch(m.lookAfter(wait), m.clock(), polls)
}

// backoff is the pause after n looks in a row that no member answered: doubled each time, and spread by
// jitter in [0,1) so that many screens do not ask in step.
func backoff(n int, jitter func() float64) time.Duration {
	wait := min(minRetry<<min(n-1, 8), maxRetry)
	return wait - time.Duration(jitter()*float64(wait)/4)
}

// quiet is how long nothing may happen before ages are drawn again. It is a little longer than the usual pause
// between two requests, after which they are drawn as well.
const quiet = 1200 * time.Millisecond

func (m model) clock() tea.Cmd {
	tick := m.ticks
	return m.do(func(ctx context.Context) tea.Msg {
		if !wait(ctx, quiet) {
			return nil
		}
		return clockMsg{m.opts.Now(), tick}
	})
}

// lookAfter asks for the next look.
func (m model) lookAfter(d time.Duration) tea.Cmd { return m.do.after(d, lookMsg(m.looks)) }

func (m model) look() tea.Cmd {
	return m.do(func(ctx context.Context) tea.Msg {
		sample, err := m.opts.Source.Look(m.withOpened(ctx))
		if ctx.Err() != nil {
			return nil
		}
		return sampleMsg{sample, err}
	})
}

// draw makes the frame of what the model has become.
func (m model) draw() model {
	e := viewmodel.Setting{
		Now: m.now, Interval: m.opts.Interval, Endpoints: m.opts.Endpoints, Cluster: m.opts.Cluster, Commands: m.opts.Commands,
		Mode: m.mode(), Message: m.message, Protected: m.opts.Protected,
	}
	state := m.state
	if m.moment.still() {
		e.Now, state = m.moment.at, m.moment.state
	}
	polled, known := m.checks()
	if known {
		e.Backups = checks.Tab{}.Backups(polled)
	}
	m.screen = viewmodel.Build(state, m.choices, e)

	// The cursor belongs to a member from the first frame on, so that a key never acts on another one that has taken its row.
	if at := m.screen.Cursor; at >= 0 {
		m.choices.Cursor = m.screen.Members[at].Name
	}

	labels := m.labels()
	m.screen.Admit(labels)
	if known && m.current == 0 && !m.screen.Old {
		m.screen.Recovery = checks.Tab{}.RecoveryPoint(polled)
		m.screen.Stores = checks.Stores(*polled.Status)
	}
	if m.current > 0 {
		m.page = viewmodel.BuildTab(m.tabs[m.current].Tab, m.input(m.current, false), &m.screen, e)
		m.screen.Typing, m.screen.Filter = m.page.Filtering, m.page.Filter

		// In the other lists, the first row is the newest or the best one, and an untouched cursor stays there.
		if row := m.page.Selected(); row.Kind == "feed" || row.Kind == "shard" {
			m = m.changeTab(m.current, func(t *tab) { t.choices.Cursor = row.Key() })
		}
	}
	m.screen.Keys, m.screen.Help = m.hints()
	m.frame, m.extent = m.render(labels, m.theme)
	return m
}

// render draws the bar and the visible tab.
func (m model) render(labels []viewmodel.TabLabel, t theme.Theme) (frame string, extent view.Extent) {
	if m.current > 0 || m.choices.Help {
		frame, extent = view.Tab(m.screen, m.page, m.width, m.bodyHeight(), t)
	} else {
		frame = view.Frame(m.screen, m.width, m.bodyHeight(), t)
	}
	if view.HasTabBar(m.height) {
		frame = view.TabBar(m.screen, labels, m.current, m.width, t) + "\n" + frame
	}
	return frame, extent
}

// hints returns the footer of the current place and, if it was asked for, the help.
func (m model) hints() (keys []viewmodel.Key, lines []string) {
	table, choices, legend := m.table, m.choices, membersLegend
	if m.current > 0 {
		table, choices, legend = m.tabBindings(), viewmodel.Choices{Help: choices.Help}, m.page.Legend
	}
	if m.page.Typing {
		return []viewmodel.Key{{Key: "enter", Word: "done"}, {Key: "up down", Word: "choose"}, {Key: "esc", Word: "clear"}}, nil
	}
	keys = footer(table, choices, m.moment.still(), m.current == 0 && view.IsLarge(m.width, m.bodyHeight()))
	if m.suggested() == "" {
		keys = slices.DeleteFunc(keys, func(k viewmodel.Key) bool { return k.Key == "x" })
	}
	if i := slices.IndexFunc(keys, func(k viewmodel.Key) bool { return k.Key == "x" }); i >= 0 && m.suggested() == m.screen.Next.Command && m.runbook() != "" {
		keys[i].Word = "runbook"
	}
	if choices.Help {
		lines = help(table, legend)
	}
	return keys, lines
}

// rows returns the names of the members in the order on the screen.
func (m model) rows() []string {
	names := make([]string, len(m.screen.Members))
	for i := range names {
		names[i] = m.screen.Members[i].Name
	}
	return names
}

// View returns the frame.
func (m model) View() string { return m.frame }
