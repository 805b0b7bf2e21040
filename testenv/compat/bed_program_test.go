//go:build soak

package compat

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// kinds has all that a program does. To extend the bed, add a row, and a function that draws its steps.
var kinds = []struct {
	name  string
	times int // in each program
	draw  func(*author)
}{
	{"create a collection", 1, (*author).createCollection},
	{"write items", 4, (*author).writeItems},
	{"read an item", 6, (*author).readItem},
	{"search", 90, (*author).search},
	{"search for a title", 30, (*author).searchTitle},
	{"filter", 120, (*author).filter},
	{"sort", 50, (*author).sort},
	{"search with a token", 25, (*author).searchWithToken},
	{"continue at a cursor", 6, (*author).continueAtCursor},
	{"search during a sync", 1, (*author).searchDuringSync},
	{"write the settings back", 3, (*author).writeSettingsBack},
	{"change a setting", 3, (*author).changeSetting},
	{"export and import", 2, (*author).exportAndImport},
	{"restore a collection", 1, (*author).restoreCollection},
	{"move to a new cluster", 1, (*author).moveCluster},
	{"import a file", (len(itemFiles) + 1) / 2, (*author).importFile},
	{"import events", 1, (*author).importEvents},
	{"run a command", (len(guides) + 1) / 2, (*author).runCommand},
	{"meet the intended differences", 1, (*author).meetBreaks},
}

// program is what an application and its operator do with a cluster. It depends only on its seed and the chosen kinds.
type program struct {
	seed      uint64
	steps     []step
	upgradeAt int // the first step that this tree takes
}

// step is one action of a program.
type step struct {
	kind string
	text string // what it does, for a person who wants to repeat it
	do   func(*side) outcome

	// mayBeRefused is false for a step that the following ones rely on.
	mayBeRefused bool
	// traits are those of its properties for which bed_permitted_test.go may have a row.
	traits []trait
}

// collection is what the author of a program needs to draw steps that find something. It does not predict any result.
type collection struct {
	name  string
	items []document // all that were ever written to it
}

// author draws a program.
type author struct {
	*rand.Rand
	seed        uint64
	steps       []step
	kind        string // of the steps that are being drawn
	collections []*collection
	names       int            // of collections and files so far
	halfway     []int          // the steps before which an action is half done
	turns       map[string]int // how often nextRow was called for each kind
}

// drawProgram draws the kinds of steps whose names contain a text.
func drawProgram(seed uint64, text string) program {
	a := &author{Rand: rand.New(rand.NewPCG(seed, 0)), seed: seed, kind: kinds[0].name, turns: map[string]int{}}
	a.createCollectionWith(document{})
	a.createCollectionWith(document{"search": document{"fields": searchedFields()}})
	a.createCollectionWith(document{"sharded": true})
	prepared := len(a.steps)
	a.inviteUpgrade()

	var deck []int
	for i, k := range kinds {
		if strings.Contains(k.name, text) {
			deck = append(deck, slices.Repeat([]int{i}, k.times)...)
		}
	}
	a.Shuffle(len(deck), func(i, j int) { deck[i], deck[j] = deck[j], deck[i] })

	for _, i := range deck {
		a.kind = kinds[i].name
		kinds[i].draw(a)
	}

	// Any four seeds in a row have each time of upgrade.
	moments := []int{
		a.IntN(prepared),
		prepared,
		pick(a.Rand, a.halfway[:1+len(a.halfway)/3]...),
		a.IntN(len(a.steps) / 2),
	}
	return program{seed: seed, steps: a.steps, upgradeAt: moments[seed%uint64(len(moments))]}
}

// add appends a step to the program.
func (a *author) add(s step) {
	s.kind = a.kind
	a.steps = append(a.steps, s)
}

// inviteUpgrade makes an upgrade before the next step more likely, such as between an export and its import.
func (a *author) inviteUpgrade() { a.halfway = append(a.halfway, len(a.steps)) }

func (a *author) chance(percent int) bool { return a.IntN(100) < percent }

func (a *author) anyCollection() *collection { return pick(a.Rand, a.collections...) }

func (a *author) newName(prefix string) string {
	a.names++
	return fmt.Sprint(prefix, a.names)
}

// nextRow goes round a table, half of whose rows each program has. Two seeds in a row have all of them.
func (a *author) nextRow(rows int) int {
	turn := a.turns[a.kind]
	a.turns[a.kind]++
	return (2*turn + int(a.seed%2)) % rows
}
