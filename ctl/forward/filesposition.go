package forward

import (
	"github.com/tidaldb/tidal/daemon/api/position"
)

// reaches reports whether position a is at or after position b. It returns false if they cannot be compared.
func reaches(a, b string) bool {
	p, errP := position.Parse(a)
	q, errQ := position.Parse(b)
	return errP == nil && errQ == nil && p.History == q.History && p.Compare(q) >= 0
}
