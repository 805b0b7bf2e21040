package doctor

import (
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/base/words"
	"github.com/tidaldb/tidal/ctl/doctor/traffic"
	"github.com/tidaldb/tidal/daemon/api"
)

const (
	// errorsLast is how long an error counts as ongoing after its last occurrence.
	errorsLast = 10 * time.Second

	// leastErrors is the minimum error count for a finding, so that a few operator typos on an idle cluster
	// do not trigger one.
	leastErrors = 10
)

// cause describes the kind of request that failed most often in the last minute.
type cause struct {
	words   string // error code and request source; empty if no request failed
	members []string
	total   uint64 // the failed requests of all kinds
}

// causeAmong finds the most common failure among the rows that counts selects. The now passed to counts is
// adjusted for the member's clock skew.
func causeAmong(s Input, counts func(row api.RequestRow, now time.Time) bool) (c cause) {
	var members []traffic.Member
	for _, r := range s.Regions {
		if r.Upkeep == nil {
			continue
		}
		now := s.At
		if r.ClockSkewMS != nil { // Only a clock that is behind could hide errors.
			now = now.Add(-(time.Duration(*r.ClockSkewMS) * time.Millisecond).Abs())
		}
		rows := slices.DeleteFunc(slices.Clone(r.Upkeep.Failing), func(row api.RequestRow) bool { return !counts(row, now) })
		members = append(members, traffic.Member{Name: r.Name, Requests: api.Requests{Rows: rows}})
	}
	for _, row := range traffic.Merge(members) {
		if c.words == "" && row.Failed > 0 {
			c.words, c.members = row.Errors[0].Name()+" on "+row.String(), row.Members
		}
		c.total += row.Failed
	}
	return c
}

// requestErrors measures the percentage of the last minute's requests that failed with an ongoing client or
// server error. Unlike requests_fail, it both fires and clears within seconds.
func requestErrors(s Input) measured {
	c := causeAmong(s, func(row api.RequestRow, now time.Time) bool {
		return !traffic.Expected(row.Code) && now.Sub(row.LastAt) <= errorsLast
	})
	if c.total < leastErrors {
		return measured{value: new(int64(0))}
	}
	total := c.total
	for _, r := range s.Regions {
		if r.Upkeep != nil {
			total += r.Upkeep.Succeeded
		}
	}
	return measured{
		value: new(int64(100 * c.total / total)), members: c.members,
		detail: fmt.Sprintf("%s; %s errors in the last minute", c.words, words.Count(c.total)),
	}
}
