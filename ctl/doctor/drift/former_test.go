package drift

import (
	"reflect"
	"testing"
	"time"

	"github.com/tidaldb/tidal/daemon/api"
)

func TestFormerSecrets_FindsTheMembersThatLackOne(t *testing.T) {
	t.Parallel()
	now := time.Now()
	live := api.FormerSecret{Fingerprint: "1", Until: now.Add(time.Hour), Key: "shop"}
	expired := api.FormerSecret{Fingerprint: "2", Until: now}

	got := FormerSecrets([]Member{
		{Name: "a", Setup: api.Setup{FormerSecrets: []api.FormerSecret{expired, live}}},
		{Name: "b", Setup: api.Setup{FormerSecrets: []api.FormerSecret{live}}},
		{Name: "c", Setup: api.Setup{FormerSecrets: []api.FormerSecret{}}},
		{Name: "earlier release"},
	}, now)
	if want := []FormerSecret{{FormerSecret: live, Members: []string{"a", "b"}, Lacking: []string{"c"}}}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
