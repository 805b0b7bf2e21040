package kit

import (
	"context"
	"crypto/x509"
	"errors"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/contexts"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/hosts/rotation"
	"github.com/tidaldb/tidal/ctl/verbs/kit/hostaccess"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
)

// ReadSetups asks each reachable member in s to check whether it could restart. Members that fail to report
// are listed in the result's Errors.
func (f *Factory) ReadSetups(ctx context.Context, c *client.Client, s api.Status) *doctor.Setups {
	setups := &doctor.Setups{Reports: map[string]api.SetupReport{}, Errors: map[string]string{}, Own: ownCertificates(f.Selection()), Rotations: rotations(f.Dirs())}
	var responding []string
	for _, r := range s.Regions {
		if r.Reachable && r.Role != api.RoleRemoved {
			responding = append(responding, r.Name)
		}
	}

	places, err := c.Places(ctx)
	if err != nil {
		for _, name := range responding {
			setups.Errors[name] = briefly(err)
		}
		return setups
	}
	ask := func(wanted func(member string) bool) {
		chosen := slices.DeleteFunc(slices.Clone(places), func(p client.Place) bool { return !wanted(p.Member) })
		for _, m := range c.CheckRestartAt(ctx, chosen) {
			if m.Err != nil {
				setups.Errors[m.Member] = briefly(m.Err)
			} else if m.Restart != nil {
				setups.Reports[m.Member] = m.SetupReport
			}
		}
	}
	ask(func(member string) bool { return slices.Contains(responding, member) })

	// Retry failed checks once, since a lost packet or a file that is being replaced can cause a spurious
	// failure.
	ask(func(member string) bool {
		check := setups.Reports[member].Restart
		if check == nil {
			return false
		}
		return len(check.Problems) > 0 || slices.ContainsFunc(responding, func(to string) bool { return check.Connections[to] != "" })
	})
	return setups
}

// rotations returns the unfinished rotations in the context's cluster directory, if there is one.
func rotations(dirs hostaccess.Directories) (all []doctor.Rotation) {
	dir, err := dirs.Open("")
	if err != nil {
		return nil
	}

	for _, p := range rotation.Unfinished(dir) {
		name := strings.TrimSpace(string(p.Kind) + " " + p.Key)
		all = append(all, doctor.Rotation{Name: name, Began: p.Began, Command: "tidalctl rotate " + name + " --dry-run", Last: p.Last, Trusted: p.Trusted})
	}
	return all
}

// briefly describes err without listing the addresses that were tried, because the text appears in several
// findings.
func briefly(err error) string {
	if _, ok := errors.AsType[*client.UnreachableError](err); ok {
		return "no response to tidalctl"
	}
	return err.Error()
}

// ownCertificates describes tidalctl's own client certificate chain.
func ownCertificates(selection *contexts.Selection) []api.Certificate {
	credentials, err := selection.Credentials()
	if err != nil || credentials.TLS == nil || len(credentials.TLS.Certificates) == 0 {
		return nil
	}
	chain, _ := x509.ParseCertificates(slices.Concat(credentials.TLS.Certificates[0].Certificate...)) // The members accepted the chain, so it parses.
	return auth.DescribeCertificates(chain)
}

// RestartChecks returns doctor's restart checks, or a refusal if one fails and is not overridden. An unknown
// result is only a warning, because the restart may be what repairs a member that cannot report.
func RestartChecks(in doctor.Input, override []string) ([]api.Check, error) {
	var checks []api.Check
	var refusal *cmderr.RefusedError
	var warnedUnknown bool
	for _, f := range doctor.BeforeRollingRestart(in) {
		gate := slices.Contains(doctor.RestartGates(), f.Check)
		check := api.Check{Code: f.Check, OK: true, Detail: f.Sentence(), Overridable: gate}
		check.Warning = f.Bad() || f.OK == nil && !warnedUnknown
		warnedUnknown = warnedUnknown || f.OK == nil
		checks = append(checks, check)

		switch {
		case !gate || !f.Fails() || slices.Contains(override, f.Check):
		case refusal == nil:
			refusal = &cmderr.RefusedError{Code: f.Check, Detail: f.Sentence(), Try: []string{"tidalctl doctor", f.Command}}
		default:
			refusal.Detail += " " + f.Sentence()
		}
	}
	if refusal != nil {
		return nil, refusal
	}
	return checks, nil
}
