// Package judge decides whether a bundle is too old to be used. No other package does. It is pure, and ../DESIGN.md has the invariant
// that it keeps.
//
// Callers: packages bundle and setup, and the commands "init", "bundle", "start" and "join".
package judge

import (
	"github.com/tidaldb/tidal/ctl/setup/edition"
	"github.com/tidaldb/tidal/ctl/setup/survey"
)

// Judge returns why a bundle must not be used, or nil if it may.
func Judge(c Case) *Refusal {
	if c.isRejected() {
		return &Refusal{Reason: Rejected, Detail: c.Bundle.Name + " is outdated, or does not belong to the running cluster: " + survey.WhyFailed(c.SurveyErr)}
	}

	for _, w := range c.witnesses() {
		// The author of the bundle knew all that this witness has revoked, so whatever the bundle adds is meant.
		if w.relation == edition.Descends {
			continue
		}

		// The bundle could undo a change, such as a new key or a setting. Some purposes accept that.
		isBehind := w.relation == edition.Precedes || w.relation == edition.Diverges
		if isBehind && !w.excuses {
			return w.behind
		}

		// A revoked credential stays revoked. No purpose and no flag makes an exception.
		if w.revives != nil {
			return w.revives
		}
	}
	return nil
}

// isRejected reports whether the members have refused the survey in a way that shows the credentials of the bundle to be retired.
func (c Case) isRejected() bool {
	refusesKey := survey.RefusesKey(c.SurveyErr)
	hasOtherAuthority := survey.HasOtherAuthority(c.SurveyErr)

	switch c.Purpose {
	case Write:
		// The operator may be replacing those very credentials. The hosts judge the bundles again.
		return false
	case NewHost:
		// To begin another cluster on the hosts of one that runs, each of them needs --overwrite.
		return refusesKey || hasOtherAuthority && !c.Overwrite
	case Refresh, Inherit:
		return refusesKey || hasOtherAuthority
	}
	return refusesKey
}
