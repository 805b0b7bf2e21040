package daemon

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/model/journal"
	"github.com/tidaldb/tidal/testenv"
)

// recordedOutcome returns the text of the event in which one of the members recorded the success of an operation.
func recordedOutcome(t *testing.T, members []*site, op string) string {
	t.Helper()
	for _, s := range members {
		_, body := request(t, http.MethodGet, s.url()+"/cluster/events", "")
		for line := range strings.Lines(body) {
			var e api.Event
			if err := json.Unmarshal([]byte(line), &e); err != nil {
				t.Fatal(err)
			}

			isEnd := e.Kind == string(journal.KindOperationEnded) && strings.HasSuffix(e.Text, "operation "+op)
			if isEnd && strings.Contains(e.Text, "is done") {
				return e.Text
			}
		}
	}
	t.Fatalf("no member has recorded the success of %s", op)
	return ""
}

func TestEvents_SayWhetherAMembershipChangeHadAnEffect(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	voters := startVoters(t, "a", "b", "c")
	voters[2].stop()

	for i, tc := range []struct {
		verb, name string
		unchanged  bool
	}{
		{"promote", "b", true},
		{"replace", "c", false},
		{"remove", "c", false},
		{"remove", "c", true},
	} {
		op := fmt.Sprint("op-", i)
		voters[0].ask("/cluster/members/"+tc.verb, fmt.Sprintf(`{"name":%q,"operation_id":%q}`, tc.name, op), `{"ok":true`)

		text := recordedOutcome(t, voters[:2], op)
		if strings.Contains(text, "changed nothing") != tc.unchanged {
			t.Errorf("%+v is recorded as %q", tc, text)
		}
	}
}
