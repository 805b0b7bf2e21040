package apply

import "testing"

func TestRest_ReleasesTheRowsOnceWritesHaveStopped(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	defer g.close()
	g.write(doc("a", `{}`), view("a"))

	g.m.Rest()
	if len(g.m.rows.rows) == 0 {
		t.Error("the rows were released right after a write")
	}
	g.m.Rest()
	if n := len(g.m.rows.rows); n != 0 {
		t.Errorf("an idle machine keeps %d rows", n)
	}

	g.write(view("a"))
	if got := g.signals("a"); got != 2 {
		t.Errorf("the item has %d signals, want 2", got)
	}
}
