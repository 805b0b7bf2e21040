package hosts

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/hosts/job"
	"github.com/tidaldb/tidal/ctl/hosts/setup"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
)

const day = 24 * time.Hour

// NewCertificatesCmd makes "tidalctl certificates".
func NewCertificatesCmd(f *kit.Factory) *cobra.Command {
	return kit.Noun(&cobra.Command{
		Use:     "certificates",
		Short:   "Renew the members' certificates when they are due",
		Long:    `Renew the members' certificates. "tidalctl keys list" shows when each one expires.`,
		Example: "  tidalctl certificates renew",
	}, newRenewCmd(f))
}

func newRenewCmd(f *kit.Factory) *cobra.Command {
	var validDays int
	cmd := &cobra.Command{
		Use:   "renew",
		Short: "Renew certificates that are due; safe to run from a daily timer",
		Long: `Issue a new certificate to each member whose current one is in the last third of its lifetime,
or has a shorter lifetime than --valid-days. If none is due, nothing changes. The command never
prompts or restarts a member, and works even after the certificates have expired.
To replace them all immediately, use "tidalctl rotate certificates --install".

An unreachable host makes the command fail even if nothing is due, so that a scheduled run reveals
a broken login months before it matters.` + jobHelp,
		Example: "  tidalctl certificates renew\n  tidalctl certificates renew --valid-days 397 --dry-run",
	}
	cmd.Flags().IntVar(&validDays, "valid-days", 0, "`number` of days that new certificates are valid for; default: unchanged")

	return newTaskCmd(f, cmd, func([]string) (*task, error) {
		if cmd.Flags().Changed("valid-days") {
			if err := kit.CheckValidDays(validDays); err != nil {
				return nil, err
			}
		}
		return renewTask(f, validDays), nil
	})
}

func renewTask(f *kit.Factory, validDays int) *task {
	t := &task{f: f, notDone: "no certificate was renewed", unfinished: "the renewal has not reached all members", again: []string{"certificates", "renew"}}
	if validDays > 0 {
		t.again = append(t.again, "--valid-days", strconv.Itoa(validDays))
	}

	var renewal job.Renewal
	t.change = func(_ context.Context, j *job.Job) (_ string, err error) {
		renewal, err = j.Renew(time.Duration(validDays)*day, time.Now())
		switch {
		case errors.Is(err, setup.ErrNoAuthority):
			return "", lacksAuthority(t.notDone, j.Dir)
		case err != nil:
			return "", err
		case len(renewal.Renewed) > 0:
			return strings.Join(renewal.Renewed, ", ") + " would get a new certificate", nil
		case renewal.Limited != nil && j.DryRun:
			return "", renewal.Limited
		}
		return nothingDue(renewal), nil
	}

	t.deliver = func(ctx context.Context, j *job.Job, a *answer) error {
		a.Renewed = renewal.Renewed
		a.NextDue = &renewal.NextDue
		a.headline = nothingDue(renewal)
		if len(renewal.Renewed) > 0 {
			a.headline = "renewed on " + strings.Join(renewal.Renewed, ", ") + "; " + a.headline
		}
		if err := t.install(ctx, j, a); err != nil || renewal.Limited == nil {
			return err
		}

		return &ctl.ActionError{
			What: "not all certificates were renewed", Err: explained(renewal.Limited), Effect: api.EffectNone,
			State: "those members keep their certificates", Try: []string{"tidalctl rotate authority --install"},
		}
	}
	return t
}

func nothingDue(r job.Renewal) string {
	return "no certificate is due before " + r.NextDue.UTC().Format(time.DateOnly)
}

func lacksAuthority(what string, d *setup.Dir) error {
	return &ctl.ActionError{
		What: what, Err: &cmderr.ConfigError{Where: d.Path, Err: errors.New("it lacks the private key of the CA that the members trust")},
		Try: []string{
			"tidalctl hosts fetch " + d.Name + " HOST --ca-file FILE --ca-key-file FILE  # if another operator has it",
			"tidalctl rotate certificates --certs DIR --install  # if certificates are issued elsewhere",
			"tidalctl rotate authority --install  # if it is lost",
		},
	}
}
