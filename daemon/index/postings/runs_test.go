package postings

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"

	"github.com/tidaldb/tidal/daemon/model/text"
	"github.com/tidaldb/tidal/testenv"
)

// commitHashes writes a run with terms that begin with "h", and that no other item has.
func (s *shelf) commitHashes(r *rand.Rand, terms int, merge bool) {
	var d text.Deltas
	for range terms {
		term := fmt.Appendf(text.AppendWordTerm(nil, "h"), "%016x%s", r.Uint64(), strings.Repeat("0", 40))
		d.Add(term, text.Posting{Number: 1 + r.Uint32N(1000)})
	}
	s.commit(&d, merge)
}

func TestWriter_MergesRareWordsAsFastAsTheyArrive(t *testing.T) {
	testenv.Slow(t)
	s, r := newShelf(t, 0), rand.New(rand.NewPCG(1, 2))
	const terms, most = 5000, 12 << 20
	for batch := range 80 {
		s.commitHashes(r, terms, true)
		size := 0
		for _, run := range s.writer.runs {
			size += run.Size()
		}
		if size > most {
			t.Fatalf("after batch %d the runs have %d bytes, want at most %d", batch, size, most)
		}
	}
}

// The test is not parallel, because it counts the allocations of the process.
func TestCached_WalkCopiesNoRunsAndOnlyTheTermsThatItVisits(t *testing.T) {
	// The runs together are larger than an entry of this budget may be.
	const budget, runs, terms = 8 << 20, 10, 2000
	s, r := newShelf(t, budget), rand.New(rand.NewPCG(1, 2))
	for range runs {
		s.commitHashes(r, terms, false)
	}

	allocatedByWalk := func() uint64 {
		var before, after runtime.MemStats
		_, cached := s.open()
		runtime.ReadMemStats(&before)
		visited := 0
		must(t, cached.Terms(text.AppendWordTerm(nil, "h"), func(_ []byte, head func() (text.Head, error)) (bool, error) {
			_, err := head()
			visited++
			return visited < 100, err
		}))
		runtime.ReadMemStats(&after)
		if visited != 100 {
			t.Fatalf("the walk visits %d terms, want 100", visited)
		}
		return after.TotalAlloc - before.TotalAlloc
	}
	allocatedByWalk()

	// A task that lists the dictionary may allocate meanwhile, so one quiet walk suffices.
	const most = 100 << 10
	if least := min(allocatedByWalk(), allocatedByWalk(), allocatedByWalk()); least > most {
		t.Errorf("a walk over 100 of %d terms allocates %d bytes, want at most %d", runs*terms, least, most)
	}
}
