//go:build soak

package compat

import (
	"flag"
	"fmt"
	"sync"
	"testing"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the seed of the first program that is played against the last release")
	seeds     = flag.Uint64("seeds", fixedSeeds, "how many programs are played against the last release")
	onlyKinds = flag.String("kinds", "", "play only the kinds of steps whose names contain this `text`")
	reported  = flag.Int("differences", 10, "how many differences end a program")
)

const fixedSeeds = 3

// A program that works with the last release works in the same way if its cluster is upgraded to this tree at any step.
func TestSoak_ProgramsOfTheReleasesKeepWorking(t *testing.T) {
	t.Parallel()
	released := releasedBuild(t, Latest)
	tree := treeBuild(t)
	seen := &coverage{worked: map[string]bool{}, needed: map[*permitted]bool{}}
	t.Cleanup(func() { seen.check(t) })

	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			g := game{program: drawProgram(seed, *onlyKinds), released: released, tree: tree, seen: seen}
			g.play(t)
		})
	}
}

// game is one program, played against the last release and against this tree.
type game struct {
	program
	released, tree build
	seen           *coverage
}

// play takes each step in two clusters of the release, and upgrades one of them on the way.
func (g game) play(t *testing.T) {
	kept, upgraded := newSide(t, g.released), newSide(t, g.released)

	differences := 0
	for i, s := range g.steps {
		if i == g.upgradeAt {
			upgraded.upgrade(g.tree)
		}

		want, got := s.do(kept), s.do(upgraded)
		if want.Refusal != "" && !s.mayBeRefused {
			t.Fatalf("%s\nthe release refuses a step that the program needs: %s", g.describe(i), want)
		}
		if want.Refusal == "" && !want.isEmpty() {
			g.seen.noteWorked(s.kind)
		}

		d := compareOutcomes(want, got)
		if d == nil {
			continue
		}
		if row := permission(s.traits, *d); row != nil && i >= g.upgradeAt {
			g.seen.noteNeeded(row)
			continue
		}

		other := "this tree"
		if i < g.upgradeAt {
			other = "the release, in the other cluster"
		}
		t.Errorf("%s\n%s\nthe release: %s\n%s: %s", g.describe(i), d.text, want, other, got)
		differences++
		if differences == *reported {
			t.FailNow()
		}
	}
	g.seen.notePlayed()
}

func (g game) describe(i int) string {
	s := g.steps[i]
	const again = "go test -tags soak ./testenv/compat -run ProgramsOfTheReleases -seed %d -seeds 1 -kinds %q"
	return fmt.Sprintf("seed %d, step %d, upgraded before step %d; repeat it with "+again+"\n%s: %s",
		g.seed, i, g.upgradeAt, g.seed, *onlyKinds, s.kind, s.text)
}

// coverage notes what the programs have reached, so that the fixed seeds cannot pass by comparing nothing.
type coverage struct {
	mu     sync.Mutex
	played int
	worked map[string]bool // the kinds of steps that have had a result in a release
	needed map[*permitted]bool
}

func (c *coverage) noteWorked(kind string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.worked[kind] = true
}

func (c *coverage) noteNeeded(row *permitted) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.needed[row] = true
}

func (c *coverage) notePlayed() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.played++
}

// check fails the test if all fixed seeds were played, and a kind of step or a permitted difference had no part in them.
func (c *coverage) check(t *testing.T) {
	playedFixedSeeds := *firstSeed == 1 && *onlyKinds == "" && c.played >= fixedSeeds
	if !playedFixedSeeds {
		return
	}

	for _, k := range kinds {
		if !c.worked[k.name] {
			t.Errorf("no step of the kind %q has had a result in a release", k.name)
		}
	}
	for _, row := range permittedDifferences {
		if !isWorkload(row.trait) && !c.needed[row] {
			t.Errorf("no program has met this difference; draw it, or remove its row: %s", row.what)
		}
	}
}
