// Package runs connects runbooks to tidalctl. It executes their steps' command lines against a cluster and
// prints the results.
package runs

import (
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/ctl/verbs/kit/drains"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
	"github.com/tidaldb/tidal/runbooks/faults"
)

// ResumeWithin is how long after an unfinished restart or drill a later command still returns leadership. After
// that, the operator is assumed to have accepted the new leader.
const ResumeWithin = 24 * time.Hour

// FillIn returns a function that expands the operator's command template for a member.
func FillIn(template string) func(api.Region) string {
	return func(m api.Region) string {
		host, _, err := net.SplitHostPort(m.HTTPAddr)
		if err != nil {
			host = m.HTTPAddr
		}
		return strings.NewReplacer("{name}", m.Name, "{host}", host).Replace(template)
	}
}

// tellAfter is how long a step may wait before its progress is shown.
const tellAfter = 2 * time.Second

// New prepares a runbook for a cluster. The result of each step is written to the notes.
func New(f *kit.Factory, endpoints []string, c *client.Client, book runbooks.Runbook, args runbooks.Args) *runbooks.Run {
	var p *kit.Progress // the current step's progress; nil until it has something to report
	sh := Shell{Factory: f, Endpoints: endpoints}
	args.TLS = UsesTLS(endpoints)
	leases := Leases(f, c, strings.ReplaceAll(book.Name, "-", " "))

	return &runbooks.Run{
		Book: book, Args: args, Limit: f.Timeout(0), Beside: sh.Beside, Drain: leases.Drain,
		Command: func(ctx context.Context, line string) error {
			// The step may stop a member, which would wait for these connections until the end of its http.drain.
			c.CloseIdleConnections()
			return sh.Run(ctx, line)
		},
		Status: kit.StatusOf(c),
		Write:  func(ctx context.Context) (runbooks.Writes, error) { return runbooks.StartWritesOf(ctx, c, book) },
		See: func(s runbooks.Step, seen string) {
			if p == nil {
				p = f.Progress("      " + s.Name)
			}
			if time.Since(p.Start) > tellAfter {
				p.Show(seen)
			}
		},
		End: func(r runbooks.Result) {
			if p != nil {
				p.End()
				p = nil
			}
			TellResult(f, r)
		},
	}
}

// Leases returns the drains for one run of the current operator. reason is shown to other operators.
func Leases(f *kit.Factory, c *client.Client, reason string) *drains.Leases {
	warn := func(text string) { f.Note("warning: " + text) }
	return drains.NewLeases(c, drains.Operator(f.Env), reason, f.Timeout(0), warn).HeldBy(DrillTag(f))
}

// DrillTag returns the tag of the drill whose step is running this command, or "". The command shares that drill's drains.
func DrillTag(f *kit.Factory) string { return faults.ParseOwner(f.Env(faults.EnvOwner)).Tag }

// UsesTLS reports whether endpoints are https URLs.
func UsesTLS(endpoints []string) bool {
	return len(endpoints) > 0 && strings.HasPrefix(endpoints[0], "https://")
}

// TellResult prints a finished step's result.
func TellResult(f *kit.Factory, r runbooks.Result) {
	sign := mark(r.Verdict)
	if r.Warning {
		sign = "WARN"
	}
	line := fmt.Sprintf("%-4s  %s", sign, r.Name)
	switch {
	case r.Verdict == runbooks.Skipped:
	case r.LimitMS == 0: // a limit, a probe or the load
		line = fmt.Sprintf("%-52s %15s %s", line, "", r.Detail)
	default:
		line = fmt.Sprintf("%-52s %6s of %-5s %s", line, kit.Age(r.TookMS), kit.Age(r.LimitMS), r.Detail)
	}
	f.Note(strings.TrimRight(line, " "))
}

func mark(v runbooks.Verdict) string {
	switch v {
	case runbooks.Pass:
		return "ok"
	case runbooks.Skipped:
		return "-"
	case runbooks.Inconclusive:
		return "?"
	case runbooks.Aborted:
		return "stop"
	}
	return "FAIL"
}
