//go:build linux

package restoration_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/hosts/restoration"
	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/base/aside"
)

func (w *world) mustRestore(o restoration.Options) *restoration.Restore {
	w.t.Helper()
	r, err := w.restore(o)
	w.check(err)
	return r
}

func (w *world) expectRefusal(o restoration.Options, code string) (again string) {
	w.t.Helper()
	_, err := w.restore(o)
	return w.expectCode(err, code).Again
}

func (w *world) expectCode(err error, code string) restoration.RefusedError {
	w.t.Helper()
	refused, ok := errors.AsType[*restoration.RefusedError](err)
	if !ok || refused.Code != code {
		w.t.Fatalf("the command returned %v, want the refusal %s", err, code)
	}
	return *refused
}

func (w *world) expectData(want string) {
	w.t.Helper()
	for _, m := range w.machines {
		if !m.down && (m.data() != want || !m.running) {
			w.t.Fatalf("%s has %q, want %q; running: %t", m.member.Name, m.data(), want, m.running)
		}
	}
}

// killBefore runs a restore until it reaches step.
func (w *world) killBefore(step restoration.Step) {
	w.fatalStep = step
	if _, err := w.restore(restoration.Options{Source: latest}); err == nil {
		w.t.Fatalf("the restore was not interrupted before %s", step)
	}
	w.fatalStep = ""
}

func TestRestore_RefusesBeforeStoppingAnything(t *testing.T) {
	for name, c := range map[string]struct {
		fault func(*machine)
		code  string
	}{
		"a host is down":            {func(m *machine) { m.down = true }, restoration.CodeHostNotReady},
		"a disk is full":            {func(m *machine) { m.Disk.FreeBytes = 1 }, restoration.CodeHostNotReady},
		"the files are data":        {func(m *machine) { m.Dir = m.Disk.DataDir }, restoration.CodeHostNotReady},
		"there is no backup":        {func(m *machine) { m.w.reader = "" }, restoration.CodeNoBackup},
		"the backup is newer":       {func(m *machine) { m.w.capabilities = []string{"teleport"} }, restoration.CodeHostNotReady},
		"a host has no certificate": {func(m *machine) { m.lacksCertificate = true }, restoration.CodeNoCertificate},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			c.fault(w.machines[2])
			w.expectRefusal(restoration.Options{Source: latest}, c.code)
			w.expectData("old ABCD")
		})
	}
}

func TestRestore_ContinuesUnderAnotherSpellingOfItsTarget(t *testing.T) {
	w := newWorld(t)
	w.killBefore(restoration.Start)
	begun := w.machines[0].report().Record.Plan.ID

	if r := w.mustRestore(restoration.Options{Source: store}); r.Plan.ID != begun {
		t.Errorf("the restore %s has replaced %s", r.Plan.ID, begun)
	}
}

func TestRestore_ASecondOneIsDeliberate(t *testing.T) {
	w := newWorld(t)
	first := w.mustRestore(restoration.Options{Source: latest})
	w.write("N")
	w.expectRefusal(restoration.Options{Source: first.Plan.Pinned()}, restoration.CodeAlreadyRestored)
	w.expectRefusal(restoration.Options{Source: store}, restoration.CodeAlreadyRestored)

	// Any other way to name the same point, such as a timestamp, would discard the same writes.
	w.expectRefusal(restoration.Options{Source: store + "@2026-12-25T14:02:59Z"}, restoration.CodeAlreadyRestored)

	again := restoration.Options{Source: latest, Again: first.Plan.ID}
	w.mustRestore(again)
	w.write("M")
	w.expectRefusal(again, restoration.CodeAlreadyRestored)
	w.expectData("new2 ABM")

	w.mustRestore(restoration.Options{Source: store + "@index=1"})
	w.expectData("new3 A")
}

// Every restore begins a new history, so the index that a plan has printed may later exist in another one too.
func TestRestore_DoesNotTakeItsOwnIndexForAnotherPoint(t *testing.T) {
	w := newWorld(t)
	w.mustRestore(restoration.Options{Source: store + "@2026-12-25T14:02:59Z"})
	w.write("N")

	w.history = "another"
	w.expectRefusal(restoration.Options{Source: store + "@index=2"}, restoration.CodeAlreadyRestored)
	w.expectData("new1 ABN")
}

func TestRestore_RefusesWhileAMemberOfAnotherClusterIsCalling(t *testing.T) {
	w := newWorld(t)
	w.mustRestore(restoration.Options{Source: latest})

	w.stranger = "e"
	earlier := restoration.Options{Source: store + "@index=1"}
	w.expectRefusal(earlier, restoration.CodeOtherCluster)
	w.expectData("new1 AB")

	w.stranger = ""
	w.mustRestore(earlier)
	w.expectData("new2 A")
}

func TestRestore_ContinuesOnceAnOldMemberHasStoppedCalling(t *testing.T) {
	w := newWorld(t)
	o := restoration.Options{Source: latest}

	w.stranger = "e"
	w.expectRefusal(o, restoration.CodeOtherCluster)

	w.stranger = ""
	w.mustRestore(o)
	w.expectData("new1 AB")
}

func TestRestore_LeavesOutNoVoterUnasked(t *testing.T) {
	withNewVoter := map[string]string{"a": "a:9500", "b": "b:9500", "e": "e:9500"}
	for name, c := range map[string]struct {
		voters    map[string]string
		options   restoration.Options
		isRefused bool
	}{
		"an outdated directory":      {voters: withNewVoter, isRefused: true},
		"a voter that is left out":   {voters: withNewVoter, options: restoration.Options{Without: []string{"e"}}},
		"a leader that knows better": {voters: withNewVoter, options: restoration.Options{HasLeader: true}},
		"a copy on other hosts":      {voters: map[string]string{"a": "prod-a:9500", "e": "prod-e:9500"}},
		"a store without a record":   {},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.storedVoters = c.voters
			c.options.Source = latest

			if c.isRefused {
				w.expectRefusal(c.options, restoration.CodeUnlistedVoter)
				w.expectData("old ABCD")
				return
			}
			w.mustRestore(c.options)
			w.expectData("new1 AB")
		})
	}
}

func TestRestore_RemembersWhichMembersItLeftOut(t *testing.T) {
	w := newWorld(t)
	w.machine("c").powerOff()
	w.fatalStep = restoration.Start
	if _, err := w.restore(restoration.Options{Source: latest, Without: []string{"c"}}); err == nil {
		t.Fatal("the restore was not interrupted")
	}
	w.fatalStep = ""

	r := w.mustRestore(restoration.Options{Source: latest})
	if !slices.Equal(r.Without, []string{"c"}) {
		t.Errorf("the rerun leaves out %q, want c", r.Without)
	}
	w.expectData("new1 AB")
}

func TestRestore_DoesNotListItsOwnDataAsEarlier(t *testing.T) {
	w := newWorld(t)
	w.killBefore(restoration.Start)

	r := w.mustRestore(restoration.Options{Source: latest})
	if earlier := r.EarlierData(r.Members[0]); len(earlier) > 0 {
		t.Errorf("the only restore lists earlier data in %q", earlier)
	}
}

func TestRestore_SaysThatItIsUnfinishedIfAHostIsDown(t *testing.T) {
	w := newWorld(t)
	w.killBefore(restoration.Start)
	w.machines[0].down = true

	w.expectRefusal(restoration.Options{Source: latest}, restoration.CodeHostNotReady)
	if printed := strings.Join(w.notes, "\n"); !strings.Contains(printed, "is unfinished, and the cluster may be down") {
		t.Errorf("the runs have printed:\n%s", printed)
	}
}

func TestRestore_RelaysTheBackupFromANonVoter(t *testing.T) {
	w := newWorld(t)
	w.reader = "d"

	r := w.mustRestore(restoration.Options{Source: latest})
	w.expectData("new1 AB")
	if left := aside.Find(w.machine("d").Disk.DataDir); r.Plan.Founder != "a" || len(left) != 1 {
		t.Errorf("the founder is %s, and the non-voter's host is left with %v", r.Plan.Founder, left)
	}
}

func TestRestore_StartsOverWithoutAVoterThatDied(t *testing.T) {
	for _, dead := range []string{"a", "b"} { // b is the founder.
		w := newWorld(t)
		w.killBefore(restoration.Start)
		w.expectRefusal(restoration.Options{Source: store + "@index=1"}, restoration.CodeUnfinished)

		w.machine(dead).powerOff()
		w.reader = "c"
		w.expectRefusal(restoration.Options{Source: latest}, restoration.CodeHostNotReady)
		w.mustRestore(restoration.Options{Source: latest, Without: []string{dead}})
		w.expectData("new1 AB")
	}
}

func TestRestore_ContinuesOnAReplacedMachine(t *testing.T) {
	w := newWorld(t)
	w.killBefore(restoration.Await)
	w.machine("a").replace()

	w.mustRestore(restoration.Options{Source: latest})
	w.expectData("new1 AB")
}

func TestRestore_KeepsTheOldDataWhereTheFirstAttemptPutIt(t *testing.T) {
	for _, step := range []restoration.Step{restoration.Stage, restoration.Await} {
		w := newWorld(t)
		w.killBefore(step)
		w.step(w.machine("b"))

		o := restoration.Options{Source: store + "@index=1"}
		o.Again = w.expectRefusal(o, restoration.CodeUnfinished)
		r := w.mustRestore(o)

		for _, m := range r.Members {
			if old := read(r.OldData(m), dataFile); old != "old ABCD" {
				t.Errorf("killed before %s: the old data of %s is %q", step, m.Name, old)
			}
		}
	}
}

func TestRestore_CompletesAMoveThatWasInterrupted(t *testing.T) {
	for want, next := range map[string]restoration.Options{"new1 AB": {Source: latest}, "old ABCD": abandon} {
		w := newWorld(t)
		w.killBefore(restoration.Stage)

		a := w.machine("a")
		w.check(os.Remove(filepath.Join(a.Disk.DataDir, api.RestoreIDFile)))
		w.check(os.Rename(filepath.Join(a.report().Record.OldData, "member"), filepath.Join(a.Disk.DataDir, "member")))

		w.mustRestore(next)
		w.expectData(want)
		for _, dir := range a.report().Asides {
			if read(dir, "member") != "old" || read(dir, dataFile) != "old ABCD" {
				t.Errorf("%s has only a part of the old data", dir)
			}
		}
	}
}

func TestRestore_DoesNotContinueWhatWasUndoneByHand(t *testing.T) {
	for _, source := range []string{latest, store + "@index=3"} {
		w := newWorld(t)
		w.killBefore(restoration.Start)
		for _, m := range w.machines {
			old := filepath.Join(t.TempDir(), "old")
			w.check(os.Rename(m.report().Record.OldData, old))
			w.check(os.RemoveAll(m.Disk.DataDir))
			w.check(os.Rename(old, m.Disk.DataDir))
		}

		w.archived += "C"
		if r := w.mustRestore(restoration.Options{Source: source}); r.Continues() {
			t.Error("the restore has not asked for confirmation")
		}
		w.expectData("new1 ABC")
	}
}

func TestRestore_ContinuesWithoutTheStore(t *testing.T) {
	for _, step := range []restoration.Step{restoration.Stage, restoration.Start} {
		w := newWorld(t)
		w.killBefore(step)

		w.reader = ""
		w.mustRestore(restoration.Options{Source: latest})
		w.expectData("new1 AB")
	}
}

func TestRestore_ARerunRepairsTheCopyOfAFounderThatHasExited(t *testing.T) {
	w := newWorld(t)
	w.killBefore(restoration.Start)
	w.writeFile(filepath.Join(w.machine("b").Disk.DataDir, api.StagedBackupDir, "log", "writes"), "corrupt")

	o := restoration.Options{Source: latest}
	if _, err := w.restore(o); err == nil || !strings.Contains(err.Error(), "b: tidald has exited") {
		t.Fatalf("the restore from a corrupt copy returned %v", err)
	}
	w.mustRestore(o)
	w.expectData("new1 AB")
}

func TestRestore_AnOvertakenOperatorChangesNothing(t *testing.T) {
	for _, step := range []restoration.Step{restoration.Copy, restoration.Empty} {
		w := newWorld(t)
		w.beforeStep = func(_ string, next restoration.Step) {
			if next == step {
				w.beforeStep = nil
				w.mustRestore(restoration.Options{Source: latest})
				w.write("N")
			}
		}

		slow, err := w.restore(restoration.Options{Source: latest})
		winner := w.machines[0].report().Record.Plan.ID
		if refused := w.expectCode(err, restoration.CodeOvertaken); !strings.Contains(refused.Detail, winner) || slow.Stopped {
			t.Errorf("before %s: got %v, and a stop: %t; want a refusal that names the restore %s", step, err, slow.Stopped, winner)
		}
		w.expectData("new1 ABN")
	}
}

func TestRestore_DoesNotStartOverIfTheUnfinishedOneServesMeanwhile(t *testing.T) {
	for _, step := range []restoration.Step{restoration.Copy, restoration.Empty} {
		w := newWorld(t)
		w.killBefore(restoration.Await)
		w.step(w.machine("b"))

		w.beforeStep = func(_ string, next restoration.Step) {
			if next == step {
				w.beforeStep = nil
				w.settle()
				w.write("N")
			}
		}
		w.expectRefusal(restoration.Options{Source: latest, Again: w.machines[0].report().Record.Plan.ID}, restoration.CodeOvertaken)
		w.expectData("new1 ABN")
	}
}

func TestRestore_StartsAMemberThatTheOthersHaveLeftBehind(t *testing.T) {
	w := newWorld(t)
	w.killBefore(restoration.Await)
	w.machine("d").running = false
	w.settle()
	w.write("N")

	w.expectRefusal(restoration.Options{Source: latest}, restoration.CodeAlreadyRestored)
	w.expectData("new1 ABN")
}

// The voters can finish on their own, and their roster has a non-voter only once it has joined.
func TestRestore_StartsANonVoterThatTheNewRosterLacks(t *testing.T) {
	w := newWorld(t)
	w.killBefore(restoration.Await)
	w.machine("d").running = false
	w.settle()
	w.write("N")
	w.unjoined = "d"

	w.expectRefusal(restoration.Options{Source: latest, HasLeader: true}, restoration.CodeAlreadyRestored)
	w.expectData("new1 ABN")
}

func TestRestore_DoesNotStartAMemberThatHasLeftSince(t *testing.T) {
	w := newWorld(t)
	w.killBefore(restoration.Finish)
	w.machine("d").running = false
	w.unjoined = "d"

	w.expectRefusal(restoration.Options{Source: latest, HasLeader: true}, restoration.CodeAlreadyRestored)
	if w.machine("d").running {
		t.Error("the rerun has started a removed member")
	}
}

func TestRestore_AnInterruptedLastStepDoesNotCaptureTheNextRestore(t *testing.T) {
	interrupted := func() *world {
		w := newWorld(t)
		w.killBefore(restoration.Finish)
		w.write("N")
		return w
	}

	w := interrupted()
	w.mustRestore(restoration.Options{Source: store + "@index=1"})
	w.expectData("new2 A")

	w = interrupted()
	for _, m := range w.machines {
		m.running = false
		w.check(os.RemoveAll(filepath.Join(m.Disk.DataDir, "groups")))
	}
	w.mustRestore(restoration.Options{Source: latest})
	w.expectData("new2 AB")

	// With only a minority left, the command offers a new restore instead of waiting for the members.
	w = interrupted()
	w.machine("a").replace()
	w.machine("b").replace()
	again := w.expectRefusal(restoration.Options{Source: latest}, restoration.CodeAlreadyRestored)
	w.mustRestore(restoration.Options{Source: latest, Again: again})
	w.expectData("new2 AB")
}

func TestAbandon_IsRefusedUnlessARestoreIsUnfinished(t *testing.T) {
	w := newWorld(t)
	w.expectRefusal(abandon, restoration.CodeNoRestore)

	w.killBefore(restoration.Start)
	w.mustRestore(abandon)
	w.expectRefusal(abandon, restoration.CodeNoRestore)
	w.expectData("old ABCD")

	w.mustRestore(restoration.Options{Source: latest})
	w.expectRefusal(abandon, restoration.CodeAlreadyRestored)
	w.expectData("new1 AB")
}

func TestAbandon_PutsBackTheClusterOfAnEarlierRestore(t *testing.T) {
	w := newWorld(t)
	w.mustRestore(restoration.Options{Source: store + "@index=1"})
	w.write("N")

	w.killBefore(restoration.Start)
	w.mustRestore(abandon)
	w.expectData("new1 AN")
}

func TestAbandon_ListsAMemberAgainThatTheRestoreLeftOut(t *testing.T) {
	w := newWorld(t)
	w.machine("c").powerOff()
	w.fatalStep = restoration.Await
	if _, err := w.restore(restoration.Options{Source: latest, Without: []string{"c"}}); err == nil {
		t.Fatal("the restore was not interrupted")
	}
	w.fatalStep = ""

	w.mustRestore(abandon)
	w.expectData("old ABCD")
	if len(w.relisted) != len(w.machines) {
		t.Errorf("the directory lists %v", w.relisted)
	}
}
