package past

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/tidaldb/tidal/runbooks"
)

func anyDrill(Header) bool { return true }

func TestJournal_IsAbandonedOnlyWithoutItsProcess(t *testing.T) {
	dir := t.TempDir()
	j, err := NewJournal(dir, Header{Name: "shop"})
	if err != nil {
		t.Fatal(err)
	}
	first, second := runbooks.Undo{Number: 1, Command: "a\nb"}, runbooks.Undo{Number: 2, Command: "c"}
	j.Begin(runbooks.Baseline{ClusterID: "c"})
	j.Add(first)
	j.Add(second)
	j.Done(second)
	if len(Abandoned(dir, anyDrill)) > 0 {
		t.Fatal("the journal of a running drill was taken")
	}
	if err := j.Finish(); err != nil {
		t.Fatal(err)
	}

	if len(Abandoned(dir, func(h Header) bool { return h.Baseline.ClusterID != "c" })) > 0 {
		t.Fatal("the journal of another cluster was taken")
	}
	left := Abandoned(dir, anyDrill)
	if len(left) != 1 || !slices.Equal(left[0].Undos, []runbooks.Undo{first}) {
		t.Fatalf("%+v is left, want the first undo command", left)
	}
	left[0].Done(first)
	if err := left[0].Finish(); err != nil || len(newestFirst(dir, "")) > 0 {
		t.Errorf("the journal was not removed: %v", err)
	}
}

// Whatever a crash has left at the end of a journal, a command that has succeeded since then is not offered again.
func FuzzJournal(f *testing.F) {
	const last = `{"add":{"number":2,"command":"start b"}}` + "\n"
	for _, n := range []int{0, 1, 9, 30, len(last) - 1, len(last)} {
		f.Add(last[:n])
	}
	f.Fuzz(func(t *testing.T, end string) {
		dir := t.TempDir()
		text := `{"header":{}}` + "\n" + `{"add":{"number":1}}` + "\n" + end
		if err := os.WriteFile(filepath.Join(dir, journalExtension), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}

		j := Abandoned(dir, anyDrill)[0]
		j.Done(runbooks.Undo{Number: 1})
		if err := j.Close(); err != nil {
			t.Fatal(err)
		}
		again := Abandoned(dir, anyDrill)[0]
		if err := again.Close(); err != nil || !slices.Equal(again.Undos, j.Undos) {
			t.Errorf("%v is left, want %v: %v", again.Undos, j.Undos, err)
		}
	})
}
