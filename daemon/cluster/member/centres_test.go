package member

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/index/vector/vectortest"
	"github.com/tidaldb/tidal/daemon/model/entity"
	"github.com/tidaldb/tidal/daemon/query/codes"
	"github.com/tidaldb/tidal/daemon/replication/consensus"
	"github.com/tidaldb/tidal/testenv"
)

func (n *node) centres() []byte {
	n.lab.t.Helper()
	view := n.replica.View()
	defer func() { _ = view.Close() }()
	record, _, err := view.Get(entity.CentresKey(entity.DefaultCollection().ID))
	if err != nil {
		n.lab.t.Fatal(err)
	}
	return bytes.Clone(record)
}

func TestTrainer_GivesAllMembersTheSameCentres(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	l := newLab(t, "a", "b", "c")
	leader := l.leader()
	l.until("the leader to be ready", func() bool { return leader.m.Status().Ready })
	appends := func(n *node) bool {
		t.Helper()
		applied, err := (&trainer{leads: n.m.leadership.Leads, log: n.m.log}).next(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return applied != nil
	}
	const step = 2000
	for first := 0; first < codes.ListsFrom+step; first += step {
		if first < codes.ListsFrom && appends(leader) {
			t.Fatalf("centres for %d embeddings", first)
		}
		var w command.Write
		for n := first; n < first+step; n++ {
			id, v := fmt.Sprint(n), vectortest.Bytes(vectortest.Unclustered(4, n))
			w.Records = append(w.Records, command.Item{ID: id, Attrs: []byte("{}")}, command.Embedding{Item: id, Vector: v})
		}
		if _, err := leader.driver.Write(command.EncodeWrite(w), consensus.AckQuorum); err != nil {
			t.Fatal(err)
		}
		l.write()
	}
	if appends(l.other(leader)) || !appends(leader) {
		t.Fatal("a follower appends centres, or the leader does not")
	}
	for _, n := range l.nodes {
		l.until("the centres on "+n.name, func() bool { return len(n.centres()) > 0 && bytes.Equal(n.centres(), leader.centres()) })
	}
	if appends(leader) {
		t.Error("the leader appends centres again")
	}
}
