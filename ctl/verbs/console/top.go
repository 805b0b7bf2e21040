package console

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/signal"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/waits"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/tui"
	"github.com/tidaldb/tidal/tui/theme"
	"github.com/tidaldb/tidal/tui/view"
	"github.com/tidaldb/tidal/tui/viewmodel"
	"github.com/tidaldb/tidal/tui/viewmodel/checks"
)

// The bounds of --interval. Each look asks every member.
const (
	minInterval = 250 * time.Millisecond
	maxInterval = time.Minute
)

type topOptions struct {
	f *kit.Factory

	Interval time.Duration
	Once     bool
	ReadOnly bool
	Record   string // file; empty: none
	Replay   string // file; empty: none
	Speed    float64
	Theme    string // auto, dark, light
}

// NewTopCmd makes "tidalctl top".
func NewTopCmd(f *kit.Factory) *cobra.Command {
	o := &topOptions{f: f}
	cmd := &cobra.Command{
		Use:   "top",
		Short: "Watch and operate the cluster in a full-screen dashboard",
		Long: `Watch and operate the cluster in a full-screen dashboard, the console. It shows
whether the cluster can survive another failure, which member has the worst
problem, and what to do next. Press 1 to 7 to select a tab: Cluster, Shards,
Feeds, Operations, Checks, Data or Requests. "l" follows the logs, and "?"
lists all keys.

"a" lists the actions for the selection, "x" opens the suggested fix, "d" lists
the drills, and ":" lets you type any command. A single keystroke never changes
the cluster: a dialog shows the command and the results of its dry run, then
asks for confirmation. With --read-only, such commands can only be copied.

The console starts even if no member responds, and keeps running when members
fail. It then shows the last known values in grey, with their age, and keeps
retrying all endpoints. Press "[" to step back in time.

--once prints a single view and exits, and works without a terminal. --record
writes each update to FILE as a line of JSON. --replay plays back such a
recording, or opens a file from "tidalctl report". --timeout limits each
request, and does not close the console.`,
		Example: `  tidalctl top
  tidalctl -c prod top --read-only
  tidalctl top --once
  tidalctl top --record incident.ndjson
  tidalctl top --replay incident.ndjson --speed 10`,
		Annotations: ctl.ImpactRead.Annotation(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := o.check(cmd.Flags().Changed("speed")); err != nil {
				return err
			}
			return runTop(cmd.Context(), o)
		},
	}
	flags := cmd.Flags()
	flags.DurationVar(&o.Interval, "interval", time.Second, "`duration` between refreshes, 250ms to 1m")
	flags.BoolVar(&o.ReadOnly, "read-only", false, "disable commands that make changes")
	flags.BoolVar(&o.Once, "once", false, "print a single view to stdout and exit")
	flags.StringVar(&o.Record, "record", "", "write every update to a new `FILE`")
	flags.StringVar(&o.Replay, "replay", "", "play back the recording in `FILE`; with --once, - is standard input")
	flags.StringVar(&o.Theme, "theme", "auto", "`colours` to suit the background: dark, light, or auto to detect it")
	flags.Float64Var(&o.Speed, "speed", 1, "playback speed `factor` for --replay")
	kit.FlagWords(cmd, "theme", themes...)
	for _, name := range []string{"record", "replay"} {
		if err := cmd.MarkFlagFilename(name, "ndjson"); err != nil {
			panic(err) // the flag was defined just above
		}
	}
	return cmd
}

func (o *topOptions) check(speedGiven bool) error {
	bad := func(format string, args ...any) error {
		return kit.BadArgument(fmt.Sprintf(format, args...), "tidalctl top --help")
	}
	switch {
	case o.Interval < minInterval || o.Interval > maxInterval:
		return bad("--interval %s: expected %s to %s", o.Interval, minInterval, maxInterval)
	case o.Record != "" && o.Replay != "":
		return bad("--record and --replay cannot be combined")
	case speedGiven && o.Replay == "":
		return bad("--speed needs --replay")
	case !slices.Contains(themes, o.Theme):
		return bad("--theme %s: expected %s", o.Theme, strings.Join(themes, ", "))
	case !(o.Speed > 0 && o.Speed <= 1000):
		return bad("--speed %g: expected more than 0, at most 1000", o.Speed)
	}
	return nil
}

// themes are the values of --theme.
var themes = []string{"auto", "dark", "light"}

const topEnded = "the console exited"

// runTop shows the console until it is left, in one context after the other.
func runTop(ctx context.Context, o *topOptions) error {
	for {
		err := showTop(ctx, o)
		chosen, ok := errors.AsType[*tui.SwitchError](err)
		if !ok {
			return err
		}
		next := *o
		next.f = o.f.InContext(chosen.Context)
		o = &next
	}
}

func showTop(ctx context.Context, o *topOptions) (err error) {
	if !o.Once && !o.screen() {
		return &cmderr.UsageError{
			Code: "no_terminal", Detail: "top needs a terminal",
			Try: []string{"tidalctl status --watch", "tidalctl top --once"},
		}
	}
	t := tui.Options{
		In: o.f.IO.In, Out: o.f.IO.Out, Interval: o.Interval, Speed: o.Speed, Theme: o.theme(), AskBackground: o.Theme == "auto" && o.f.Printer().Color,
		Now: time.Now, Jitter: rand.Float64, Commands: o.f.Commands, Drills: drillPlans,
	}
	if o.Replay != "" {
		rec, err := readRecording(o.f.IO, o.Replay)
		if err != nil {
			return err
		}
		t.Replay, t.Interval, t.Endpoints, t.Commands = rec.Samples, rec.Interval, rec.Endpoints, o.f.CommandsAt(rec.Endpoints)
		t.Attachments = rec.Attachments
	} else {
		c, err := o.f.Connect()
		if err != nil {
			return ctl.Failed(kit.StatusNotRead, err)
		}
		look := &looker{client: c}
		if !o.Once {
			ctx, cancel := context.WithCancel(ctx)
			look.ctx = ctx
			defer look.following.Wait()
			defer cancel()
		}
		t.Source, t.Endpoints, t.Cluster, t.Protected = look, c.Endpoints(), o.f.Selection().Name(), o.f.Selection().Protected()
		t.Poller = newTabPoller(o.f, c)
	}
	if o.Record != "" {
		f, err := os.OpenFile(o.Record, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if errors.Is(err, os.ErrExist) {
			return kit.BadArgument("--record " + o.Record + ": the file exists; choose a new name")
		}
		if err != nil {
			return ctl.Failed("could not start recording", err)
		}
		defer func() {
			if closed := f.Close(); err == nil && closed != nil {
				err = fmt.Errorf("close the recording: %w", closed)
			}
		}()
		recorder, failure := tui.Record(t.Source, f, time.Now(), o.Interval, t.Endpoints)
		if failure != nil {
			return ctl.Failed("could not start recording", failure)
		}
		t.Source, t.Poller, t.Recording = recorder, recorder.Polls(t.Poller), true
	}
	if o.Once {
		return o.once(ctx, t)
	}
	tool := &consoleTool{f: o.f, cluster: o.f.Selection().PinnedArgs()}
	if t.Replay != nil {
		tool.cluster = nil
		for _, e := range t.Endpoints {
			tool.cluster = append(tool.cluster, "--endpoint", e)
		}
	}
	defer tool.report()
	t.Tool, t.ReadOnly = tool, o.ReadOnly
	return o.watch(ctx, t)
}

// screen reports whether there is a terminal that can be drawn on.
func (o *topOptions) screen() bool {
	return o.f.IO.InTTY && o.f.IO.OutTTY && o.f.Env("TERM") != "dumb"
}

func (o *topOptions) theme() theme.Options {
	t := theme.Options{Light: o.Theme == "light", ASCII: o.f.Printer().ASCII, Screen: true}
	if o.f.Printer().Color {
		t.Colors = theme.ColorsOf(o.f.Env("TERM"), o.f.Env("COLORTERM"))
	}
	return t
}

// watch shows the screen until it is left.
func (o *topOptions) watch(ctx context.Context, t tui.Options) error {
	return fullScreen(ctx, o.f, func(ctx context.Context) error { return tui.Run(ctx, t) })
}

// fullScreen runs a screen until it is left.
func fullScreen(ctx context.Context, f *kit.Factory, show func(context.Context) error) error {
	// A terminal that goes away ends the screen like any other signal; the rest are ctx's.
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGHUP)
	defer stop()
	// A screen runs for days on a heap of a few megabytes, and collecting it was half of what it cost.
	// It is collected a quarter as often, for 10 MiB more.
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	// The screen shows itself which members do not respond, and a line on Err would garble it.
	resume := waits.Mute(ctx)
	defer resume()

	err := awaitForeground(ctx, f)
	if err == nil {
		err = show(ctx)
	}
	if p, ok := errors.AsType[*tui.PanicError](err); ok {
		panic(p) // on the right goroutine, and with the terminal as it was
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, tui.ErrInterrupted):
		err = &ctl.InterruptedError{Signal: os.Interrupt}
	case ctx.Err() != nil:
		if _, interrupted := errors.AsType[*ctl.InterruptedError](err); !interrupted {
			err = &ctl.InterruptedError{Signal: syscall.SIGHUP}
		}
	}
	return ctl.Failed(topEnded, err)
}

// awaitForeground waits until the process may use its terminal. In the background, as under timeout(1), the first
// change to the terminal would stop the process, and stop it again whenever it is continued to handle a signal.
func awaitForeground(ctx context.Context, f *kit.Factory) error {
	const poll = 100 * time.Millisecond

	if f.IO.InBackground() {
		f.Note("waiting to be brought to the foreground; in a script, use timeout --foreground, or tidalctl top --once")
	}
	for f.IO.InBackground() {
		if client.Sleep(ctx, poll) != nil {
			return context.Cause(ctx)
		}
	}
	return nil
}

// once prints one view: of the cluster as it is, or as a recording left it.
func (o *topOptions) once(ctx context.Context, t tui.Options) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var state viewmodel.State
	var backups doctor.Backups
	var now time.Time
	if t.Replay != nil {
		for _, sample := range t.Replay {
			state = state.Add(sample)
		}
		now = state.Tried().At
	} else {
		store := stores.Read(ctx, o.f.Selection().Backups())
		sample, err := t.Source.Look(ctx)
		if err != nil {
			return ctl.Failed("could not record the update", err)
		}
		if sample.Status == nil {
			return ctl.Failed(kit.StatusNotRead, sample.Err)
		}
		state, now, backups = state.Add(sample), sample.At, store.Within(stores.Grace, sample.Status.ClusterID)
	}
	good := state.Good()
	if good.Status != nil && o.f.Printer().Format.Name != output.Table && o.f.Printer().Format.Name != output.Wide {
		return o.f.Printer().Print(output.Document{Kind: "status", Value: o.f.Judge(*good.Status, backups), Names: kit.RegionNames(good.Status.Regions)})
	}
	screen := viewmodel.Build(state, viewmodel.Choices{}, viewmodel.Setting{Now: now, Interval: t.Interval, Endpoints: t.Endpoints, Cluster: t.Cluster, Protected: t.Protected, Backups: backups, Commands: t.Commands})
	if good.Status != nil {
		screen.Stores = checks.Stores(*good.Status)
	}
	if _, err := io.WriteString(o.f.IO.Out, view.Plain(screen, o.f.Printer().ASCII)); err != nil {
		return fmt.Errorf("write output: %w", err)
	}
	return nil
}

func readRecording(streams *iostreams.Streams, path string) (tui.Recording, error) {
	// The screen has standard output, so "--record -" writes a file of that name, which must remain readable.
	if _, err := os.Stat(path); err == nil && path == iostreams.Standard {
		path = "./" + path
	}

	f, err := streams.Open(path)
	if errors.Is(err, os.ErrNotExist) {
		return tui.Recording{}, &cmderr.NotFoundError{Kind: "recording", Name: path}
	}
	if err != nil {
		return tui.Recording{}, ctl.Failed("could not read the recording", err)
	}
	defer f.Close()
	rec, err := tui.ReadRecording(f)
	if err != nil {
		return rec, ctl.Failed("could not read the recording", err)
	}
	return rec, nil
}
