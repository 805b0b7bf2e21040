package forecast

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
)

// Objections returns the check of the links if it fails, and otherwise nothing. A command adds it to the checks of its own.
func (r Result) Objections() []api.Check {
	if c := r.LinksCheck(); !c.OK {
		return []api.Check{c}
	}
	return nil
}

// Explain returns w with the bad links that its member has in s. If the leader that has answered runs an earlier release, which does not
// consult the forecast, Explain adds the objections too.
func Explain(w api.Why, s api.Status) api.Why {
	w.Questions = slices.Clone(w.Questions)
	if !w.Forecasted {
		picture := PictureOf(s)
		for i, q := range w.Questions {
			w.Questions[i] = picture.objectTo(q, w)
		}
	}

	if bad := Links(s.BadLinks).Of(w.Member); len(bad) > 0 {
		w.Questions = append(w.Questions, api.Question{Question: api.WhyLinks, Detail: bad.Describe(), Checks: []api.Check{}})
	}
	w.Forecasted = true
	return w
}

// Upgrade returns the response of an earlier release as a member of this one would give it. It changes no other response.
func Upgrade(w api.Why, s api.Status) api.Why {
	if w.Forecasted {
		return w
	}
	return Explain(w, s)
}

// objectTo returns a question of w with the objections of the forecast.
func (p Picture) objectTo(q api.Question, w api.Why) api.Question {
	var change Change
	var refusal string
	switch {
	case !q.OK:
		return q
	case q.Question == api.WhyLeader && p.Leader != w.Member:
		change, refusal = Change{Leader: w.Member}, "it could not lead"
	case q.Question == api.WhyRemove && w.Role != api.RoleRemoved:
		change, refusal = Removal(w.Member, ""), "it could not be removed"
	default:
		return q
	}

	objections := Of(p, change).Objections()
	if len(objections) == 0 {
		return q
	}
	return api.Question{Question: q.Question, Detail: refusal, Checks: slices.Concat(q.Checks, objections)}
}
