package forward

import (
	"cmp"
	"math"
	"strconv"
	"strings"
)

// position is the id of a line of a feed: "history-index-record", "history-index" after a whole entry of the log, or
// "history-index@row" within a snapshot. tidalctl does not link package change, which defines the order.
type position struct {
	history       string
	index, record uint64
	row           string // in hex digits, which keep the order
}

func parsePosition(id string) (p position, ok bool) {
	place, row, _ := strings.Cut(id, "@")
	history, rest, _ := strings.Cut(place, "-")
	index, record, hasRecord := strings.Cut(rest, "-")
	p = position{history: history, record: math.MaxUint64, row: cmp.Or(row, "z")} // the end of a snapshot follows all its rows
	var err error
	p.index, err = strconv.ParseUint(index, 10, 64)
	if err == nil && hasRecord {
		p.record, err = strconv.ParseUint(record, 10, 64)
	}
	return p, err == nil
}

// reaches reports whether the position a is b or a later one. It is false if they cannot be compared.
func reaches(a, b string) bool {
	p, okP := parsePosition(a)
	q, okQ := parsePosition(b)
	return okP && okQ && p.history == q.history &&
		cmp.Or(cmp.Compare(p.index, q.index), cmp.Compare(p.record, q.record), cmp.Compare(p.row, q.row)) >= 0
}
