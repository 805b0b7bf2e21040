package forward

import (
	"github.com/tidaldb/tidal/daemon/change/position"
)

// reaches reports whether the position a is b or a later one. It is false if they cannot be compared.
func reaches(a, b string) bool {
	p, errP := position.Parse(a)
	q, errQ := position.Parse(b)
	return errP == nil && errQ == nil && p.History == q.History && p.Compare(q) >= 0
}
