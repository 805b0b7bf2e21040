package status

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
)

// The verdict on an isolated member is the same whether it leads or follows, and names all that it cannot reach.
func TestAggregate_AnIsolatedMemberIsTheOneThatIsCutOff(t *testing.T) {
	for leader, want := range map[string]string{
		"1": "fault f-1 on a cuts it off from b, c until 12:00:20Z; the others are electing a new leader",
		"2": "fault f-1 on a cuts it off from b, c until 12:00:20Z",
	} {
		rows := []Report{says("1", "a", leader, 7, 125, 0), says("2", "b", leader, 7, 125, 0), says("3", "c", leader, 7, 125, 0)}
		keeps("b", "drop", "both")(rows[0].Local, nil)
		keeps("c", "drop", "both")(rows[0].Local, nil)
		s := aggregate("a", rows, testNow)
		if s.Health.Level != api.HealthDegraded || s.Quorum.Up != 2 || s.Quorum.Spare != 0 ||
			s.Health.Reasons[0] != (api.Reason{Code: api.ReasonPartitioned, Member: "a", Detail: want}) {
			t.Errorf("leader %s: %+v, %+v; want degraded, 2 voters up and %q", leader, s.Health, s.Quorum, want)
		}

		// Without a majority on the other side, the alarm is true.
		rows[2] = silent("3", "c", "timeout")
		if s := aggregate("a", rows, testNow); s.Health.Level != api.HealthCritical || s.Quorum.Up != 1 {
			t.Errorf("leader %s, c is down: %+v, %+v; want critical and 1 voter up", leader, s.Health, s.Quorum)
		}
	}
}
