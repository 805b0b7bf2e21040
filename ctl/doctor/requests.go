package doctor

import (
	"fmt"
	"slices"
	"time"

	"github.com/tidaldb/tidal/ctl/doctor/traffic"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/tui/words"
)

const (
	// errorsLast is how long after its last request a kind of errors counts as continuing.
	errorsLast = 10 * time.Second

	// leastErrors keeps an operator's few mistakes on an idle cluster from being a finding.
	leastErrors = 10
)

// cause is the kind of requests that failed most often in the last minute.
type cause struct {
	words   string // the row and the code; empty: no request failed
	members []string
	total   uint64 // the failed requests of all kinds
}

// causeAmong finds the cause among the failing requests for which counts returns true. now is the time by the member's clock.
func causeAmong(s Input, counts func(row api.RequestRow, now time.Time) bool) (c cause) {
	var members []traffic.Member
	for _, r := range s.Regions {
		if r.Upkeep == nil {
			continue
		}
		now := s.At
		if r.ClockSkewMS != nil { // Only a late clock could hide errors.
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

// requestErrors measures the share of the last minute's requests that got an error which still occurs, whether the fault is
// the client's or the cluster's. Unlike requests_fail it reacts within seconds, in both directions.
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
