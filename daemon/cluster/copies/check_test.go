package copies

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
)

func TestRight(t *testing.T) {
	for _, tc := range []struct {
		name    string
		sums    string // a letter for each member from 1 on; '.': it has not reported
		copies  int
		trusted ident.MemberID
		want    byte // 0: not known
	}{
		{"all are equal", "aaa", 3, 0, 'a'},
		{"one differs", "aba", 3, 0, 'a'},
		{"a majority of the copies, not of the reports", "aab.", 4, 0, 0},
		{"two differ", "ab", 2, 0, 0},
		{"an operator trusts one", "ab", 2, 2, 'b'},
		{"the trusted member has no copy", "aba", 3, 9, 'a'},
		{"one has reported", "a..", 3, 0, 0},
		{"there is one copy", "a", 1, 0, 'a'},
	} {
		reports := map[ident.MemberID][32]byte{}
		for i, c := range []byte(tc.sums) {
			if c != '.' {
				reports[ident.MemberID(i+1)] = [32]byte{c}
			}
		}
		if sum, ok := right(reports, tc.copies, tc.trusted); ok != (tc.want != 0) || ok && sum != [32]byte{tc.want} {
			t.Errorf("%s: %q, %t, want %q", tc.name, sum[0], ok, tc.want)
		}
	}
}
