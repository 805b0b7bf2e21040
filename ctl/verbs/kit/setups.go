package kit

import (
	"context"
	"crypto/x509"
	"errors"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/doctor"
	"github.com/tidaldb/tidal/ctl/setup/rotation"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/auth"
)

// ReadSetups has the members that respond in s check their next restart. A member that fails to is left out, with the cause.
func (f *Factory) ReadSetups(ctx context.Context, c *client.Client, s api.Status) *doctor.Setups {
	setups := &doctor.Setups{Reports: map[string]api.SetupReport{}, Errors: map[string]string{}, Own: f.ownCertificates(), Rotations: f.rotations()}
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

	// A packet can be lost, and a file can be read while it is replaced, so a failure has to repeat.
	ask(func(member string) bool {
		check := setups.Reports[member].Restart
		if check == nil {
			return false
		}
		return len(check.Problems) > 0 || slices.ContainsFunc(responding, func(to string) bool { return check.Connections[to] != "" })
	})
	return setups
}

// rotations returns those that the context's directory of init has begun, if it has one.
func (f *Factory) rotations() (all []doctor.Rotation) {
	dir, err := f.SetupDir("")
	if err != nil {
		return nil
	}

	for _, p := range rotation.Unfinished(dir) {
		name := strings.TrimSpace(string(p.Kind) + " " + p.Key)
		all = append(all, doctor.Rotation{Name: name, Began: p.Began, Command: "tidalctl rotate " + name + " --dry-run", Last: p.Last, Trusted: p.Trusted})
	}
	return all
}

// briefly leaves out the addresses that were tried, because several findings repeat the text.
func briefly(err error) string {
	if _, ok := errors.AsType[*client.UnreachableError](err); ok {
		return "no response to tidalctl"
	}
	return err.Error()
}

// ownCertificates describes the client certificate of this command line, and the issuers in its file.
func (f *Factory) ownCertificates() []api.Certificate {
	credentials, err := f.Credentials()
	if err != nil || credentials.TLS == nil || len(credentials.TLS.Certificates) == 0 {
		return nil
	}
	chain, _ := x509.ParseCertificates(slices.Concat(credentials.TLS.Certificates[0].Certificate...)) // Members have accepted them.
	return auth.DescribeCertificates(chain)
}
