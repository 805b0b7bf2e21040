package data_test

import (
	"testing"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/server/data"
	"github.com/tidaldb/tidal/daemon/server/ops/opstest"
)

func TestRead_ReportsNoIndexThatARecoveryHasReserved(t *testing.T) {
	t.Parallel()
	m := opstest.New(t, opstest.Genesis("a"), "a")
	d := newData(t, m)
	written, err := d.Write(t.Context(), write(command.Item{ID: "i", Attrs: []byte(`{}`)}))
	if err != nil {
		t.Fatal(err)
	}
	kept := written.ID.Index

	for _, step := range []struct {
		payload []byte
		want    uint64
	}{{command.EncodeReserve(2), kept}, {nil, kept}, {nil, kept + 3}} {
		m.Apply(t, step.payload)

		item, _, err := d.Item(t.Context(), command.DefaultCollection, "i", data.Read{MinIndex: step.want})
		if err != nil || item.AppliedIndex != step.want {
			t.Errorf("the read reports index %d, %v, want %d", item.AppliedIndex, err, step.want)
		}
		_, _, err = d.Item(t.Context(), command.DefaultCollection, "i", data.Read{MinIndex: kept + 1})
		if err == nil || api.ProblemOf(err).Code != api.CodeHistoryChanged {
			t.Errorf("a read of the first lost index: %v", err)
		}
	}
}
