package peer

import "testing"

// However long a peer has been away, a process that starts at its address is called before it creates a cluster, also if
// the attempts alternate between two addresses.
func TestPause_IsShortWhereAnEmptyMemberMayStart(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		failure Failure
		reason  string
		short   bool
	}{
		{FailureRefused, "", true},
		{FailureRefusal, ReasonNotInitialized, true},
		{FailureRefusal, ReasonWrongCluster, true},
		{FailureRefusal, ReasonAmnesia, false},
		{FailureTimeout, "", false},
	} {
		p := pause{maxPause}
		p.limit(tc.failure, tc.reason)
		if d := p.next(); (2*d < CallWait) != tc.short {
			t.Errorf("%+v: the pause is %s, and an empty member waits %s", tc, d, CallWait)
		}
	}
}
