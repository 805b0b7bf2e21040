package doctor

import (
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// measured is a check's raw result, before it is compared with the limit.
type measured struct {
	value   *int64 // worst value across members, or nil if unknown
	limit   int64  // the members' configured limit, or 0 for the symptom's default
	fails   bool   // fail regardless of value, for example if there is no backup to measure
	passes  bool   // pass regardless of value, for example if the feature is unused
	certain bool   // missing reports could not change the result
	minor   bool   // if the check fails, that is only a warning
	members []string
	row     api.Region // the first member's status; set by worst and least
	name    string     // name of the single affected object, if it is not a member
	detail  string
	brief   bool   // omit detail from the sentence if the check passes
	command string // overrides the symptom's command if the check fails
	lead    string // introduces command, instead of the symptom's Lead
}

// withCure returns m with c as its advice, unless c is zero.
func (m measured) withCure(c cure) measured {
	if c.command != "" {
		m.lead = c.lead
		m.command = c.command
	}
	return m
}

// tally collects what a check counts. A member or a detail is listed once, however often it is found.
type tally struct {
	count            int64
	members, details []string
}

// add counts one case. member and detail may be empty.
func (t *tally) add(member, detail string) {
	t.count++
	if member != "" && !slices.Contains(t.members, member) {
		t.members = append(t.members, member)
	}
	if detail != "" && !slices.Contains(t.details, detail) {
		t.details = append(t.details, detail)
	}
}

// blame adds members without incrementing the count.
func (t *tally) blame(members []string) {
	for _, member := range members {
		if !slices.Contains(t.members, member) {
			t.members = append(t.members, member)
		}
	}
}

func (t *tally) measured() measured {
	return measured{value: &t.count, members: t.members, detail: strings.Join(t.details, "; ")}
}

// worst returns the highest value across members. value returns nil for members whose value is unknown.
func worst(s Input, value func(api.Region) *int64) measured {
	var m measured
	for _, r := range s.Regions {
		v := value(r)
		switch {
		case v == nil || m.value != nil && *v < *m.value:
		case m.value != nil && *v == *m.value:
			m.members = append(m.members, r.Name)
		default:
			m = measured{value: v, members: []string{r.Name}, row: r}
		}
	}
	return m
}

// least is like worst for a property whose lowest value is the worst.
func least(s Input, value func(api.Region) *int64) measured {
	m := worst(s, func(r api.Region) *int64 {
		if v := value(r); v != nil {
			return new(-*v)
		}
		return nil
	})
	if m.value != nil {
		m.value = new(-*m.value)
	}
	return m
}
