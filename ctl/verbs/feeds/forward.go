package feeds

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/data/load"
	"github.com/tidaldb/tidal/ctl/forward"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

func newFeedsForwardCmd(f *kit.Factory) *cobra.Command {
	var hook webhookFlags
	var cmd *cobra.Command
	target := func(args []string) (forward.Target, error) {
		if namesCommand(cmd, args) {
			if err := cmp.Or(hook.refuse("request-timeout", "batch-size", "batch-bytes"), hook.checkLimits()); err != nil {
				return nil, err
			}
			o := hook.options
			return forward.Command(args[0], args[1:], forward.CommandOptions{Timeout: o.Timeout, BatchSize: o.BatchSize, BatchBytes: o.BatchBytes, Output: f.IO.Err})
		}
		if len(args) == 1 {
			return hook.target(args[0], "", f.Env)
		}
		if scheme, _, _ := strings.Cut(strings.ToLower(args[1]), ":"); scheme == "http" || scheme == "https" {
			return hook.target(args[0], args[1], f.Env)
		}
		to, err := forward.To(args[0], args[1], "")
		return to, cmp.Or(err, hook.refuse())
	}
	cmd = &cobra.Command{
		Use:   "forward FEED {URL | --url-file FILE | -- COMMAND...}",
		Short: "Send a change feed to a webhook, to files or to a command",
		Long: `Send a change feed to another system until you press Ctrl-C. Delivery is at least once: the
checkpoint advances only after the target has accepted the changes, and failed deliveries are
retried until they succeed. The target may see a change twice, but never misses one.

An http or https URL receives CloudEvents 1.0 batches as POST requests, signed according to
Standard Webhooks with each secret in --secret-file. Only a 2xx response counts as delivered,
and redirects are not followed. A batch that is too large is split. So is one that keeps
being rejected, until the error can identify the offending change. A 410 Gone response stops
the command with exit code 6. If the URL is a secret, use --url-file, because other users on
the machine can see your command line.

A URL like file:///var/lib/changes writes numbered files with one JSON object per line. New
changes go to a file called "partial", which is given a number once it reaches 64 MiB or is
10 minutes old. Numbered files never change, so you can move them elsewhere. Each directory
belongs to one feed, and a second forwarder for that feed waits for the first to exit.

A command after -- runs once per batch, without a shell, and receives one JSON object per line
on standard input. The batch counts as delivered when the command has read all of it and
exited with status 0, and its child processes have exited too. A command that is interrupted
must not exit with status 0. Because kcat does, the example blocks its signals.`,
		Example: `  tidalctl feeds forward search https://search.example/changes --secret-file /etc/tidal/webhook.key
  tidalctl feeds forward training file:///var/lib/changes
  tidalctl feeds forward events -- env --block-signal kcat -P -b kafka:9092 -t changes`,
		Annotations: ctl.ImpactChange.Annotation(),
		Args: func(cmd *cobra.Command, args []string) error {
			if namesCommand(cmd, args) {
				return nil
			}
			if hook.options.URLFile != "" {
				if len(args) != 1 { // The standard error message would echo a secret URL.
					return kit.BadArgument("with --url-file, the feed is the only argument", "tidalctl feeds forward --help")
				}
				return nil
			}
			return cobra.ExactArgs(2)(cmd, args)
		},
		ValidArgsFunction: ownFeeds(f).First,
		RunE: func(cmd *cobra.Command, args []string) error {
			to, err := target(args)
			if err != nil {
				return kit.BadArgument(err.Error(), "tidalctl feeds forward --help")
			}
			if err := f.MayChange(); err != nil { // Forwarding moves the checkpoint.
				return ctl.Failed("the feed "+args[0]+" was not forwarded", err)
			}
			notDone := "the feed " + args[0] + " is no longer forwarded"
			c, err := f.Connect()
			if err != nil {
				return ctl.Failed(notDone, err)
			}
			from := &forwardProgress{Client: c, feed: args[0]}
			forwarder := forward.Forwarder{
				Feed: args[0], Target: to, Pause: time.Second, Patience: f.Timeout(load.DefaultPatience),
				Report: func(what string, err error) { f.Report(from.failed(what, err), ctl.ImpactRead) },
				Warn:   func(what string, err error) { f.Warn(from.failed(what, err)) },
			}
			if err := forwarder.Run(cmd.Context(), from); err != nil {
				if errors.Is(err, forward.ErrNoCheckpoint) {
					return ctl.Failed("the feed "+args[0]+" was not forwarded", kit.BadArgument(err.Error(), "tidalctl feeds create --help"))
				}
				if errors.Is(err, forward.ErrGone) {
					err = &cmderr.RefusedError{Code: "webhook_gone", Detail: err.Error() + "; the feed and its checkpoint remain", Try: []string{"tidalctl feeds list"}}
				}
				return from.failed(notDone, err)
			}
			return nil
		},
	}
	hook.addTo(cmd.Flags())
	kit.FlagFiles(cmd, "header-file", "secret-file", "url-file")
	return f.WithPreview(cmd, previewForward(f, target))
}

// namesCommand reports whether the arguments of feeds forward are a feed and a command. A URL after -- is still a URL.
func namesCommand(cmd *cobra.Command, args []string) bool {
	if cmd.ArgsLenAtDash() != 1 {
		return false
	}
	if len(args) != 2 {
		return true
	}
	scheme, _, ok := strings.Cut(strings.ToLower(args[1]), ":")
	return !ok || scheme != "http" && scheme != "https" && scheme != "file"
}

// previewForward returns the dry run for "feeds forward". It never contacts the target, because a webhook
// could not tell a test from a real delivery.
func previewForward(f *kit.Factory, target func(args []string) (forward.Target, error)) kit.Preview {
	return func(ctx context.Context, args []string) ([]api.Check, error) {
		if _, err := target(args); err != nil {
			return nil, kit.BadArgument(err.Error(), "tidalctl feeds forward --help")
		}
		c, err := f.Connect()
		if err != nil {
			return nil, err
		}
		feed, source, err := c.Feed(ctx, args[0])
		switch {
		case err != nil:
			return nil, err
		case feed.Checkpoint == nil:
			return nil, kit.BadArgument("the feed "+feed.Name+" has no checkpoint; create a feed of your own", "tidalctl feeds create --help")
		case feed.State == api.FeedExpired:
			expired := kit.Refusal(source, api.NewProblem(api.CodeCompacted, withoutHTTPAdvice(feed.HeldBy)))
			return nil, &ctl.ActionError{What: "the feed " + feed.Name + " has expired", Err: expired, Try: restartCommands(feed.Name, "")}
		}
		if err := c.CheckConsumer(ctx, feed.Name); err != nil {
			return nil, err
		}

		return []api.Check{
			kit.Passed("feed", "the feed %s is %s, and its checkpoint is %s", feed.Name, feed.State, checkpointOf(feed)),
			kit.Effect("its changes would be sent to the target, and its checkpoint would move; the target was not contacted"),
		}, nil
	}
}
