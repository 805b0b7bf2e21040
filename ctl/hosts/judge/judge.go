// Package judge decides whether a bundle is too stale to use, and is the only package that does. It does no
// I/O. See ../setup/DESIGN.md for the invariant that it maintains.
package judge

import (
	"github.com/tidaldb/tidal/ctl/hosts/edition"
	"github.com/tidaldb/tidal/ctl/hosts/survey"
)

// Judge returns a Refusal if c.Bundle must not be used, and nil otherwise.
func Judge(c Case) *Refusal {
	if c.isRejected() {
		return &Refusal{Reason: Rejected, Detail: c.Bundle.Name + " is outdated, or does not belong to the running cluster: " + survey.WhyFailed(c.SurveyErr)}
	}

	for _, w := range c.witnesses() {
		// The bundle accounts for everything that this witness has revoked, so anything that it adds is
		// intentional.
		if w.relation == edition.Descends {
			continue
		}

		// The bundle could undo a change, such as a new key or a setting. Some purposes accept that.
		isBehind := w.relation == edition.Precedes || w.relation == edition.Diverges
		if isBehind && !w.excuses {
			return w.behind
		}

		// A revoked credential stays revoked, whatever the purpose or flags.
		if w.revives != nil {
			return w.revives
		}
	}
	return nil
}

// isRejected reports whether the survey failed in a way that shows that the bundle's credentials have been
// retired.
func (c Case) isRejected() bool {
	refusesKey := survey.RefusesKey(c.SurveyErr)
	hasOtherAuthority := survey.HasOtherAuthority(c.SurveyErr)

	switch c.Purpose {
	case Write:
		// The operator may be replacing those very credentials. The hosts judge the bundles again.
		return false
	case NewHost:
		// Starting a new cluster on a running cluster's hosts requires --overwrite on each of them.
		return refusesKey || hasOtherAuthority && !c.Overwrite
	case Refresh, Inherit:
		return refusesKey || hasOtherAuthority
	}
	return refusesKey
}
