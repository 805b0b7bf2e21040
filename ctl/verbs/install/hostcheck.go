package install

import (
	"context"
	"maps"
	"os"
	"path/filepath"

	"github.com/tidaldb/tidal/ctl"
	"github.com/tidaldb/tidal/ctl/setup/bundle"
	"github.com/tidaldb/tidal/ctl/setup/survey"
	"github.com/tidaldb/tidal/ctl/verbs/kit"
)

// checkWithOthers refuses a bundle with a credential that the other members have revoked. A new machine has never seen that credential,
// and neither has a host that was down for its whole life, so their own files cannot tell. If no member responds, the bundle passes.
func (o *hostOptions) checkWithOthers(ctx context.Context, in *bundle.Installation) error {
	b := in.Bundle
	seeds := b.AllSeeds()
	if !in.Gains || len(seeds) == 0 {
		return nil
	}

	members, err := askMembers(ctx, o.f, seeds, b.Files)
	if former, unread := os.ReadFile(filepath.Join(in.Dir, bundle.OperatorKey)); survey.RefusesKey(err) && unread == nil && !in.Fresh {
		// This host may be the first one to get a new key for the operator.
		files := maps.Clone(b.Files)
		files[bundle.OperatorKey] = former
		members, err = askMembers(ctx, o.f, seeds, files)
	}
	if interrupted := context.Cause(ctx); interrupted != nil {
		return interrupted
	}

	if survey.RefusesKey(err) {
		return outdatedBundle(b, "this bundle is outdated: the other members refuse its "+bundle.OperatorKey, "")
	}

	// To begin another cluster on the hosts of one that runs, each of them needs --overwrite.
	if survey.HasOtherAuthority(err) && in.Fresh && !o.Overwrite {
		return outdatedBundle(b, "this bundle is outdated, or another cluster still runs on the other hosts: "+whyUncompared(err), "")
	}

	others := members.Where(func(m survey.Member) bool { return m.Name != b.Member.Name })
	ahead := others.Ahead(b.Lineage)

	// A bundle without an edition knows none, so it only counts as outdated if it has a credential that those members lack.
	isSuspect := b.Edition != "" || len(ahead.Unproven(b.Lineage, b.Credentials())) > 0
	if len(ahead) > 0 && isSuspect {
		stale := &survey.StaleError{Subject: "this bundle", Ahead: ahead, Changes: ahead.Compare(b.Credentials())}
		return outdatedBundle(b, stale.Error(), ahead[0].Host())
	}
	if unproven := others.Unproven(b.Lineage, b.Credentials()); len(unproven) > 0 && in.Fresh {
		return outdatedBundle(b, "this bundle may be outdated, because it would "+unproven.String()+"; if that is wanted, install the bundles there first", "")
	}

	if in.Fresh && b.Joins && err != nil {
		o.f.Note("could not compare the bundle with the other members: " + whyUncompared(err))
	}
	return nil
}

// outdatedBundle refuses a bundle. host has the files from which its directory can be refreshed; empty: any host has.
func outdatedBundle(b *bundle.Bundle, detail, host string) error {
	return &ctl.RefusedError{Code: bundle.CodeStaleBundle, Detail: detail, Try: refreshAdvice(b, host)}
}

func refreshAdvice(b *bundle.Bundle, host string) []string {
	return []string{kit.RefreshFrom(host, b.Cluster) + "  # where the bundle was written, unless that has a newer one; if the hosts differ, give a --from for each; then repeat your change"}
}
