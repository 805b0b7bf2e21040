package viewmodel

import (
	"fmt"

	"github.com/tidaldb/tidal/ctl/base/words"
)

// Question is something that a member may be able to do, with the checks that decide it, as `tidalctl why` prints them.
type Question struct {
	Check
	Checks []Check
}

// Check is one condition. Mark is MarkUp if it holds, MarkSlow if it holds and predicts harm, MarkDown if it does not hold, and
// MarkUnknown if no member can tell.
type Check struct {
	Name, Detail string
	Mark         Mark
}

// questions returns the checks of a member, or one line that says why there are none.
func (b *builder) questions(member string) []Question {
	why := b.good.Why
	if why == nil || why.Member != member || b.out.Old {
		detail := "not available yet; see tidalctl why " + words.Quote(member)
		if b.good.WhyError != "" {
			detail = "could not be read: " + b.good.WhyError
		}
		return []Question{{Check: Check{"checks", detail, MarkUnknown}}}
	}
	mark := map[bool]Mark{true: MarkUp, false: MarkDown}
	var out []Question
	for _, q := range why.Questions {
		question := Question{Check: Check{q.Question, q.Detail, mark[q.OK]}}
		for _, c := range q.Checks {
			detail := c.Detail
			if !c.OK && c.Measured != nil && c.Threshold != nil {
				detail += fmt.Sprintf(" (%s, limit %s)", words.Quantity(*c.Measured, c.Unit), words.Quantity(*c.Threshold, c.Unit))
			}
			check := Check{c.Code, detail, mark[c.OK]}
			if c.OK && c.Warning {
				check.Mark = MarkSlow
			}
			question.Checks = append(question.Checks, check)
		}
		out = append(out, question)
	}
	for _, u := range why.Unknown {
		out = append(out, Question{Check: Check{u.Code, u.Detail, MarkUnknown}})
	}
	return out
}
