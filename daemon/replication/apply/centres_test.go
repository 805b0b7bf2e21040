package apply

import (
	"bytes"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/tidaldb/tidal/daemon/base/ident"
	"github.com/tidaldb/tidal/daemon/command"
	"github.com/tidaldb/tidal/daemon/index/vector"
	"github.com/tidaldb/tidal/daemon/index/vector/vectortest"
	"github.com/tidaldb/tidal/daemon/model/entity"
)

func TestCentres_AreCheckedAndPartOfTheDigest(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	embedding := func(dimension, n int) []byte { return vectortest.Bytes(vectortest.Unclustered(dimension, n)) }
	centres := func(dimension, n int) []byte {
		code, _ := vector.Encode(nil, embedding(dimension, n))
		c, err := vector.Train(t.Context(), code, dimension, 1)
		if err != nil {
			t.Fatal(err)
		}
		return c.Append(nil)
	}
	expect := func(what string, refused int, want []byte, records ...command.Record) {
		t.Helper()
		out := g.write(records...)
		got, _, err := g.store.Get(entity.CentresKey(entity.DefaultCollection().ID))
		if err != nil || len(out.Refused) != refused || !bytes.Equal(got, want) {
			t.Errorf("%s: refused %v; the state has %x, %v, want %x", what, out.Refused, got, err, want)
		}
		view := g.store.NewView()
		defer func() { _ = view.Close() }()
		if err := Scrub(view, nil); err != nil {
			t.Errorf("%s: %v", what, err)
		}
	}
	g.write(command.Embedding{Item: "a", Vector: embedding(8, 0)})
	first, second := centres(8, 1), centres(8, 2)
	expect("without the capability", 1, nil, command.Centres{Data: first})
	if err := g.m.Apply([]*Run{{Entries: []*pb.Entry{g.next(command.EncodeFeature(ident.CapFinding))}}}); err != nil {
		t.Fatal(err)
	}
	expect("the first ones", 0, first, command.Centres{Data: first})
	expect("twice in a batch", 0, second, command.Centres{}, command.Centres{Data: second})
	expect("bad ones", 3, second,
		command.Centres{Data: first[:len(first)-1]}, command.Centres{Data: centres(9, 1)}, command.Centres{Collection: "none", Data: first})
	expect("none", 0, nil, command.Centres{})
}
