package health

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/charmbracelet/x/ansi"
	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/exitcode"
	"github.com/tidaldb/tidal/ctl/base/iostreams"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/base/waits"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor/verdict"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/stores"
	"github.com/tidaldb/tidal/daemon/api"
)

// minWatch is the shortest interval of --watch: each look asks every member.
const minWatch = 200 * time.Millisecond

// NewStatusCmd makes "tidalctl status".
func NewStatusCmd(f *kit.Factory) *cobra.Command {
	f.Prints("status", "The status of the cluster: status, top --once.", kit.Judged{})
	var exitCode bool
	var watch time.Duration // 0: one look
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show cluster health and how many voters can fail",
		Long: `Show the cluster's health and how many more voters it can lose.

The first line shows the health, and how many more voters can fail before writes stop or a
shard loses its last replica. For example, seven voters with a replication factor of three
can lose two. A voter is up if it can accept a write right now. The health is "attention" if
all members are working but a doctor check fails. "next" suggests what to do: wait, run a
command, or fix something outside tidalctl. With -o json, the same information is in
"verdict" and "next".

Every known member has a row, whether it responded or not. "?" is an unknown value, and
"<=125" means that the member is at most 125 entries behind. CONTACT is the time since the
member's last contact with the leader.

Each backup store has a row with its recovery point and the agent that serves it, or the
reason why none does. With -o json, these rows are in "backups".

The exit code is 0 whenever the cluster responds. With --exit-code, it reflects the health:
0 for ok or attention, 10 for degraded, 11 for critical or unknown.`,
		Example: `  tidalctl status
  tidalctl status --exit-code -o json
  tidalctl status -w
  tidalctl status --watch=5s`,
		Annotations: ctl.ImpactRead.Annotation(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case cmd.Flags().Changed("watch") && watch < minWatch:
				return kit.BadArgument(fmt.Sprintf("--watch %s: expected at least %s", watch, minWatch))
			case exitCode && watch > 0:
				return kit.BadArgument("--exit-code and --watch cannot be combined")
			case watch > 0:
				return watchStatus(cmd.Context(), f, watch)
			}
			ctx, cancel := context.WithCancel(cmd.Context())
			defer cancel()
			store := stores.Read(ctx, f.Selection().Backups())
			s, _, err := readStatus(ctx, f, exitCode, (*client.Client).TestEndpoints)
			if err != nil {
				return err
			}
			if outdated := client.CheckStatus(s); outdated != nil {
				f.Caution(ctl.CodeReleaseUnsupported, outdated.Error()+"; this status may be inaccurate")
			}

			j := f.Judge(s, store.Within(stores.Grace, s.ClusterID))
			d := statusDocument(j)
			if exitCode {
				d.Exit = healthExit(j.Verdict.Level)
			}
			return f.Finish(d)
		},
	}
	cmd.Flags().BoolVar(&exitCode, "exit-code", false, "exit with 10 if degraded, 11 if critical or unknown")
	cmd.Flags().DurationVarP(&watch, "watch", "w", 0, "refresh at this `interval` (2s)")
	cmd.Flags().Lookup("watch").NoOptDefVal = "2s"
	return cmd
}

// addressTests is a method of the client that tests addresses.
type addressTests func(*client.Client, context.Context, api.Status) []api.AddressTest

// readStatus reads the status, and adds the results of test. If the exit code is the health, that of a cluster without a
// response is unknown.
func readStatus(ctx context.Context, f *kit.Factory, exitIsHealth bool, test addressTests) (api.Status, client.Source, error) {
	c, err := f.Connect()
	if err != nil {
		return api.Status{}, client.Source{}, ctl.Failed(kit.StatusNotRead, err)
	}
	s, source, err := c.Status(ctx)
	if exitIsHealth {
		err = unknownHealth(kit.StatusNotRead, err)
	}
	if err != nil {
		return s, source, ctl.Failed(kit.StatusNotRead, err)
	}

	s.Addresses = test(c, ctx, s)
	return s, source, nil
}

// unknownHealth gives the lack of a response the exit code of an unknown health.
func unknownHealth(notRead string, err error) error {
	if err == nil || !client.Transient(err) {
		return err
	}
	return &ctl.ActionError{What: notRead, Err: err, Exit: healthExit(api.HealthUnknown)}
}

// healthExit is what --exit-code makes of a level. What could not be found out is taken for the worst.
func healthExit(level string) int {
	switch level {
	case api.HealthOK, verdict.Attention:
		return exitcode.OK
	case api.HealthDegraded:
		return exitcode.Degraded
	}
	return exitcode.Critical
}

// watchStatus looks until ctx ends. A terminal is redrawn; elsewhere a document is appended when
// something other than an age changed, and with JSON one a line. A cluster that does not answer does
// not end it.
func watchStatus(ctx context.Context, f *kit.Factory, every time.Duration) error {
	c, err := f.Connect()
	if err != nil {
		return ctl.Failed(kit.StatusNotRead, err)
	}
	out := f.Printer()
	out.Compact = true
	redraw := f.IO.OutTTY && (out.Format.Name == output.Table || out.Format.Name == output.Wide)
	if redraw { // The screen shows why there is no status, and a line on Err would garble it.
		resume := waits.Mute(ctx)
		defer resume()
	}
	var last []byte
	var retry client.Retrier
	store := stores.Read(ctx, f.Selection().Backups())
	for {
		store = store.Refreshed(ctx, time.Minute)
		status, _, err := c.Status(ctx)
		if retry.Check(err) != nil {
			return ctl.Failed(kit.StatusNotRead, err)
		}
		if err == nil {
			status.Addresses = c.TestEndpoints(ctx, status)
		}
		s := f.Judge(status, store.Within(stores.Grace, status.ClusterID))
		switch key := changeKey(s, err); {
		case redraw:
			if err := redrawStatus(f.IO, out, s, err, every); err != nil {
				return err
			}
		case bytes.Equal(key, last):
		case err != nil:
			f.Report(ctl.Failed(kit.StatusNotRead, err), ctl.ImpactRead)
			last = key
		default:
			if err := out.Print(statusDocument(s)); err != nil {
				return err
			}
			last = key
		}
		if err := client.Sleep(ctx, every); err != nil {
			return ctl.Failed("stopped watching the status", err)
		}
	}
}

// redrawStatus paints one look over the one before.
func redrawStatus(to *iostreams.Streams, out *output.Printer, s kit.Judged, failed error, every time.Duration) error {
	view := unreachableView(failed)
	if failed == nil {
		view = statusView(s, out.Format.Name == output.Wide)
	}
	view.Notes = append(view.Notes, fmt.Sprintf("updated every %s, last at %s; Ctrl-C to stop", every, time.Now().UTC().Format("15:04:05Z")))
	b, err := out.Render(output.Document{View: func(bool) output.View { return view }})
	if err != nil {
		return err
	}
	// Home, each line cleared to its end, the rest cleared: nothing blinks.
	frame := "\x1b[H" + strings.ReplaceAll(visible(string(b), to.Width(), to.Height()), "\n", "\x1b[K\n") + "\x1b[J"
	if _, err := io.WriteString(to.Out, frame); err != nil {
		return fmt.Errorf("write output: %w", err)
	}
	return nil
}

// visible returns the lines of a text that a terminal of this size can show at once, from the first one on. If a frame were higher, the
// terminal would scroll away its first lines, which say the most. It wraps long lines. A size of 0 is unknown.
func visible(text string, width, height int) string {
	if width <= 0 || height <= 0 {
		return text
	}
	lines := strings.SplitAfter(strings.TrimSuffix(text, "\n"), "\n")
	rows, kept := 0, 0
	for _, line := range lines {
		rows += max(1, (ansi.StringWidth(line)+width-1)/width)
		if rows <= height-2 { // below are a line that says what is missing, and that of the cursor
			kept++
		}
	}
	if rows < height {
		return text
	}
	return strings.Join(lines[:kept], "") + fmt.Sprintf("%d more lines do not fit\n", len(lines)-kept)
}

// unreachableView is the content of the terminal while no member responds.
func unreachableView(err error) output.View {
	v := output.View{Level: api.HealthUnknown, Headline: "no member responds, can lose " + words.Unknown}
	if e, ok := errors.AsType[*client.UnreachableError](err); ok {
		for _, a := range e.Tried {
			v.Notes = append(v.Notes, a.String())
		}
	} else if err != nil {
		v.Notes = append(v.Notes, err.Error())
	}
	return v
}

// changeKey is equal for two looks between which nothing but ages and times changed.
func changeKey(j kit.Judged, failed error) []byte {
	if e, ok := errors.AsType[*client.UnreachableError](failed); ok {
		key := []byte("unreachable")
		for _, a := range e.Tried {
			key = append(key, a.Endpoint+" "+a.Code...)
		}
		return key
	}
	if failed != nil {
		return []byte(failed.Error())
	}
	s := j.Status
	s.At, s.RelayLogAgeMS = time.Time{}, nil
	rows := make([]api.Region, len(s.Regions))
	for i, r := range s.Regions {
		r.AgeMS, r.TookMS, r.UptimeMS = nil, nil, nil
		r.Faults = slices.Clone(r.Faults)
		for j := range r.Faults {
			r.Faults[j].LeftMS = 0
		}
		rows[i] = r
	}
	s.Regions = rows
	key, err := json.Marshal([]any{s, j.Verdict.Level, j.Verdict.Next.Code})
	if err != nil {
		return nil // never equal to what was printed: it is printed again
	}
	return key
}
