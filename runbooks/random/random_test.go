package random

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidaldb/tidal/runbooks"
)

func draw(seed uint64, length time.Duration) runbooks.File { return Draw(seed, Cluster(seed), length) }

func TestDraw_DependsOnTheSeedAlone(t *testing.T) {
	long, short := draw(7, 10*time.Minute), draw(7, time.Minute)
	if len(short.Steps) >= len(long.Steps) || !reflect.DeepEqual(short.Steps, long.Steps[:len(short.Steps)]) || short.Local != long.Local {
		t.Errorf("the short drill is not the beginning of the long one:\n%s", short.Marshal())
	}
	if other := draw(8, time.Minute); reflect.DeepEqual(other.Steps, short.Steps) {
		t.Error("two seeds draw the same faults")
	}
}

func TestDraw_WritesAFileThatCanBeReadAgain(t *testing.T) {
	for seed, length := range []time.Duration{time.Nanosecond, time.Minute, MaxLength} {
		drawn := draw(uint64(seed), length)
		read, err := runbooks.ParseFile(drawn.Marshal(), nil)
		if err != nil || !reflect.DeepEqual(read, drawn) || !read.Runbook().Linearizable {
			t.Errorf("the drill of %s is read differently: %v", length, err)
		}
	}
}

// A correct cluster must be able to pass: each fault is cured within its incident, and no two disks are lost together.
func TestDraw_CuresEveryFault(t *testing.T) {
	var all []byte
	for seed := range uint64(50) {
		f := draw(seed, 10*time.Minute)
		all = append(all, f.Marshal()...)
		var cures []string
		disks := 0
		for _, s := range f.Steps {
			cures = slices.DeleteFunc(cures, func(c string) bool { return c == s.Command })
			switch words := strings.Fields(s.Command + " - - -"); {
			case s.Writes > 0:
				if len(cures) > 0 || disks > 1 {
					t.Fatalf("seed %d: at %q, %d disks are lost and %q is missing", seed, s.Name, disks, cures)
				}
				disks = 0
			case words[1] == "partition" || words[1] == "heal":
				if slices.ContainsFunc(cures, func(c string) bool { return c != "tidalctl heal --all" }) {
					t.Fatalf("seed %d: %q needs a member that does not respond", seed, s.Name)
				}
				if words[1] == "partition" {
					cures = append(cures, "tidalctl heal --all")
				}
			case slices.Contains(words, "--for"):
				cures = append(cures, "tidalctl heal --all")
			case words[2] == "kill":
				cures = append(cures, "tidalctl faults start "+words[3])
			case words[2] == "pause":
				cures = append(cures, "tidalctl faults resume "+words[3])
			case words[2] == "empty":
				disks++
			}
		}
	}
	for _, want := range []string{"members: 3", "members: 5", "promote", "kill", "pause reader-1", "restart", "empty", "--split", "=in", "=out", "--delay",
		"slow-disk", "hang-disk", "thin-link", "starve", "crash-loop"} {
		if !bytes.Contains(all, []byte(want)) {
			t.Errorf("no seed draws %s", want)
		}
	}
}

func TestReached_EndsWithTheLastIncidentThatBegan(t *testing.T) {
	f := draw(3, time.Minute)
	begins := func(prefix string) int {
		return slices.IndexFunc(f.Steps, func(s runbooks.Step) bool { return strings.HasPrefix(s.Name, prefix) })
	}
	for ran, want := range map[int]int{0: begins("2."), begins("3."): begins("3."), begins("3.") + 1: begins("4."), len(f.Steps): len(f.Steps)} {
		r := runbooks.Planned(f.Runbook(), f.Steps)
		for i := range ran {
			r.Steps[i].Verdict = runbooks.Pass
		}
		if got := len(Reached(f, r).Steps); got != want {
			t.Errorf("after %d steps the file has %d, want %d", ran, got, want)
		}
	}
}

func TestDrawForProbes_KillsEachMemberAfterTheIncidentsOfTheSeed(t *testing.T) {
	for seed, length := range []time.Duration{time.Minute, MaxLength} {
		plain := draw(uint64(seed), length)
		f := DrawForProbes(uint64(seed), plain.Local, length)
		if !reflect.DeepEqual(f.Steps[:len(plain.Steps)], plain.Steps) {
			t.Errorf("seed %d draws other incidents for probes", seed)
		}
		if _, err := runbooks.ParseFile(f.Marshal(), nil); err != nil {
			t.Error(err)
		}

		var killed []string
		for _, s := range f.Steps[len(plain.Steps):] {
			if member, kills := strings.CutPrefix(s.Command, "tidalctl faults kill "); kills {
				killed = append(killed, member)
			}
		}
		if !slices.Equal(killed, plain.Local.Names()) {
			t.Errorf("seed %d kills %q", seed, killed)
		}
	}
}
