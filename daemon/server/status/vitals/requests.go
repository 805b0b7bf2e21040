package vitals

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/api/latency"
)

// The bounds of a requestTable, which takes about 6 MB if every period is full.
const (
	period  = 10 // length of a period in seconds
	periods = api.VitalsSeconds/period + 1

	// Once a period has fewRows rows, only existing collections get new ones. Once it has mostRows, new kinds
	// of request are grouped by error code alone.
	fewRows  = 32
	mostRows = 256

	mostLatest  = 512
	mostFailing = 8
)

// requestTable counts the requests of the last five minutes by their kind.
type requestTable struct {
	mu     sync.Mutex
	ring   [periods]requestPeriod
	latest []api.Request
}

type requestPeriod struct {
	number int // sequence number of the period
	rows   map[api.RequestKind]*requestRow
}

type requestRow struct {
	api.RequestRow
	latency latency.Live
	notable int
}

// add counts the requests of from, but not their latencies.
func (row *requestRow) add(from *api.RequestRow) {
	row.Count += from.Count
	row.LastAt = from.LastAt
	if from.Slowest.TookMS >= row.Slowest.TookMS {
		row.Slowest = from.Slowest
	}
}

// row returns the row of a kind, which it creates if there is none.
func (p *requestPeriod) row(kind api.RequestKind) *requestRow {
	if p.rows == nil {
		p.rows = map[api.RequestKind]*requestRow{}
	}
	row := p.rows[kind]
	if row == nil {
		row = &requestRow{RequestRow: api.RequestRow{RequestKind: kind}}
		p.rows[kind] = row
	}
	return row
}

// Request counts the finished request q, and also keeps it individually if it is notable. It returns the
// number of notable requests of the same kind in the current ten-second period. exists reports whether a
// collection exists; it is rarely called, and may block.
func (r *Recorder) Request(q api.Request, notable bool, exists func(collection string) bool) int {
	t, kind, number := &r.requests, q.RequestKind, int(time.Since(r.created)/time.Second/period)
	p := &t.ring[number%periods]
	t.mu.Lock()
	defer t.mu.Unlock()
	if p.number < number {
		*p = requestPeriod{number: number}
	}
	if len(p.rows) >= fewRows && kind.Collection != "" && p.rows[kind] == nil {
		t.mu.Unlock()
		if !exists(kind.Collection) {
			kind.Collection = api.Other
		}
		t.mu.Lock()
	}
	if len(p.rows) >= mostRows && p.rows[kind] == nil {
		kind = api.RequestKind{Route: api.Other, Status: kind.Status, Code: kind.Code}
	}
	row := p.row(kind)
	row.add(&api.RequestRow{Count: 1, LastAt: q.At, Slowest: q})
	if q.TookMS > 0 {
		row.latency.Observe(time.Duration(q.TookMS * 1e6))
	}
	if notable {
		row.notable++
		t.latest = append(t.latest[max(len(t.latest)+1-mostLatest, 0):], q)
	}
	return row.notable
}

// visitRows passes the rows of the periods that overlap the last seconds to visit, oldest first. It returns the number of
// seconds that those periods cover.
func (r *Recorder) visitRows(seconds int, visit func(*requestRow)) float64 {
	t := &r.requests
	age := time.Since(r.created).Seconds()
	first := max(int(age)-seconds, 0) / period

	for number := first; number <= int(age)/period; number++ {
		t.mu.Lock() // Lock for one period at a time, because requests wait on this mutex.
		if p := &t.ring[number%periods]; p.number == number {
			for _, row := range p.rows {
				visit(row)
			}
		}
		t.mu.Unlock()
	}
	return age - float64(first*period)
}

// Requests returns the requests of the periods that overlap the last seconds, from 1 to api.VitalsSeconds.
func (r *Recorder) Requests(seconds int) (out api.Requests) {
	var sum requestPeriod
	out.Seconds = r.visitRows(seconds, func(from *requestRow) {
		row := sum.row(from.RequestKind)
		row.add(&from.RequestRow)
		row.latency.Add(&from.latency)
	})
	for _, row := range sum.rows {
		row.Histogram = row.latency.Take()
		out.Rows = append(out.Rows, row.RequestRow)
	}

	t := &r.requests
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, q := range t.latest {
		if time.Since(q.At).Seconds() <= out.Seconds {
			out.Latest = append(out.Latest, q)
		}
	}
	return out
}

// Failing returns the values of api.Upkeep.Failing and api.Upkeep.Succeeded.
func (r *Recorder) Failing() (rows []api.RequestRow, succeeded uint64) {
	// Every status request gets here, so it skips the histograms that Requests would merge.
	var failed requestPeriod
	r.visitRows(60, func(from *requestRow) {
		switch {
		case strings.Contains(from.Route, " /cluster/"): // It is from an operator or a member that joins, and not from an application.
		case from.Status == 0:
			succeeded += from.Count
		default:
			failed.row(from.RequestKind).add(&from.RequestRow)
		}
	})

	for _, row := range failed.rows {
		row.Slowest = api.Request{}
		rows = append(rows, row.RequestRow)
	}
	slices.SortFunc(rows, func(a, b api.RequestRow) int {
		return cmp.Or(b.Status/100-a.Status/100, cmp.Compare(b.Count, a.Count))
	})
	return rows[:min(len(rows), mostFailing)], succeeded
}
