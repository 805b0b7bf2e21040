package doctor

import (
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
)

// measured is what a status says of a symptom.
type measured struct {
	value   *int64 // of the member with the worst one; nil: not known
	limit   int64  // as the members have it configured; 0: that of the symptom
	fails   bool   // whatever the value is, for example because there is no backup to measure
	passes  bool   // whatever the value is, for example because the cluster does not use the feature
	certain bool   // no report of another member could change the result
	minor   bool   // if the check fails, that is only a warning
	members []string
	row     api.Region // of the first member, if worst or least has found it
	name    string     // of the one case that was counted, if that is no member
	detail  string
	brief   bool   // the detail adds nothing to the sentence of a check that passes
	command string // in the place of that of the symptom, if the check fails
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

// blame names members without counting a case.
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

// worst returns the highest value that a member has; value returns nil where it is not known.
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
