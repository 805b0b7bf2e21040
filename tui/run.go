package tui

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"sync"
	"time"

	tea "github.com/charmbracelet/bubbletea"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/silence"
	"github.com/tidaldb/tidal/tui/theme"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/operations"
)

// Here bubbletea is initialised, for this package imports it: the silence has done its work.
var _ = silence.Over()

// FPS is how often the screen may be drawn in a second. A key then shows within 25 ms. Each tick wakes the process even if
// nothing has changed, so bubbletea's own 60 would cost more than all the rest.
const FPS = 40

// In the mode "alternate scroll", the wheel sends the keys up and down. Unlike mouse reporting, it leaves the selection of text to the
// terminal. Most terminals have it on by default, so it is saved and restored instead of switched off.
const (
	wheelAsKeys   = "\x1b[?1007s\x1b[?1007h"
	wheelAsBefore = "\x1b[?1007r"
)

// Source looks at the cluster.
type Source interface {
	// Look returns what came of asking once, in bounded time; a cluster that does not answer is a
	// sample too. The error is about something else that was to be done with it.
	Look(context.Context) (viewmodel.Sample, error)
}

// Options configures Run. In, Out, Now, Jitter and one of Source and Replay are required.
type Options struct {
	In  io.Reader // a terminal
	Out io.Writer // a terminal

	Source   Source
	Poller   Poller                                  // for the tabs; nil: they show what the status has
	Drills   func(api.Status) []operations.DrillPlan // for the tab Operations; nil: none
	Tool     Tool                                    // runs commands; nil: the screen only looks
	ReadOnly bool                                    // commands that change something can only be copied
	Interval time.Duration                           // between two looks
	Replay   []viewmodel.Sample
	Speed    float64 // of a replay; 1 is as it was
	// Attachments are those of the recording. The key a offers them instead of actions.
	Attachments []Attachment

	Endpoints []string // as they are shown until one answers
	Cluster   string   // its name; empty: it has none
	Protected bool     // the context of that name is protected
	Recording bool
	ExportDir string // where a view is exported to; empty: the working directory
	Theme     theme.Options
	// AskBackground asks the terminal whether its background is dark or light, instead of using that of Theme.
	AskBackground bool

	// Commands makes the commands in a text ready to be pasted: they reach the cluster that the screen shows. nil: they do.
	Commands func(string) string

	Now    func() time.Time
	Jitter func() float64 // in [0,1)
}

// ErrInterrupted: Ctrl-C was pressed.
var ErrInterrupted = errors.New("interrupted")

// PanicError is a panic in a command, in Update or in View, caught so that the terminal could be
// restored.
type PanicError struct {
	Value any
	stack []byte
}

func (e *PanicError) Error() string { return fmt.Sprint(e.Value) }

// Stack returns the stack of the panic.
func (e *PanicError) Stack() []byte { return e.stack }

// Run shows the screen until the user leaves, ctx ends, or something panics; the error then is
// ErrInterrupted, a *SwitchError, the cause of ctx, a *PanicError, or of the terminal.
func Run(ctx context.Context, o Options) error {
	o.In = filteredInput(o.In, o.AskBackground)
	return runModel(ctx, o.In, o.Out, func(g *guard) tea.Model { return newConsole(o, g.do) })
}

// runModel is Run for any model.
func runModel(ctx context.Context, in io.Reader, out io.Writer, newModel func(*guard) tea.Model) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	g := &guard{ctx: ctx, cancel: cancel}
	program := tea.NewProgram(guarded{newModel(g), g},
		tea.WithContext(ctx), tea.WithInput(in), tea.WithOutput(out),
		tea.WithAltScreen(), tea.WithFPS(FPS), tea.WithoutSignalHandler())
	_, _ = io.WriteString(out, wheelAsKeys) // The first frame fails in the same way.
	last, err := program.Run()
	_, _ = io.WriteString(out, wheelAsBefore)
	cause := context.Cause(ctx)
	cancel(nil)
	if m, ok := last.(guarded); ok {
		if c, ok := m.model.(console); ok && c.drilling() {
			_, _ = io.WriteString(out, "Stopping the drill: removing its faults and verifying the writes.\n")
		}
	}
	g.close()
	if cause != nil {
		return cause
	}
	if err != nil {
		return fmt.Errorf("run the console: %w", err)
	}
	m, ok := last.(guarded)
	if !ok {
		return nil
	}
	if m.model.(interface{ wasInterrupted() bool }).wasInterrupted() {
		return ErrInterrupted
	}
	if c, ok := m.model.(console); ok && c.switchTo != "" {
		return &SwitchError{c.switchTo}
	}
	return nil
}

// guard owns the goroutines of the commands and catches panics, wherever they happen: it ends the
// program through its context, whereupon bubbletea restores the terminal.
type guard struct {
	ctx    context.Context
	cancel context.CancelCauseFunc

	running sync.WaitGroup
	mu      struct {
		sync.Mutex
		closed bool // no new command may start
	}
}

// do makes a command that ends with the program.
func (g *guard) do(f func(context.Context) tea.Msg) tea.Cmd {
	return func() (msg tea.Msg) {
		if !g.begin() {
			return nil
		}
		defer g.running.Done()
		defer func() {
			if v := recover(); v != nil {
				g.caught(v)
				msg = nil
			}
		}()
		return f(g.ctx)
	}
}

func (g *guard) begin() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.mu.closed {
		g.running.Add(1)
	}
	return !g.mu.closed
}

// close stops new commands from starting and waits for the running ones, whose context has ended.
func (g *guard) close() {
	g.mu.Lock()
	g.mu.closed = true
	g.mu.Unlock()
	g.running.Wait()
}

// caught ends the program over a panic; the first one is reported. A panic that was carried here from
// another goroutine brings its stack.
func (g *guard) caught(v any) {
	stack := debug.Stack()
	if carried, ok := v.(interface{ Stack() []byte }); ok {
		stack = carried.Stack()
	}
	g.cancel(&PanicError{v, stack})
}

// guarded is a model whose panics are caught.
type guarded struct {
	model tea.Model
	guard *guard
}

func (m guarded) Init() tea.Cmd { return m.model.Init() }

func (m guarded) Update(msg tea.Msg) (next tea.Model, cmd tea.Cmd) {
	defer func() {
		if v := recover(); v != nil {
			m.guard.caught(v)
			next, cmd = m, nil
		}
	}()
	inner, cmd := m.model.Update(msg)
	return guarded{inner, m.guard}, cmd
}

func (m guarded) View() (text string) {
	defer func() {
		if v := recover(); v != nil {
			m.guard.caught(v)
			text = ""
		}
	}()
	return m.model.View()
}
