//go:build linux

package restoration_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/ctl/hosts/bundle"
	"github.com/tidaldb/tidal/ctl/hosts/restoration"
	"github.com/tidaldb/tidal/testenv"
)

// abandon is the options of an operator who abandons the restore.
var abandon = restoration.Options{}

// actionsOf returns the number of points at which run can be killed.
func actionsOf(w *world, run func()) int {
	const plenty = 1000
	w.fuse = plenty
	run()
	return plenty - w.fuse
}

// newPinnedWorld returns a world in which one host also has settings that a restore must remove.
func newPinnedWorld(t *testing.T) *world {
	w := newWorld(t)
	w.writeFile(filepath.Join(w.machine("a").Dir, bundle.OwnEnvFile), "GOGC=50\nTIDAL_RESTORE=/stale\nTIDAL_CLUSTER_ID=old")
	return w
}

func TestRestore_EndsWithTheExpectedWritesAfterAnyInterruption(t *testing.T) {
	testenv.Slow(t)
	o := restoration.Options{Source: latest}
	whole := newWorld(t)

	for fuse := range actionsOf(whole, func() { whole.mustRestore(o) }) {
		for name, next := range map[string]restoration.Options{"rerun": o, "abandon": abandon} {
			t.Run(fmt.Sprint(name, fuse), func(t *testing.T) {
				t.Parallel()
				w := newPinnedWorld(t)
				w.killAfter(fuse, o)

				// Before the next command, the hosts reboot, the store grows, and a client writes wherever it can.
				w.reboot()
				w.settle()
				w.archived += "C"
				writtenTo := w.write("N")

				_, err := w.restore(next)
				switch {
				case strings.HasPrefix(writtenTo, "new"):
					w.expectCode(err, restoration.CodeAlreadyRestored)
					w.expectRefusal(o, restoration.CodeAlreadyRestored)
					w.expectServing("ABN")
				case name == "rerun":
					w.check(err)
					w.expectServing("ABC")
				default:
					if err != nil {
						w.expectCode(err, restoration.CodeNoRestore)
					}
					w.expectServing(w.ledger["old"])
				}
				w.expectOldDataKept()
			})
		}
	}
}

func TestAbandon_CanBeRepeatedOrTurnedIntoARestoreAfterAnyInterruption(t *testing.T) {
	testenv.Slow(t)
	halfway := func(t *testing.T) *world {
		w := newPinnedWorld(t)
		w.killBefore(restoration.Await)
		w.step(w.machine("b")) // Only the founder has the data.
		return w
	}
	whole := halfway(t)

	for fuse := range actionsOf(whole, func() { whole.mustRestore(abandon) }) {
		for want, next := range map[string]restoration.Options{"AB": {Source: latest}, "ABCD": abandon} {
			t.Run(fmt.Sprint(want, fuse), func(t *testing.T) {
				t.Parallel()
				w := halfway(t)
				w.killAfter(fuse, abandon)
				w.reboot()

				// The hosts cannot tell that only some of them have recorded the end.
				if _, err := w.restore(next); err != nil {
					w.expectCode(err, restoration.CodeNoRestore)
				}
				w.expectServing(want)
				w.expectOldDataKept()
			})
		}
	}
}

// Two operators restore, start over and abandon at random, are killed at random, and cut in on each other, while the members
// go on and the hosts reboot. They always follow the same rule: they never confirm the loss of a cluster that has served.
func TestRestore_KeepsAcknowledgedWritesWhateverTwoOperatorsDo(t *testing.T) {
	testenv.Slow(t)
	for seed := range uint64(120) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			d := &drawnHistory{world: newPinnedWorld(t), random: rand.New(rand.NewPCG(seed, 0))}
			d.isSlow = true
			d.beforeStep = func(string, restoration.Step) { d.interfere() }
			for range 4 {
				d.operate()
			}

			d.beforeStep, d.isSlow = nil, false
			d.expectAWayOut()
		})
	}
}

// drawnHistory is a world with random operators.
type drawnHistory struct {
	*world
	random *rand.Rand

	operators int // the number of commands that are running
	// acknowledgedBy lists the new clusters that have acknowledged a write.
	acknowledgedBy []string
}

// operate runs one random command, which may be killed.
func (d *drawnHistory) operate() {
	o := restoration.Options{Source: latest}
	switch d.random.IntN(5) {
	case 0:
		o = abandon
	case 1:
		o = restoration.Options{Source: store + "@index=1", Again: d.machines[d.random.IntN(4)].report().Record.Plan.ID}
	case 2:
		d.archived += "C"
	}

	others := d.fuse
	d.fuse = d.random.IntN(130)
	d.operators++
	defer func() {
		d.fuse = others
		d.operators--
	}()

	// Any error is fine, as long as the end is right.
	r, f, err := d.prepare(o)
	switch {
	case err != nil, r.Found == restoration.Served && !r.Continues():
	case o.Source == "":
		_ = r.Abandon(d.t.Context(), f)
	default:
		_ = r.Run(d.t.Context(), f)
	}
}

func (d *drawnHistory) interfere() {
	switch draw := d.random.IntN(100); {
	case draw < 3 && d.operators == 1:
		d.operate()
	case draw < 5:
		d.reboot()
	case draw < 40:
		d.step(d.machines[d.random.IntN(4)])
	}

	if id := d.write("N"); strings.HasPrefix(id, "new") && !slices.Contains(d.acknowledgedBy, id) {
		d.acknowledgedBy = append(d.acknowledgedBy, id)
	}
}

// expectAWayOut requires that one more command ends in a cluster that serves, and that this is the one which has acknowledged
// writes, if there is one.
func (d *drawnHistory) expectAWayOut() {
	o := restoration.Options{Source: latest}
	if len(d.acknowledgedBy) == 0 && d.random.IntN(2) == 0 {
		o = abandon
	}

	r, f, err := d.prepare(o)
	if refused, ok := errors.AsType[*restoration.RefusedError](err); ok && refused.Continue != "" {
		o.Source = refused.Continue
		r, f, err = d.prepare(o)
	}
	switch {
	case err != nil, r.Found == restoration.Served && !r.Continues():
	case o.Source == "":
		err = r.Abandon(d.t.Context(), f)
	default:
		err = r.Run(d.t.Context(), f)
	}

	d.settle()
	serving := d.write("Z")
	if serving == "" {
		d.t.Fatalf("no cluster serves after the last command, which returned %v", err)
	}
	for _, id := range d.acknowledgedBy {
		if id != serving {
			d.t.Errorf("%s has acknowledged writes, but %s serves", id, serving)
		}
	}
	d.expectOldDataKept()
}

// killAfter runs a command, and kills it after the given number of actions.
func (w *world) killAfter(actions int, o restoration.Options) {
	w.fuse = actions
	if _, err := w.restore(o); err == nil {
		w.t.Fatal("the command was not interrupted")
	}
	w.fuse = -1
}

// expectServing requires that all members are in one cluster with exactly the given writes, which cluster_id names.
func (w *world) expectServing(writes string) {
	w.t.Helper()
	w.settle()
	id := w.machines[0].cluster()
	w.expectData(id + " " + writes)

	if w.pinned != id {
		w.t.Errorf("cluster_id is %q, want %q", w.pinned, id)
	}
	if variables := read(w.machine("a").Dir, bundle.OwnEnvFile); !strings.HasPrefix(variables, "GOGC=50\n") {
		w.t.Errorf("the variables are %q", variables)
	}
}

// expectOldDataKept requires that a majority of the old voters still have all writes that the old cluster acknowledged, and
// that no member's files have been separated.
func (w *world) expectOldDataKept() {
	w.t.Helper()
	complete := 0
	for _, name := range w.voters["old"] {
		m := w.machine(name)
		hasAll := func(dir string) bool {
			return read(dir, dataFile) == "old "+w.ledger["old"] && read(dir, "member") != ""
		}
		if slices.ContainsFunc(append(m.report().Asides, m.Disk.DataDir), hasAll) {
			complete++
		}
	}
	if complete < 2 {
		w.t.Errorf("only %d hosts have the old cluster's writes", complete)
	}
}
