package requests

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor/traffic"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
)

// followEvery is the polling interval for --follow.
const followEvery = 500 * time.Millisecond

var levels = []string{"debug", "info", "warn", "error"}

type logsOptions struct {
	f      *kit.Factory
	follow bool
	limit  int
	since  time.Duration
	level  string
}

// NewLogsCmd returns the "tidalctl logs" command.
func NewLogsCmd(f *kit.Factory) *cobra.Command {
	f.Prints("logs", "One line of a member's log: logs.", traffic.Line{})
	o := &logsOptions{f: f}
	cmd := &cobra.Command{
		Use:   "logs [MEMBER...]",
		Short: "Show or follow the members' logs",
		Long: `Show recent log lines from all members, or from the ones you specify, sorted by
each member's own timestamps. A member keeps the last 1 MiB (about 4,000 lines)
logged since it started. Reading logs requires the operate role. If a member is
down, read its log on its host.

--follow streams new lines, and reports member restarts and dropped lines. It
does not pick up members that join later. With -o json, each line is a separate
document.`,
		Example: `  tidalctl logs
  tidalctl logs us-east --follow
  tidalctl logs --level warn --since 15m -o json`,
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: f.CompleteMembers(),
		RunE: func(cmd *cobra.Command, members []string) error {
			o.level = strings.ToLower(o.level)
			switch {
			case !slices.Contains(levels, o.level):
				return kit.BadArgument(fmt.Sprintf("--level %q: expected debug, info, warn or error", o.level), "tidalctl logs --level warn")
			case o.limit < 0:
				return kit.BadArgument(fmt.Sprintf("--limit %d: expected 0 or more", o.limit), "tidalctl logs --help")
			case o.since < 0:
				return kit.BadArgument(fmt.Sprintf("--since %s: expected a positive duration", o.since), "tidalctl logs --help")
			}
			return o.run(cmd.Context(), members)
		},
	}
	flags := cmd.Flags()
	flags.BoolVarP(&o.follow, "follow", "f", false, "stream new lines as they are logged")
	flags.IntVarP(&o.limit, "limit", "n", 100, "show at most the newest `N` lines; --follow continues after them")
	flags.DurationVar(&o.since, "since", 0, "show only lines from the last `period`, such as 15m")
	flags.StringVar(&o.level, "level", "debug", "show only lines at this `level` or above: debug, info, warn or error")
	kit.FlagWords(cmd, "since", "1m", "15m", "1h", "1d")
	kit.FlagWords(cmd, "level", levels...)
	return cmd
}

const logsNotRead = "the logs could not be read"

func (o *logsOptions) run(ctx context.Context, members []string) error {
	c, err := o.f.Connect()
	if err != nil {
		return ctl.Failed(logsNotRead, err)
	}
	places, err := placesOf(ctx, c, members)
	if err != nil {
		return ctl.Failed(logsNotRead, err)
	}
	var reader traffic.Reader
	lines, failed := kit.ReadLogs(ctx, c, places, &reader)
	for _, m := range failed {
		err = worse(err, m.Err)
	}
	if len(failed) == len(places) && (!o.follow || !client.Transient(err)) {
		return ctl.Failed(logsNotRead, err)
	}
	lines = slices.DeleteFunc(lines, func(l traffic.Line) bool { return o.hides(l) || o.since > 0 && time.Since(l.Time) > o.since })
	lines = lines[max(len(lines)-o.limit, 0):]
	silent := map[string]bool{} // the members whose failure has been reported
	for {
		if err := o.print(lines, places); err != nil {
			return err
		}
		still := map[string]bool{}
		for _, m := range failed {
			still[m.Member] = true
			if !silent[m.Member] {
				o.f.Incomplete(m.Member + ": its log is missing: " + m.Err.Error())
			}
		}
		silent = still
		switch {
		case !o.follow && len(failed) > 0 && len(members) > 0:
			return kit.ExitWith(exitcode.Partial)
		case !o.follow:
			return nil
		}
		select {
		case <-ctx.Done():
		case <-time.After(followEvery):
			lines, failed = kit.ReadLogs(ctx, c, places, &reader)
			lines = slices.DeleteFunc(lines, o.hides)
		}
		if ctx.Err() != nil {
			return ctl.Failed("stopped following the logs", context.Cause(ctx))
		}
	}
}

// hides reports whether a line is below the chosen level. A notice or an unknown level is always shown.
func (o *logsOptions) hides(l traffic.Line) bool {
	level := slices.Index(levels, strings.ToLower(l.Level))
	return !l.Notice && level >= 0 && level < slices.Index(levels, o.level)
}

func (o *logsOptions) print(lines []traffic.Line, places []client.Place) error {
	out, width := o.f.Printer(), 0
	out.Compact = true
	for _, p := range places {
		width = max(width, len(p.Member))
	}
	for _, l := range lines {
		var err error
		if name := out.Format.Name; name == output.Table || name == output.Wide {
			_, err = fmt.Fprintln(out.Out, out.Clean(lineText(l, width)))
		} else {
			err = out.Print(output.Document{Kind: "logs", Value: l, Names: []string{l.Member}})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// lineText formats l with its time, member and level. The member name is padded to width.
func lineText(l traffic.Line, width int) string {
	return fmt.Sprintf("%s  %-*s  %-5s  %s", l.Time.UTC().Format("2006-01-02T15:04:05.000Z"), width, l.Member, l.Level, l.Text())
}
