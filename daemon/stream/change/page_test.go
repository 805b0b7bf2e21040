package change_test

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/stream/change"
)

// Without the time, a consumer could not tell whether a dated deletion covers the row.
func TestAppendRows_DatesEveryHardNegative(t *testing.T) {
	t.Parallel()
	c := entity.DefaultCollection()
	hidden := change.Pair{
		Key:   entity.AppendHardNegKey(nil, c.ID, "ada", "heat"),
		Value: entity.HardNeg{Hidden: true, Stamp: ident.MakeStamp(at)}.Append(nil),
	}

	collections := map[entity.CollectionID]entity.Collection{c.ID: c}
	rows, _, err := hidden.AppendRows(nil, change.Position{History: "0000000a"}, collections, entity.Salt{}, change.Filter{})
	if err != nil || len(rows) != 1 {
		t.Fatalf("got %d rows and the error %v, want one row", len(rows), err)
	}
	if got := rows[0].At; got == nil || got.UnixMilli() != at {
		t.Errorf("the row is %s, want the time %d", rows[0].Text, at)
	}
}
