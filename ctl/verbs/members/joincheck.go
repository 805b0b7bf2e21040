package members

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/base/cmderr"
	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/client"
	"github.com/tidaldb/tidal/ctl/contexts"
	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/judge"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/reach"
)

const (
	// seedWithin is the timeout for a join dry run, per seed.
	seedWithin = 12 * time.Second
	// dryRunAttempts keeps one slow connection from failing the dry run. The join would try again too.
	dryRunAttempts = 3
	// diagnoseWithin limits the time spent diagnosing a join that has timed out.
	diagnoseWithin = 2 * time.Second
)

func (o *joinOptions) request() api.SeedRequest {
	return api.SeedRequest{Seeds: o.Seeds, Rejoin: o.Rejoin, NonVoter: o.NonVoter, HoldShards: o.HoldShards}
}

// checkSeeds rejects any seed that is not a single member URL. The error suggests both schemes, since it is
// not yet known whether the cluster uses TLS.
func (o *joinOptions) checkSeeds() error {
	for _, seed := range o.Seeds {
		u, err := url.Parse(seed)
		if err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" && !strings.Contains(u.Host, ",") {
			continue
		}

		address := addressIn(seed)
		secure, plain := words.Quote("https://"+address), words.Quote("http://"+address)
		return &cmderr.UsageError{
			Code:   "bad_endpoint",
			Detail: "--seed is " + words.Quote(seed) + "; pass the flag once per member; expected a URL like " + secure,
			Try:    []string{"tidalctl join --seed " + secure, "tidalctl join --seed " + plain + "  # if the cluster has no TLS"},
		}
	}
	return nil
}

// addressIn returns the HOST:PORT in a seed that has no scheme, with placeholders for any missing parts.
func addressIn(seed string) string {
	u, err := url.Parse("//" + seed)
	switch {
	case err != nil || u.Host != seed || seed == "" || strings.Contains(seed, ","):
		return "HOST:PORT"
	case u.Port() == "":
		return strings.TrimSuffix(seed, ":") + ":PORT"
	}
	return seed
}

// checkSchemes rejects an http seed if the joining member uses TLS, before an API key is sent to that seed in
// plain text.
func (o *joinOptions) checkSchemes(member *client.Client) error {
	if !strings.HasPrefix(member.Endpoints()[0], "https://") {
		return nil
	}
	for _, seed := range o.Seeds {
		if address, plain := strings.CutPrefix(seed, "http://"); plain {
			return kit.BadArgument("--seed "+seed+" does not use TLS, but the joining member does", "tidalctl join --seed "+words.Quote("https://"+address))
		}
	}
	return nil
}

// dryRun tries the join dry run up to dryRunAttempts times. It returns the checks from the first attempt that
// passes, or from the last one.
func (o *joinOptions) dryRun(ctx context.Context, member *client.Client, name string) (checks []api.Check, err error) {
	for range dryRunAttempts {
		checks, err = o.trySeeds(ctx, member, name)
		if err != nil || kit.AllPass(checks) {
			break
		}
	}
	return checks, err
}

// trySeeds asks the member for a dry run of its join, and returns one check per seed. A join needs only one
// working seed, so if any check passes, the failures become warnings.
func (o *joinOptions) trySeeds(ctx context.Context, member *client.Client, name string) ([]api.Check, error) {
	ctx, cancel := o.f.Within(ctx, seedWithin*time.Duration(len(o.Seeds)))
	defer cancel()

	req := o.request()
	req.DryRun = true
	seeded, _, err := member.Invite(ctx, req)
	if err != nil {
		return nil, err
	}

	var checks []api.Check
	if seeded.Checks != nil {
		checks = *seeded.Checks
	}

	possible := slices.ContainsFunc(checks, func(c api.Check) bool { return c.OK || c.Code == api.CheckUnknown })
	for i := range checks {
		checks[i].Warning = possible && !checks[i].OK
		checks[i].OK = possible

		// A seed that does not recognize the peer key responds as if to a client with no API key, which is
		// misleading.
		if checks[i].Code == string(api.CodeUnauthorized) {
			checks[i].Detail = "the cluster refuses the peer key of " + name + "; after a rotation, install its current bundle with tidalctl bundle install"
		}
	}
	return checks, nil
}

// refuseHopeless returns an error if the join cannot succeed without the operator's help. The member retries
// all other failures itself, such as a seed that is still starting. Without this check, a member that the
// leader cannot reach would be admitted and then reported as down.
func (o *joinOptions) refuseHopeless(ctx context.Context, member *client.Client, name string) error {
	p := o.f.Progress("running join checks for " + name)
	defer p.End()

	// A new host name or firewall rule may need a moment.
	deadline := time.Now().Add(min(startsWithin, o.Stall))
	for {
		// Unreachable seeds must not take longer than --stall-timeout. The join itself reports them.
		bounded, cancel := context.WithTimeout(ctx, o.Stall)
		checks, _ := o.trySeeds(bounded, member, name)
		failed, found := o.hopeless(bounded, checks)
		cancel()
		if !found {
			return nil
		}

		if failed.Code != api.CheckReachable || time.Now().After(deadline) {
			return &cmderr.RefusedError{Code: failed.Code, Detail: failed.Detail}
		}
		p.Show(failed.Detail)
		if err := client.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
}

// hopeless returns a failed check that retrying will not fix, or false if there is none.
func (o *joinOptions) hopeless(ctx context.Context, checks []api.Check) (api.Check, bool) {
	if len(checks) == 0 || kit.AllPass(checks) {
		return api.Check{}, false
	}

	lasting := []string{api.CheckReachable, string(api.CodeRemoved), string(api.CodeUnauthorized), string(api.CodeCapabilityMissing)}
	if i := slices.IndexFunc(checks, func(c api.Check) bool { return slices.Contains(lasting, c.Code) }); i >= 0 {
		return checks[i], true
	}

	// There is no check code for a failed TLS handshake, so attempt one from here.
	connects := slices.ContainsFunc(checks, func(c api.Check) bool { return c.Code != api.CheckSeed })
	if connects || slices.ContainsFunc(o.Seeds, func(seed string) bool { return !o.failsTLS(ctx, seed) }) {
		return api.Check{}, false
	}
	failed := checks[0]
	failed.Detail += "; use a host name from the seed's certificate or, after a rotation, install the member's current bundle with tidalctl bundle install"
	return failed, true
}

// failsTLS reports whether seed is reachable but the TLS handshake fails with the CAs from the member's
// bundle.
func (o *joinOptions) failsTLS(ctx context.Context, seed string) bool {
	c, err := o.f.AtHost(contexts.HostDir(o.f.Env)).At(seed, client.EndpointTimeout)
	if _, notInstalled := bundle.Installed(contexts.HostDir(o.f.Env)); err != nil || notInstalled != nil {
		return false
	}
	_, _, err = c.LocalStatus(ctx)
	silent, ok := errors.AsType[*client.UnreachableError](err)
	return ok && silent.Tried[0].Code == string(reach.TLS)
}

// diagnose uses a dry run to explain why the join is stuck. It returns "" if the dry run passes or times out.
func (o *joinOptions) diagnose(ctx context.Context, member *client.Client, name string) string {
	if len(o.Seeds) == 0 {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, diagnoseWithin)
	defer cancel()

	checks, _ := o.trySeeds(ctx, member, name) // On error, the caller falls back to the member's own status.
	var reasons []string
	for _, c := range checks {
		if !c.OK {
			reasons = append(reasons, c.Detail)
		}
	}
	return strings.Join(reasons, "; ")
}

// checkHost detects a bundle that was installed on the wrong host. Its address then leads to the real member
// on another machine, which is serving even though the local data directory is empty.
func (o *joinOptions) checkHost(member *client.Client, s api.LocalStatus) error {
	m, err := bundle.Installed(contexts.HostDir(o.f.Env))
	dataDir := bundle.StartedWith(contexts.HostDir(o.f.Env))
	if err != nil || member.Endpoints()[0] != m.Member.URL() || s.Phase != api.PhaseServing || dataDir == "" || bundle.HasData(dataDir) {
		return nil
	}
	if _, err := os.ReadDir(dataDir); err != nil { // The member may have moved its data, or may be another user's.
		return nil
	}
	return &cmderr.RefusedError{
		Code:   "other_host",
		Detail: fmt.Sprintf("%s serves at %s, but %s on this machine has no data: this bundle belongs to another host", s.Name, m.Member.URL(), dataDir),
		Try:    []string{"sudo systemctl disable --now tidald"},
	}
}

// checkBundle rejects a joining member that still accepts a credential revoked since it was started, or lacks
// an API key issued since then. Members receive no new bundles until they are in the roster.
func (o *joinOptions) checkBundle(ctx context.Context, s api.LocalStatus) error {
	b, err := bundle.InUse(contexts.HostDir(o.f.Env))
	if hasBundle := err == nil && b.Member.Name == s.Name; !hasBundle || !joins(s) || admitted(s) {
		return nil
	}

	for _, seed := range o.Seeds {
		c, err := o.f.AtHost(contexts.HostDir(o.f.Env)).At(seed, client.ReadTimeout)
		if err != nil {
			continue
		}
		members, err := survey.InFiles(ctx, c)
		refusal := judge.Judge(judge.Case{Purpose: judge.Join, Bundle: b.ToJudge("the bundle of " + s.Name), Members: members, SurveyErr: err})
		if refusal != nil {
			return &cmderr.RefusedError{
				Code: bundle.CodeOf(refusal), Detail: refusal.Detail,
				Try: []string{
					ctl.Elsewhere(o.addCommand(b.Member), "you ran init; it updates the member and joins it"),
					"sudo tidalctl bundle install BUNDLE  # or install its current bundle here, and rerun the command",
				},
			}
		}
		if err == nil { // The dry run reports a seed that does not respond.
			break
		}
	}
	return nil
}

// addCommand returns the "members add" command that is equivalent to this join.
func (o *joinOptions) addCommand(m bundle.Member) string {
	return kit.JoinRequest{Member: m, NonVoter: o.NonVoter, HoldShards: o.HoldShards, Rejoin: o.Rejoin}.Command()
}

// seedsOfBundle returns the seeds from the locally installed bundle, if it belongs to the named member.
func (o *joinOptions) seedsOfBundle(name string) []string {
	if m, err := bundle.Installed(contexts.HostDir(o.f.Env)); err != nil || m.Member.Name != name {
		return nil
	}
	return bundle.InstalledSeeds(contexts.HostDir(o.f.Env))
}

// completeSeed offers the seeds from the locally installed bundle. It falls back to the system directory,
// because completion for a sudo command runs as the operator, who has no bundle. If that is unreadable too, it
// offers the context's endpoints.
func (o *joinOptions) completeSeed(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
	seeds := bundle.InstalledSeeds(contexts.HostDir(o.f.Env))
	if len(seeds) == 0 {
		seeds = bundle.InstalledSeeds(bundle.SystemDir)
	}
	if len(seeds) == 0 {
		if c, err := o.f.Client(0); err == nil {
			seeds = c.Endpoints()
		}
	}
	return slices.DeleteFunc(seeds, func(seed string) bool { return slices.Contains(o.Seeds, seed) }), cobra.ShellCompDirectiveNoFileComp
}
