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

// The flush loop calls Rest, and must go on while a commit waits for disk space.
func TestRest_DoesNotWaitForACommit(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	defer g.close()

	g.m.committing.Lock()
	defer g.m.committing.Unlock()

	g.m.rows.used = true
	g.m.Rest()
	if !g.m.rows.used {
		t.Error("a machine that is committing counts as idle")
	}
}
