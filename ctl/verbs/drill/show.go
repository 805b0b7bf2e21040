package drill

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/output"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/runbooks"
)

// drillFileAnswer is the structured output of drill show.
type drillFileAnswer struct {
	Name string `json:"name"`
	File string `json:"file"` // YAML
}

func newDrillShowCmd(f *kit.Factory) *cobra.Command {
	f.Prints("drill-file", "A built-in drill as a file: drill show.", drillFileAnswer{})
	files := append(runbooks.Files(), runbooks.SlowLeaderFile())
	names := kit.NamesOf(files, func(file runbooks.File) string { return file.Name })
	return &cobra.Command{
		Use:   "show NAME",
		Short: "Print a built-in drill as a template for your own",
		Long: `Print a built-in drill as a template for your own, which you can run with "tidalctl drill run FILE".
Only steps is required. This example shows all the keys:

  name: checkout-survives-a-lost-leader
  goal: Show that the shop sells while the leader is dead
  local: {members: 5, non_voters: 1, backup: ./store, secure: true}
  linearizable: true                       # check the clients' history
  load: ./shop-traffic.sh                  # runs until the drill stops it
  start_within: 2m                         # until the probes pass; default 30s
  probes:
    - {name: shop, run: ./ping.sh, every: 200ms, timeout: 2s, may_fail_for: 2s}
    - {run: ./buy.sh, needs_writes: true}  # may fail while writes are down
  limits: {pause: 2s, p99: 200ms, failed: 1%}   # for the drill's own clients
  steps:
    - name: the leader dies
      run: tidalctl faults kill {leader}   # in sh, in the file's directory
      undo: tidalctl faults start {leader} # always runs at the end
      retry: true                          # retry both until they succeed
      until: ["leader!={leader}"]          # as in "tidalctl wait --for"
      writes: 20                           # wait for 20 acknowledged writes
      any_rate: true                       # or fewer, if writes continue
      within: 5s                           # the step's timeout; default 1m
    - hold: 30s

{leader}, {follower}, {follower2}, {non-voter} and so on refer to the members by their roles when
the drill began, and {leader-now} is the leader when the step begins. {leader.host} and
{leader.url} give a member's addresses. {minority} lists as many followers as the cluster can lose.
{duration} is long enough to outlast the remaining steps; use it with "partition --for". Write \{word} for a literal {word}.`,
		Example:           "  tidalctl drill show leader-loss\n  tidalctl drill show rolling-restart",
		Annotations:       ctl.ImpactRead.Annotation(),
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: cobra.FixedCompletions(names, cobra.ShellCompDirectiveNoFileComp),
		RunE: func(cmd *cobra.Command, args []string) error {
			const notShown = "no drill was printed"
			i := slices.Index(names, args[0])
			if args[0] == randomDrill().Name {
				return ctl.Failed(notShown, &cmderr.RefusedError{
					Code: "no_file", Detail: "random generates its steps when it runs, and writes them to a file if it does not pass", Try: []string{randomDrill().Runs},
				})
			}
			if i < 0 && slices.ContainsFunc(drillsAlone(), func(d runbooks.Runbook) bool { return d.Name == args[0] }) {
				return ctl.Failed(notShown, &cmderr.RefusedError{
					Code: "no_file", Detail: args[0] + " has steps that a file cannot express; the drills available as files are " + strings.Join(names, ", "),
					Try: []string{"tidalctl drill show leader-loss"},
				})
			}
			if i < 0 {
				return ctl.Failed(notShown, &cmderr.NotFoundError{Kind: "drill", Name: args[0], Nearest: api.Nearest(args[0], names), Try: []string{"tidalctl drill list"}})
			}
			text := files[i].Marshal()
			if format := f.Printer().Format.Name; format == output.Table || format == output.Wide || format == output.YAML {
				_, err := f.IO.Out.Write(text)
				return err
			}
			return f.Finish(output.Document{Kind: "drill-file", Value: drillFileAnswer{args[0], string(text)}, Names: args})
		},
	}
}

// drillsAlone returns the built-in drills that "drill run all" excludes.
func drillsAlone() []runbooks.Runbook {
	return []runbooks.Runbook{runbooks.SlowLeader(), runbooks.Scale(), runbooks.ReplaceDisks(), runbooks.Restore(), runbooks.RestoreToMoment(), runbooks.RestoreCollection(), randomDrill()}
}
