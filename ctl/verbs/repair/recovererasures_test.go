package repair

import (
	"encoding/binary"
	"encoding/json"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

func TestWithStores_KeepsThePlanWithinTheRequestLimit(t *testing.T) {
	t.Parallel()
	users := make(entity.Erasures, 50_000)
	for i := range users {
		binary.BigEndian.PutUint32(users[i].User[:], uint32(i))
		users[i].Deletion = entity.Deletion{Collection: strings.Repeat("c", 250), Stamp: ident.MakeStamp(int64(i + 1))}
	}

	answer := withStores(api.RecoverPlan{}, true, tombstones{}, []storeReport{{Store: "/backups", users: users}})
	body, err := json.Marshal(answer.Plan)
	if err != nil || len(body) > api.MaxRecoverPlanBytes {
		t.Fatalf("the plan has %d bytes, %v", len(body), err)
	}

	erased, err := entity.DecodeErasures(answer.Plan.Erasures)
	if err != nil || len(erased) < 40_000 || erased[0] != users[len(users)-len(erased)] {
		t.Errorf("the plan has %d deletions, %v; want the most recent ones that fit", len(erased), err)
	}
	if losses := strings.Join(answer.Plan.MayLose, "\n"); !strings.Contains(losses, "do not fit in a plan") {
		t.Errorf("the plan does not mention the omitted deletions:\n%s", losses)
	}
}
