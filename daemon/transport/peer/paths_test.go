package peer

import (
	"strings"
	"testing"
	"time"
)

// Another process may accept connections at a second address while the member restarts.
func TestPaths_LeaveAnAddressThatMisleads(t *testing.T) {
	t.Parallel()
	var p Paths
	expect := func(want string) {
		t.Helper()
		if got := strings.Join(p.latest("db1:9601").order([]string{"a", "b", "c"}), ""); got != want {
			t.Errorf("the order is %s, want %s", got, want)
		}
	}

	expect("abc")
	p.connected("db1:9601", "b", time.Millisecond)
	expect("bac")
	p.misled("db1:9601")
	expect("cab")
	p.connected("db1:9601", "former", time.Millisecond)
	expect("abc")
}
