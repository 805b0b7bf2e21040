package cluster

import (
	"slices"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/forecast"
)

// whyLinks is the question that withLinks adds.
const whyLinks = "links"

// withLinks returns the questions about a member with what the links add to them, so that they agree with the commands. The gates of
// the leader know only its own links.
func withLinks(w api.Why, s api.Status) []api.Question {
	picture := forecast.PictureOf(s)
	questions := slices.Clone(w.Questions)
	for i, q := range questions {
		var change forecast.Change
		var refusal string
		switch {
		case q.Question == api.WhyLeader && picture.Leader != w.Member:
			change, refusal = forecast.Change{Leader: w.Member}, "it could not lead"
		case q.Question == api.WhyRemove && w.Role != api.RoleRemoved:
			change, refusal = forecast.Removal(w.Member, ""), "it could not be removed"
		default:
			continue
		}

		if check := forecast.Of(picture, change).LinksCheck(); !check.OK && q.OK {
			questions[i] = api.Question{Question: q.Question, Detail: refusal, Checks: append(slices.Clip(q.Checks), check)}
		}
	}

	if bad := forecast.Links(s.BadLinks).Of(w.Member); len(bad) > 0 {
		questions = append(questions, api.Question{Question: whyLinks, Detail: bad.Describe(), Checks: []api.Check{}})
	}
	return questions
}
