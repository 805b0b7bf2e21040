//go:build linux

package restoration_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/restoration"
	"github.com/tidaldb/tidal/ctl/hosts/restoration/onhost"
	"github.com/tidaldb/tidal/testenv"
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
	refused, ok := errors.AsType[*restoration.RefusedError](err)
	if !ok || refused.Code != code {
		w.t.Fatalf("the restore returned %v, want the refusal %s", err, code)
	}
	return refused.Again
}

func (w *world) expectData(want string) {
	w.t.Helper()
	for _, m := range w.machines {
		if !m.down && (m.data() != want || !m.running) {
			w.t.Fatalf("%s has %q, want %q; running: %t", m.member.Name, m.data(), want, m.running)
		}
	}
}

func (m *machine) record() restoration.Record {
	response, err := m.Do(m.w.t.Context(), restoration.Inspect, restoration.Request{})
	m.w.check(err)
	return response.Report.Record
}

// killBefore runs a restore until it reaches step.
func (w *world) killBefore(step restoration.Step) {
	w.fatalStep = step
	if _, err := w.restore(restoration.Options{Source: latest}); err == nil {
		w.t.Fatalf("the restore was not interrupted before %s", step)
	}
	w.fatalStep = ""
}

func TestRestore_EndsWithTheExpectedWritesAfterAnyInterruption(t *testing.T) {
	testenv.Slow(t)
	const plenty = 1000
	whole := newWorld(t)
	whole.fuse = plenty
	whole.mustRestore(restoration.Options{Source: latest})

	for fuse := range plenty - whole.fuse {
		t.Run(fmt.Sprint(fuse), func(t *testing.T) {
			t.Parallel()
			interruptAndRerun(newWorld(t), fuse)
		})
	}
}

func interruptAndRerun(w *world, fuse int) {
	a, c := w.machines[0], w.machines[2]
	w.writeFile(filepath.Join(a.Dir, bundle.OwnEnvFile), "GOGC=50\nTIDAL_CLUSTER_ID=old")
	o := restoration.Options{Source: latest}

	w.fuse = fuse
	if _, err := w.restore(o); err == nil {
		w.t.Fatal("the restore was not interrupted")
	}
	w.fuse = -1

	// Before the rerun, the store grows, and a client writes to the new cluster if there is one.
	want := "new1 AB"
	w.archived += "C"
	if a.record().Phase == restoration.Untouched {
		w.expectData("old ABCD")
		want += "C"
	}
	if w.write("N") {
		want += "N"
	}

	// Once the cluster serves, the rerun completes the remaining steps, but does not claim to have restored anything.
	if strings.HasPrefix(a.data(), "new") {
		w.expectRefusal(o, restoration.CodeAlreadyRestored)
	} else {
		w.mustRestore(o)
	}
	w.expectRefusal(o, restoration.CodeAlreadyRestored)
	w.expectData(want)

	for _, m := range w.machines {
		if old := read(m.record().Aside, "groups", "0"); old != "old ABCD" {
			w.t.Errorf("the old data of %s is %q", m.member.Name, old)
		}
	}
	if variables := read(a.Dir, bundle.OwnEnvFile); variables != "GOGC=50\nTIDAL_CLUSTER_ID='new1'\n" {
		w.t.Errorf("the variables are %q", variables)
	}
	if !c.holdsShards || w.pinned != "new1" {
		w.t.Errorf("the non-voter's shards: %t, cluster_id: %q", c.holdsShards, w.pinned)
	}
}

func TestRestore_RefusesBeforeStoppingAnything(t *testing.T) {
	for name, c := range map[string]struct {
		fault func(*machine)
		code  string
	}{
		"a host is down":     {func(m *machine) { m.down = true }, restoration.CodeHostNotReady},
		"a disk is full":     {func(m *machine) { m.Disk.FreeBytes = 1 }, restoration.CodeHostNotReady},
		"the files are data": {func(m *machine) { m.Dir = m.Disk.DataDir }, restoration.CodeHostNotReady},
		"there is no backup": {func(m *machine) { m.w.archived = "" }, restoration.CodeNoBackup},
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
	begun := w.machines[0].record().Plan.ID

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

	w.stranger = "d"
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

	w.stranger = "d"
	w.expectRefusal(o, restoration.CodeOtherCluster)

	w.stranger = ""
	w.mustRestore(o)
	w.expectData("new1 AB")
}

func TestRestore_RemembersWhichMembersItLeftOut(t *testing.T) {
	w := newWorld(t)
	w.machines[1].down = true
	w.fatalStep = restoration.Start
	if _, err := w.restore(restoration.Options{Source: latest, Without: []string{"b"}}); err == nil {
		t.Fatal("the restore was not interrupted")
	}
	w.fatalStep = ""

	r := w.mustRestore(restoration.Options{Source: latest})
	if !slices.Equal(r.Without, []string{"b"}) {
		t.Errorf("the rerun leaves out %q, want b", r.Without)
	}
	w.expectData("new1 AB")
}

func TestRestore_StartsOverWithoutAVoterThatDied(t *testing.T) {
	w := newWorld(t)
	w.killBefore(restoration.Start)
	w.expectRefusal(restoration.Options{Source: store + "@index=1"}, restoration.CodeUnfinished)

	w.machines[1].down = true
	o := restoration.Options{Source: latest, Without: []string{"b"}}
	o.Again = w.expectRefusal(o, restoration.CodeUnfinished)
	w.mustRestore(o)

	w.expectData("new1 AB")
}

func TestRestore_FindsTheDataThatAnAbandonedAttemptMoved(t *testing.T) {
	for _, step := range []restoration.Step{restoration.Start, restoration.Await} {
		w := newWorld(t)
		w.isLoading = true
		w.killBefore(step)

		o := restoration.Options{Source: store + "@index=1"}
		o.Again = w.expectRefusal(o, restoration.CodeUnfinished)
		r := w.mustRestore(o)

		for _, m := range r.Members {
			earlier := r.EarlierData(m)
			if len(earlier) != 1 || read(earlier[0], "groups", "0") != "old ABCD" {
				t.Errorf("killed before %s: the earlier data of %s is in %q, want the old cluster's", step, m.Name, earlier)
			}
		}
	}
}

func TestRestore_DoesNotListItsOwnDataAsEarlier(t *testing.T) {
	w := newWorld(t)
	w.killBefore(restoration.Start)

	r := w.mustRestore(restoration.Options{Source: latest})
	if earlier := r.EarlierData(r.Members[0]); len(earlier) > 0 {
		t.Errorf("the only restore lists earlier data in %q", earlier)
	}
}

func TestRestore_DoesNotContinueOverDataFromAManualStart(t *testing.T) {
	w := newWorld(t)
	w.killBefore(restoration.Start)
	w.machines[0].setData("old ABCDE")
	w.expectRefusal(restoration.Options{Source: latest}, restoration.CodeUnfinished)
}

func TestRestore_ContinuesOnAReplacedMachine(t *testing.T) {
	for _, hasJoined := range []bool{false, true} {
		w := newWorld(t)
		w.isLoading = true
		w.killBefore(restoration.Await)
		w.write("N")

		b := w.machines[1]
		b.replace()
		if hasJoined {
			w.check(b.Start(t.Context()))
		}

		w.mustRestore(restoration.Options{Source: latest})
		w.expectData("new1 ABN")
		if b.record().Aside != "" || b.variable(onhost.EnvRestore) != "" {
			t.Errorf("joined: %t: the replacement's data was moved, or it would restore again", hasJoined)
		}
	}
}

func TestRestore_AnOvertakenOperatorChangesNothing(t *testing.T) {
	w := newWorld(t)
	c := restoration.Cluster{List: list, Members: []bundle.Member{{Name: "a"}, {Name: "b"}, {Name: "c"}}}
	slow, err := restoration.Prepare(t.Context(), c, restoration.Options{Hosts: w, Source: latest, Store: store, Note: func(string) {}})
	w.check(err)

	w.mustRestore(restoration.Options{Source: latest})
	w.write("N")

	err = slow.Run(t.Context(), w)
	refused, ok := errors.AsType[*restoration.RefusedError](err)
	winner := w.machines[0].record().Plan.ID
	if !ok || refused.Code != restoration.CodeOvertaken || !strings.Contains(refused.Detail, winner) || slow.Stopped {
		t.Errorf("got %v, and a stop: %t; want a refusal that names the restore %s", err, slow.Stopped, winner)
	}
	w.expectData("new1 ABN")
}

func TestRestore_DoesNotStartOverIfTheAbandonedRestoreHasGoneOn(t *testing.T) {
	for _, step := range []restoration.Step{restoration.Start, restoration.Await} {
		t.Run(string(step), func(t *testing.T) {
			w := newWorld(t)
			w.isLoading = true
			w.killBefore(step)

			c := restoration.Cluster{List: list, Members: []bundle.Member{{Name: "a"}, {Name: "b"}, {Name: "c"}}}
			options := restoration.Options{Hosts: w, Source: latest, Store: store, Again: w.machines[0].record().Plan.ID, Note: func(string) {}}
			atThePrompt, err := restoration.Prepare(t.Context(), c, options)
			w.check(err)

			w.isLoading = false
			if _, err := w.restore(restoration.Options{Source: latest}); w.machines[0].record().Phase != restoration.Finished {
				t.Fatalf("the first restore did not finish: %v", err)
			}
			w.write("N")

			err = atThePrompt.Run(t.Context(), w)
			if refused, ok := errors.AsType[*restoration.RefusedError](err); !ok || refused.Code != restoration.CodeOvertaken {
				t.Errorf("got %v, want the refusal %s", err, restoration.CodeOvertaken)
			}
			w.expectData("new1 ABN")
		})
	}
}

func TestRestore_NamesTheFinishedRestoreThatItReplaces(t *testing.T) {
	w := newWorld(t)
	c := restoration.Cluster{List: list, Members: []bundle.Member{{Name: "a"}, {Name: "b"}, {Name: "c"}}}
	options := restoration.Options{Hosts: w, Source: latest, Store: store, Timeout: 1, Note: func(string) {}}

	first, err := restoration.Prepare(t.Context(), c, options)
	w.check(err)
	if former := first.Former(); former.ID != "" {
		t.Errorf("the first restore replaces the restore %s", former.ID)
	}
	w.check(first.Run(t.Context(), w))

	options.Again = first.Plan.ID
	second, err := restoration.Prepare(t.Context(), c, options)
	w.check(err)
	if former := second.Former(); former.ID != first.Plan.ID {
		t.Errorf("the second restore replaces the restore %q, want %s", former.ID, first.Plan.ID)
	}
}

// The hosts have the winner's plan only after the loser's last look at them.
func TestRestore_IsOvertakenJustBeforeItsStop(t *testing.T) {
	w := newWorld(t)
	overtake := sync.OnceFunc(func() {
		w.mustRestore(restoration.Options{Source: latest})
		w.write("N")
	})

	c := restoration.Cluster{List: list, Members: []bundle.Member{{Name: "a"}, {Name: "b"}, {Name: "c"}}}
	hosts := interferingWorld{w, func(bundle.Member) { overtake() }}
	slow, err := restoration.Prepare(t.Context(), c, restoration.Options{Hosts: hosts, Source: latest, Store: store, Note: func(string) {}})
	w.check(err)

	err = slow.Run(t.Context(), w)
	if refused, ok := errors.AsType[*restoration.RefusedError](err); !ok || refused.Code != restoration.CodeOvertaken || slow.Stopped {
		t.Errorf("got %v, and a stop: %t; want the refusal %s", err, slow.Stopped, restoration.CodeOvertaken)
	}
	w.expectData("new1 ABN")
}

// interferingWorld calls beforeStop just before each host is stopped for a restore.
type interferingWorld struct {
	*world
	beforeStop func(bundle.Member)
}

func (w interferingWorld) Do(ctx context.Context, m bundle.Member, step restoration.Step, request restoration.Request) (restoration.Response, error) {
	if step == restoration.Stop {
		w.beforeStop(m)
	}
	return w.world.Do(ctx, m, step, request)
}

func TestRestore_OutlastsTheCleanupOfThePreviousOne(t *testing.T) {
	w := newWorld(t)
	w.killBefore(restoration.Await)
	previous := w.machines[0].record().Plan
	concludePrevious := func(m bundle.Member) {
		_, err := w.Do(t.Context(), m, restoration.Conclude, restoration.Request{Member: m.Name, Plan: previous})
		w.check(err)
	}

	c := restoration.Cluster{List: list, Members: []bundle.Member{{Name: "a"}, {Name: "b"}, {Name: "c"}}}
	options := restoration.Options{Hosts: interferingWorld{w, concludePrevious}, Source: latest, Store: store, Again: previous.ID, Timeout: 1, Note: func(string) {}}
	r, err := restoration.Prepare(t.Context(), c, options)
	w.check(err)

	w.check(r.Run(t.Context(), w))
	w.expectData("new2 AB")
}

func TestRestore_ARerunReplacesACopyThatHasDisappeared(t *testing.T) {
	w := newWorld(t)
	w.killBefore(restoration.Start)
	w.check(os.RemoveAll(w.machines[0].Disk.DataDir + ".restore-copy"))

	w.mustRestore(restoration.Options{Source: latest})
	w.expectData("new1 AB")
}

// A member creates its directories before it has read the backup, so they do not prove that it can do without its copy.
func TestRestore_ARerunReplacesTheCopyOfAMemberThatFailedHalfway(t *testing.T) {
	w := newWorld(t)
	w.killBefore(restoration.Start)

	a := w.machines[0]
	_, err := w.Do(t.Context(), a.member, restoration.Start, restoration.Request{Member: "a", Plan: a.record().Plan, Bundle: []byte("bundle")})
	w.check(err)
	w.writeFile(filepath.Join(a.Disk.DataDir, "groups", "incomplete"), "")
	w.check(os.RemoveAll(a.Disk.DataDir + ".restore-copy"))

	w.mustRestore(restoration.Options{Source: latest})
	w.expectData("new1 AB")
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

func TestRestore_TheHostsTidyUpWithoutTheOperator(t *testing.T) {
	w := newWorld(t)
	w.isLoading = true
	w.killBefore(restoration.Await)

	a := w.machines[0]
	request := restoration.Request{Member: a.member.Name, Plan: a.record().Plan}
	if _, err := a.Do(t.Context(), restoration.Conclude, request); !errors.Is(err, onhost.ErrNotReady) || a.backup() == "" {
		t.Fatalf("before the member is ready, Conclude returns %v, and leaves the backup %q", err, a.backup())
	}

	w.isLoading = false
	_, err := a.Do(t.Context(), restoration.Conclude, request)
	w.check(err)
	if source := a.variable(onhost.EnvRestore); source != "" {
		t.Fatalf("the member would restore %q", source)
	}

	w.expectRefusal(restoration.Options{Source: latest}, restoration.CodeAlreadyRestored)
	if w.pinned != "new1" {
		t.Errorf("cluster_id is %q", w.pinned)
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
	w.machines[0].running = false
	w.machines[1].replace()
	w.machines[2].replace()
	again := w.expectRefusal(restoration.Options{Source: latest}, restoration.CodeAlreadyRestored)
	w.mustRestore(restoration.Options{Source: latest, Again: again})
	w.expectData("new2 AB")
}
