//go:build full || soak

package operator

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/testenv"
)

var (
	shrinkTries = flag.Int("shrink", 20, "how many shorter histories to try after a crossing test has failed")
	showLog     = flag.Bool("log", false, "print all notes of a crossing test, and not only the commands of one that fails")
	failOnKnown = flag.Bool("fail-on-known", false, "fail a crossing test on the known failures too")
)

func playHistory(t *testing.T, h History) (transcript Transcript) {
	inBubble(t, func(t *testing.T) { transcript = PlayHistory(t, NewSimulated(t), h) })
	return transcript
}

func TestCrossing_DrawnHistories(t *testing.T) {
	testenv.Long(t)
	succeeded, rediscovered := map[string]int{}, map[string]int{}
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			h := DrawHistory(seed)
			transcript := playHistory(t, h)
			if *showLog {
				t.Log("\n" + strings.Join(transcript.Log, "\n"))
			}
			for name, count := range transcript.Succeeded {
				succeeded[name] += count
			}

			var unexpected []Violation
			for _, v := range transcript.Violations {
				if name := knownAs(v); name != "" && !*failOnKnown {
					t.Logf("known failure: %s", name)
					rediscovered[name]++
				} else {
					t.Error(v)
					unexpected = append(unexpected, v)
				}
			}
			if len(unexpected) > 0 {
				explain(t, h, transcript, unexpected[0])
			}
		})
	}

	t.Logf("commands that succeeded: %v", succeeded)
	t.Logf("known failures: %v", rediscovered)
}

// explain prints the shortest history that it can find with a violation like v.
func explain(t *testing.T, h History, transcript Transcript, v Violation) {
	isLike := func(other Violation) bool {
		return other.Invariant == v.Invariant && other.Subject == v.Subject && knownAs(other) == knownAs(v)
	}
	h = Shrink(h, *shrinkTries, func(shorter History) bool {
		replayed := playHistory(t, shorter)
		if !slices.ContainsFunc(replayed.Violations, isLike) {
			return false
		}
		transcript = replayed
		return true
	})
	t.Logf("%#v\n%s", h, strings.Join(transcript.Story, "\n"))
}

func TestShrink_KeepsOnlyTheStepsThatMatter(t *testing.T) {
	h := DrawHistory(1)
	needed := []Step{h.Steps[2], h.Steps[8]}
	fails := func(h History) bool {
		return slices.Contains(h.Steps, needed[0]) && slices.Contains(h.Steps, needed[1])
	}

	if got := Shrink(h, 100, fails); !slices.Equal(got.Steps, needed) {
		t.Errorf("got %#v, want the steps %v", got, needed)
	}
}
