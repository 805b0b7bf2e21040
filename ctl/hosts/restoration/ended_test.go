//go:build linux

package restoration_test

import (
	"os"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/hosts/restoration"
	"github.com/tidaldb/tidal/ctl/hosts/restoration/onhost"
)

// formedWithout returns a world whose restored cluster serves, although the voter at index has not loaded the backup yet.
func formedWithout(t *testing.T, index int) (*world, *machine) {
	w := newWorld(t)
	w.killBefore(restoration.Await)
	late := w.machines[index]
	late.interruptLoading()

	return w, late
}

func (m *machine) loseCopy() {
	dir, _, _ := strings.Cut(m.variable(onhost.EnvRestore), "@")
	m.w.check(os.RemoveAll(dir))
}

// rerunEnded repeats a restore that has ended, and fails the test unless the run prints want.
func (w *world) rerunEnded(want string) {
	w.t.Helper()
	w.notes = nil
	w.expectRefusal(restoration.Options{Source: latest}, restoration.CodeAlreadyRestored)

	if printed := strings.Join(w.notes, "\n"); !strings.Contains(printed, want) {
		w.t.Fatalf("the rerun does not say %q:\n%s", want, printed)
	}
}

func (w *world) expectFinished() {
	w.t.Helper()
	w.expectData("new1 AB")
	for _, m := range w.machines {
		if phase, source := m.record().Phase, m.variable(onhost.EnvRestore); phase != restoration.Finished || source != "" {
			w.t.Errorf("%s is in phase %d, and would restore %q", m.member.Name, phase, source)
		}
	}
}

func TestEnded_RepairsAMemberThatFailedWhileTheOthersFormedTheCluster(t *testing.T) {
	for index, copySource := range []string{"the store", "another host"} {
		t.Run("from "+copySource, func(t *testing.T) {
			w, late := formedWithout(t, index)
			late.loseCopy()

			w.rerunEnded(late.member.Name + " is now serving")
			w.expectFinished()
		})
	}
}

func TestEnded_KeepsTheCopyOfAMemberThatIsStillLoadingIt(t *testing.T) {
	w, late := formedWithout(t, 1)
	w.isSlow = true

	w.rerunEnded("b is not ready yet")
	if late.backup() != "AB" {
		t.Fatalf("b would restore %q", late.backup())
	}
	if w.pinned != "new1" {
		t.Errorf("the other steps have waited for b: cluster_id is %q", w.pinned)
	}

	w.isSlow = false
	w.rerunEnded("b is now serving")
	w.expectFinished()
}

func TestEnded_NamesAMemberWhoseCopyCannotBeReplaced(t *testing.T) {
	w, late := formedWithout(t, 0)
	late.loseCopy()
	w.machines[1].loseCopy()
	w.archived = ""

	w.rerunEnded("a is not serving")
	if phase := w.machines[1].record().Phase; phase != restoration.Finished {
		t.Errorf("b has waited for a, and is in phase %d", phase)
	}

	w.archived = "AB"
	w.rerunEnded("a is now serving")
	w.expectFinished()
}

func TestEnded_NamesAHostThatDoesNotRespond(t *testing.T) {
	w := newWorld(t)
	w.killBefore(restoration.Await)
	silent := w.machines[0]
	silent.down = true

	// The first rerun finishes the other hosts, so the second one finds no trace of an unfinished restore.
	for range 2 {
		w.rerunEnded("no step is completed on a: no route to host")
	}

	silent.down = false
	w.expectRefusal(restoration.Options{Source: latest}, restoration.CodeAlreadyRestored)
	w.expectFinished()
}
